"""What Activity says about expenses: what happened, and what that means for the owner.

Activity is the list of news for the *owner*, this peer's user. ``news.py`` builds its items, and
gets their sentences here. A ``Change`` is a bill before and after one *step*: the arrival of a
version, of an objection, or of a change in the circle. *Gains* are what a step adds to the owner's
balance, in thousandths by currency. *Expected gains* include the shares that *wait* until
somebody's Lichen can show expenses. An *effect* is the clause that puts gains into words.

A ``Phrase`` is translated only when it is shown. ``name="{name}"`` keeps that placeholder for
Activity, which fills in the step's subject. The sentences have amounts, so their items are private,
and notifications only count them.
"""

from functools import reduce

from lichen.apps.market.expenses.bills import Bill
from lichen.apps.market.expenses.changes import Change, Gains, Step
from lichen.apps.market.expenses.content import Objection, Version
from lichen.apps.market.expenses.queries import value_of
from lichen.apps.market.expenses.roster import Roster
from lichen.apps.market.expenses.wording import money
from lichen.feed.message import FeedId
from lichen.words import N_, N_many, Phrase

LOST = N_("Your change to a bill was overruled by one that {name} made meanwhile", name="{name}")
"""For the owner's edit that lost to another, which was written while the two were apart."""
CHARGED = N_(
    "{name} has left and cannot object, but a bill has lowered their balance", name="{name}"
)
OVERPAID = N_("{name} has left, and a repayment to them is more than was due", name="{name}")
TAKEN_OVER = N_("Your old identity's bills and balance in Expenses are now yours")
"""For the owner's new key, once the steward has admitted it in place of the old one."""
_OBJECTED = N_("{name} objected to a bill that you paid", name="{name}")


def describe_change(change: Change, owner: FeedId, roster: Roster) -> Phrase | None:
    """Return the news of a step in a bill; None if the step means nothing for the owner."""
    step = change.step
    bill = change.new
    effect = describe_effect(change.gains(owner), change.expected_gains(owner))
    if bill is None:
        return None
    # Too many steps to replay were taken as one, so what each of them did is not known.
    if step.kind == "earlier":
        effect = effect or N_("it left your balance as it was")
        return N_("A bill was changed many times: {effect}", effect=effect)
    if _has_new_payer(change.old, bill) and (effect or owner in bill.shares):
        effect = effect or N_("your balance stays as it is")
        return N_("{name} changed who paid a bill: {effect}", name="{name}", effect=effect)
    # Without an effect, the only news is an objection to the owner's bill, such as a second one to
    # the same share.
    if effect is None:
        is_in_force = any(standing.objection is step.cause for standing in bill.objections)
        return _OBJECTED if is_in_force and bill.payer == owner and not bill.is_deleted else None
    if isinstance(step.cause, Objection):
        return _describe_objection(step.cause, bill, effect)
    if not isinstance(step.cause, Version):
        return describe_circle_step(step, owner, effect)
    # A repayment with several shares, which Lichen never writes, is shown as a bill.
    if bill.terms.kind == "bill" or len(bill.terms.weights) > 1:
        return _describe_version(change.old, bill, owner, effect)
    author = roster.person_by_key[step.subject]
    return _describe_payment(change.old, bill, author, owner, effect)


def describe_effect(gains: Gains, expected_gains: Gains) -> Phrase | None:
    """Return the clause about the owner's gains, or else about the expected ones.

    Returns None if both are empty.
    """
    if gains:
        parts = [_describe_gain(unit, gains[unit]) for unit in sorted(gains)]
        return reduce(
            lambda first, second: Phrase("{first}; {second}", {"first": first, "second": second}),
            parts,
        )
    if later := expected_gains and describe_effect(expected_gains, {}):
        return N_("once the waiting shares count, {effect}", effect=later)
    return None


def describe_run(count: int, effect: Phrase | None) -> Phrase:
    """Return the news of ``count`` bills with the owner that were entered together."""
    return N_many(
        "{name} added {n} bill with you: {effect}",
        "{name} added {n} bills with you: {effect}",
        count,
        name="{name}",
        effect=effect or N_("your balance stays as it is"),
    )


def with_dispute(sentence: Phrase) -> Phrase:
    """Return the news of a repayment or waiver to which somebody has objected since."""
    return N_("{news} (disputed, so it does not count)", news=sentence)


def describe_voided(step: Step, owner: FeedId, count: int, effect: Phrase) -> Phrase:
    """Return the news that a removal for good has voided ``count`` of the owner's repayments."""
    if step.subject == owner:
        return N_many(
            "You were removed for good, so {n} repayment that you entered is void: {effect}. "
            "Ask the other person to enter it.",
            "You were removed for good, so {n} repayments that you entered are void: {effect}. "
            "Ask the other people to enter them.",
            count,
            effect=effect,
        )
    return N_many(
        "{name} was removed for good, so {n} repayment that they entered is void: {effect}. "
        "If it was paid, enter it again.",
        "{name} was removed for good, so {n} repayments that they entered are void: {effect}. "
        "If they were paid, enter them again.",
        count,
        name="{name}",
        effect=effect,
    )


