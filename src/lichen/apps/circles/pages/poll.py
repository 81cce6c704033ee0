"""The page of a poll: the owner's answer, the count, and what the closer and asker can do."""

import asyncio
from collections.abc import Mapping, Sequence
from typing import assert_never

from lichen.apps.circles import api, gatherings, queries, rules
from lichen.apps.circles.content import Poll, SignedAnswer
from lichen.apps.circles.kinds import Kind
from lichen.apps.circles.pages import card
from lichen.apps.circles.pages.frame import begin, people_in, shown, subject_of
from lichen.apps.circles.pages.grid import grid_of
from lichen.apps.circles.pages.links import links_to
from lichen.apps.circles.paths import circle_path, poll_path
from lichen.apps.circles.polls import actions, changes, closes, moves, results, slots
from lichen.apps.circles.polls.cards import card_of, hiding_cause
from lichen.apps.circles.read_marks import mark_poll_read
from lichen.apps.circles.rules import Tally
from lichen.apps.circles.wording import DATES_CHANGED, caution
from lichen.feed.message import FeedId
from lichen.feed.statements import group_of_readers
from lichen.sdk import ApiError, Peer
from lichen.sdk.web import Answer, Moved, Visit, chosen_in, message_at, number_in, segment_of
from lichen.words import N_

ROWS_MAX = 400
"""The most answers that are listed: twice the largest circle. Other polls can have more."""
COMPANIONS_SHOWN_MAX = 30
"""With more people to choose from, a link opens that list."""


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
    named = _version_at(visit, tally)
    if named.key != tally.poll.key and error is None:
        return Moved(poll_path(tally.poll.key))
    details = await asyncio.to_thread(results.poll_details, peer, tally, now_ms)
    poll = tally.poll
    rows = details.answers[-ROWS_MAX:]
    mark_poll_read(peer, tally)
    mine = [each for each in details.answers if each.author == peer.id and each.is_latest]
    own = next((each for each in mine if not each.guest and not each.is_withdrawn), None)
    typed = visit.form if named.key == poll.key else {}
    above = await asyncio.to_thread(queries.above, peer, tally)
    cause = hiding_cause(peer, tally)
    companions = _companions(peer, tally) if poll.kind.traits.takes_companions else []
    is_wanted = "with" in visit.query or chosen_in(visit.form) or any(e.companions for e in mine)
    is_inside = tally.circle.has_joined(peer.id) if tally.circle else poll.circle is None
    is_waiting = details.duty == queries.CLOSE
    reasons = closes.reasons_to_wait(peer, tally, now_ms) if is_waiting else []
    data = {
        "version": version,
        "reasons_to_wait": [caution(each) for each in reasons if each not in details.notes],
        "poll": details,
        "rows": rows,
        "card": await asyncio.to_thread(card_of, peer, tally, now_ms),
        "grid": grid_of(details, rows, peer.id, typed, visit.words)
        if poll.kind.traits.has_dates
        else None,
        "own": own,
        "free_slots": sorted(queries.open_slots(tally, now_ms))
        if poll.kind.traits.has_slots
        else [],
        "guests": [each for each in mine if each.guest],
        "companions": companions,
        "own_companions": _newest_keys(tally, own.companions if own else ()),
        "is_choosing": bool(is_wanted),
        "shows_companions": bool(is_wanted) or len(companions) <= COMPANIONS_SHOWN_MAX,
        "is_steward": tally.circle is not None and tally.circle.steward == peer.id,
        "can_ask": is_inside and details.cannot_answer != "excluded",
        "can_join": tally.circle is not None and not tally.circle.has_joined(peer.id),
        "can_withdraw": own is not None and _can_withdraw(details, own),
        "can_contest": _can_contest(tally, peer.id),
        "above": above.poll.key if above else None,
        "copy": await asyncio.to_thread(_own_copy, peer, tally),
        "answered": await asyncio.to_thread(queries.to_withdraw, peer, tally),
        "discussion": await asyncio.to_thread(_discussion, peer, tally),
        "composers": [each for each in peer.composers("circle") if each.takes_date],
        "chosen_date": await asyncio.to_thread(gatherings.composer_fields, peer, tally),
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
    return await shown(visit, "poll", data, people, 400 if error else 200)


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
    doubts += await asyncio.to_thread(closes.remarks, peer, tally)
    data = {
        "poll": await asyncio.to_thread(results.poll_details, peer, tally, now_ms),
        "verdict": tally.count.verdict,
        "cautions": [(each, caution(each)) for each in doubts],
        "is_steward": tally.circle is not None and tally.circle.steward == peer.id,
    }
    return await shown(visit, "close", data, [feed for each in doubts for feed in each.people])


def _version_at(visit: Visit, tally: Tally) -> Poll:
    """Return the version of a poll that the path names."""
    return tally.versions.get(message_at(visit, "poll"), tally.poll)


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
        return False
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
