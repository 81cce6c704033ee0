"""The page of a poll: the owner's answer, the count, and what the closer and asker can do."""

import asyncio
from collections.abc import Mapping, Sequence
from typing import TypedDict, assert_never

from msgspec.structs import replace

from lichen.apps.circles import api, gatherings, queries, rules
from lichen.apps.circles.content import Poll, SignedAnswer
from lichen.apps.circles.corrections import is_worth_extending
from lichen.apps.circles.kinds import Kind
from lichen.apps.circles.pages import card
from lichen.apps.circles.pages.frame import begin, people_in, shown, subject_of
from lichen.apps.circles.pages.grid import grid_of
from lichen.apps.circles.pages.links import links_to
from lichen.apps.circles.paths import circle_path, poll_path
from lichen.apps.circles.polls import actions, changes, closes, moves, results, slots
from lichen.apps.circles.polls.cards import card_of, hiding_cause, with_unheard
from lichen.apps.circles.polls.host_answers import deciding_shares
from lichen.apps.circles.read_marks import mark_poll_read
from lichen.apps.circles.rules import Tally
from lichen.apps.circles.wording import DATES_CHANGED, caution
from lichen.feed.message import FeedId, MsgId
from lichen.feed.statements import group_of_readers
from lichen.sdk import ApiError, Peer
from lichen.sdk.web import Answer, Moved, Visit, chosen_in, message_at, number_in, segment_of
from lichen.words import N_, Phrase

ROWS_MAX = 400
"""The most answers that are listed: twice the largest circle. Other polls can have more."""
COMPANIONS_SHOWN_MAX = 30
"""With more people to choose from, a link opens that list."""


class _OwnAnswers(TypedDict):
    """The owner's latest answers."""

    own: api.AnswerRow | None
    guests: list[api.AnswerRow]


class _Condition(TypedDict):
    """The list under "Only if certain people take part"."""

    companions: list[FeedId]
    own_companions: list[FeedId]
    is_choosing: bool
    shows_companions: bool


class _Rights(TypedDict):
    """Which buttons the owner gets."""

    is_steward: bool
    can_ask: bool
    can_join: bool
    can_withdraw: bool
    can_contest: bool


class _Related(TypedDict):
    """The other pages to which that of a poll leads."""

    above: MsgId | None
    """The poll from which this one was passed down."""
    copy: str | None
    """The copy of this one in which the owner can answer."""
    answered: MsgId | None
    """The copy in which the owner has to withdraw first."""
    discussion: str
    chosen_date: dict[str, str] | None
    """The fields for the form of a gathering."""


async def tally_at(visit: Visit) -> Tally:
    """Return the poll that the path names, by any of its messages. Raises ApiError."""
    key = await asyncio.to_thread(subject_of, visit.peer, message_at(visit, "poll"), "root")
    return await queries.open_tally(visit.peer, key)


async def show(visit: Visit, error: ApiError | None = None) -> Answer:
    """Show a poll; after a form that was refused, with its error and what was typed."""
    peer = visit.peer
    now_ms = visit.now * 1000
    version = await begin(visit)
    tally = await tally_at(visit)
    poll = tally.poll
    is_current = _version_at(visit, tally).key == poll.key
    if not is_current and error is None:  # a redirect would lose the error
        return Moved(poll_path(poll.key))
    # A form names options by index, which in a replaced version may stand for other ones.
    typed = visit.form if is_current else {}
    details = await asyncio.to_thread(results.poll_details, peer, tally, now_ms)
    rows = details.answers[-ROWS_MAX:]
    mark_poll_read(peer, tally)
    mine = _own_answers(details, peer.id)
    cause = hiding_cause(peer, tally)
    traits = poll.kind.traits
    own_card = await asyncio.to_thread(card_of, peer, tally, now_ms)
    data = {
        "version": version,
        "reasons_to_wait": _reasons_to_wait(peer, tally, details, now_ms),
        "poll": details,
        "rows": rows,
        "card": await with_unheard(peer, own_card, now_ms),
        "grid": grid_of(details, rows, peer.id, typed, visit.words) if traits.has_dates else None,
        "free_slots": sorted(queries.open_slots(tally, now_ms)) if traits.has_slots else [],
        **mine,
        **_condition(visit, tally, mine["own"]),
        **_rights(tally, details, peer.id, mine["own"]),
        **await asyncio.to_thread(_related, peer, tally),
        "composers": [each for each in peer.composers("circle") if each.takes_date],
        "saw": tally.correction_key or "",
        "cause": cause,
        "links": links_to(visit, poll.key, tally.circle.host_origins() if tally.circle else ()),
        "typed": typed,
        "back": card.back_of(visit),
        "fault": error,
    }
    people = _mentioned(details, rows)
    if cause:
        people += cause.named
    page = await shown(visit, "poll", data, people, 400 if error else 200)
    deciding_hosts = await asyncio.to_thread(deciding_shares, peer, tally, details)
    extra = {"deciding_hosts": deciding_hosts, "unanswered": _without_row(tally, details)}
    return replace(page, template_only=extra)


