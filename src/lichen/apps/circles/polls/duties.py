"""What the owner's peer does by itself about polls: closes, reports and relayed results."""

from collections.abc import Iterator
from functools import partial

from lichen.apps.circles import api, queries, rules
from lichen.apps.circles.board import DAY_MS
from lichen.apps.circles.content import Report, SignedAnswer, Vote
from lichen.apps.circles.paths import poll_path
from lichen.apps.circles.polls import actions, closes
from lichen.apps.circles.rules import CHECKED, MET, OPEN, Tally
from lichen.apps.circles.steps import Step
from lichen.feed.message import MsgId
from lichen.sdk import Duty, Peer
from lichen.words import N_, Phrase

GRACE_MS = DAY_MS
"""How long after the deadline timely answers may still arrive."""


def steps(peer: Peer, now_ms: float) -> Iterator[Step]:
    """Yield the steps that are due. Thread-safe."""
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
        write = partial(closes.write_outcome, peer, api.WriteOutcome(key))
        yield Step(f"result {key}", duty, write)
    elif copy.state == CHECKED and above.state == OPEN:
        is_delegate = above.circle.seats.get(peer.id) == copy.poll.circle
        reporters = {e.author for e in above.messages.answers if e.vote and e.vote.report}
        if is_delegate and peer.id not in reporters:
            yield Step(f"report {key}", duty, partial(_report, peer, copy, above.poll.key))


def _is_at_top(tally: Tally) -> bool:
    """Return whether a pledge has reached its highest step, so that waiting gains nothing."""
    return tally.count.verdict == rules.Verdict(MET, (len(tally.poll.options) - 1,))


async def _close(peer: Peer, tally: Tally, now_ms: float) -> api.Done | None:
    """Close a poll, unless a caution leaves that decision to the owner."""
    doubts = {each.code for each in closes.cautions(peer, tally, now_ms)}
    if not queries.electors(tally) and not peer.neighbours():
        doubts.add("unheard")  # anybody may have answered
    if not doubts or (_is_at_top(tally) and "closer-blocks" not in doubts):
        return await closes.close(peer, api.ClosePoll(tally.poll.key, anyway=True))
    return None


async def _report(peer: Peer, copy: Tally, key: MsgId) -> api.Done:
    assert copy.close is not None, "it is checked"
    assert copy.circle is not None, "it is checked"
    vote = Vote(report=Report(copy.circle.id, copy.close.statement.key, copy.count.totals))
    async with peer.circles.lock:
        above = await queries.open_tally(peer, key)
        last = queries.own_answer(above, peer.id)
        report = SignedAnswer(above.poll.statement, vote)
        return await actions.publish_answer(peer, above, report, last)


def _on_poll(sentence: Phrase, tally: Tally) -> Duty:
    poll = tally.poll
    title = "" if poll.statement.readers else poll.title
    return Duty(sentence, poll_path(poll.key), title)
