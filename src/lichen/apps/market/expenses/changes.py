"""How one bill has changed one person's balance here, step by step. Nothing here reads.

A bill counts without the consent of those who share it, so ``news.py`` lists each change to the
balance of this peer's user in Activity. That user is the ``person`` of these functions. A ledger
knows only the present, so ``replay`` reconstructs the past. No balance depends on the result.

A *step* is the arrival of a message about the bill (a version or an objection), or of a change in
the circle that makes such messages count or stop counting. The ``Timeline`` says when each change
in the circle arrived. The bill is counted after each step, in the order of arrival. So the changes
are those that this peer has shown, and another peer may have seen others.

A share *waits*, and does not count, until both its person and the payer have said that their Lichen
can show expenses. Saying so is an *update*. A *downgrade* undoes it: the person has got a new key
that has not said so. Neither is replayed. Every step is counted with today's updates, less the
shares that then still waited for somebody else's update. ``update_changes`` derives from the same
steps what each update or downgrade has changed.
"""

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from collections.abc import Set as AbstractSet
from itertools import chain
from typing import Literal

from msgspec.structs import replace

from lichen.apps.market.expenses.bills import Bill, count_bill, named_payers
from lichen.apps.market.expenses.content import Message, Objection
from lichen.apps.market.expenses.roster import Roster
from lichen.apps.market.expenses.timeline import Timeline
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.message import FeedId, MsgId
from lichen.feed.statements import Statement

STEPS_MAX = 20
"""How often a bill is counted at most, so that a flood of messages stays cheap to replay.

Of a bill with more steps, the earliest are taken as one, whose kind is ``earlier``.
"""

Gains = dict[str, int]
"""By currency: the thousandths by which a balance rises, or below zero falls. No entry is 0."""
StepKind = Literal[
    "message", "earlier", "left", "returned", "removed", "voided", "updated", "downgraded"
]
"""What has arrived:

- ``message``: a version of the bill, or an objection.
- ``earlier``: the oldest steps together; see ``STEPS_MAX``. The cause is that of the last of them.
- ``left``, ``returned``: a change of membership, which starts or ends an objection for that person.
- ``removed``: a removal for good, which *silences* the person's latest messages: they stop
  counting.
- ``voided``: such a removal, if it takes away a repayment, which must then be entered again.
- ``updated``, ``downgraded``: a change in whether the person's Lichen can show expenses.
"""


class Step(Hidden, frozen=True):
    """Something that has arrived at this peer, and may have changed a bill."""

    kind: StepKind
    cause: Message | Statement
    """The message about the bill, or the circle's ``Statement`` that made the change."""
    subject: FeedId
    """Who wrote the message, or who left, returned, was removed or has another program."""


class Change(Hidden, frozen=True):
    """A step, with the bill before and after it. None means that there was no bill."""

    step: Step
    old: Bill | None
    new: Bill | None

    def gains(self, person: FeedId) -> Gains:
        """Return what the step adds to somebody's balance; empty if it changes nothing."""
        return self._difference(lambda bill: bill.change_for(person))

    def expected_gains(self, person: FeedId) -> Gains:
        """Return what the step would add to a balance if the waiting shares counted too."""
        return self._difference(lambda bill: bill.expected_change_for(person))

    def _difference(self, amount_in: Callable[[Bill], int]) -> Gains:
        # An edit can change the currency, so one step can affect two balances.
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
    """Return what each step that can concern a person did to a bill, in the order of arrival.

    ``bill`` is the bill as it counts today, and ``messages`` are those about it. ``silenced`` are
    the messages that a removal for good has dropped. If that left no version, ``bill`` is None.
    """
    # Most bills have one message, and need not be counted again.
    if bill and len(messages) == 1 and not silenced:
        step = Step("message", messages[0], messages[0].author)
        return [Change(step, None, _before_later_updates(step, bill, timeline, person))]

    steps = _steps(messages, silenced, timeline, person)
    first_index = max(len(steps) - STEPS_MAX, 0)
    silenced_keys = {message.key for message in silenced}
    changes: list[Change] = []
    old = None
    for index in range(first_index, len(steps)):
        step = steps[index]
        # With ``old`` still None, this change includes the effect of all skipped steps.
        if first_index > 0 and index == first_index:
            step = replace(step, kind="earlier")
        new = _count_after(steps, index, silenced_keys, timeline.roster)
        before = _before_later_updates(step, old, timeline, person)
        after = _before_later_updates(step, new, timeline, person)
        if step.kind == "removed" and _is_repayment(old) and not _is_repayment(new):
            step = replace(step, kind="voided")
        changes.append(Change(step, before, after))
        old = new
    return changes


def update_changes(
    changes: Sequence[Change], timeline: Timeline, person: FeedId
) -> Iterator[tuple[Step, Gains]]:
    """Yield each update or downgrade that changed a person's balance, with the gain of one share.

    ``changes`` is the result of ``replay``. An update is yielded once for each share that it
    affects.
    """
    if not changes:
        return
    # Each state of the bill lasted until the next step. An update applies to the state that the
    # bill had when the update arrived.
    ends_ms = [*(change.step.cause.received_ms for change in changes[1:]), float("inf")]
    for change, end_ms in zip(changes, ends_ms, strict=True):
        bill = change.new
        if bill is None:
            continue
        for sharer, step in _updates_after(change.step, bill, timeline, person):
            if step.cause.received_ms <= end_ms:
                gain = bill.shares[sharer] if person == bill.payer else -bill.shares[sharer]
                yield step, {bill.terms.unit: gain if step.kind == "updated" else -gain}


