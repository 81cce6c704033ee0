"""Ending a poll: its close, the reasons to wait with it, and its outcome."""

import asyncio
from collections.abc import Sequence

from lichen.apps.circles import api, content, dropouts, gatherings, proposals, queries, rules
from lichen.apps.circles.api import Note
from lichen.apps.circles.content import (
    Content,
)
from lichen.apps.circles.corrections import has_left
from lichen.apps.circles.input import (
    parse_choices,
)
from lichen.apps.circles.membership.actions import STILL_INDEXING, TRY_LATER, stewarded
from lichen.apps.circles.membership.blocks import stopped_by_block, withholding
from lichen.apps.circles.membership.wording import joined
from lichen.apps.circles.polls import absences, deadlines, moves, seats
from lichen.apps.circles.polls.actions import RECENT_MS, now_ms, publish_about
from lichen.apps.circles.rules import COUNTED_MAX, OPEN, Tally
from lichen.apps.circles.view import POLLS
from lichen.apps.circles.wording import ASKER_LEFT, CANNOT_ANSWER, caution
from lichen.feed.message import FeedId
from lichen.sdk import ApiError, Peer
from lichen.words import N_


async def close(peer: Peer, request: api.ClosePoll) -> api.Done:
    """Close a poll with each member's latest answer that is dated before the deadline."""
    async with peer.circles.lock:
        tally = await queries.open_tally(peer, request.id)
        if tally.state != OPEN:
            return api.Done(tally.poll.key, [])
        check_closer(tally, peer.id, now_ms())
        feeds = {peer.id, *queries.electors(tally), *(e.author for e in tally.messages.answers)}
        if not await asyncio.to_thread(_is_indexed, peer, [*feeds]):
            raise ApiError("refused", STILL_INDEXING, TRY_LATER)
        tally = await queries.open_tally(peer, request.id)  # now with all that was indexed
        if tally.state != OPEN:
            return api.Done(tally.poll.key, [])
        await asyncio.to_thread(moves.check_close, peer, tally)
        if not request.anyway:
            await _check_doubts(peer, tally, request)
        if tally.circle and rules.is_closed_by_steward(tally.poll):
            await stewarded(peer, tally.circle.id)
        after = tally.circle.last if tally.circle else None
        count = tally.count
        closing = content.encode_close(tally.poll, after, count.answers, count.totals)
        return await publish_about(peer, tally.poll, closing)


async def _check_doubts(peer: Peer, tally: Tally, request: api.ClosePoll) -> None:
    """Raise ApiError with all that the owner should know before closing a poll by hand."""
    doubts = cautions(peer, tally, now_ms())
    if doubts or request.await_absent:
        doubts += await asyncio.to_thread(absences.missing, peer, tally, now_ms())
        doubts += _unmet_besides(doubts, peer, tally, now_ms())
    if doubts or request.strict:
        doubts = await asyncio.to_thread(with_remarks, peer, tally, doubts)
    if doubts:
        hint = N_("To close it all the same, add: --anyway")
        raise ApiError("refused", joined(map(caution, doubts)), hint)


def check_closer(tally: Tally, own: FeedId, now: float) -> None:
    """Raise ApiError unless the owner can close an open poll."""
    poll = tally.poll
    if poll.kind.traits.closer is None:
        raise ApiError("usage", N_("A sign-up or a task is never closed."))
    if poll.circle is not None and tally.circle is None:
        raise ApiError("refused", CANNOT_ANSWER["no-circle"])
    if tally.withdrawal is not None:
        raise ApiError("refused", CANNOT_ANSWER["withdrawn"])
    if tally.is_stranded:
        raise ApiError("refused", ASKER_LEFT)
    if tally.closer != own and rules.is_closed_by_steward(poll):
        raise ApiError("refused", N_("Only the steward of the circle can do this."))
    if tally.closer != own:
        raise ApiError("refused", N_("Only the person who asked can do this."))
    if poll.origin is not None and not queries.is_overdue(poll, now):
        raise ApiError("refused", N_("A question that was passed down is never closed early."))
    if len(tally.count.answers) > COUNTED_MAX:
        raise ApiError(
            "limit",
            N_("A result can list at most {most} answers.", most=COUNTED_MAX),
            N_("The running count stays. For more people, use a circle of circles."),
        )


def cautions(peer: Peer, tally: Tally, now: float) -> list[Note]:
    """Return the reasons not to close a poll yet. Call it in the event loop."""
    poll = tally.poll
    blocked = stopped_by_block(peer, queries.electors(tally))
    unheard = unheard_from(peer, tally, now)
    found = []
    if blocked:
        found.append(Note("closer-blocks", blocked))
    if unheard.people:
        found.append(unheard)
    if tally.circle and tally.circle.deputy in unheard.people and poll.origin is None:
        found.append(Note("deputy-unheard"))
    if delegates := seats.unreported(peer, tally, now):
        found.append(Note("unreported", delegates))
    if poll.origin is None and queries.asked_again(peer, tally):
        found.append(Note("asked-again"))
    if proposals.is_decided_by_change(tally):
        found.append(Note("rule-changed"))
    if dropouts.is_decided_by_departure(tally):
        found.append(Note("members-changed"))
    if dropouts.lacks_quorum_by_leave(tally):
        found.append(Note("leave-unrecorded"))
    if not queries.is_overdue(poll, now):
        found.append(Note("not-due"))
    elif deadlines.is_contradicted(peer, tally):
        found.append(Note("clock"))
    return found


