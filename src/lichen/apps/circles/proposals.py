"""Keeps a proposal under the rule and the quorum with which it was asked. Pure functions.

A close is checked against the proposal's own rule and against that of its circle at the close. So
a proposal copies what the circle requires, and the circle keeps what a proposal has not copied.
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
    """Return a poll with only what its asker required beyond the circle, to ask it again."""
    poll = tally.poll
    if tally.circle is None:
        return poll
    then = _when_asked(poll, tally.circle)
    rule = MAJORITY if poll.rule == then.rule else poll.rule
    return replace(poll, rule=rule, quorum=0 if poll.quorum == then.quorum else poll.quorum)


def holds_back(tally: Tally, rule: str, quorum: int) -> bool:
    """Return whether new settings have to wait for an open poll.

    They do if a proposal would lose what it was asked under, or pass only without them.
    """
    poll = tally.poll
    circle = tally.circle
    if circle is None or not poll.kind.traits.has_pass_rule or poll.origin is not None:
        return False
    then = _when_received(poll, circle)
    loses_rule = circle.rule == then.rule and then.rule not in (MAJORITY, poll.rule, rule)
    loses_quorum = max(poll.quorum, quorum) < min(then.quorum, circle.quorum)
    changed = replace(circle, rule=rule, quorum=quorum)
    is_defeated = _passes(tally, circle) and not _passes(tally, changed)
    return loses_rule or loses_quorum or is_defeated


def is_decided_by_change(tally: Tally) -> bool:
    """Return whether the rules under which a proposal was asked would give another verdict."""
    poll = tally.poll
    if tally.circle is None or tally.electorate is None or not poll.kind.traits.has_pass_rule:
        return False
    then = _when_asked(poll, tally.circle)
    electorate = replace(tally.electorate, rule=then.rule, quorum=then.quorum)
    is_whole = tally.state.has_all_answers
    return is_whole and _passes(tally, electorate) != _passes(tally, tally.electorate)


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
    """Return the latest state that the asker can have seen, even if a clock was wrong."""
    asked = poll.statement
    for entry in reversed(circle.minutes):
        written = entry.statement
        if written.received_no < asked.received_no or written.claimed_ms <= asked.claimed_ms:
            return entry.state
    return circle.minutes[0].state
