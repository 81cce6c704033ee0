"""The download page. The files contain private text, so neither feeds nor devices get them."""

from contextlib import suppress
from functools import partial

from lichen.apps.market.accounts.view import AccountsView
from lichen.apps.market.deals.queries import PRIVATE, PUBLIC
from lichen.apps.market.export.formats import read_records
from lichen.apps.market.export.service import FORMATS, Format
from lichen.sdk.web import Answer, Download, Page, Shown, Visit, message_of
from lichen.words import words_for

_VIEWS = (AccountsView.name, PRIVATE, PUBLIC)


async def show_exports(visit: Visit) -> Answer:
    """Show what can be downloaded."""
    await visit.peer.private.folded(*_VIEWS)
    is_indexing = visit.peer.private.views.behind(*_VIEWS) is not None
    return Shown("market/export/all.html", {"is_indexing": is_indexing})


async def send_file(kind: Format, visit: Visit) -> Answer:
    """Send an export; ``?account=`` limits it to one account."""
    account = visit.query.get("account", "")
    with suppress(ValueError):  # a malformed id is reported as an unknown account
        account = message_of(account)
    words = words_for(visit.words.language)  # without the direction marks that pages get
    records = await read_records(visit.peer, words, account)
    return Download((piece.encode() for piece in kind.pieces(records)), kind.media_type, kind.file)


PAGES = (
    Page("/market/export", show_exports),
    *(Page(f"/market/export/{each.file}", partial(send_file, each)) for each in FORMATS.values()),
)
