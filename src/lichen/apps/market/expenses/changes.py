"""How one bill has changed one person's balance here, step by step. Nothing here reads.

A *step* is the arrival of a message about the bill, or of a change in the circle that makes such
messages count or stop counting. The bill is counted after each step, in the order of arrival. So
the changes are those that this peer has shown, and another peer may have seen others.

Every step is counted with today's ``Roster.updated``, less the shares that then still waited for
somebody else's update of Lichen. What an update has changed follows from the same steps, in
``update_changes``.
"""

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from collections.abc import Set as AbstractSet
from itertools import chain
from typing import Literal

from msgspec.structs import replace

from lichen.apps.market.expenses.bills import Bill, count_bill
from lichen.apps.market.expenses.content import Message, Objection
from lichen.apps.market.expenses.roster import Roster
from lichen.apps.market.expenses.timeline import Timeline
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.message import FeedId, MsgId
from lichen.feed.statements import Statement

STEPS_MAX = 20
"""How often a bill is counted. Of a bill with more steps, the earliest are taken as one."""

Gains = dict[str, int]
"""By currency: the thousandths by which a balance rises, or below zero falls. None is zero."""
StepKind = Literal["message", "earlier", "left", "returned", "removed", "updated", "downgraded"]
"""``earlier`` stands for all steps before the last ``STEPS_MAX``."""


class Step(Hidden, frozen=True):
    """Something that has arrived."""

    kind: StepKind
    cause: Message | Statement
    subject: FeedId
    """Who wrote the message, or who left, returned, was removed or has another program."""


class Change(Hidden, frozen=True):
    """A step, with the bill before and after it. None means that there was no bill."""

    step: Step
    old: Bill | None
    new: Bill | None

    def gains(self, person: FeedId) -> Gains:
        """Return what the step adds to somebody's balance."""
        return self._difference(lambda bill: bill.change_for(person))

    def expected_gains(self, person: FeedId) -> Gains:
        """Like ``gains``, once the waiting shares count too."""
        return self._difference(lambda bill: bill.expected_change_for(person))

    def _difference(self, amount_in: Callable[[Bill], int]) -> Gains:
        gains: Counter[str] = Counter()
        if self.old:
            gains[self.old.terms.unit] -= amount_in(self.old)
        if self.new:
            gains[self.new.terms.unit] += amount_in(self.new)
        return {unit: gain for unit, gain in gains.items() if gain}


def replay(
    bill: Bill | None,
    messages: Sequence[Message],
    silenced: Sequence[Message],
    timeline: Timeline,
    person: FeedId,
) -> list[Change]:
    """Return the steps that can concern a person, given a bill and the messages about it.

    ``silenced`` are those that a removal for good has dropped. If that left nothing, ``bill`` is
    None.
    """
    if bill and len(messages) == 1 and not silenced:
        step = Step("message", messages[0], messages[0].author)
        return [Change(step, None, _as_at(step, bill, timeline, person))]

    steps = _steps(messages, silenced, timeline, person)
    first = max(len(steps) - STEPS_MAX, 0)
    silenced_keys = {message.key for message in silenced}
    changes: list[Change] = []
    old = None
    for index in range(first, len(steps)):
        step = replace(steps[index], kind="earlier") if 0 < first == index else steps[index]
        new = _count_after(steps, index, silenced_keys, timeline.roster)
        before, after = (_as_at(step, state, timeline, person) for state in (old, new))
        changes.append(Change(step, before, after))
        old = new
    return changes


def update_changes(
    changes: Sequence[Change], timeline: Timeline, person: FeedId
) -> Iterator[tuple[Step, Gains]]:
    """Yield what it added to a person's balance when a share of a bill began or ceased to wait."""
    if not changes:
        return
    ends_ms = [*(change.step.cause.received_ms for change in changes[1:]), float("inf")]
    for change, end_ms in zip(changes, ends_ms, strict=True):
        bill = change.new
        if bill is None:
            continue
        for sharer, step in _updates_after(change.step, bill, timeline, person):
            if step.cause.received_ms <= end_ms:
                gain = bill.shares[sharer] if person == bill.payer else -bill.shares[sharer]
                yield step, {bill.terms.unit: gain if step.kind == "updated" else -gain}


def _as_at(step: Step, bill: Bill | None, timeline: Timeline, person: FeedId) -> Bill | None:
    """Return a bill in which the shares wait that somebody else's later update made count."""
    if bill is None:
        return None
    waiting = {
        sharer
        for sharer, update in _updates_after(step, bill, timeline, person)
        if update.kind == "updated" and update.subject != person
    }
    if not waiting:
        return bill
    counted = {sharer: share for sharer, share in bill.counted.items() if sharer not in waiting}
    return replace(bill, counted=counted)


