"""The page that says who pays whom, and the form for a repayment or a waiver."""

import asyncio

from msgspec.structs import replace

from lichen.apps.market.app import expenses_path
from lichen.apps.market.expenses import actions, api, books, payments, queries, signing, terms
from lichen.apps.market.expenses.pages import form as bill_form
from lichen.apps.market.expenses.pages.currencies import currency_choices
from lichen.apps.market.expenses.pages.layout import names_sorted, render
from lichen.apps.market.expenses.pages.overview import NAMED_MAX
from lichen.sdk import ApiError, FeedId
from lichen.sdk.web import Answer, Moved, Visit, message_at


async def show_plan(visit: Visit) -> Answer:
    """Show the owner's payments with their buttons, and then those of the others."""
    book = await books.open_book(visit.peer, message_at(visit, "circle"))
    await visit.peer.folded("contacts")
    settlement = await asyncio.to_thread(queries.settlement_of, visit.peer, book)
    plan = [payment for currency in settlement.currencies for payment in currency.payments]
    people = [
        *(person for payment in plan for person in (payment.payer, payment.payee)),
        *(person for gap in settlement.gaps for person in (gap.person, gap.other) if person),
        *settlement.awaited[:NAMED_MAX],
    ]
    data = {
        "currencies": settlement.currencies,
        "gaps": settlement.gaps,
        "awaited": settlement.awaited,
    }
    return await render(visit, book, "settle", data, people=people)


async def show_payment(visit: Visit, error: ApiError | None = None, next_id: str = "") -> Answer:
    """Show the form for a payment, filled in from the query or from what was sent.

    With ``next_id``, the form asks whether an equal payment is to be entered under that id.
    """
    book = await books.open_book(visit.peer, message_at(visit, "circle"))
    if error is None:
        await signing.check_member(visit.peer, book)
    fields = visit.form or visit.query

    def read() -> tuple[list[str], set[FeedId]]:
        uneven = {person for unit in book.ledger.units for person in book.ledger.balances(unit)}
        return currency_choices(book, visit.words, fields.get("currency", "")), uneven

    currencies, uneven = await asyncio.to_thread(read)
    others = (book.roster.present | uneven) - {book.owner}
    people = await names_sorted(visit, book, others)
    data = {
        "people": people,
        "typed": {name: fields.get(name, "") for name in ("way", "person", "amount", "currency")},
        "currencies": dict.fromkeys(currencies),
        "twin": error.twin if isinstance(error, actions.DuplicateError) else None,
        "next_id": next_id,
        "faulty_field": error.field if isinstance(error, terms.FieldError) else "",
    }
    return await render(visit, book, "payment", data, people=people, error=error)


async def save_payment(visit: Visit) -> Answer:
    """Enter that the owner has ``paid``, has ``received`` or has ``forgiven`` an amount."""
    peer = visit.peer
    form = visit.form
    now_ms = visit.now * 1000
    other = bill_form.feed_in(form.get("person", ""))
    is_paying = form.get("way") == "paid"
    try:
        request = api.PayBack(
            circle=message_at(visit, "circle"),
            payer=None if is_paying else other,
            payee=other if is_paying else None,
            amount=bill_form.read_total(visit),
            forgive=form.get("way") == "forgiven",
            id=form.get("id", ""),
            allow_duplicate="again" in form,
            language=visit.words.language,
        )
        try:
            payment = await payments.pay(peer, request, now_ms)
        except actions.DuplicateError as error:
            # The answer carries the new payment's id, so that a second tap on it enters no third.
            tried = await payments.pay(peer, replace(request, dry_run=True), now_ms)
            return await show_payment(visit, error, tried.id)
    except ApiError as error:
        return await show_payment(visit, error)
    return Moved(f"{expenses_path(payment.circle)}/settle")
