"""The page of the downloads. They hold private text, so none of them is a feed."""

from functools import partial

from lichen.apps.market.export.records import read_records
from lichen.apps.market.export.service import FORMATS, Format
from lichen.node.page import Answer, Download, Page, Shown, Visit
from lichen.node.paths import message_of
from lichen.words import words_for


async def show_exports(visit: Visit) -> Answer:
    """Show what can be downloaded."""
    return Shown("market/export/all.html", {})


async def send_file(kind: Format, visit: Visit) -> Answer:
    """Send an export; ``?account=`` keeps one of the accounts."""
    account = visit.query.get("account")
    words = words_for(visit.words.language)  # without the marks of direction that pages get
    records = await read_records(visit.peer, words, account and message_of(account))
    return Download((piece.encode() for piece in kind.pieces(records)), kind.media_type, kind.file)


PAGES = (
    Page("/market/export", show_exports),
    *(Page(f"/market/export/{each.file}", partial(send_file, each)) for each in FORMATS.values()),
)
