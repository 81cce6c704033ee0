"""The download page. The files contain private text, so neither feeds nor devices get them."""

from contextlib import suppress
from functools import partial

from lichen.apps.market.accounts.view import AccountsView
from lichen.apps.market.deals.queries import PRIVATE, PUBLIC
from lichen.apps.market.expenses.view import ExpensesView
from lichen.apps.market.export.service import FORMATS, Format
from lichen.sdk.web import Answer, Download, Page, Shown, Visit, message_of
from lichen.words import words_for

_VIEWS = (AccountsView.name, PRIVATE, PUBLIC)


async def show_exports(visit: Visit) -> Answer:
    """Show what can be downloaded."""
    await visit.peer.private.folded(*_VIEWS, ExpensesView.name)
    views = visit.peer.private.views
    data = {
        "is_indexing": views.behind(*_VIEWS) is not None,
        "is_indexing_expenses": views.behind(ExpensesView.name) is not None,
    }
    return Shown("market/export/all.html", data)


async def send_file(kind: Format, visit: Visit) -> Answer:
    """Send an export; ``?account=`` limits its accounts to one, and ``?circle=`` its expenses."""
    account, circle = _id_in_query(visit, "account"), _id_in_query(visit, "circle")
    words = words_for(visit.words.language)  # without the direction marks that pages get
    records = await kind.read(visit.peer, words, account=account, circle=circle)
    return Download((piece.encode() for piece in kind.pieces(records)), kind.media_type, kind.file)


def _id_in_query(visit: Visit, parameter: str) -> str:
    segment = visit.query.get(parameter, "")
    with suppress(ValueError):  # a malformed id is reported as an unknown account or circle
        return message_of(segment)
    return segment


PAGES = (
    Page("/market/export", show_exports),
    *(Page(f"/market/export/{each.file}", partial(send_file, each)) for each in FORMATS.values()),
)
