"""Keeps a proposal under the rule and the quorum with which it was asked. Pure functions.

A proposal passes by a *rule*: a majority, two thirds, or consent, under which a veto defeats it.
All of them need a majority, so ``MAJORITY`` is the weakest, and the default. The *quorum* is the
percentage of the voters who must answer.

The *close* that ends a proposal is checked against its own rule and quorum, and against those that
its circle has at the close. The circle's steward can change these in the *minutes*, but must not
tip a running vote that way. So a new proposal copies what the circle requires. It has room for one
rule only, so the circle has to keep what an open proposal has not copied (``holds_back``). If a
change has altered the result all the same, the proposal is marked, and not closed automatically.
"""

from msgspec.structs import replace

from lichen.apps.circles import rules
from lichen.apps.circles.content import Poll
from lichen.apps.circles.rules import Tally
from lichen.feed.circles import MAJORITY, Circle, CircleState


def with_rules_of(poll: Poll, circle: CircleState) -> Poll:
    """Return a poll with the circle's quorum, and with its rule unless the asker chose one."""
    if not poll.kind.traits.has_pass_rule:
        return poll
    rule = circle.rule if poll.rule == MAJORITY else poll.rule
    return replace(poll, rule=rule, quorum=max(poll.quorum, circle.quorum))


def without_copied_rules(tally: Tally) -> Poll:
    """Return a poll with only what its asker required beyond the circle, to ask it again.

    The new poll then copies the rules that its circle has by then.
    """
    poll = tally.poll
    if tally.circle is None:
        return poll
    state_then = _when_asked(poll, tally.circle)
    rule = MAJORITY if poll.rule == state_then.rule else poll.rule
    return replace(poll, rule=rule, quorum=0 if poll.quorum == state_then.quorum else poll.quorum)


def holds_back(tally: Tally, rule: str, quorum: int) -> bool:
    """Return whether a circle's new ``rule`` and ``quorum`` have to wait for an open poll.

    They do if a proposal would lose what it was asked under, or pass only without them. A stricter
    setting that came after the proposal can be undone. A passed-down copy, which has an ``origin``,
    is decided by the wider circle's rules.
    """
    poll = tally.poll
    circle = tally.circle
    if circle is None or not poll.kind.traits.has_pass_rule or poll.origin is not None:
        return False
    state_then = _when_received(poll, circle)
    rules_afterwards = MAJORITY, poll.rule, rule
    # A rule that the circle has dropped already cannot be lost by this change.
    loses_rule = circle.rule == state_then.rule and state_then.rule not in rules_afterwards
    loses_quorum = max(poll.quorum, quorum) < min(state_then.quorum, circle.quorum)
    changed = replace(circle, rule=rule, quorum=quorum)
    is_defeated = _passes(tally, circle) and not _passes(tally, changed)
    return loses_rule or loses_quorum or is_defeated


def is_decided_by_change(tally: Tally) -> bool:
    """Return whether the rules under which a proposal was asked would give another verdict.

    Only passing or not is compared. False if the close is invalid, or not checked yet.
    """
    poll = tally.poll
    if tally.circle is None or tally.electorate is None or not poll.kind.traits.has_pass_rule:
        return False
    state_then = _when_asked(poll, tally.circle)
    electorate = replace(tally.electorate, rule=state_then.rule, quorum=state_then.quorum)
    has_all_answers = tally.state.has_all_answers
    return has_all_answers and _passes(tally, electorate) != _passes(tally, tally.electorate)


def _passes(tally: Tally, electorate: CircleState) -> bool:
    count = tally.count
    verdict = rules.verdict_of(tally.poll, electorate, count.totals, len(count.answers))
    return verdict == rules.Verdict(rules.PASSED)


def _when_asked(poll: Poll, circle: Circle) -> CircleState:
    """Return the state of a circle when a poll was asked, going by the times of the messages."""
    for entry in reversed(circle.minutes):
        if entry.statement.claimed_ms <= poll.statement.claimed_ms:
            return entry.state
    return circle.minutes[0].state


def _when_received(poll: Poll, circle: Circle) -> CircleState:
    """Return the latest state that the asker can have seen, even if a clock was wrong.

    An entry counts if it is dated no later than the poll, or reached this peer before it.
    """
    question = poll.statement
    for entry in reversed(circle.minutes):
        written = entry.statement
        if written.received_no < question.received_no or written.claimed_ms <= question.claimed_ms:
            return entry.state
    return circle.minutes[0].state
