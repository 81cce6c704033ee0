"""What protects somebody who has left a circle, and so can no longer object to a bill.

Lichen signs nothing that raises a leaver's debt. A modified program still could, and so can a
member who has not heard of the departure yet. Such bills count, but are pointed out to everybody,
and any member can object for the leaver. The functions here read nothing.
"""

from lichen.apps.market.expenses.bills import Bill, count_bill
from lichen.apps.market.expenses.books import Book
from lichen.apps.market.expenses.content import Message, Version
from lichen.apps.market.expenses.ledger import Ledger
from lichen.apps.market.expenses.roster import departure_of
from lichen.feed.message import FeedId
from lichen.feed.statements import Statement

SAME_SYNC_MS = 10 * 60 * 1000
"""Feeds arrive in any order, so a bill that arrives this soon after a notice may be older."""


def harmed_leavers(ledger: Ledger, old: Bill | None, new: Bill) -> list[FeedId]:
    """Return the leavers who are worse off with the ``new`` state of a bill than with the ``old``.

    Paying a leaver back, up to what they are owed, harms nobody.
    """
    people = {new.payer, *new.shares, *(old.shares if old else ())}
    harmed = []
    for leaver in sorted(people - ledger.roster.present):
        gains = {new.terms.unit: new.expected_change_for(leaver)}
        if old is not None:
            unit = old.terms.unit
            gains[unit] = gains.get(unit, 0) - old.expected_change_for(leaver)
        if new.terms.kind != "bill" and leaver != new.payer:
            gains[new.terms.unit] += credit_of(ledger, leaver, new.terms.unit)
        if min(gains.values()) < 0:
            harmed.append(leaver)
    return harmed


def credit_of(ledger: Ledger, leaver: FeedId, unit: str) -> int:
    """Return the most that can be paid back to a leaver: their balance, if it is above zero."""
    return max(ledger.balances(unit).get(leaver, 0), 0)


def charged_leavers(book: Book, bill: Bill) -> list[FeedId]:
    """Return whose debt a bill has raised after they left, unless somebody objects for them."""
    charged = []
    for leaver in sorted({bill.payer, *bill.counted} - book.roster.present):
        departure = departure_of(book.circles, leaver)
        if departure is None:
            continue
        messages = book.ledger.messages[bill.name]
        seen = [message for message in messages if _could_see(leaver, message, departure)]
        # Most bills are older than the departure, and counting each again would slow every list.
        if len(seen) == len(messages):
            continue
        before = count_bill(seen, book.roster)
        is_comparable = before is not None and before.terms.unit == bill.terms.unit
        change_before = before.change_for(leaver) if before and is_comparable else 0
        if bill.change_for(leaver) < change_before:
            charged.append(leaver)
    return charged


def _could_see(leaver: FeedId, message: Message, departure: Statement) -> bool:
    """Return whether a message came before a departure, is the leaver's own, or is no version."""
    if message.author == leaver or not isinstance(message, Version):
        return True
    # An author can claim any time, so the time of arrival counts too.
    is_claimed_before = message.claimed_ms <= departure.claimed_ms
    return is_claimed_before and message.received_ms <= departure.received_ms + SAME_SYNC_MS