def describe_circle_step(step: Step, owner: FeedId, effect: Phrase) -> Phrase:
    """Return the news of a change in the circle that has changed the owner's balance.

    An objection for somebody else holds only while that person is away, so leaving and returning
    can change balances. A downgrade is a new key whose Lichen has not said that it can show
    expenses.
    """
    parts = {"name": "{name}", "effect": effect}
    if step.subject == owner and step.kind == "removed":
        return N_(
            "You were removed for good, so your last changes are void: {effect}", effect=effect
        )
    if step.kind == "removed":
        return N_("{name} was removed for good, so their last changes are void: {effect}", **parts)
    # No effect is named: the items of the bills have these amounts already.
    if step.subject == owner and step.kind == "updated":
        return N_("Shares that waited for your Lichen count now")
    if step.subject == owner and step.kind == "returned":
        return N_("You are back, so an objection made for you has ended: {effect}", effect=effect)
    if step.subject == owner and step.kind == "left":
        return N_("You have left, so an objection made for you holds: {effect}", effect=effect)
    return {
        "updated": N_("{name} has updated Lichen, so waiting shares count: {effect}", **parts),
        "downgraded": N_("Shares wait until {name} updates Lichen: {effect}", **parts),
        "returned": N_("{name} is back, so an objection for them has ended: {effect}", **parts),
        "left": N_("{name} has left, so an objection for them holds: {effect}", **parts),
    }[step.kind]


def _describe_version(old: Bill | None, bill: Bill, owner: FeedId, effect: Phrase) -> Phrase:
    """Return the news of a version of an ordinary bill.

    ``old`` is None if there was no bill before.
    """
    with_effect = {"name": "{name}", "effect": effect}
    owed = 0 if owner == bill.payer else -bill.expected_change_for(owner)
    with_share = {"name": "{name}", "amount": _amount(bill.terms.unit, owed)}
    if bill.is_deleted:
        return N_("{name} deleted a bill: {effect}", **with_effect)
    if old and old.is_deleted:
        return N_("{name} brought back a deleted bill: {effect}", **with_effect)
    if _is_new(old, bill):
        if bill.terms.value < 0:
            return N_("{name} added a refund: {effect}", **with_effect)
        if owner == bill.payer:
            return N_("{name} entered a bill as paid by you: {effect}", **with_effect)
        return N_("{name} added a bill: your share is {amount}", **with_share)
    if owner != bill.payer and owner not in bill.shares:
        return N_("{name} took you off a bill: {effect}", **with_effect)
    if old and old.terms.unit != bill.terms.unit:
        totals = {"old": _total(old), "new": _total(bill)}
        return N_("{name} changed a bill from {old} to {new}: {effect}", **totals, **with_effect)
    # The payer owes no share, and a share of a refund is negative. Both get the effect.
    if owed > 0:
        return N_("{name} changed a bill: your share is now {amount}", **with_share)
    return N_("{name} changed a bill: {effect}", **with_effect)


def _describe_payment(
    old: Bill | None, bill: Bill, author: FeedId, owner: FeedId, effect: Phrase
) -> Phrase:
    """Return the news of a version of a repayment, or of a *waiver*, which forgives a debt.

    In both, ``bill.payer`` is the debtor, and the creditor has the only share.
    """
    parts = {"name": "{name}", "effect": effect}
    is_waiver = bill.terms.kind == "waiver"
    is_between_both = {bill.payer, *bill.shares} == {author, owner}
    # A repayment that is entered after an equal one was deleted is a version of that one.
    is_new = _is_new(old, bill) or (old is not None and old.is_deleted)
    # These sentences speak of "you" and ``{name}``, so they need the author to be the other party.
    if is_new and is_between_both and bill.terms.value > 0:
        paid = {"name": "{name}", "amount": _total(bill)}
        if is_waiver and owner == bill.payer:
            return N_("{name} forgave you a debt of {amount}", **paid)
        if is_waiver:
            return N_("{name} says that you forgave them a debt of {amount}", **paid)
        if owner == bill.payer:
            return N_("{name} says that you paid them back {amount}", **paid)
        return N_("{name} paid you back {amount}", **paid)
    if is_waiver and bill.is_deleted:
        return N_("{name} deleted the forgiving of a debt: {effect}", **parts)
    if is_waiver:
        return N_("{name} changed what is forgiven: {effect}", **parts)
    if bill.is_deleted:
        return N_("{name} deleted a repayment: {effect}", **parts)
    if is_new:
        return N_("{name} entered a repayment: {effect}", **parts)
    return N_("{name} changed a repayment: {effect}", **parts)


def _has_new_payer(old: Bill | None, bill: Bill) -> bool:
    """Return whether a step changed who paid a bill, without deleting it or bringing it back."""
    if old is None or old.is_deleted or bill.is_deleted:
        return False
    return old.payer != bill.payer


def _is_new(old: Bill | None, bill: Bill) -> bool:
    """Return whether a step entered a bill.

    It is not enough that there was none before: an edit can arrive before the version that it
    changes.
    """
    return old is None and bill.current.number == 1


def _describe_objection(objection: Objection, bill: Bill, effect: Phrase) -> Phrase:
    parts = {"name": "{name}", "effect": effect}
    if not objection.objects:
        return N_("{name} took back an objection: {effect}", **parts)
    if objection.for_leaver:
        return N_("{name} objected to a share for somebody who has left: {effect}", **parts)
    if bill.terms.kind == "payment":
        return N_("{name} objected to a repayment: {effect}", **parts)
    if bill.terms.kind == "waiver":
        return N_("{name} objected to the forgiving of a debt: {effect}", **parts)
    return N_("{name} objected to a bill: {effect}", **parts)


def _describe_gain(unit: str, gain: int) -> Phrase:
    if gain > 0:
        return N_("your balance goes up by {amount}", amount=_amount(unit, gain))
    return N_("your balance goes down by {amount}", amount=_amount(unit, gain))


def _total(bill: Bill) -> Phrase:
    return money(bill.terms.value, bill.terms.unit)


def _amount(unit: str, thousandths: int) -> Phrase:
    """Return an amount for a sentence, without its sign."""
    return money(value_of(thousandths, unit), unit)
