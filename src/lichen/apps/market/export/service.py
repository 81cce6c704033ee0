"""The export formats, and the method ``market.export``."""

import asyncio
from collections.abc import AsyncIterator, Callable, Iterator
from itertools import islice

from msgspec import Struct

from lichen.apps.market.export import formats
from lichen.apps.market.export.api import ExportMarket
from lichen.apps.market.export.formats import Records
from lichen.apps.market.export.jsonld import encode_graph
from lichen.sdk import ApiError, Peer, method_table
from lichen.words import N_, choose_language, words_for

PIECE_LINES = 50
"""Lines per piece: usually less than 50 kB."""


class Format(Struct, frozen=True):
    """One kind of export."""

    file: str
    media_type: str
    lines: Callable[[Records], Iterator[str]]

    def pieces(self, records: Records) -> Iterator[str]:
        """Yield the text of the file in pieces. Blocking; iterate in a thread."""
        lines = self.lines(records)
        while piece := "".join(islice(lines, PIECE_LINES)):
            yield piece


FORMATS = {
    "entries": Format("entries.csv", "text/csv; charset=utf-8", formats.encode_entries),
    "deals": Format("deals.csv", "text/csv; charset=utf-8", formats.encode_deals),
    "due": Format("due.ics", "text/calendar; charset=utf-8", formats.encode_due_dates),
    "all": Format("market.jsonld", "application/ld+json", encode_graph),
}


async def _export(peer: Peer, request: ExportMarket) -> AsyncIterator[str]:
    what = request.what
    account = request.account
    if what not in FORMATS:
        raise ApiError("usage", N_("Choose one of: {choices}", choices=", ".join(FORMATS)))
    if account and what != "entries":
        raise ApiError("usage", N_("Only entries can be exported for one account."))
    words = words_for(choose_language(request.language))
    pieces = FORMATS[what].pieces(await formats.read_records(peer, words, account))
    while piece := await asyncio.to_thread(next, pieces, ""):
        yield piece


METHODS = method_table(_export)
