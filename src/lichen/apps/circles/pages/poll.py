"""The page of a poll: the owner's answer, the count, and what the closer and asker can do.

The *owner* is the person who uses this peer. A ``Tally`` is a poll with its answers counted. The
*close* is the message that ends a poll, and only the *closer* may write it; their peer usually does
so by itself after the deadline. The *card* has the options as buttons, and a date poll has a
*grid*. The *companions* of a pledge are people who must take part for it to hold.

Changing the options publishes a new *version* of a poll, with a new id. A path may name any
version, while ``tally.poll`` is the newest. Forms name options by index, so a form from a version
with other options must not be applied to it.

A wider circle can ask everybody in the circles that have a *seat* in it (``counts_people``). Each
of these gets a *copy* of the poll, whose totals a *delegate* reports. A person may answer only one
copy. A key is *replaced* when the steward admits a person's new key in its place.

The keys of the page's data, including those of the ``TypedDict`` classes, are read by ``poll.html``
and by scripts that fetch the page as JSON.
"""

import asyncio
from collections.abc import Mapping, Sequence
from typing import TypedDict, assert_never

from msgspec.structs import replace

from lichen.apps.circles import api, gatherings, queries, rules
from lichen.apps.circles.content import Poll, SignedAnswer
from lichen.apps.circles.corrections import is_worth_extending
from lichen.apps.circles.kinds import Kind
from lichen.apps.circles.pages import card
from lichen.apps.circles.pages.frame import current_version, people_in, shown_page, subject_of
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
"""The most possible companions that are listed at once. With more, a link opens the list."""


class _OwnAnswers(TypedDict):
    """The owner's latest answers."""

    own: api.AnswerRow | None
    """The answer for the owner themselves; None if there is none, or it is withdrawn."""
    guests: list[api.AnswerRow]
    """The answers for people without a peer, whom the owner has signed up."""


class _Condition(TypedDict):
    """The list under "Only if certain people take part"."""

    companions: list[FeedId]
    """The people whom the owner can name."""
    own_companions: list[FeedId]
    """The people whom the owner's answer names."""
    is_choosing: bool
    """The list is unfolded."""
    shows_companions: bool


class _Rights(TypedDict):
    """Which buttons the owner gets."""

    is_steward: bool
    can_ask: bool
    """The owner can ask the poll again, or make a gathering of its date."""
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
    """The copy in which the owner has to withdraw first, in order to answer this poll."""
    discussion: str
    chosen_date: dict[str, str] | None
    """The fields for the form that makes a gathering, an event, of the chosen date."""


async def tally_at(visit: Visit) -> Tally:
    """Return the poll that the path names, by any of its messages. Raises ApiError."""
    poll_id = await asyncio.to_thread(subject_of, visit.peer, message_at(visit, "poll"), "root")
    return await queries.open_tally(visit.peer, poll_id)


async def show(visit: Visit, error: ApiError | None = None) -> Answer:
    """Show a poll; after a form that was refused, with its error and what was typed."""
    peer = visit.peer
    now_ms = visit.now * 1000
    version = await current_version(visit)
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
    own_answers = _own_answers(details, peer.id)
    # Why the poll's wording is folded away, such as a block of its asker; None if it is not.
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
        **own_answers,
        **_condition(visit, tally, own_answers["own"]),
        **_rights(tally, details, peer.id, own_answers["own"]),
        **await asyncio.to_thread(_related, peer, tally),
        "composers": [composer for composer in peer.composers("circle") if composer.takes_date],
        # An answer sends this back, to record which correction of the wording its author has read.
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
    page = await shown_page(visit, "poll", data, people, 400 if error else 200)
    # A host has the keys of the members whom it hosts, so the page says if their answers decide.
    deciding_hosts = await asyncio.to_thread(deciding_shares, peer, tally, details)
    template_only = {
        "deciding_hosts": deciding_hosts,
        "unanswered": _unanswered_without_row(tally, details),
    }
    return replace(page, template_only=template_only)


