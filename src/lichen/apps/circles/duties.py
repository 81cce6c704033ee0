"""What the owner's peer does by itself, while it runs and during ``lichen sync``.

As a steward it records departures and admits those who are expected. As a closer it closes what is
due. As a delegate it reports totals upwards and brings the result back. Each step is derived from
the messages again, so a step that fails or is interrupted is simply repeated later.
"""

import asyncio
from collections.abc import Awaitable, Callable, Iterator
from functools import partial
from typing import NamedTuple

from lichen.apps.circles import api, membership, polls, queries, rules
from lichen.apps.circles.board import DAY_MS
from lichen.apps.circles.content import Report, SignedAnswer, Vote
from lichen.apps.circles.paths import circle_path, poll_path
from lichen.apps.circles.rules import CHECKED, MET, OPEN, Tally
from lichen.apps.circles.view import folded
from lichen.feed.circles import MEMBERS_MAX, Circle
from lichen.feed.message import MsgId
from lichen.sdk import ApiError, Duty, Peer, log
from lichen.words import N_, Phrase

GRACE_MS = DAY_MS
"""How long after the deadline timely answers may still arrive."""


class Step(NamedTuple):
    """An action that is due: its unique name, its description, and the function that takes it."""

    name: str
    duty: Duty
    take: Callable[[], Awaitable[api.Done | None]]


async def perform(peer: Peer) -> None:
    """Do everything that is due."""
    if peer.status().is_guarded:
        return
    taken = peer.shared(_no_steps)
    for name, _, take in await _due_steps(peer):
        try:
            if name not in taken and (done := await take()) and done.messages:
                taken.add(name)
        except ApiError as error:
            log.info("circle-duty-postponed", reason=error.slug)


async def describe(peer: Peer) -> list[Duty]:
    """Return what ``perform`` would do."""
    return [step.duty for step in await _due_steps(peer)]


async def _due_steps(peer: Peer) -> list[Step]:
    await folded(peer)
    return await asyncio.to_thread(lambda: list(_steps(peer, polls.now_ms())))


def _in_circle(sentence: Phrase, circle: Circle) -> Duty:
    return Duty(sentence, circle_path(circle.id), "" if circle.group else circle.name)


def _on_poll(sentence: Phrase, tally: Tally) -> Duty:
    poll = tally.poll
    title = "" if poll.statement.readers else poll.title
    return Duty(sentence, poll_path(poll.key), title)


def _no_steps(_peer: Peer) -> set[str]:
    """Create the set of the steps that have published something since the peer started.

    They are not repeated, so that a step whose message has no effect cannot fill the feed.
    """
    return set()


def _steps(peer: Peer, now_ms: float) -> Iterator[Step]:
    for circle in peer.circles.joined():
        if circle.steward != peer.id:
            continue
        if circle.leavers():
            duty = _in_circle(N_("Record who has left a circle"), circle)
            yield Step(f"leave {circle.last}", duty, partial(_record_departures, peer, circle.id))
        if people := membership.expected(peer, circle)[: MEMBERS_MAX - len(circle.members)]:
            request = api.Admit(circle.id, [*people])
            duty = _in_circle(N_("Admit invited people to a circle"), circle)
            yield Step(f"admit {circle.last}", duty, partial(membership.admit, peer, request))
    for tally in queries.without_requests(peer):
        if tally.closer == peer.id and queries.is_open(tally, now_ms):
            is_due = queries.is_overdue(tally.poll, now_ms - GRACE_MS)
            if is_due or _is_at_top(tally):
                duty = _on_poll(N_("Close a question"), tally)
                close = partial(_close, peer, tally, now_ms)
                yield Step(f"close {tally.poll.key}", duty, close)
        if tally.poll.origin and tally.circle and tally.circle.steward == peer.id:
            yield from _delegate_steps(peer, tally)


def _delegate_steps(peer: Peer, copy: Tally) -> Iterator[Step]:
    above = queries.above(peer, copy) if copy.verdict is None else None
    if above is None or above.circle is None:
        return
    key, is_relayed = copy.poll.key, above.poll.origin is not None
    duty = _on_poll(N_("Pass on the result of a question"), copy)
    if above.verdict is not None and (above.state == CHECKED or is_relayed):
        write = partial(polls.write_outcome, peer, api.WriteOutcome(key))
        yield Step(f"result {key}", duty, write)
    elif copy.state == CHECKED and above.state == OPEN:
        is_delegate = above.circle.seats.get(peer.id) == copy.poll.circle
        reporters = {e.author for e in above.messages.answers if e.vote and e.vote.report}
        if is_delegate and peer.id not in reporters:
            yield Step(f"report {key}", duty, partial(_report, peer, copy, above.poll.key))


def _is_at_top(tally: Tally) -> bool:
    """Return whether a pledge has reached its highest step, so that waiting gains nothing."""
    return tally.count.verdict == rules.Verdict(MET, (len(tally.poll.options) - 1,))


async def _record_departures(peer: Peer, key: MsgId) -> api.Done:
    async with peer.circles.lock:
        circle = await membership.stewarded(peer, key)
        entries = membership.removals(circle.leavers(), have_left=True)
        return await membership.record(peer, circle, entries)


async def _close(peer: Peer, tally: Tally, now_ms: float) -> api.Done | None:
    """Close a poll, unless a caution leaves that decision to the owner."""
    doubts = {each.code for each in polls.cautions(peer, tally, now_ms)}
    if not queries.electors(tally) and not peer.neighbours():
        doubts.add("unheard")  # anybody may have answered
    if not doubts or (_is_at_top(tally) and "closer-blocks" not in doubts):
        return await polls.close(peer, api.ClosePoll(tally.poll.key, anyway=True))
    return None


async def _report(peer: Peer, copy: Tally, key: MsgId) -> api.Done:
    assert copy.close is not None, "it is checked"
    assert copy.circle is not None, "it is checked"
    vote = Vote(report=Report(copy.circle.id, copy.close.statement.key, copy.count.totals))
    async with peer.circles.lock:
        above = await queries.open_tally(peer, key)
        last = queries.own_answer(above, peer.id)
        report = SignedAnswer(above.poll.statement, vote)
        return await polls.publish_answer(peer, above, report, last)
