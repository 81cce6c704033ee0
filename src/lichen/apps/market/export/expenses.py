"""A circle's expenses in an export: the table ``expenses.csv``, and the ids of bills.

A ``Book`` has the expenses of one private circle. A *bill* is what one member paid, divided into
*shares*. Refunds, repayments (``payment``) and forgiven debts (``waiver``) are stored as bills too.
A share is *counted* unless it is disputed, waiting or the payer's own. A bill names people by
*tags*, the first characters of their keys, and each edit is a new *version* of it.

The table has a row for each person in each bill, including a payer who has no share. So the column
``change`` adds up to each person's balance, and no amount is repeated from row to row.
``service.py`` offers the table. ``jsonld.py`` uses the same ids, which survive edits and new keys,
so that a program can replace what it imported earlier.
"""

from collections import Counter
from collections.abc import Iterator, Mapping
from datetime import date
from decimal import Decimal
from typing import Literal

from lichen.apps.market.expenses.bills import Bill
from lichen.apps.market.expenses.books import Book
from lichen.apps.market.expenses.content import Tag
from lichen.apps.market.expenses.queries import payee_of, value_of
from lichen.apps.market.export.formats import Cell, Records, encode_head, encode_row
from lichen.feed.message import FeedId
from lichen.feed.uris import to_uri
from lichen.people.namesakes import marked_name

ExportedKind = Literal["bill", "refund", "payment", "waiver"]
_COLUMNS = """date circle kind note payer person paid share change unit state
    bill_id circle_id payer_id person_id"""


def kind_of(book: Book, bill: Bill) -> ExportedKind:
    """Return what a bill is called in an export."""
    if bill.terms.value < 0:
        return "refund"
    # A repayment or waiver without exactly one known recipient is shown as an ordinary bill.
    return bill.terms.kind if payee_of(bill, book) else "bill"


def currency_uri(book: Book, unit: str) -> str:
    """Return the id of a circle's expenses in one currency."""
    return f"{to_uri(book.id)}#expenses/{unit}"


def bill_uri(book: Book, bill: Bill) -> str:
    """Return the id of a bill. It lacks the currency, which an edit can change."""
    return f"{to_uri(book.id)}#bill/{_segment(bill.name.payer)}/{bill.name.id}"


def share_uris(book: Book, bill: Bill) -> dict[FeedId, str]:
    """Return the id of each counted share of a bill, by its person.

    The id has the tag with which the bill first named the person. So it stays the same when the
    person gets a new key, and an edit names that key.
    """
    first_tags: dict[FeedId, Tag] = {}
    for version in sorted(bill.versions, key=lambda version: (version.number, version.key)):
        for tag in sorted(version.terms.weights):
            if person := book.roster.person_by_tag.get(tag):
                first_tags.setdefault(person, tag)
    uri = bill_uri(book, bill)
    return {person: f"{uri}/{_segment(first_tags[person])}" for person in bill.counted}


def encode_expenses(records: Records) -> Iterator[str]:
    """Yield the rows of each circle's bills, the latest first."""
    yield encode_head(_COLUMNS, records.words)
    for book in records.books:
        names = _distinct_names(book, records.member_names)
        for bill in book.ledger.in_display_order:
            for cells in _rows_of(book, bill, names):
                yield encode_row(cells, records.words)


def _distinct_names(book: Book, names: Mapping[FeedId, str]) -> dict[FeedId, str]:
    """Return the names of a book's people. Namesakes get a short id, so sums by name are right."""
    # A person may have had several keys. ``person_by_key`` maps each to the one that stands for
    # them.
    own_names = {person: names[person] or person for person in book.roster.person_by_key.values()}
    bearers = Counter(name.casefold() for name in own_names.values())
    return {
        person: marked_name(name, "", person) if bearers[name.casefold()] > 1 else name
        for person, name in own_names.items()
    }


def _rows_of(book: Book, bill: Bill, names: Mapping[FeedId, str]) -> Iterator[list[Cell]]:
    """Yield the payer's row, and then one for each other person with a share."""
    terms = bill.terms
    bill_cells = date.fromisoformat(terms.date), book.home.name, kind_of(book, bill), terms.note
    ids = bill_uri(book, bill), to_uri(book.id), to_uri(bill.payer)
    for person in dict.fromkeys([bill.payer, *bill.shares]):
        # The total is in the payer's row alone, so that the column can be summed.
        paid = terms.value if person == bill.payer else Decimal(0)
        share = value_of(bill.shares.get(person, 0), terms.unit)
        change = value_of(bill.change_for(person), terms.unit)
        cells: list[Cell] = [*bill_cells, names[bill.payer], names[person], paid, share, change]
        yield [*cells, terms.unit, bill.state_of(person), *ids, to_uri(person)]


def _segment(tag: Tag) -> str:
    """Return a tag in URL-safe base64, so that it has no "/" within an id."""
    return tag.replace("+", "-").replace("/", "_")
