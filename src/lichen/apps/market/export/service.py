"""The formats in which the market's data can be exported, and the method ``market.export``.

An export has two steps: ``Format.read`` collects the ``Records``, and ``Format.pieces`` encodes
them bit by bit, since an account can have very many entries. The method streams the pieces to its
caller, and ``pages.py`` sends them as a download. The data is that of the *owner*, whose key this
peer holds. A *book* has the shared expenses of one private circle.
"""

import asyncio
from collections.abc import AsyncIterator, Callable, Iterator
from itertools import islice

from msgspec import Struct

from lichen.apps.market.expenses import books
from lichen.apps.market.export import formats
from lichen.apps.market.export.api import ExportMarket
from lichen.apps.market.export.expenses import encode_expenses
from lichen.apps.market.export.formats import Records
from lichen.apps.market.export.jsonld import encode_graph
from lichen.sdk import ApiError, Peer, method_table
from lichen.words import N_, Words, choose_language, words_for

PIECE_LINES = 50
"""Lines per piece: usually less than 50 kB."""


class Format(Struct, frozen=True):
    """One kind of export."""

    file: str
    """The name of the download, and the last segment of its path."""
    media_type: str
    lines: Callable[[Records], Iterator[str]]
    """The encoder, which yields the file a line or a node at a time."""
    has_expenses: bool = False
    """The file includes circles' expenses. The other formats skip reading them."""

    async def read(self, peer: Peer, words: Words, *, account: str, circle: str) -> Records:
        """Return the file's data. An empty ``account`` or ``circle`` means all. Raises ApiError."""
        expenses = await _read_books(peer, circle) if self.has_expenses else []
        return await formats.read_records(peer, words, account, expenses)

    def pieces(self, records: Records) -> Iterator[str]:
        """Yield the text of the file in pieces. Blocking; iterate in a thread."""
        lines = self.lines(records)
        while piece := "".join(islice(lines, PIECE_LINES)):
            yield piece


# The keys are the values of ``ExportMarket.what``.
FORMATS = {
    "entries": Format("entries.csv", "text/csv; charset=utf-8", formats.encode_entries),
    "deals": Format("deals.csv", "text/csv; charset=utf-8", formats.encode_deals),
    "expenses": Format(
        "expenses.csv", "text/csv; charset=utf-8", encode_expenses, has_expenses=True
    ),
    "due": Format("due.ics", "text/calendar; charset=utf-8", formats.encode_due_dates),
    "all": Format("market.jsonld", "application/ld+json", encode_graph, has_expenses=True),
}


async def _read_books(peer: Peer, circle: str) -> list[books.Book]:
    """Return the book of a circle, given its id or name.

    With an empty ``circle``, return each of the owner's books that has a bill.
    """
    if circle:
        return [await books.open_book(peer, circle)]
    await books.folded(peer)

    def read() -> list[books.Book]:
        with_bills = [book for book in books.own_books(peer) if book.ledger.newest_first]
        return sorted(with_bills, key=lambda book: (book.home.name, book.id))

    return await asyncio.to_thread(read)


async def _export(peer: Peer, request: ExportMarket) -> AsyncIterator[str]:
    what = request.what
    account = request.account
    if what not in FORMATS:
        raise ApiError("usage", N_("Choose one of: {choices}", choices=", ".join(FORMATS)))
    if account and what != "entries":
        raise ApiError("usage", N_("Only entries can be exported for one account."))
    if request.circle and what != "expenses":
        raise ApiError("usage", N_("Only expenses can be exported for one circle."))
    words = words_for(choose_language(request.language))
    records = await FORMATS[what].read(peer, words, account=account, circle=request.circle)
    pieces = FORMATS[what].pieces(records)
    # Encoding reads the database, so each piece is made in a thread. An empty piece is the end.
    while piece := await asyncio.to_thread(next, pieces, ""):
        yield piece


METHODS = method_table(_export)
