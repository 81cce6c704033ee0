"""What the owner's peer does by itself about polls: closes, reports and relayed results.

``steps`` finds what is due, and the app's ``duties.py`` takes these steps. A step that has
published something is not taken again under the same name while the peer runs. So a name includes
whatever can make the step due again. A step reads its poll again when it is taken, or calls an
action that does.

Besides closing, the duties concern circles of circles. A wider circle's poll (the *parent*) with
``counts_people`` is passed down to each circle that has a seat in it, as a *copy* with an
``origin``:

- Once the copy is closed, a *delegate*, who holds the seat, *reports* its totals to the parent.
- Once the parent is decided, the copy's steward writes the verdict as the copy's *outcome*.
  Corrections and a withdrawal come down in the same way (``relay.py``).
- A person may count in only one of these polls. So a closer confirms each withdrawn answer with a
  ``poll-omit``, the promise not to count it. Its author can then answer elsewhere.

The *owner* is the person whose peer this is. A *close* ends a poll and lists its counted answers,
and the *closer* is who may write it. A closed poll is ``REPORTED`` while some messages to check its
close are missing here, and ``CHECKED`` once the totals are found right. A *pledge* is a promise to
act if enough others do; its options are rising totals, also called steps.

``is_overdue(poll, time)`` says whether the deadline is before that time. The state ``OPEN`` means
that a poll has no close, whereas ``is_open`` also ends with a withdrawal, and outside circles about
a month after the deadline. The ``electors`` are the members of a poll's circle or conversation.
"""

from collections.abc import Iterator
from functools import partial

from lichen.apps.circles import api, content, copies, pledges, queries, rules
from lichen.apps.circles.content import DAY_MS, Report, SignedAnswer, Vote
from lichen.apps.circles.paths import poll_path
from lichen.apps.circles.polls import actions, closes, relay, seats
from lichen.apps.circles.rules import CHECKED, OPEN, REPORTED, Tally
from lichen.apps.circles.steps import Step
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import Duty, Peer
from lichen.words import N_, Phrase

GRACE_MS = DAY_MS
"""How long a close waits after the deadline, so that timely answers can arrive."""
OMITTED_MAX = 50
"""The most people in one ``poll-omit``, since a private group's message holds few more.

The rest follow in a later step.
"""


def steps(peer: Peer, now_ms: float, running: set[FeedId]) -> Iterator[Step]:
    """Yield the steps that are due. ``running`` are the peers on this computer. Thread-safe."""
    # Anybody can name a circle as ``origin``, so polls that strangers send unasked give no duties.
    for tally in queries.without_requests(peer, now_ms):
        if tally.closer == peer.id and queries.is_open(tally, now_ms):
            is_due = queries.is_overdue(tally.poll, now_ms - _grace_ms(tally, running))
            # At the highest step of a pledge, waiting gains nothing.
            if is_due or pledges.is_at_top(tally.poll, tally.count):
                duty = _duty_about(N_("Close a question"), tally)
                close = partial(close_if_sure, peer, tally, now_ms)
                yield Step(f"close {tally.poll.key}", duty, close)
        if tally.poll.origin or tally.poll.counts_people:
            yield from _omission_steps(peer, tally)
        if tally.poll.origin:
            yield from _delegate_steps(peer, tally)
            yield from _relay_steps(peer, tally)


def _grace_ms(tally: Tally, running: set[FeedId]) -> float:
    """Return how long answers may be on their way: not at all if all voters run on this computer.

    That happens on a host, which runs the peers of other members and has their answers at once. A
    poll in a circle with seats, and a copy, always get the whole time. So does a poll without
    ``electors``, which anybody who can read it may answer.
    """
    electors = queries.electors(tally)
    is_nested = tally.poll.origin or (tally.circle and tally.circle.seats)
    return 0 if electors and not is_nested and running >= {*electors} else GRACE_MS


def _relay_steps(peer: Peer, copy: Tally) -> Iterator[Step]:
    """Yield the step that repeats the parent's correction or withdrawal on a copy."""
    if change := relay.due(peer, copy):
        copy_id = copy.poll.key
        duty = _duty_about(N_("Pass on a change to a question"), copy)
        change_id, _message = change
        yield Step(f"relay {copy_id} {change_id}", duty, partial(relay.publish, peer, copy_id))


def _omission_steps(peer: Peer, tally: Tally) -> Iterator[Step]:
    """Yield the step by which the closer confirms withdrawn answers."""
    # ``to_omit`` maps each person who has withdrawn or lost their vote to the sequence of their
    # last timely vote. That is part of the name, so that withdrawing a later vote makes a new step.
    if tally.closer == peer.id and tally.state == OPEN and (answers := copies.to_omit(tally)):
        duty = _duty_about(N_("Confirm that an answer is withdrawn"), tally)
        yield Step(f"omit {tally.poll.key} {answers}", duty, partial(_omit, peer, tally.poll.key))