async def act(visit: Visit) -> Answer:
    """Perform the action of a form about a poll."""
    peer = visit.peer
    form = visit.form
    tally = await tally_at(visit)
    key = tally.poll.key
    seen = _version_at(visit, tally)
    action = form.get("act", "answer")
    try:
        if "tap" in form:
            await card.tap(visit)
        elif action == "close":
            await closes.close(peer, api.ClosePoll(key, anyway=True))
        elif action == "join" and tally.circle is not None:
            await peer.circles.join(tally.circle.id)
        elif action == "pass-down":
            key = (await actions.pass_down(peer, api.PassDown(key))).id
        elif action == "take-over":
            key = (await changes.take_over(peer, api.TakeOver(message_at(visit, "poll")))).id
        elif "drop" in form:
            dropped = _numbers(form, "drop")
            guest = form.get("guest", "")
            await slots.give_up(peer, api.GiveUp(seen.key, dropped, guest))
        elif action in ("answer", "guest") and not seen.has_options_of(tally.poll):
            return await show(visit, ApiError("refused", DATES_CHANGED))
        elif action == "outcome":
            request = api.WriteOutcome(key, form.get("body", ""), _numbers(form, "choice"))
            await closes.write_outcome(peer, request)
        else:
            await actions.answer(peer, _answer(peer, tally, form))
    except actions.CompletingError as error:
        return await card.ask_back(visit, error)
    except ApiError as error:
        return await show(visit, error)
    is_from_board = tally.poll.kind.traits.is_on_board and form.get("back") == "circle"
    if is_from_board and tally.circle is not None:
        return Moved(f"{circle_path(tally.circle.id)}#board")
    return Moved(card.back_of(visit) or poll_path(key))


async def show_close(visit: Visit) -> Answer:
    """Show what a close would decide, and why the closer might wait."""
    peer = visit.peer
    now_ms = visit.now * 1000
    tally = await tally_at(visit)
    if tally.state != rules.OPEN:
        return Moved(poll_path(tally.poll.key))
    closes.check_closer(tally, peer.id, now_ms)
    await asyncio.to_thread(moves.check_close, peer, tally)
    doubts = closes.reasons_to_wait(peer, tally, now_ms)
    answered = {each.author for each in tally.count.answers if not each.unseen}
    if tally.circle and answered.issuperset(tally.circle.members):
        doubts = [each for each in doubts if each.code != "not-due"]
    doubts = await asyncio.to_thread(closes.with_remarks, peer, tally, doubts)
    data = {
        "poll": await asyncio.to_thread(results.poll_details, peer, tally, now_ms),
        "verdict": tally.count.verdict,
        "cautions": [(each, caution(each)) for each in doubts],
        "is_steward": tally.circle is not None and tally.circle.steward == peer.id,
        "lacks_answers": any(each.code in ("host-away", "not-kept") for each in doubts),
        "is_extendable": is_worth_extending(tally.poll, visit.now * 1000),
    }
    return await shown(visit, "close", data, [feed for each in doubts for feed in each.people])


