"""The page that lists the market's exports, and a download for each format of ``service.py``.

The files hold private deals, accounts and expenses, unencrypted. So their routes work only on the
peer's own computer. The exception is one circle's table of expenses, which ``everyday`` opens to
paired devices such as phones.
"""

from contextlib import suppress
from functools import partial

from lichen.apps.market.accounts.view import AccountsView
from lichen.apps.market.deals.queries import PRIVATE, PUBLIC
from lichen.apps.market.expenses.view import ExpensesView
from lichen.apps.market.export.service import FORMATS, Format
from lichen.sdk.web import Answer, Download, Page, Shown, Visit, everyday, message_at, message_of
from lichen.words import words_for

_VIEWS = (AccountsView.name, PRIVATE, PUBLIC)
"""The tables of accounts, and of private and public deals."""


async def show_exports(visit: Visit) -> Answer:
    """Show what can be downloaded, and whether indexing may still leave a file incomplete."""
    await visit.peer.private.folded(*_VIEWS, ExpensesView.name)
    views = visit.peer.private.views
    data = {
        "is_indexing": views.behind(*_VIEWS) is not None,
        "is_indexing_expenses": views.behind(ExpensesView.name) is not None,
    }
    return Shown("market/export/all.html", data)


async def send_file(export_format: Format, visit: Visit) -> Answer:
    """Send an export as a download, which is encoded piece by piece.

    ``?account=`` limits its accounts to one. A circle in the path limits its expenses to that
    circle's.
    """
    account = visit.query.get("account", "")
    # The query has the id as a path segment. A malformed one is kept, and reported as not found.
    with suppress(ValueError):
        account = message_of(account)
    circle = message_at(visit, "circle") if "circle" in visit.path else ""
    # A page's translator adds invisible marks for the direction of text, which a file must not get.
    words = words_for(visit.words.language)
    records = await export_format.read(visit.peer, words, account=account, circle=circle)
    return Download(
        (piece.encode() for piece in export_format.pieces(records)),
        export_format.media_type,
        export_format.file,
    )


PAGES = (
    Page("/market/export", show_exports),
    *(
        Page(f"/market/export/{export_format.file}", partial(send_file, export_format))
        for export_format in FORMATS.values()
    ),
    # It holds no more than the circle's pages show, so phones may have it too.
    *everyday(
        Page("/market/circles/{circle}/expenses.csv", partial(send_file, FORMATS["expenses"]))
    ),
)