def _delegate_steps(peer: Peer, copy: Tally) -> Iterator[Step]:
    """Yield the step that brings a copy the parent's verdict, or reports its totals there."""
    # A tie is not final: the asker can still settle it, which has to be passed on too.
    is_final = copy.verdict is not None and copy.verdict.name != rules.TIE
    parent = None if is_final else queries.parent_poll(peer, copy)
    # ``parent_poll`` gives None if the parent is not stored here, or the copy is not genuine.
    if parent is None or parent.circle is None or copy.circle is None:
        return
    copy_id = copy.poll.key
    # That is the copy's steward if they are a delegate, and otherwise each of the seat's delegates.
    is_spokesperson = seats.speaks_for(peer.id, copy.circle, parent.circle)
    # Contesting the other delegate's totals, or saying that nobody answered, counts as a report.
    must_report = is_spokesperson and not copies.has_reported(parent, peer.id, copy.circle.id)
    duty = _duty_about(N_("Pass on the result of a question"), copy)
    # A verdict waits while the parent is ``REPORTED``, that is, while its close cannot be checked
    # here.
    if parent.verdict is not None and parent.state != REPORTED:
        is_steward = copy.circle.steward == peer.id
        # A steward who has handed over may still hold the seat, and alone read the wider circle.
        relays = is_steward or (is_spokesperson and queries.has_been_steward(copy, peer.id))
        # ``settled`` is the option with which the asker has settled a tie, or None.
        if relays and (copy.verdict is None or parent.settled not in (None, copy.settled)):
            request = api.WriteOutcome(copy_id, _own_outcome_text(copy, peer.id))
            write = partial(closes.write_outcome, peer, request)
            # The name has the option that settles a tie, so that settling it, or settling it anew,
            # is passed on as well.
            yield Step(f"result {copy_id} {parent.settled}", duty, write)
    # Only checked totals go up, and only while the parent can still count them.
    elif copy.state == CHECKED and parent.state == OPEN and must_report and not parent.withdrawal:
        yield Step(f"report {copy_id}", duty, partial(_report, peer, copy, parent.poll.key))


def _own_outcome_text(copy: Tally, own_id: str) -> str:
    """Return the text of the owner's outcome of a copy, which a new outcome would else drop."""
    return copy.outcome.body if copy.outcome and copy.outcome.statement.author == own_id else ""


async def close_if_sure(peer: Peer, tally: Tally, now_ms: float) -> api.Done | None:
    """Close a poll, unless there is a reason to wait. Then return None, and publish nothing.

    The owner can still close it by hand. A pledge at its highest step can get no better result, so
    the only reason is then that the owner's block keeps a member's answers out, and with them any
    withdrawal.
    """
    tally = await queries.open_tally(peer, tally.poll.key)  # an earlier step may have changed it
    doubts = {note.code for note in closes.reasons_to_wait(peer, tally, now_ms)}
    if not queries.electors(tally) and not peer.neighbours():
        doubts.add("unheard")  # anybody may have answered, and no peer is connected to tell
    is_at_top = pledges.is_at_top(tally.poll, tally.count)
    if not doubts or (is_at_top and "closer-blocks" not in doubts):
        # The doubts are weighed above. Without ``anyway``, a pledge at its highest step would be
        # refused before its deadline.
        return await closes.close(peer, api.ClosePoll(tally.poll.key, anyway=True))
    return None


async def _omit(peer: Peer, poll_id: MsgId) -> api.Done | None:
    """Publish a ``poll-omit`` for those who have withdrawn or left; None if none is due."""
    async with peer.circles.lock:
        # Read again under the lock: the poll may have been closed, or got another closer, since the
        # step was found.
        tally = await queries.open_tally(peer, poll_id)
        answers = [*copies.to_omit(tally).items()][:OMITTED_MAX]
        if tally.state != OPEN or tally.closer != peer.id or not answers:
            return None
        omission = content.encode_omission(tally.poll, answers)
        return await actions.publish_about(peer, tally.poll, omission)


async def _report(peer: Peer, copy: Tally, parent_id: MsgId) -> api.Done:
    """Answer the parent poll with the totals of a closed and checked copy."""
    assert copy.close is not None, "it is checked"
    assert copy.circle is not None, "it is checked"
    vote = Vote(report=Report(copy.circle.id, copy.close.statement.key, copy.count.totals))
    async with peer.circles.lock:
        parent = await queries.open_tally(peer, parent_id)
        # Only a proposal has a pass rule, and a *quorum*: the share of the voters who must answer.
        if copy.poll.kind.traits.has_pass_rule and not any(copy.count.totals):
            # A circle in which nobody answered a proposal must not help to reach the quorum, but
            # a closer with Lichen 0.2 would count an empty report. So this is a withdrawal that
            # names the circle, which also tells the closer not to wait for it.
            unanswered = content.encode_answer(parent.poll, None)
            unanswered["unanswered"] = copy.circle.id
            return await actions.publish_about(peer, parent.poll, unanswered)
        last_answer = queries.own_answer(parent, peer.id)
        report = SignedAnswer(parent.poll.statement, vote)
        return await actions.publish_answer(peer, parent, report, last_answer)


def _duty_about(sentence: Phrase, tally: Tally) -> Duty:
    """Return the description of a step, which the owner sees while publishing is paused."""
    poll = tally.poll
    # Browsers may cache the page that shows it, so the title of a private poll is left out.
    title = "" if poll.statement.readers else poll.title
    return Duty(sentence, poll_path(poll.key), title)