async def act(visit: Visit) -> Answer:
    """Perform the action of a form about a poll. A refusal shows the page again with the error.

    The form of a card has the field ``tap``, and the button that gives up a slot has ``drop``.
    Other forms name their action in ``act``.
    """
    peer = visit.peer
    form = visit.form
    tally = await tally_at(visit)
    poll_id = tally.poll.key
    shown_version = _version_at(visit, tally)
    action = form.get("act", "answer")
    try:
        if "tap" in form:
            await card.tap(visit)
        elif action == "close":
            # ``show_close`` has shown the reasons to wait already.
            await closes.close(peer, api.ClosePoll(poll_id, anyway=True))
        elif action == "join" and tally.circle is not None:
            await peer.circles.join(tally.circle.id)
        elif action == "pass-down":
            poll_id = (await actions.pass_down(peer, api.PassDown(poll_id))).id
        elif action == "take-over":
            poll_id = (await changes.take_over(peer, api.TakeOver(message_at(visit, "poll")))).id
        elif "drop" in form:
            dropped = _index_in(form, "drop")
            guest = form.get("guest", "")
            await slots.give_up(peer, api.GiveUp(shown_version.key, dropped, guest))
        elif action in ("answer", "guest") and not shown_version.has_options_of(tally.poll):
            return await show(visit, ApiError("refused", DATES_CHANGED))
        elif action == "outcome":
            request = api.WriteOutcome(poll_id, form.get("body", ""), _index_in(form, "choice"))
            await closes.write_outcome(peer, request)
        else:
            await actions.answer(peer, _answer_request(peer, tally, form))
    # The amount would complete a pledge, which then closes, so it has to be confirmed first.
    except actions.CompletingError as error:
        return await card.ask_back(visit, error)
    except ApiError as error:
        return await show(visit, error)
    is_from_board = tally.poll.kind.traits.is_on_board and form.get("back") == "circle"
    if is_from_board and tally.circle is not None:
        return Moved(f"{circle_path(tally.circle.id)}#board")
    return Moved(card.back_of(visit) or poll_path(poll_id))


async def show_close(visit: Visit) -> Answer:
    """Show what a close would decide, and why the closer might wait."""
    peer = visit.peer
    now_ms = visit.now * 1000
    tally = await tally_at(visit)
    if tally.state != rules.OPEN:
        return Moved(poll_path(tally.poll.key))
    closes.check_closer(tally, peer.id, now_ms)
    # This refuses a close that could give a second result to a poll that a new circle has asked
    # again.
    await asyncio.to_thread(moves.check_close, peer, tally)
    doubts = closes.reasons_to_wait(peer, tally, now_ms)
    # If every member has answered, including any added dates, an early close is not warned of.
    answered = {answer.author for answer in tally.count.answers if not answer.unseen}
    if tally.circle and answered.issuperset(tally.circle.members):
        doubts = [doubt for doubt in doubts if doubt.code != "not-due"]
    doubts = await asyncio.to_thread(closes.with_remarks, peer, tally, doubts)
    data = {
        "poll": await asyncio.to_thread(results.poll_details, peer, tally, now_ms),
        "verdict": tally.count.verdict,
        "cautions": [(doubt, caution(doubt)) for doubt in doubts],
        "is_steward": tally.circle is not None and tally.circle.steward == peer.id,
        # People could not answer, or have yet to repeat an answer. The page then offers a later
        # deadline.
        "lacks_answers": any(doubt.code in ("host-away", "not-kept") for doubt in doubts),
        "is_extendable": is_worth_extending(tally.poll, visit.now * 1000),
    }
    return await shown_page(
        visit, "close", data, [feed for doubt in doubts for feed in doubt.people]
    )


def _unanswered_without_row(tally: Tally, details: api.PollDetails) -> list[FeedId]:
    """Return who has not answered, except those who are listed with a replaced key's answer.

    Such an answer no longer counts, but has a row under the person's name, who would appear twice.
    """
    circle = tally.circle
    if circle is None:
        return details.unanswered
    old_keys = (row.author for row in details.answers if row.author in circle.replaced)
    successors = {circle.newest_key(feed) for feed in old_keys}
    return [feed for feed in details.unanswered if feed not in successors]


