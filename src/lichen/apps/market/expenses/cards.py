"""The card of a bill in the chat, on Home and in search results.

A new bill is followed by a post that names it as its ``card``. ``app.py`` registers ``read_card``
for the bill's message, and ``expenses/kind.html`` draws the result. The card shows the bill as it
counts at present, after all edits and objections, from the point of view of this peer's user, the
*owner*.
"""

from collections.abc import Mapping
from decimal import Decimal

from lichen.appkit.member_names import member_faces
from lichen.apps.market.amounts import Amount, format_money
from lichen.apps.market.expenses import books, queries
from lichen.apps.market.expenses.api import BillSummary
from lichen.apps.market.expenses.bills import Bill
from lichen.feed.boxes.hidden import Hidden
from lichen.people.faces import Face
from lichen.sdk import FeedId, MsgId, Peer, Words, network_of


class Card(Hidden, frozen=True):
    """A bill from the owner's point of view."""

    bill: BillSummary
    owner: FeedId
    """The owner's id or, if the steward has replaced that key, the id of its successor."""
    note: str
    """What the bill was for. Empty if the owner blocks the author of the version that counts."""
    is_reduced: bool
    """An objection takes away from what the owner owes or has lent.

    If nothing of that is left, the card of an ordinary bill says "does not count".
    """
    faces: Mapping[FeedId, Face]
    """The payer and the payee. The page around the card knows only who wrote the post."""

    def money(self, value: Decimal, words: Words) -> str:
        """Return a value in the bill's currency, for display."""
        return format_money(Amount(value, self.bill.unit), words)


def read_card(peer: Peer, key: MsgId) -> Card | None:
    """Return the card of the bill that a message is about. Blocking.

    Returns None if no version of the bill counts, and the template then shows only the word "Bill".
    """
    match = books.read_bill(peer, key)
    if match is None:
        return None
    book, bill = match
    is_blocked = bill.current.author in network_of(peer, peer.id).blocks
    note = "" if is_blocked else bill.terms.note
    summary = queries.summary_of(book, bill)
    people = [person for person in (summary.payer, summary.payee) if person]
    return Card(
        bill=summary,
        owner=book.owner,
        note=note,
        is_reduced=is_reduced_for(bill, book.owner),
        faces=member_faces(peer, people, book.home),
    )


def is_reduced_for(bill: Bill, person: FeedId) -> bool:
    """Return whether an objection takes away from what a person owes or has lent in a bill.

    A disputed share is not owed, so it affects its own person and the payer, who bears it.
    """
    return bool(bill.disputed) and (person == bill.payer or person in bill.disputed)
