"""The market's part of a circle's page: its expenses, then its loans and offers, then accounts.

``lending`` provides the last two. This module puts a *row* above them, which says what the owner
owes or gets back, and links to the circle's expenses. An app has only one part on a page, so
``market/circle.html`` renders the rows and then includes the template of the rest.

For Home, ``app.py`` calls ``add_expenses_to_home``.

The *owner* is this peer's user, and a *book* is a circle's bills and members.
"""

import asyncio

from msgspec.structs import replace

from lichen.apps.market import amounts
from lichen.apps.market.expenses import books, queries, signing
from lichen.apps.market.expenses.books import Book
from lichen.apps.market.lending import pages as lending
from lichen.apps.market.paths import expenses_path
from lichen.sdk import Circle, Words
from lichen.sdk.web import Shown, Visit, digest_of


async def show_circle_part(visit: Visit, circle: Circle | None) -> Shown | None:
    """Return the sections that a circle has, or None. The page's JSON form has only the accounts.

    ``circle`` is None for the list of circles. A public circle has no ``group``, and no expenses.
    """
    rest = await lending.show_circle_part(visit, circle)
    if circle is None or circle.group is None or visit.is_twin:
        return rest
    expenses = await circle_row(visit, circle)
    return rest if expenses is None else _with_rows_above(rest, [expenses], is_on_home=False)


async def add_expenses_to_home(visit: Visit, rest: Shown | None) -> Shown | None:
    """Put a row for each circle with an open balance above the market's other part of Home."""
    rows = await open_rows(visit)
    return _with_rows_above(rest, rows, is_on_home=True) if rows else rest


def _with_rows_above(
    rest: Shown | None, rows: list[dict[str, object]], *, is_on_home: bool
) -> Shown:
    """Return a part that shows rows of expenses and then ``rest``, the other sections, if any.

    On Home the rows can be of several circles, so each also names its circle.
    """
    rest = rest or Shown("")
    # An open page notices a change by the version, so it must cover both the rows and the rest.
    version = digest_of([rows, rest.data.get("version")])
    data = {"expenses": rows, "is_on_home": is_on_home, "rest": rest.template, "version": version}
    return replace(rest, template="market/circle.html", data={**rest.data, **data})


async def circle_row(visit: Visit, circle: Circle) -> dict[str, object] | None:
    """Return the row that leads from a private circle's page to its bills; None without any."""
    await books.folded(visit.peer)
    book = await asyncio.to_thread(books.read_book, visit.peer, circle)
    if not book.ledger.bills:
        return None
    row = await asyncio.to_thread(_row_of, book, visit.words)
    gaps = await asyncio.to_thread(queries.gaps_of, visit.peer, book)
    # Without new bills the amounts may be out of date, which only the page behind the row explains.
    return row | {"is_cut_off": any(gap.kind in ("key", "left") for gap in gaps)}


async def open_rows(visit: Visit) -> list[dict[str, object]]:
    """Return the rows for Home: one for each circle in which the owner pays or gets something."""

    def read() -> list[dict[str, object]]:
        own_books = books.own_books(visit.peer)
        # Without the public network, Home is the page of one of the owner's circles, which has its
        # own row and links to the others. A circle that they have left is not among them.
        if not visit.has_public_network:
            joined = {circle.id for circle in visit.peer.circles.current()}
            own_books = [book for book in own_books if book.home.id not in joined]
        # Whoever can enter nothing any more could not get rid of the row.
        writable = (book for book in own_books if not signing.refusal_to_write(visit.peer, book))
        rows = (_row_of(book, visit.words) for book in writable)
        return [row for row in rows if row["pays"] or row["gets"]]

    await books.folded(visit.peer)
    return await asyncio.to_thread(read)


def _row_of(book: Book, words: Words) -> dict[str, object]:
    """Return a book's row.

    ``pays`` and ``gets`` list the owner's formatted debts and credits, one for each currency.
    Balances of zero are left out.
    """
    pays: list[str] = []
    gets: list[str] = []
    for unit in book.ledger.units:
        if balance := book.ledger.balances(unit).get(book.owner):
            amount = amounts.Amount(queries.value_of(abs(balance), unit), unit)
            (pays if balance < 0 else gets).append(amounts.format_money(amount, words))
    return {"path": expenses_path(book.home.id), "name": book.home.name, "pays": pays, "gets": gets}
