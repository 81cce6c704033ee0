"""Pure rules that detect duplicate entries. They give advice, and never change a balance.

An *entry* is a payment that one of its two people claims. It is *open* until the other confirms it
or its author withdraws it, even if it is disputed. A *correction* is a further entry with the
difference to a confirmed payment. While out of sync, both people may correct the same payment, or
enter the price of the same deal (an agreement about an offer). If both entries were confirmed, the
amount would count twice.

Feeds share no clock, but the sequences within one feed show what its author had signed before. Two
entries are *rivals* if neither author had answered the other's entry when writing. Only the one
with the lower id may be confirmed, even if it was withdrawn: the other person may have confirmed it
before the withdrawal arrived. An entry written after disputing or withdrawing another replaces it.
So both peers refuse the same one of any two.

``queries.advice_for`` reads the entries and calls the three ``on_`` functions, which return None if
there is no conflict. Pages show the advice. ``actions.py`` refuses to confirm an entry with any
kind of advice but ``DOUBLE``.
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
"""The entry may duplicate the other, or both are already confirmed. This is only a warning."""
TWIN_MS_MAX = 7 * DAY_S * 1000
"""Equal payments that are entered further apart than this count as two payments."""


class Signed(Struct, frozen=True):
    """An entry with its position in its author's feed, and the positions of its answers.

    Each of the last three fields is the sequence of the first such answer, or ``inf`` if there is
    none, so that a missing answer compares as later than everything.
    """

    entry: Entry
    sequence: int
    total: Decimal | None = None
    """For a correction: the amount that its author means the payment to have afterwards.

    Older versions omit it.
    """
    withdrawn: float = inf
    """A sequence in the author's feed."""
    confirmed: float = inf
    """A sequence in the other person's feed, as is ``disputed``."""
    disputed: float = inf

    @property
    def is_confirmed(self) -> bool:
        """Return whether the entry is confirmed."""
        return self.entry.state == "confirmed"

    def knows(self, other: Signed) -> bool:
        """Return whether this entry's author had dealt with ``other`` before writing this one.

        For the other person's entry that means having answered it. For an own entry it means having
        withdrawn it, or building on it (``follows``).
        """
        if self.entry.author == other.entry.author:
            return other.withdrawn < self.sequence or self.follows(other)
        return min(other.confirmed, other.disputed) < self.sequence

    def follows(self, other: Signed) -> bool:
        """Return whether this entry builds on ``other``.

        It does if ``other`` is confirmed, and this entry's author had written or confirmed it
        earlier.
        """
        is_own = self.entry.author == other.entry.author
        signed_at = other.sequence if is_own else other.confirmed
        return other.is_confirmed and signed_at < self.sequence

    def is_concurrent(self, other: Signed) -> bool:
        """Return whether the other entry is confirmed, and neither builds on the other."""
        is_other = other.is_confirmed and other.entry.id != self.entry.id
        return is_other and not (self.follows(other) or other.follows(self))

    def beats(self, other: Signed) -> bool:
        """Return whether this entry replaces ``other``, or is its rival with the lower id."""
        return self.knows(other) or (not other.knows(self) and self.entry.id < other.entry.id)


def on_correction(subject: Signed, first: Entry, corrections: Sequence[Signed]) -> Advice | None:
    """Return the conflict of the correction ``subject``.

    ``first`` is the payment's first entry, and ``corrections`` has all its corrections, including
    ``subject``. For a confirmed duplicate, the advice has the amount to correct the payment to.
    """
    overlooked = _overlooked_correction(subject, first, corrections)
    if subject.entry.is_open:
        # A correction holds a difference, which is wrong once another has changed the amount.
        not_built_on = (
            other for other in corrections if other.is_confirmed and not subject.follows(other)
        )
        done = overlooked or next(not_built_on, None)
        return Advice(DONE, done.entry.id) if done else _advice_if_beaten(subject, corrections)
    if not subject.is_confirmed:
        return None
    # The warning ends once a later correction is confirmed.
    if any(other.is_confirmed and other.follows(subject) for other in corrections):
        return None
    # Of two confirmed rivals, only the loser is flagged.
    winners = (
        other for other in corrections if subject.is_concurrent(other) and other.beats(subject)
    )
    twin = overlooked or next(winners, None)
    if twin is None:
        return None
    current_amount = corrected_amount(first, [other.entry for other in corrections])
    if overlooked and subject.total is not None:
        right_amount = subject.total
    else:
        right_amount = max(current_amount - subject.entry.change_for(first.payee), ZERO)
    return None if right_amount == current_amount else Advice(DOUBLE, twin.entry.id, right_amount)