def _is_repayment(bill: Bill | None) -> bool:
    return bill is not None and bill.terms.kind == "payment" and not bill.is_deleted


def _before_later_updates(
    step: Step, bill: Bill | None, timeline: Timeline, person: FeedId
) -> Bill | None:
    """Return a bill as it was at a step: without the shares that a later update made count.

    The person's own update is not undone. Its item in Activity names no amount, so the items of the
    bills must.
    """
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
    """Yield each sharer whose share began or ceased to wait after a step, with the reason.

    The reason is an ``updated`` or ``downgraded`` step. A payer is concerned by all shares, and
    anybody else only by their own.
    """
    start_ms = step.cause.received_ms
    sharers = _late_sharers(bill, timeline, start_ms) if person == bill.payer else {person}
    for sharer in bill.shares.keys() & sharers:
        if sharer == bill.payer or sharer in bill.disputed:
            continue
        update = _last_update(timeline, bill.payer, sharer)
        is_later = update is not None and update.cause.received_ms > start_ms
        if update and is_later and not _only_arrived_late(update, step, timeline, person):
            yield sharer, update


def _only_arrived_late(update: Step, step: Step, timeline: Timeline, person: FeedId) -> bool:
    """Return whether an update is old news that merely arrived after a step.

    Feeds arrive in any order, as when a new peer fetches old ones, and Activity should not then say
    that shares have waited. The authors' clocks decide, in two cases: the update was written before
    the person's present key replaced an earlier one, or it is part of a request to join that was
    written before the step. A downgrade is never old news, nor is an update after the person's own
    message.
    """
    if update.kind != "updated" or step.cause.author == person:
        return False
    takeover = timeline.takeovers.get(person)
    if takeover and update.cause.claimed_ms < takeover.claimed_ms:
        return True
    is_request = isinstance(update.cause, Statement) and update.cause.content.get("joined") is True
    return is_request and update.cause.claimed_ms < step.cause.claimed_ms


def _late_sharers(bill: Bill, timeline: Timeline, start_ms: float) -> AbstractSet[FeedId]:
    """Return the people whose share may have begun or ceased to wait after a time.

    These are the people whose update or downgrade arrived later, or all sharers if the payer's did.
    """
    program_changes = chain(timeline.updates.items(), timeline.downgrades.items())
    late = {person for person, cause in program_changes if cause.received_ms > start_ms}
    return bill.shares.keys() if bill.payer in late else late


def _last_update(timeline: Timeline, *pair: FeedId) -> Step | None:
    """Return the step since which the shares between two people count, or wait again.

    They count from the later of both updates, and wait again from the first downgrade. Returns None
    if one of the two could never show expenses, so that their shares have waited all along.
    """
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
    """Return the steps of one bill that can concern a person, in the order of arrival."""
    roster = timeline.roster
    payers = named_payers([*messages, *silenced], roster)
    steps = [
        Step("message", message, message.author)
        for message in messages
        if _can_concern(message, person, payers, roster)
    ]
    removals = {}
    for message in silenced:
        removal = timeline.removals.get(message.author)
        # A silenced message counted from its arrival until that of the removal. One that arrived
        # after the removal never changed a balance here.
        has_counted = removal is not None and message.received_ms < removal.received_ms
        if removal and has_counted and _can_concern(message, person, payers, roster):
            steps.append(Step("message", message, message.author))
            removals[message.author] = Step("removed", removal, message.author)

    # An objection for somebody else holds only while that person is away. So their latest departure
    # or return is a step too, if it arrived after the objection.
    membership_steps = {}
    for objection in (step.cause for step in steps if isinstance(step.cause, Objection)):
        leaver = roster.person_by_tag.get(objection.for_leaver or "")
        if leaver is None:
            continue
        is_back = leaver in roster.present
        statement = (timeline.returns if is_back else timeline.departures).get(leaver)
        if statement and objection.received_ms < statement.received_ms:
            membership_steps[leaver] = Step("returned" if is_back else "left", statement, leaver)
    return sorted([*steps, *removals.values(), *membership_steps.values()], key=_arrival)


def _can_concern(message: Message, person: FeedId, payers: set[FeedId], roster: Roster) -> bool:
    """Return whether a message can change a person's balance.

    A non-member's message cannot. An objection can if it is about the person's share, if the person
    paid, or if it is the payer's, which stops all shares. ``payers`` is everybody whom a version of
    the bill calls the payer.
    """
    speaker = roster.person_by_key.get(message.author)
    if speaker is None or not isinstance(message, Objection):
        return speaker is not None
    objector = roster.person_by_tag.get(message.for_leaver) if message.for_leaver else speaker
    return person == objector or person in payers or objector in payers


def _count_after(
    steps: Sequence[Step], index: int, silenced_keys: set[MsgId], roster: Roster
) -> Bill | None:
    """Return the bill as it was after the step with an index; None if there was no bill then."""
    past = steps[: index + 1]
    future = steps[index + 1 :]
    removed = {step.subject for step in past if step.kind == "removed"}
    messages = [
        step.cause
        for step in past
        if not isinstance(step.cause, Statement)
        if not (step.subject in removed and step.cause.key in silenced_keys)
    ]
    # The roster is today's. Whoever left later was still present, and whoever returned was away.
    movers = {step.subject for step in future if step.kind in ("left", "returned")}
    return count_bill(messages, replace(roster, present=roster.present ^ movers))


def _arrival(step: Step) -> tuple[float, str, int]:
    """Return the key that sorts steps by their arrival."""
    # Messages that are stored together have the same time.
    return step.cause.received_ms, step.cause.author, step.cause.sequence
