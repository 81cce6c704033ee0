"""The download page. The files contain private text, so neither feeds nor devices get them."""

from contextlib import suppress
from functools import partial

from lichen.apps.market.accounts.view import AccountsView
from lichen.apps.market.deals.queries import PRIVATE, PUBLIC
from lichen.apps.market.expenses.view import ExpensesView
from lichen.apps.market.export.service import FORMATS, Format
from lichen.sdk.web import Answer, Download, Page, Shown, Visit, everyday, message_at, message_of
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
    """Send an export; ``?account=`` limits its accounts to one, and a circle's path its bills."""
    account = visit.query.get("account", "")
    with suppress(ValueError):  # a malformed id is reported as an unknown account
        account = message_of(account)
    circle = message_at(visit, "circle") if "circle" in visit.path else ""
    words = words_for(visit.words.language)  # without the direction marks that pages get
    records = await kind.read(visit.peer, words, account=account, circle=circle)
    return Download((piece.encode() for piece in kind.pieces(records)), kind.media_type, kind.file)


PAGES = (
    Page("/market/export", show_exports),
    *(Page(f"/market/export/{each.file}", partial(send_file, each)) for each in FORMATS.values()),
    # It holds no more than the circle's pages show, so phones may have it too.
    *everyday(
        Page("/market/circles/{circle}/expenses.csv", partial(send_file, FORMATS["expenses"]))
    ),
)