def on_price(
    subject: Signed, payments: Sequence[Signed], current_amounts: Mapping[MsgId, Decimal]
) -> Advice | None:
    """Return the conflict of ``subject`` with the other ``payments`` of its deal's price.

    ``current_amounts`` has the amount of each confirmed payment after its corrections. Zero means
    that the payment was undone.
    """
    if not subject.entry.is_open:
        return _advice_if_repeated(
            subject, [payment for payment in payments if payment.is_confirmed], current_amounts
        )
    done = next((payment for payment in payments if payment.is_confirmed), None)
    return Advice(DONE, done.entry.id) if done else _advice_if_beaten(subject, payments)


def on_payment(
    subject: Signed, equal: Sequence[Signed], current_amounts: Mapping[MsgId, Decimal]
) -> Advice | None:
    """Return a warning if ``subject`` may repeat a payment that the other person entered.

    ``equal`` has their entries of the same amount and direction from about the same time. There may
    really be two such payments, so the advice is ``DOUBLE``, which forbids nothing.
    ``current_amounts`` is as in ``on_price``.
    """
    twins = [payment for payment in equal if not (payment.knows(subject) or subject.knows(payment))]
    if not subject.entry.is_open:
        return _advice_if_repeated(
            subject, [twin for twin in twins if twin.is_confirmed], current_amounts
        )
    for twin in twins:
        # Of two unanswered twins, only the one with the higher id gets the warning.
        is_first = twin.entry.state == "claimed" and twin.entry.id < subject.entry.id
        if is_first or (twin.is_confirmed and current_amounts[twin.entry.id]):
            return Advice(DOUBLE, twin.entry.id)
    return None


def _advice_if_beaten(subject: Signed, entries: Sequence[Signed]) -> Advice | None:
    """Return ``RIVAL`` or ``VOID`` if one of ``entries`` beats the open ``subject``.

    It is ``VOID`` if the best of those is itself disputed, withdrawn or beaten.
    """
    winners = [other for other in entries if other.beats(subject)]
    if not winners:
        return None
    best = winners[0]
    for winner in winners:
        if winner.beats(best):
            best = winner
    is_live = best.entry.state == "claimed" and not any(other.beats(best) for other in entries)
    return Advice(RIVAL if is_live else VOID, best.entry.id)


def _overlooked_correction(
    subject: Signed, first: Entry, corrections: Sequence[Signed]
) -> Signed | None:
    """Return an earlier correction that counts, though the author of ``subject`` thought not.

    An author may withdraw a correction and write another, unaware that the first was confirmed
    meanwhile. That shows in ``total``: the corrections that ``subject`` builds on do not add up to
    it. The latest of them is then blamed, preferably the author's own, or ``subject`` itself if
    there is none. None if nothing was overlooked.
    """
    built_on = [other for other in corrections if subject.follows(other)]
    own = [other for other in built_on if other.entry.author == subject.entry.author]
    if subject.total is None:
        # An older version wrote no total, so the author's withdrawal is the only sign.
        last = max(own, key=lambda other: other.sequence, default=None)
        return last if last and last.withdrawn < subject.sequence else None
    base = corrected_amount(first, [other.entry for other in built_on])
    is_right = base + subject.entry.change_for(first.payee) == subject.total
    if is_right:
        return None
    return max(own or built_on, key=lambda other: other.sequence, default=subject)


def _advice_if_repeated(
    subject: Signed, twins: Sequence[Signed], current_amounts: Mapping[MsgId, Decimal]
) -> Advice | None:
    """Return ``DOUBLE`` for a confirmed payment that has a confirmed twin with a lower id.

    The advice is to correct the payment to zero. It ends once the payment is corrected, or the twin
    is undone.
    """
    if not subject.is_confirmed or current_amounts[subject.entry.id] != subject.entry.amount:
        return None
    lower = (other.entry.id for other in twins if other.entry.id < subject.entry.id)
    twin = next((other_id for other_id in lower if current_amounts[other_id]), None)
    return Advice(DOUBLE, twin, ZERO) if twin else None