def _without_row(tally: Tally, details: api.PollDetails) -> list[FeedId]:
    """Return who has not answered, except those who are listed with an earlier key's answer."""
    circle = tally.circle
    if circle is None:
        return details.unanswered
    old_keys = (row.author for row in details.answers if row.author in circle.replaced)
    successors = {circle.newest_key(feed) for feed in old_keys}
    return [feed for feed in details.unanswered if feed not in successors]


def _version_at(visit: Visit, tally: Tally) -> Poll:
    """Return the version of a poll that the path names."""
    return tally.versions.get(message_at(visit, "poll"), tally.poll)


def _reasons_to_wait(
    peer: Peer, tally: Tally, details: api.PollDetails, now_ms: float
) -> list[Phrase]:
    """Return why a poll that waits for the owner's close was not closed automatically."""
    if details.duty != queries.CLOSE:
        return []
    reasons = closes.reasons_to_wait(peer, tally, now_ms)
    # A computer that has heard from nobody cannot have its clock confirmed, and need not check it.
    if not peer.neighbours() and any(reason.code == "unheard" for reason in reasons):
        reasons = [reason for reason in reasons if reason.code != "clock"]
    return [caution(each) for each in reasons if each not in details.notes]  # those are shown too


def _own_answers(details: api.PollDetails, feed: FeedId) -> _OwnAnswers:
    # An answer that was changed after the close is listed too, but forms start from the latest.
    mine = [each for each in details.answers if each.author == feed and each.is_latest]
    return _OwnAnswers(
        own=next((each for each in mine if not each.guest and not each.is_withdrawn), None),
        guests=[each for each in mine if each.guest],
    )


def _condition(visit: Visit, tally: Tally, own: api.AnswerRow | None) -> _Condition:
    offered = _companions(visit.peer, tally) if tally.poll.kind.traits.takes_companions else []
    named = own.companions if own else []
    # The list is unfolded once it has a choice, so that no condition is sent unseen.
    is_choosing = bool("with" in visit.query or chosen_in(visit.form) or named)
    return _Condition(
        companions=offered,
        own_companions=_newest_keys(tally, named),  # so that saving renews a pledge after a move
        is_choosing=is_choosing,
        shows_companions=is_choosing or len(offered) <= COMPANIONS_SHOWN_MAX,
    )


def _rights(
    tally: Tally, details: api.PollDetails, feed: FeedId, own: api.AnswerRow | None
) -> _Rights:
    circle = tally.circle
    # A poll is asked again in the same place, which cannot be a circle that is not here.
    is_inside = circle.has_joined(feed) if circle else tally.poll.circle is None
    return _Rights(
        is_steward=circle is not None and circle.steward == feed,
        can_ask=is_inside and details.cannot_answer != "excluded",
        can_join=circle is not None and not is_inside,
        can_withdraw=own is not None and _can_withdraw(details, own),
        can_contest=_can_contest(tally, feed),
    )


def _related(peer: Peer, tally: Tally) -> _Related:
    above = queries.above(peer, tally)
    return _Related(
        above=above.poll.key if above else None,
        copy=_own_copy(peer, tally),
        answered=queries.to_withdraw(peer, tally),
        discussion=_discussion(peer, tally),
        chosen_date=gatherings.composer_fields(peer, tally),
    )


def _mentioned(details: api.PollDetails, rows: Sequence[api.AnswerRow]) -> list[FeedId]:
    """Return the feeds that a poll and these answers mention."""
    people = [*people_in([details]), *details.unanswered]
    if details.closer:
        people.append(details.closer)
    people += [feed for each in rows for feed in (each.author, *each.companions)]
    people += [feed for note in details.notes for feed in note.people]
    if details.outcome:
        people.append(details.outcome.author)
    return people


