"""The overview of a circle's expenses: what the owner pays or gets, and the latest bills.

The module also lists the pages of expenses that a phone keeps for offline use.

The *owner* is this peer's user, and a *book* is a circle's bills and members. The *plan* is the
payments that make everybody even, for each currency by itself.
"""

import asyncio
from decimal import Decimal

from msgspec.structs import replace

from lichen.apps.market.expenses import books, queries
from lichen.apps.market.expenses.api import BillSummary
from lichen.apps.market.expenses.books import Book
from lichen.apps.market.expenses.cards import is_reduced_for
from lichen.apps.market.expenses.pages.layout import number_in, render
from lichen.apps.market.paths import expenses_path
from lichen.feed.boxes.hidden import Hidden
from lichen.sdk import FeedId
from lichen.sdk.web import Answer, Visit, message_at

PAGE_BILLS = 30
NAMED_MAX = 3
"""How many awaited people a page names. ``parts.html`` has the 3 too."""
KEPT_BOOKS_MAX = 10
"""The most circles whose pages a phone keeps for offline use."""


class Headline(Hidden, frozen=True, kw_only=True):
    """The large figure at the top of the overview: the owner's payments in one currency."""

    unit: str
    is_paying: bool
    """The owner pays ``amount``. Otherwise they get it."""
    amount: Decimal
    """The sum of those payments, which all go in one direction."""
    person: FeedId | None
    """The other party of those payments; None if there are several."""


async def show(visit: Visit) -> Answer:
    """Show the headlines and a page of bills, or with the query ``deleted`` the deleted bills.

    The query ``skip`` says how many newer bills to leave out.
    """
    peer = visit.peer
    book = await books.open_book(peer, message_at(visit, "circle"))
    await peer.folded("contacts")  # the warnings about blocks need that view
    skip = number_in(visit.query, "skip") or 0
    if "deleted" in visit.query:
        return await _show_deleted(visit, book, skip)

    def read() -> tuple[dict[str, object], list[FeedId | None]]:
        all_bills = book.ledger.in_display_order
        listed = all_bills[skip : skip + PAGE_BILLS]
        bills = [queries.summary_of(book, bill) for bill in listed]
        headlines = headlines_of(book)
        # Why balances may be incomplete: a block or a missing key withholds bills, or shares wait
        # until the ``awaited`` people update Lichen.
        gaps = queries.gaps_of(peer, book)
        awaited = book.ledger.awaited
        # Everybody whom the template names, so that ``render`` loads their names and pictures.
        people = [
            *(person for bill in bills for person in (bill.payer, bill.payee)),
            *(headline.person for headline in headlines),
            *(person for gap in gaps for person in (gap.person, gap.other)),
            *awaited[:NAMED_MAX],
        ]
        data = {
            "headlines": headlines,
            "is_settled": not any(map(book.ledger.balances, book.ledger.units)),
            "bills": bills,
            # The bills in which an objection takes away from what the owner owes or has lent.
            "reduced": [bill.first.key for bill in listed if is_reduced_for(bill, book.owner)],
            "count": len(all_bills),
            "has_deleted": len(book.ledger.bills) > len(all_bills),
            "next_skip": skip + PAGE_BILLS if skip + PAGE_BILLS < len(all_bills) else None,
            "gaps": gaps,
            "awaited": awaited,
        }
        return data, people

    data, people = await asyncio.to_thread(read)
    return await render(visit, book, "overview", data, people=filter(None, people))


async def _show_deleted(visit: Visit, book: Book, skip: int) -> Answer:
    """Show a page of the deleted bills with their last totals, the latest deletion first."""

    def read() -> tuple[list[BillSummary], bool]:
        deleted = [bill for bill in book.ledger.bills.values() if bill.is_deleted]
        deleted.sort(key=lambda bill: bill.current.claimed_ms, reverse=True)
        # A deleted bill counts with a total of zero, which would tell the reader nothing.
        summaries = [
            replace(queries.summary_of(book, bill), total=bill.last_entered.terms.value)
            for bill in deleted[skip : skip + PAGE_BILLS]
        ]
        return summaries, skip + PAGE_BILLS < len(deleted)

    bills, has_more = await asyncio.to_thread(read)
    data = {"bills": bills, "next_skip": skip + PAGE_BILLS if has_more else None}
    people = [person for bill in bills for person in (bill.payer, bill.payee) if person]
    return await render(visit, book, "deleted", data, people=people)


def headlines_of(book: Book) -> list[Headline]:
    """Return a headline for each currency in which the owner pays or gets something. Blocking."""
    headlines = []
    for unit in book.ledger.units:
        payments = queries.proposed_payments(book, unit, book.owner)
        if not payments:
            continue
        is_paying = payments[0].payer == book.owner
        partner = payments[0].payee if is_paying else payments[0].payer
        headlines.append(
            Headline(
                unit=unit,
                is_paying=is_paying,
                amount=sum((payment.amount for payment in payments), Decimal(0)),
                person=partner if len(payments) == 1 else None,
            )
        )
    return headlines


async def kept_paths(visit: Visit) -> list[str]:
    """Return the pages that let a phone look at bills and enter them while it is offline.

    They are those of circles that have bills, and in which the owner is still a member.
    """
    await books.folded(visit.peer)
    own_books = await asyncio.to_thread(books.own_books, visit.peer)
    paths = [
        expenses_path(book.home.id) for book in own_books if visit.peer.id in book.roster.present
    ]
    return [path + page for path in paths[:KEPT_BOOKS_MAX] for page in ("", "/add", "/settle")]
