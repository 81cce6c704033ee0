"""What protects somebody who has left a circle, and so can no longer object to a bill.

Lichen signs nothing that raises a leaver's debt. A modified program still could, and so can a
member who has not heard of the departure yet. Such bills count, but are pointed out to everybody,
and any member can object for the leaver. The functions here read nothing.
"""

from collections import Counter

from lichen.apps.market.expenses.bills import Bill, count_bill
from lichen.apps.market.expenses.books import Book
from lichen.apps.market.expenses.content import BillName, Message, Version
from lichen.apps.market.expenses.roster import departure_of
from lichen.feed.message import FeedId
from lichen.feed.statements import Statement

SAME_SYNC_MS = 10 * 60 * 1000
"""Feeds arrive in any order, so a bill that arrives this soon after a notice may be older."""


def harmed_leavers(book: Book, new: Bill) -> list[FeedId]:
    """Return the leavers who would be worse off if a bill became ``new``.

    Two changes harm nobody: paying a leaver back what they are owed, and undoing what was entered
    in their favour after they left.
    """
    old = book.ledger.bills.get(new.name)
    harmed = []
    for leaver in sorted(
        {new.payer, *new.shares, *(old.shares if old else ())} - book.roster.present
    ):
        gains = _gains(leaver, old, new)
        if _is_repayment_to(leaver, new):
            gains[new.terms.unit] += max(_balance_of(book, leaver, new), 0)
        if min(gains.values()) >= 0:
            continue
        departure = departure_of(book.circles, leaver)
        at_departure = _as_seen_by(book, new.name, leaver, departure) if departure else old
        if min(_gains(leaver, at_departure, new).values()) < 0:
            harmed.append(leaver)
    return harmed


def charged_leavers(book: Book, bill: Bill) -> list[FeedId]:
    """Return whose debt a bill has raised after they left, unless somebody objects for them."""
    charged = []
    for leaver in sorted({bill.payer, *bill.counted} - book.roster.present):
        departure = departure_of(book.circles, leaver)
        is_paid_back = _is_repayment_to(leaver, bill) and _balance_of(book, leaver, bill) >= 0
        if departure is None or is_paid_back:
            continue
        at_departure = _as_seen_by(book, bill.name, leaver, departure)
        if at_departure is not bill and min(_gains(leaver, at_departure, bill).values()) < 0:
            charged.append(leaver)
    return charged


def _gains(person: FeedId, old: Bill | None, new: Bill) -> Counter[str]:
    """Return what a person's balance gains in each currency if a bill changes."""
    gains = Counter({new.terms.unit: new.expected_change_for(person)})
    if old is not None:
        gains[old.terms.unit] -= old.expected_change_for(person)
    return gains


def _is_repayment_to(person: FeedId, bill: Bill) -> bool:
    return bill.terms.kind == "payment" and bill.payer != person and bill.shares.keys() == {person}


def _balance_of(book: Book, person: FeedId, bill: Bill) -> int:
    return book.ledger.balances(bill.terms.unit).get(person, 0)


def _as_seen_by(book: Book, name: BillName, leaver: FeedId, departure: Statement) -> Bill | None:
    """Return a bill without the versions that others wrote after a departure."""
    messages = book.ledger.messages.get(name, ())
    seen = [message for message in messages if _could_see(leaver, message, departure)]
    # Most bills are older than the departure, and counting each again would slow every list.
    if len(seen) == len(messages):
        return book.ledger.bills.get(name)
    return count_bill(seen, book.roster)


def _could_see(leaver: FeedId, message: Message, departure: Statement) -> bool:
    """Return whether a message came before a departure, is the leaver's own, or is no version."""
    if message.author == leaver or not isinstance(message, Version):
        return True
    # An author can claim any time, so the time of arrival counts too.
    is_claimed_before = message.claimed_ms <= departure.claimed_ms
    return is_claimed_before and message.received_ms <= departure.received_ms + SAME_SYNC_MS