def _version_at(visit: Visit, tally: Tally) -> Poll:
    """Return the version of a poll that the path names; the newest for any other message."""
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
    # The page shows the poll's notes too, so they are not repeated.
    return [caution(reason) for reason in reasons if reason not in details.notes]


def _own_answers(details: api.PollDetails, owner_id: FeedId) -> _OwnAnswers:
    # An answer that was changed after the close is listed too, but forms start from the latest.
    own_rows = [row for row in details.answers if row.author == owner_id and row.is_latest]
    return _OwnAnswers(
        own=next((row for row in own_rows if not row.guest and not row.is_withdrawn), None),
        guests=[row for row in own_rows if row.guest],
    )


def _condition(visit: Visit, tally: Tally, own_answer: api.AnswerRow | None) -> _Condition:
    offered = _companions(visit.peer, tally) if tally.poll.kind.traits.takes_companions else []
    named = own_answer.companions if own_answer else []
    # The list is unfolded once it has a choice, so that no condition is sent unseen.
    is_choosing = bool("with" in visit.query or chosen_in(visit.form) or named)
    return _Condition(
        companions=offered,
        # Saving the form then renews a pledge that names somebody whose key was replaced.
        own_companions=_newest_keys(tally, named),
        is_choosing=is_choosing,
        shows_companions=is_choosing or len(offered) <= COMPANIONS_SHOWN_MAX,
    )


def _rights(
    tally: Tally, details: api.PollDetails, owner_id: FeedId, own_answer: api.AnswerRow | None
) -> _Rights:
    circle = tally.circle
    # A poll is asked again in the same place, which cannot be a circle that is not here.
    is_inside = circle.has_joined(owner_id) if circle else tally.poll.circle is None
    return _Rights(
        is_steward=circle is not None and circle.steward == owner_id,
        can_ask=is_inside and details.cannot_answer != "excluded",
        can_join=circle is not None and not is_inside,
        can_withdraw=own_answer is not None and _can_withdraw(details, own_answer),
        can_contest=_can_contest(tally, owner_id),
    )


def _related(peer: Peer, tally: Tally) -> _Related:
    parent = queries.parent_poll(peer, tally)
    return _Related(
        above=parent.poll.key if parent else None,
        copy=_own_copy(peer, tally),
        answered=queries.to_withdraw(peer, tally),
        discussion=_discussion_path(peer, tally),
        chosen_date=gatherings.composer_fields(peer, tally),
    )


def _mentioned(details: api.PollDetails, rows: Sequence[api.AnswerRow]) -> list[FeedId]:
    """Return the feeds that a poll and these answers mention."""
    people = [*people_in([details]), *details.unanswered]
    if details.closer:
        people.append(details.closer)
    people += [feed for row in rows for feed in (row.author, *row.companions)]
    people += [feed for note in details.notes for feed in note.people]
    if details.outcome:
        people.append(details.outcome.author)
    return people


def _answer_request(peer: Peer, tally: Tally, form: Mapping[str, str]) -> api.AnswerPoll:
    """Return the request for the form of an answer. A sign-up's buttons ``add`` one slot."""
    poll_id = tally.poll.key
    action = form.get("act")
    guest = form.get("guest", "")
    request = api.AnswerPoll(
        poll_id, reason=form.get("reason", ""), guest=guest, saw=form.get("saw")
    )
    last = queries.own_answer(tally, peer.id, actions.own_guest(tally, peer.id, guest))
    if action in ("withdraw", "done", "contest"):
        request.withdraw = action == "withdraw"
        request.done = action == "done"
        request.contest = action == "contest"
        return request
    match tally.poll.kind:
        case Kind.DATE:
            marks = [form.get(f"date-{index}") for index in range(len(tally.poll.options))]
            request.choices = [index for index, mark in enumerate(marks) if mark == "yes"]
            request.maybe = [index for index, mark in enumerate(marks) if mark == "maybe"]
        case Kind.PROPOSAL | Kind.CHOICE | Kind.PLEDGE | Kind.SIGN_UP | Kind.TASK:
            if "add" in form:
                request.choices = _with_added(form, last)
            else:
                request.choices = _index_in(form, "choice")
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
    return [*held, *_index_in(form, "add")]


