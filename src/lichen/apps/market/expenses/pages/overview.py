"""The overview of a circle's expenses: what the owner pays or gets, and the latest bills."""

import asyncio
from collections.abc import Sequence
from decimal import Decimal

from lichen.apps.market import amounts
from lichen.apps.market.app import expenses_path
from lichen.apps.market.expenses import books, queries
from lichen.apps.market.expenses.api import Payment
from lichen.apps.market.expenses.books import Book
from lichen.apps.market.expenses.pages.layout import render
from lichen.feed.boxes.hidden import Hidden
from lichen.sdk import Circle, FeedId
from lichen.sdk.web import Answer, Visit, message_at

PAGE_BILLS = 30
NAMED_MAX = 3
"""How many people a sentence names. The plan has the others."""
KEPT_BOOKS_MAX = 10


class Headline(Hidden, frozen=True, kw_only=True):
    """The owner's payments in one currency. It shows the plan, and not the balance."""

    unit: str
    is_paying: bool
    amount: Decimal
    """All that the owner pays, or else gets."""
    person: FeedId | None
    """With whom, if it is one person."""
    opposite: Sequence[Payment]
    """The payments in the other direction, which a leaver can cause."""


async def show(visit: Visit) -> Answer:
    """Show the headlines, and a page of bills from ``skip`` on."""
    peer = visit.peer
    book = await books.open_book(peer, message_at(visit, "circle"))
    await peer.folded("contacts")
    typed_skip = visit.query.get("skip", "")
    skip = int(typed_skip) if typed_skip.isdecimal() and len(typed_skip) < 10 else 0

    def read() -> tuple[dict[str, object], list[FeedId | None]]:
        all_bills = book.ledger.latest_first
        bills = [queries.summary_of(book, bill) for bill in all_bills[skip : skip + PAGE_BILLS]]
        headlines = headlines_of(book)
        gaps = queries.gaps_of(peer, book)
        awaited = book.ledger.awaited
        people = [
            *(person for bill in bills for person in (bill.payer, bill.payee)),
            *(headline.person for headline in headlines),
            *(p for line in headlines for pay in line.opposite for p in (pay.payer, pay.payee)),
            *(person for gap in gaps for person in (gap.person, gap.other)),
            *awaited[:NAMED_MAX],
        ]
        data = {
            "headlines": headlines,
            "is_settled": not any(map(book.ledger.balances, book.ledger.units)),
            "bills": bills,
            "count": len(all_bills),
            "next_skip": skip + PAGE_BILLS if skip + PAGE_BILLS < len(all_bills) else None,
            "gaps": gaps,
            "awaited": awaited,
        }
        return data, people

    data, people = await asyncio.to_thread(read)
    return await render(visit, book, "overview", data, people=filter(None, people))


def headlines_of(book: Book) -> list[Headline]:
    """Return a headline for each currency in which the owner pays or gets something. Blocking."""
    headlines = []
    for unit in book.ledger.units:
        payments = queries.proposed_payments(book, unit, book.owner)
        if not payments:
            continue
        # What the owner has to settle with members matters more than a leaver's debt.
        with_members = (p for p in payments if {p.payer, p.payee} <= book.roster.present)
        is_paying = next(with_members, payments[0]).payer == book.owner
        main = [payment for payment in payments if (payment.payer == book.owner) == is_paying]
        partner = main[0].payee if is_paying else main[0].payer
        headlines.append(
            Headline(
                unit=unit,
                is_paying=is_paying,
                amount=sum((payment.amount for payment in main), Decimal(0)),
                person=partner if len(main) == 1 else None,
                opposite=[payment for payment in payments if payment not in main][:NAMED_MAX],
            )
        )
    return headlines


async def circle_row(visit: Visit, circle: Circle) -> dict[str, object] | None:
    """Return the row that leads from a private circle's page to its bills; None without any."""
    await books.folded(visit.peer)
    book = await asyncio.to_thread(books.read_book, visit.peer, circle)
    if not book.ledger.bills:
        return None
    headlines = await asyncio.to_thread(headlines_of, book)

    def listed(*, is_paying: bool) -> list[str]:
        return [
            amounts.format_money(amounts.Amount(headline.amount, headline.unit), visit.words)
            for headline in headlines
            if headline.is_paying == is_paying
        ]

    path = expenses_path(book.home.id)
    return {"path": path, "pays": listed(is_paying=True), "gets": listed(is_paying=False)}


async def kept_paths(visit: Visit) -> list[str]:
    """Return the pages that let a phone look at bills and enter them while it is offline."""
    await books.folded(visit.peer)
    own = await asyncio.to_thread(books.own_books, visit.peer)
    paths = [expenses_path(book.home.id) for book in own if visit.peer.id in book.roster.present]
    return [path + page for path in paths[:KEPT_BOOKS_MAX] for page in ("", "/add", "/settle")]
