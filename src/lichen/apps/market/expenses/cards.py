"""The card of a bill in the chat, on Home and in search results. It shows the bill as it is now."""

from decimal import Decimal

from lichen.apps.market.amounts import Amount, format_coins, format_money
from lichen.apps.market.expenses import books, queries
from lichen.apps.market.expenses.api import BillSummary
from lichen.apps.market.expenses.bills import Bill
from lichen.feed.boxes.hidden import Hidden
from lichen.sdk import FeedId, MsgId, Peer, Words, network_of


class Card(Hidden, frozen=True):
    """A bill from the owner's point of view."""

    bill: BillSummary
    owner: FeedId
    note: str
    """Empty if the owner blocks who wrote it."""
    is_reduced: bool
    """See ``is_reduced_for``."""

    def money(self, value: Decimal, words: Words) -> str:
        """Return a value in the bill's currency, for display."""
        return format_money(Amount(value, self.bill.unit), words)

    def coins(self, value: Decimal, words: Words) -> str:
        """Like ``money``, without the currency."""
        return format_coins(Amount(value, self.bill.unit), words)


def read_card(peer: Peer, key: MsgId) -> Card | None:
    """Return the card of the bill that a message is about; None if it does not count. Blocking."""
    match = books.read_bill(peer, key)
    if match is None:
        return None
    book, bill = match
    is_blocked = bill.current.author in network_of(peer, peer.id).blocks
    note = "" if is_blocked else bill.terms.note
    return Card(queries.summary_of(book, bill), book.owner, note, is_reduced_for(bill, book.owner))


def is_reduced_for(bill: Bill, person: FeedId) -> bool:
    """Return whether an objection takes away from what a person owes or has lent in a bill."""
    return bool(bill.disputed) and (person == bill.payer or person in bill.disputed)