def _answer(peer: Peer, tally: Tally, form: Mapping[str, str]) -> api.AnswerPoll:
    """Return the request for a form. A sign-up's buttons add one slot."""
    key = tally.poll.key
    action = form.get("act")
    guest = form.get("guest", "")
    request = api.AnswerPoll(key, reason=form.get("reason", ""), guest=guest, saw=form.get("saw"))
    last = queries.own_answer(tally, peer.id, actions.own_guest(tally, peer.id, guest))
    if action in ("withdraw", "done", "contest"):
        request.withdraw = action == "withdraw"
        request.done = action == "done"
        request.contest = action == "contest"
        return request
    match tally.poll.kind:
        case Kind.DATE:
            said = [form.get(f"date-{index}") for index in range(len(tally.poll.options))]
            request.choices = [index for index, each in enumerate(said) if each == "yes"]
            request.maybe = [index for index, each in enumerate(said) if each == "maybe"]
        case Kind.PROPOSAL | Kind.CHOICE | Kind.PLEDGE | Kind.SIGN_UP | Kind.TASK:
            if "add" in form:
                request.choices = _with_added(form, last)
            else:
                request.choices = _numbers(form, "choice")
                request.amount = form.get("amount", "")
                request.companions = [*chosen_in(form)]
                request.ask_back = not card.is_confirmed(form)
        case _:
            assert_never(tally.poll.kind)
    return request


def _with_added(form: Mapping[str, str], last: SignedAnswer | None) -> list[int | str]:
    """Return the options of the last answer, and the one that a form adds."""
    if form.get("act") == "guest" and not form.get("guest", "").strip():
        raise ApiError("usage", N_("Type the name of the guest."))
    held = last.vote.choices if last and last.vote else ()
    return [*held, *_numbers(form, "add")]


def _numbers(form: Mapping[str, str], name: str) -> list[int | str]:
    return [] if (number := number_in(form, name)) is None else [number]


def _companions(peer: Peer, tally: Tally) -> list[FeedId]:
    """Return the people whom the owner can name as companions in a pledge."""
    answered = [each.author for each in tally.latest.answers[-COMPANIONS_SHOWN_MAX:]]
    people = tally.circle.members if tally.circle else queries.electors(tally) or answered
    poll = tally.poll
    return [f for f in people if f != peer.id and rules.voter_of(poll, tally.circle, f) == f]


def _newest_keys(tally: Tally, feeds: Sequence[FeedId]) -> list[FeedId]:
    return [*map(tally.circle.newest_key, feeds)] if tally.circle else [*feeds]


def _own_copy(peer: Peer, tally: Tally) -> str | None:
    """Return a copy of a poll that was passed down to one of the owner's circles."""
    copies = queries.copies_of(peer, tally.poll) if tally.poll.counts_people else []
    lowest = (each for each in copies if each.circle and not each.poll.counts_people)
    return next((e.poll.key for e in lowest if peer.id in queries.electors(e)), None)


def _can_withdraw(poll: api.PollDetails, own: api.AnswerRow) -> bool:
    if poll.kind.traits.has_slots or own.is_done:
        return False  # slots are given up one by one, and what is done stays done
    if poll.cannot_answer == "delegate":
        return poll.state == rules.OPEN and not own.totals
    if poll.cannot_answer == "asked-again":  # an answer to a copy keeps its author from the new one
        return poll.origin is not None
    return poll.cannot_answer in (None, queries.ELSEWHERE, queries.ELSEWHERE_PENDING)


def _can_contest(tally: Tally, own: FeedId) -> bool:
    """Return whether the other delegate of the owner's seat has a report that still counts."""
    seats = tally.circle.seats if tally.circle and tally.state == rules.OPEN else {}
    reporters = [each.author for each in tally.latest.answers if each.vote and each.vote.report]
    return own in seats and any(f != own and seats.get(f) == seats[own] for f in reporters)


def _discussion(peer: Peer, tally: Tally) -> str:
    """Return the path of the poll's thread: public, in its group, or its conversation.

    It is empty for a silenced poll, whose message its group does not show.
    """
    if tally.versions[tally.first_key].statement.is_silenced:
        return ""
    readers = tally.poll.statement.readers
    thread = segment_of(tally.first_key)
    if not readers:
        return f"/thread/{thread}"
    info = peer.groups.get(readers) if group_of_readers(readers) else None
    if info is not None:
        return f"/groups/{segment_of(info.root)}/thread/{thread}"
    others = [feed for feed in readers.split() if feed != peer.id] or [peer.id]
    return f"/private/{'.'.join(map(segment_of, others))}"
