"""Pure rules that detect duplicate entries. They never change a balance.

While out of sync, two people may both correct a payment, or both enter the price of a deal. Such
entries are *rivals* if neither author had answered the other's entry when writing, which their
sequences show. Only the one with the lower id may be confirmed, even if it was withdrawn: the other
person may have confirmed it before the withdrawal arrived. An entry written after disputing or
withdrawing another replaces it. So both peers refuse the same one of any two.
"""

from collections.abc import Mapping, Sequence
from decimal import Decimal
from math import inf

from msgspec import Struct

from lichen.apps.market.accounts.rules import ZERO, Advice, Entry, corrected_amount
from lichen.feed.message import MsgId
from lichen.words.words import DAY_S

RIVAL = "rival"
"""The other entry is the one to confirm."""
DONE = "done"
"""The other entry is confirmed, so this one would count twice."""
VOID = "void"
"""Neither entry can be confirmed; a new one can."""
DOUBLE = "double"
"""It may duplicate the other entry, or both are already confirmed."""
TWIN_MS_MAX = 7 * DAY_S * 1000
"""Equal payments that are entered further apart than this count as two payments."""


class Signed(Struct, frozen=True):
    """An entry with its sequence and those of its first answers; ``inf`` means no answer."""

    entry: Entry
    sequence: int
    total: Decimal | None = None
    """The payment's intended amount after this correction. Older versions omit it."""
    withdrawn: float = inf
    confirmed: float = inf
    disputed: float = inf

    @property
    def is_confirmed(self) -> bool:
        """Return whether it is confirmed."""
        return self.entry.state == "confirmed"

    def knows(self, other: Signed) -> bool:
        """Return whether its author had answered, withdrawn or built on the other entry."""
        if self.entry.author == other.entry.author:
            return other.withdrawn < self.sequence or self.follows(other)
        return min(other.confirmed, other.disputed) < self.sequence

    def follows(self, other: Signed) -> bool:
        """Return whether the other entry is confirmed, and this one's author signed it earlier."""
        is_own = self.entry.author == other.entry.author
        return (
            other.is_confirmed and (other.sequence if is_own else other.confirmed) < self.sequence
        )

    def is_concurrent(self, other: Signed) -> bool:
        """Return whether the other entry is confirmed, and neither builds on the other."""
        is_other = other.is_confirmed and other.entry.id != self.entry.id
        return is_other and not (self.follows(other) or other.follows(self))

    def beats(self, other: Signed) -> bool:
        """Return whether it replaces the other entry, or is its rival with the lower id."""
        return self.knows(other) or (not other.knows(self) and self.entry.id < other.entry.id)


def on_correction(one: Signed, first: Entry, corrections: Sequence[Signed]) -> Advice | None:
    """Return the conflict, if any, of one of a payment's corrections."""
    overlooked = _overlooked(one, first, corrections)
    if one.entry.is_open:
        counted = (each for each in corrections if each.is_confirmed and not one.follows(each))
        done = overlooked or next(counted, None)
        return Advice(DONE, done.entry.id) if done else _beaten(one, corrections)
    if not one.is_confirmed or any(each.is_confirmed and each.follows(one) for each in corrections):
        return None
    concurrent = (each for each in corrections if one.is_concurrent(each) and each.beats(one))
    twin = overlooked or next(concurrent, None)
    if twin is None:
        return None
    now = corrected_amount(first, [each.entry for each in corrections])
    right = max(now - one.entry.change_for(first.payee), ZERO)
    right = one.total if overlooked and one.total is not None else right
    return None if right == now else Advice(DOUBLE, twin.entry.id, right)


def on_price(
    one: Signed, payments: Sequence[Signed], now: Mapping[MsgId, Decimal]
) -> Advice | None:
    """Return the conflict, if any, of a payment for a deal. ``now`` has corrected amounts."""
    if not one.entry.is_open:
        return _repeated(one, [each for each in payments if each.is_confirmed], now)
    done = next((each for each in payments if each.is_confirmed), None)
    return Advice(DONE, done.entry.id) if done else _beaten(one, payments)


def on_payment(one: Signed, equal: Sequence[Signed], now: Mapping[MsgId, Decimal]) -> Advice | None:
    """Return a suspected duplicate among the equal payments that the other person entered."""
    twins = [each for each in equal if not (each.knows(one) or one.knows(each))]
    if not one.entry.is_open:
        return _repeated(one, [each for each in twins if each.is_confirmed], now)
    for each in twins:
        is_first = each.entry.state == "claimed" and each.entry.id < one.entry.id
        if is_first or (each.is_confirmed and now[each.entry.id]):
            return Advice(DOUBLE, each.entry.id)
    return None


def _beaten(one: Signed, entries: Sequence[Signed]) -> Advice | None:
    winners = [each for each in entries if each.beats(one)]
    if not winners:
        return None
    best = winners[0]
    for each in winners:
        best = each if each.beats(best) else best
    is_live = best.entry.state == "claimed" and not any(each.beats(best) for each in entries)
    return Advice(RIVAL if is_live else VOID, best.entry.id)


def _overlooked(one: Signed, first: Entry, corrections: Sequence[Signed]) -> Signed | None:
    """Return a correction that was confirmed without the author of ``one`` knowing it."""
    before = [each for each in corrections if one.follows(each)]
    own = [each for each in before if each.entry.author == one.entry.author]
    if one.total is None:
        last = max(own, key=lambda each: each.sequence, default=None)
        return last if last and last.withdrawn < one.sequence else None
    base = corrected_amount(first, [each.entry for each in before])
    is_right = base + one.entry.change_for(first.payee) == one.total
    return None if is_right else max(own or before, key=lambda each: each.sequence, default=one)


def _repeated(one: Signed, twins: Sequence[Signed], now: Mapping[MsgId, Decimal]) -> Advice | None:
    """Flag the payment with the higher id, until it is corrected or the other is undone."""
    if not one.is_confirmed or now[one.entry.id] != one.entry.amount:
        return None
    lower = (each.entry.id for each in twins if each.entry.id < one.entry.id)
    twin = next((key for key in lower if now[key]), None)
    return Advice(DOUBLE, twin, ZERO) if twin else None
