"""What protects a *leaver*: somebody who has left a circle, and so might not see new bills.

Lichen signs no version of a bill that raises a leaver's debt, unless that leaver is the signer:
``signing.py`` asks ``harmed_leavers`` first. Objections are not checked.

A modified program could still sign such a version, and so can a member who has not heard of the
departure yet. Such bills count, since balances must not depend on clocks. But ``charged_leavers``
finds them, pages and Activity point them out to everybody, and any member can object to a share
that the leaver owes.

Both functions compare a bill with what it was at the *departure*: the leaver's notice, or the entry
in the circle's minutes that removed them. A *book* is a circle's bills and members, and
``roster.present`` is who has not left. Amounts are in thousandths. The functions here read nothing.
"""

from collections import Counter

from lichen.apps.market.expenses.bills import Bill, count_bill, named_payers
from lichen.apps.market.expenses.books import Book
from lichen.apps.market.expenses.content import BillName, Message, Version
from lichen.apps.market.expenses.roster import departure_of
from lichen.feed.message import FeedId
from lichen.feed.statements import Statement

SAME_SYNC_MS = 10 * 60 * 1000
"""How long after a departure a bill may arrive, and still be believed to be older.

Feeds arrive in any order, so one sync can bring the notice before an earlier bill.
"""
CLOCK_DRIFT_MS = 10 * 60 * 1000
"""How far an author's clock may be ahead of this peer's, and still say when a bill was written."""


def harmed_leavers(book: Book, new: Bill) -> list[FeedId]:
    """Return the leavers who would be worse off if ``new`` replaced the book's bill of that name.

    ``new`` is not in the book yet, and may be a new bill. Two changes harm nobody: paying a leaver
    back what they are owed, and undoing what was entered in their favour after they left.
    """
    old = book.ledger.bills.get(new.name)
    harmed = []
    involved = {new.payer, *new.shares, *((old.payer, *old.shares) if old else ())}
    for leaver in sorted(involved - book.roster.present):
        gains = _gains(leaver, old, new)
        # Being paid back lowers a balance, which is no loss as long as it stays at zero or above.
        if _is_repayment_to(leaver, new):
            gains[new.terms.unit] += max(_balance_of(book, leaver, new), 0)
        if min(gains.values()) >= 0:
            continue
        # The change costs the leaver something. That is allowed if the bill is then no worse for
        # them than when they left. Without a known departure, it is not.
        departure = departure_of(book.circles, leaver)
        at_departure = _bill_at_departure(book, new.name, leaver, departure) if departure else old
        if min(_gains(leaver, at_departure, new).values()) < 0:
            harmed.append(leaver)
    return harmed


def charged_leavers(book: Book, bill: Bill) -> list[FeedId]:
    """Return whose balance a bill of the book has lowered after they left.

    A leaver for whom somebody objects is left out, since their share does not count. So is one who
    was paid back what was due.
    """
    charged = []
    # An earlier payer has lost their credit.
    involved = {*named_payers(bill.versions, book.roster), *bill.counted}
    for leaver in sorted(involved - book.roster.present):
        departure = departure_of(book.circles, leaver)
        if departure is None:
            continue
        at_departure = _bill_at_departure(book, bill.name, leaver, departure)
        if at_departure is bill or min(_gains(leaver, at_departure, bill).values()) >= 0:
            continue
        if not (_is_repayment_to(leaver, bill) and _was_due(book, leaver, bill, departure)):
            charged.append(leaver)
    return charged


def _was_due(book: Book, leaver: FeedId, repayment: Bill, departure: Statement) -> bool:
    """Return whether a leaver is at zero or above with a repayment, now or when it was entered.

    So a later entry or objection that takes them below zero casts no doubt on the repayment.
    """
    balance = _balance_of(book, leaver, repayment)
    if balance >= 0:
        return True

    def came_before(message: Message) -> bool:
        # An author can claim any time, so the time of arrival counts too.
        if message.received_ms + SAME_SYNC_MS < repayment.current.received_ms:
            return True
        # A leaver may be out of touch, so that what they have written since reaches nobody in time.
        cutoff = departure if message.author == leaver else repayment.current
        return message.claimed_ms <= cutoff.claimed_ms

    def change_by(bill: Bill | None) -> int:
        return bill.change_for(leaver) if bill and bill.terms.unit == repayment.terms.unit else 0

    for name, messages in book.ledger.messages.items():
        if name != repayment.name and not all(map(came_before, messages)):
            earlier = count_bill(filter(came_before, messages), book.roster)
            balance += change_by(earlier) - change_by(book.ledger.bills.get(name))
    return balance >= 0


def _gains(person: FeedId, old: Bill | None, new: Bill) -> Counter[str]:
    """Return what a person's balance gains in each currency if a bill changes. A loss is negative.

    ``old`` is None for a new bill. Shares that wait for an update of Lichen are included, as they
    will count later.
    """
    gains = Counter({new.terms.unit: new.expected_change_for(person)})
    if old is not None:
        gains[old.terms.unit] -= old.expected_change_for(person)
    return gains


def _is_repayment_to(person: FeedId, bill: Bill) -> bool:
    return bill.terms.kind == "payment" and bill.payer != person and bill.shares.keys() == {person}


def _balance_of(book: Book, person: FeedId, bill: Bill) -> int:
    """Return what a person gets back, or below zero owes, in the currency of a bill."""
    return book.ledger.balances(bill.terms.unit).get(person, 0)


def _bill_at_departure(
    book: Book, name: BillName, leaver: FeedId, departure: Statement
) -> Bill | None:
    """Return a bill without the versions that others wrote after a departure.

    Returns None if the bill did not exist then, and the book's own object if no version is left
    out.
    """
    messages = book.ledger.messages.get(name, ())
    seen = [message for message in messages if _could_see(leaver, message, departure)]
    # Most bills are older than the departure, and counting each again would slow every list.
    if len(seen) == len(messages):
        return book.ledger.bills.get(name)
    return count_bill(seen, book.roster)


def _could_see(leaver: FeedId, message: Message, departure: Statement) -> bool:
    """Return whether a message belongs to a bill as it was at a departure.

    That is a version from before the departure, any version of the leaver's own, or any objection.
    """
    if message.author == leaver or not isinstance(message, Version):
        return True
    arrived_first = message.received_no is not None and message.received_no < departure.received_no
    # This peer's clock was ahead at the arrival, so only the order is known.
    if arrived_first and message.received_ms > departure.received_ms:
        return True
    # An author can claim any time, so the time of arrival counts too.
    if message.received_ms > departure.received_ms + SAME_SYNC_MS:
        return False
    # Nothing is written after its arrival, so such a claim comes from a clock that was ahead.
    is_claim_wrong = message.claimed_ms > message.received_ms + CLOCK_DRIFT_MS
    return is_claim_wrong or min(message.claimed_ms, message.received_ms) <= departure.claimed_ms