def _updates_after(
    step: Step, bill: Bill, timeline: Timeline, person: FeedId
) -> Iterator[tuple[FeedId, Step]]:
    """Yield each sharer whose share began or ceased to wait after a step, with the reason."""
    start_ms = step.cause.received_ms
    sharers = _late_sharers(bill, timeline, start_ms) if person == bill.payer else {person}
    for sharer in bill.shares.keys() & sharers:
        if sharer == bill.payer or sharer in bill.disputed:
            continue
        update = _last_update(timeline, bill.payer, sharer)
        is_later = update is not None and update.cause.received_ms > start_ms
        if update and is_later and not _is_history(update, step, timeline, person):
            yield sharer, update


def _is_history(update: Step, step: Step, timeline: Timeline, person: FeedId) -> bool:
    """Return whether an update only arrived after a step, as when a new peer fetches old feeds."""
    if update.kind != "updated" or step.cause.author == person:
        return False
    takeover = timeline.takeovers.get(person)
    if takeover and update.cause.claimed_ms < takeover.claimed_ms:
        return True
    is_request = isinstance(update.cause, Statement) and update.cause.content.get("joined") is True
    return is_request and update.cause.claimed_ms < step.cause.claimed_ms


def _late_sharers(bill: Bill, timeline: Timeline, start_ms: float) -> AbstractSet[FeedId]:
    """Return the people whose share may have begun or ceased to wait after a time."""
    programs = chain(timeline.updates.items(), timeline.downgrades.items())
    late = {person for person, cause in programs if cause.received_ms > start_ms}
    return bill.shares.keys() if bill.payer in late else late


def _last_update(timeline: Timeline, *pair: FeedId) -> Step | None:
    """Return since when the shares between two people count, or wait again; None if neither."""
    steps = []
    for person in pair:
        if person in timeline.updates:
            steps.append(Step("updated", timeline.updates[person], person))
        elif person in timeline.downgrades:
            steps.append(Step("downgraded", timeline.downgrades[person], person))
        else:
            return None
    if downgrades := [step for step in steps if step.kind == "downgraded"]:
        return min(downgrades, key=_arrival)
    return max(steps, key=_arrival)


def _steps(
    messages: Sequence[Message], silenced: Sequence[Message], timeline: Timeline, person: FeedId
) -> list[Step]:
    roster = timeline.roster
    steps = [
        Step("message", message, message.author)
        for message in messages
        if _can_concern(message, person, roster)
    ]
    removals = {}
    for message in silenced:
        removal = timeline.removals.get(message.author)
        has_counted = removal is not None and message.received_ms < removal.received_ms
        if removal and has_counted and _can_concern(message, person, roster):
            steps.append(Step("message", message, message.author))
            removals[message.author] = Step("removed", removal, message.author)

    # An objection for somebody holds only while that person is away.
    moves = {}
    for objection in (step.cause for step in steps if isinstance(step.cause, Objection)):
        leaver = roster.person_by_tag.get(objection.for_leaver or "")
        if leaver is None:
            continue
        is_back = leaver in roster.present
        move = (timeline.returns if is_back else timeline.departures).get(leaver)
        if move and objection.received_ms < move.received_ms:
            moves[leaver] = Step("returned" if is_back else "left", move, leaver)
    return sorted([*steps, *removals.values(), *moves.values()], key=_arrival)


def _can_concern(message: Message, person: FeedId, roster: Roster) -> bool:
    """Return False for an outsider's message, and for an objection between two other people."""
    speaker = roster.person_by_key.get(message.author)
    if speaker is None or not isinstance(message, Objection):
        return speaker is not None
    payer = roster.person_by_tag.get(message.name.payer)
    objector = roster.person_by_tag.get(message.for_leaver) if message.for_leaver else speaker
    return person in (payer, objector) or objector == payer


def _count_after(
    steps: Sequence[Step], index: int, silenced_keys: set[MsgId], roster: Roster
) -> Bill | None:
    """Return the bill as it was after the step with an index."""
    past = steps[: index + 1]
    future = steps[index + 1 :]
    removed = {step.subject for step in past if step.kind == "removed"}
    messages = [
        step.cause
        for step in past
        if not isinstance(step.cause, Statement)
        if not (step.subject in removed and step.cause.key in silenced_keys)
    ]
    movers = {step.subject for step in future if step.kind in ("left", "returned")}
    return count_bill(messages, replace(roster, present=roster.present ^ movers))


def _arrival(step: Step) -> tuple[float, str, int]:
    # Messages that are stored together have the same time.
    return step.cause.received_ms, step.cause.author, step.cause.sequence