def unheard_from(peer: Peer, tally: Tally, now: float) -> Note:
    """Return whose answers may still be on their way, if any. Call it in the event loop."""
    poll = tally.poll
    people = moves.awaited(peer, tally) or [*{each.author for each in tally.count.answers}]
    # A feed arrives in order, so all answers before a notice of leaving are here.
    people = [feed for feed in people if not has_left(feed, tally.circle)]
    since_ms = min(poll.deadline_ms or now, now - RECENT_MS)
    if queries.is_overdue(poll, now):
        since_ms = poll.deadline_ms or now
    return Note("unheard", list(peer.replication.unheard(people, since_ms / 1000)), len(people))


def awaited_people(peer: Peer, tally: Tally, now: float) -> list[FeedId]:
    """Return everybody whose answer may not have arrived yet. Call it in the event loop."""
    silences = unheard_from(peer, tally, now), *absences.unmet(peer, tally, now)
    return list(dict.fromkeys(feed for note in silences for feed in note.people))


def with_remarks(peer: Peer, tally: Tally, doubts: list[Note]) -> list[Note]:
    """Add whose answers a close may miss, even if the peer would not wait for them."""
    blockers = withholding(peer, queries.electors(tally))
    found = Note("blocks-closer", blockers), Note("not-kept", moves.not_answered_again(peer, tally))
    return doubts + [each for each in found if each.people and each not in doubts]


def reasons_to_wait(peer: Peer, tally: Tally, now: float) -> list[Note]:
    """Return why the owner's peer does not close a poll by itself. Call it in the event loop."""
    found = cautions(peer, tally, now)
    is_said = Note("clock") in found or Note("not-due") in found
    if not is_said and not deadlines.is_confirmed(peer, tally):
        found.append(Note("clock"))
    found += absences.missing(peer, tally, now)
    return found + _unmet_besides(found, peer, tally, now)


def _unmet_besides(doubts: list[Note], peer: Peer, tally: Tally, now: float) -> list[Note]:
    """Return the note on computers that are awaited, unless other doubts name all their people."""
    named = {feed for doubt in doubts for feed in doubt.people}
    return [note for note in absences.unmet(peer, tally, now) if not named.issuperset(note.people)]


async def write_outcome(peer: Peer, request: api.WriteOutcome) -> api.Done:
    """Publish the outcome of a poll. Without a choice, that of the verdict is repeated."""
    async with peer.circles.lock:
        tally = await queries.open_tally(peer, request.id)
        poll = tally.poll
        verdict = tally.verdict
        body = request.body.replace("\r\n", "\n").strip()
        choices = parse_choices(poll, request.choices, now_ms())
        if poll.origin is not None:
            return await _write_result(peer, tally, body)
        if poll.asker != peer.id:
            raise ApiError("refused", N_("Only the person who asked can do this."))
        if poll.kind.traits.closer and queries.is_open(tally, now_ms()):
            raise ApiError("refused", N_("This question is not closed yet."))
        if verdict and verdict.name == rules.TIE and not {*choices} <= {*verdict.choices}:
            raise ApiError("usage", N_("Choose one of the options that are tied."))
        if not choices and verdict is not None and verdict.name != rules.TIE:
            choices = verdict.choices
        if not (body or request.choices):
            raise ApiError("usage", N_("Write what follows from the result, or choose an option."))
        if tally.outcome and (tally.outcome.choices, tally.outcome.body) == (choices, body):
            return api.Done(poll.key, [])
        await gatherings.move(peer, tally, choices)  # first, so that a failure can be repeated
        return await publish_about(peer, poll, content.encode_outcome(poll, choices, body))


async def _write_result(peer: Peer, copy: Tally, body: str) -> api.Done:
    """Publish the verdict of the parent's poll as the outcome of its copy."""
    if not queries.has_been_steward(copy, peer.id):
        raise ApiError("refused", N_("Only the steward of the circle can do this."))
    above = await asyncio.to_thread(queries.above, peer, copy)
    if above is None or above.verdict is None:
        raise ApiError("refused", N_("The wider circle has no result yet."))
    close = above.close.statement.key if above.close else None
    totals = above.count.totals
    if above.poll.origin is not None and above.outcome is not None:
        close = above.outcome.close
        totals = above.outcome.totals
    outcome = content.encode_outcome(copy.poll, above.verdict.choices, body)
    result: Content = {"close": close, "verdict": above.verdict.name, "totals": [*totals]}
    if above.settled is not None:
        result["settled"] = above.settled
    if above.state != rules.REPORTED and seats.is_missing_in(above, copy):
        result["counted"] = False
    return await publish_about(peer, copy.poll, outcome | {"result": result})


def _is_indexed(peer: Peer, feeds: Sequence[FeedId]) -> bool:
    return all(map(peer.statements(POLLS).has_feed, feeds)) and peer.circles.has_feed(peer.id)