def _index_in(form: Mapping[str, str], name: str) -> list[int | str]:
    """Return the index of the option in a form's field as a list; empty if it has no number."""
    return [] if (number := number_in(form, name)) is None else [number]


def _companions(peer: Peer, tally: Tally) -> list[FeedId]:
    """Return the people whom the owner can name as companions in a pledge.

    These are the members of its circle or conversation. A poll without such a list offers some of
    those who have answered. A delegate who answers for a seat, and not as a person, is left out.
    """
    answered = [answer.author for answer in tally.latest.answers[-COMPANIONS_SHOWN_MAX:]]
    people = tally.circle.members if tally.circle else queries.electors(tally) or answered
    poll = tally.poll
    return [
        feed
        for feed in people
        if feed != peer.id and rules.voter_of(poll, tally.circle, feed) == feed
    ]


def _newest_keys(tally: Tally, feeds: Sequence[FeedId]) -> list[FeedId]:
    return [*map(tally.circle.newest_key, feeds)] if tally.circle else [*feeds]


def _own_copy(peer: Peer, tally: Tally) -> str | None:
    """Return the id of a copy of a poll in which the owner can answer; None if there is none.

    A copy that counts people itself is passed further down, so only the lowest ones are considered.
    """
    copies = queries.copies_of(peer, tally.poll) if tally.poll.counts_people else []
    lowest = (copy for copy in copies if copy.circle and not copy.poll.counts_people)
    return next((copy.poll.key for copy in lowest if peer.id in queries.electors(copy)), None)


def _can_withdraw(poll: api.PollDetails, own_answer: api.AnswerRow) -> bool:
    """Return whether to offer the button that withdraws the owner's answer."""
    if poll.kind.traits.has_slots or own_answer.is_done:
        return False  # slots are given up one by one, and what is done stays done
    # A delegate cannot answer here as a person, but can withdraw such an answer. A report stays.
    if poll.cannot_answer == "delegate":
        return poll.state == rules.OPEN and not own_answer.totals
    # In a continued circle, an answer to the old copy keeps its author from answering the new one.
    if poll.cannot_answer == "asked-again":
        return poll.origin is not None
    # An answer to another copy prevents answering here, but not withdrawing.
    return poll.cannot_answer in (None, queries.ELSEWHERE, queries.ELSEWHERE_PENDING)


def _can_contest(tally: Tally, owner_id: FeedId) -> bool:
    """Return whether the other delegate of the owner's seat has a report that still counts.

    Contesting it keeps the seat's totals from counting.
    """
    seats = tally.circle.seats if tally.circle and tally.state == rules.OPEN else {}
    reporters = [
        answer.author for answer in tally.latest.answers if answer.vote and answer.vote.report
    ]
    return owner_id in seats and any(
        feed != owner_id and seats.get(feed) == seats[owner_id] for feed in reporters
    )


def _discussion_path(peer: Peer, tally: Tally) -> str:
    """Return the path of the poll's thread: public, in its group, or its conversation.

    The thread belongs to the poll's first version. The path is empty for a *silenced* poll, such as
    one from somebody who was removed for good, since its group does not show the message.
    """
    if tally.versions[tally.first_key].statement.is_silenced:
        return ""
    readers = tally.poll.statement.readers
    thread = segment_of(tally.first_key)
    if not readers:
        return f"/thread/{thread}"
    group = peer.groups.get(readers) if group_of_readers(readers) else None
    if group is not None:
        return f"/groups/{segment_of(group.root)}/thread/{thread}"
    others = [feed for feed in readers.split() if feed != peer.id] or [peer.id]
    return f"/private/{'.'.join(map(segment_of, others))}"
