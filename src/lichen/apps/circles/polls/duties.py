"""What the owner's peer does by itself about polls: closes, reports and relayed results."""

from collections.abc import Iterator
from functools import partial

from lichen.apps.circles import api, content, copies, pledges, queries, rules
from lichen.apps.circles.board import DAY_MS
from lichen.apps.circles.content import Report, SignedAnswer, Vote
from lichen.apps.circles.paths import poll_path
from lichen.apps.circles.polls import actions, closes, relay, seats
from lichen.apps.circles.rules import CHECKED, OPEN, REPORTED, Tally
from lichen.apps.circles.steps import Step
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import Duty, Peer
from lichen.words import N_, Phrase

GRACE_MS = DAY_MS
"""How long after the deadline timely answers may still arrive."""
OMITTED_MAX = 50
"""The people whom one ``poll-omit`` lists: a group message holds few more."""


def steps(peer: Peer, now_ms: float, running: set[FeedId]) -> Iterator[Step]:
    """Yield the steps that are due. ``running`` are the peers on this computer. Thread-safe."""
    for tally in queries.without_requests(peer, now_ms):
        if tally.closer == peer.id and queries.is_open(tally, now_ms):
            is_due = queries.is_overdue(tally.poll, now_ms - _grace_ms(tally, running))
            # At the highest step of a pledge, waiting gains nothing.
            if is_due or pledges.is_at_top(tally.poll, tally.count):
                duty = _on_poll(N_("Close a question"), tally)
                close = partial(close_if_sure, peer, tally, now_ms)
                yield Step(f"close {tally.poll.key}", duty, close)
        if tally.poll.origin or tally.poll.counts_people:
            yield from _omission_steps(peer, tally)
        if tally.poll.origin:
            yield from _delegate_steps(peer, tally)
            yield from _relay_steps(peer, tally)


def _grace_ms(tally: Tally, running: set[FeedId]) -> float:
    """Return how long answers may be on their way. On one computer, none is."""
    electors = queries.electors(tally)
    is_nested = tally.poll.origin or (tally.circle and tally.circle.seats)
    return 0 if electors and not is_nested and running >= {*electors} else GRACE_MS


def _relay_steps(peer: Peer, copy: Tally) -> Iterator[Step]:
    if found := relay.due(peer, copy):
        key = copy.poll.key
        duty = _on_poll(N_("Pass on a change to a question"), copy)
        yield Step(f"relay {key} {found[0]}", duty, partial(relay.publish, peer, key))


def _omission_steps(peer: Peer, tally: Tally) -> Iterator[Step]:
    if tally.closer == peer.id and tally.state == OPEN and (answers := copies.to_omit(tally)):
        duty = _on_poll(N_("Confirm that an answer is withdrawn"), tally)
        yield Step(f"omit {tally.poll.key} {answers}", duty, partial(_omit, peer, tally.poll.key))


def _delegate_steps(peer: Peer, copy: Tally) -> Iterator[Step]:
    is_final = copy.verdict is not None and copy.verdict.name != rules.TIE
    above = None if is_final else queries.above(peer, copy)
    if above is None or above.circle is None or copy.circle is None:
        return
    key = copy.poll.key
    speaks = seats.speaks_for(peer.id, copy.circle, above.circle)
    must_report = speaks and not copies.has_reported(above, peer.id, copy.circle.id)
    duty = _on_poll(N_("Pass on the result of a question"), copy)
    if above.verdict is not None and above.state != REPORTED:
        is_steward = copy.circle.steward == peer.id
        relays = is_steward or (speaks and queries.has_been_steward(copy, peer.id))
        if relays and (copy.verdict is None or above.settled not in (None, copy.settled)):
            request = api.WriteOutcome(key, _own_words(copy, peer.id))
            write = partial(closes.write_outcome, peer, request)
            yield Step(f"result {key} {above.settled}", duty, write)
    elif copy.state == CHECKED and above.state == OPEN and must_report and not above.withdrawal:
        yield Step(f"report {key}", duty, partial(_report, peer, copy, above.poll.key))


def _own_words(copy: Tally, own: str) -> str:
    return copy.outcome.body if copy.outcome and copy.outcome.statement.author == own else ""


async def close_if_sure(peer: Peer, tally: Tally, now_ms: float) -> api.Done | None:
    """Close a poll, unless a caution leaves that decision to the owner."""
    tally = await queries.open_tally(peer, tally.poll.key)  # an earlier step may have changed it
    doubts = {each.code for each in closes.reasons_to_wait(peer, tally, now_ms)}
    if not queries.electors(tally) and not peer.neighbours():
        doubts.add("unheard")  # anybody may have answered
    is_at_top = pledges.is_at_top(tally.poll, tally.count)
    if not doubts or (is_at_top and "closer-blocks" not in doubts):
        return await closes.close(peer, api.ClosePoll(tally.poll.key, anyway=True))
    return None


async def _omit(peer: Peer, key: MsgId) -> api.Done | None:
    async with peer.circles.lock:
        tally = await queries.open_tally(peer, key)
        answers = [*copies.to_omit(tally).items()][:OMITTED_MAX]
        if tally.state != OPEN or tally.closer != peer.id or not answers:
            return None
        omission = content.encode_omission(tally.poll, answers)
        return await actions.publish_about(peer, tally.poll, omission)


async def _report(peer: Peer, copy: Tally, key: MsgId) -> api.Done:
    assert copy.close is not None, "it is checked"
    assert copy.circle is not None, "it is checked"
    vote = Vote(report=Report(copy.circle.id, copy.close.statement.key, copy.count.totals))
    async with peer.circles.lock:
        above = await queries.open_tally(peer, key)
        if copy.poll.kind.traits.has_pass_rule and not any(copy.count.totals):
            # A closer with Lichen 0.2 would count an empty report towards the quorum.
            nothing = content.encode_answer(above.poll, None)
            nothing["unanswered"] = copy.circle.id
            return await actions.publish_about(peer, above.poll, nothing)
        last = queries.own_answer(above, peer.id)
        report = SignedAnswer(above.poll.statement, vote)
        return await actions.publish_answer(peer, above, report, last)


def _on_poll(sentence: Phrase, tally: Tally) -> Duty:
    poll = tally.poll
    title = "" if poll.statement.readers else poll.title
    return Duty(sentence, poll_path(poll.key), title)
