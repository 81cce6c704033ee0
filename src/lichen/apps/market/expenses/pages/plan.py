"""The page "Settle up", which says who pays whom, and the form for a repayment or a waiver.

The *plan* is the payments that make everybody in a *book* (a circle's bills and members) even. Each
payment of the *owner*, this peer's user, gets a card with a button. A *waiver* forgives a debt.
``payments.py`` enters both, as bills with one share.

One tap enters a payment, so no other button may take the place of the one that was tapped: a second
tap would enter the next person's payment. The page's forms therefore pass on ``since``, the time in
milliseconds when it was first opened. A payment that has arrived since then keeps its card, as
done.
"""

import asyncio
from collections.abc import Mapping
from decimal import Decimal

from msgspec.structs import replace

from lichen.apps.market.amounts import Amount, phrase_of
from lichen.apps.market.expenses import actions, api, books, payments, queries, signing, terms
from lichen.apps.market.expenses.books import Book
from lichen.apps.market.expenses.pages import form as bill_form
from lichen.apps.market.expenses.pages.currencies import currency_choices
from lichen.apps.market.expenses.pages.layout import may_delete, names_sorted, number_in, render
from lichen.apps.market.expenses.pages.overview import NAMED_MAX
from lichen.apps.market.paths import expenses_path
from lichen.apps.market.units import decimal_places
from lichen.feed.boxes.hidden import Hidden
from lichen.sdk import ApiError, FeedId, MsgId, Peer
from lichen.sdk.web import Answer, Moved, Visit, message_at
from lichen.words import N_


class OwnPayment(Hidden, frozen=True, kw_only=True):
    """The card of a payment that the owner makes or gets."""

    person: FeedId
    """The other party."""
    is_paying: bool
    amount: Decimal
    unit: str
    id: str
    """The id that the payment has or will get.

    The button sends it, so that a repeat enters nothing.
    """
    entered: api.BillSummary | None = None
    """The payment once it is entered; None while it is only proposed."""
    may_undo: bool = False
    """The owner wrote the entered payment, and can delete it."""


async def show_plan(visit: Visit) -> Answer:
    """Show the owner's payments with their buttons, and then those of the others."""
    peer = visit.peer
    now_ms = visit.now * 1000
    book = await books.open_book(peer, message_at(visit, "circle"))
    await peer.folded("contacts")  # the warnings about blocks need that view
    since_ms = number_in(visit.query, "since") or int(now_ms)
    settlement = await asyncio.to_thread(queries.settlement_of, peer, book)
    cards = await asyncio.to_thread(_entered_since, peer, book, since_ms, now_ms)
    cards += _proposed(book, settlement)
    # The cards are sorted by name, since the plan's own order changes with each payment.
    partners = await names_sorted(visit, book, (card.person for card in cards))
    ranks = {person: rank for rank, person in enumerate(partners)}
    cards.sort(key=lambda card: (ranks[card.person], card.unit))
    plan = [payment for currency in settlement.currencies for payment in currency.payments]
    # Everybody whom the template names, so that ``render`` loads their names and pictures.
    people = [
        *partners,
        *(person for payment in plan for person in (payment.payer, payment.payee)),
        *(person for gap in settlement.gaps for person in (gap.person, gap.other) if person),
        *settlement.awaited[:NAMED_MAX],
    ]
    data = {
        "cards": cards,
        "since": since_ms,
        "currencies": settlement.currencies,
        "gaps": settlement.gaps,
        "awaited": settlement.awaited,
    }
    return await render(visit, book, "settle", data, people=people)


def plan_path(circle: MsgId, form: Mapping[str, str]) -> str:
    """Return the path of "Settle up", with the ``since`` of a form that was sent from there."""
    since_ms = number_in(form, "since")
    return f"{expenses_path(circle)}/settle" + (f"?since={since_ms}" if since_ms else "")


def _proposed(book: Book, settlement: api.Settlement) -> list[OwnPayment]:
    """Return a card for each payment of the plan that the owner makes or gets."""
    return [
        OwnPayment(
            person=payment.payee if payment.payer == book.owner else payment.payer,
            is_paying=payment.payer == book.owner,
            amount=payment.amount,
            unit=currency.unit,
            id=payment.id,
        )
        for currency in settlement.currencies
        for payment in currency.payments
        if book.owner in (payment.payer, payment.payee)
    ]


def _entered_since(peer: Peer, book: Book, since_ms: int, now_ms: float) -> list[OwnPayment]:
    """Return a card for each of the owner's repayments and waivers that arrived after ``since_ms``.

    One that is deleted or disputed changes no balance, and gets none.
    """
    cards = []
    for bill in reversed(book.ledger.in_display_order):
        payee = queries.payee_of(bill, book)
        if payee and bill.change_for(book.owner) and bill.current.received_ms > since_ms:
            is_own_version = bill.current.author == peer.id
            card = OwnPayment(
                person=payee if bill.payer == book.owner else bill.payer,
                is_paying=bill.payer == book.owner,
                amount=bill.terms.value,
                unit=bill.terms.unit,
                id=bill.name.id,
                entered=queries.summary_of(book, bill),
                may_undo=is_own_version and may_delete(peer, book, bill, now_ms),
            )
            cards.append(card)
    return cards


async def show_payment(visit: Visit, error: ApiError | None = None, next_id: str = "") -> Answer:
    """Show the form for a payment, filled in from the query or from what was sent.

    With ``next_id``, the form asks whether the payment is to be entered in spite of ``error``, and
    sends that id as the answer. With any error, membership is not checked, so that the form keeps
    what was typed.
    """
    book = await books.open_book(visit.peer, message_at(visit, "circle"))
    if error is None:
        await signing.check_member(visit.peer, book)
    fields = visit.form or visit.query

    def read() -> tuple[list[str], set[FeedId]]:
        uneven = {person for unit in book.ledger.units for person in book.ledger.balances(unit)}
        return currency_choices(book, visit.words, fields.get("currency", "")), uneven

    currencies, uneven = await asyncio.to_thread(read)
    # Somebody who has left can be chosen as long as they have a balance.
    others = (book.roster.present | uneven) - {book.owner}
    people = await names_sorted(visit, book, others)
    data = {
        "people": people,
        "typed": {name: fields.get(name, "") for name in ("way", "person", "amount", "currency")},
        "currencies": {code: decimal_places(code) for code in currencies},
        # The entered payment that this one looks like. The form then asks, and sends ``again``.
        "twin": error.twin if isinstance(error, actions.DuplicateError) else None,
        "next_id": next_id,
        "faulty_field": error.field if isinstance(error, terms.FieldError) else "",
    }
    return await render(visit, book, "payment", data, people=people, error=error)


async def save_payment(visit: Visit) -> Answer:
    """Enter that the owner has ``paid``, has ``received`` or has ``forgiven`` an amount.

    The field ``way`` says which. The form comes back with a question if the amount is more than is
    due, or if an equal payment is entered already.
    """
    peer = visit.peer
    form = visit.form
    now_ms = visit.now * 1000
    other = bill_form.feed_in(form.get("person", ""))
    is_paying = form.get("way") == "paid"
    try:
        request = api.PayBack(
            circle=message_at(visit, "circle"),
            payer=None if is_paying else other,  # None is the owner
            payee=other if is_paying else None,
            amount=bill_form.read_total(visit),
            forgive=form.get("way") == "forgiven",
            id=form.get("id", ""),
            allow_duplicate="again" in form,
            language=visit.words.language,
        )
        preview = await payments.pay(peer, replace(request, dry_run=True), now_ms)
        # The id derives from the people and the amount. If the form has it, the sender has seen
        # just this payment: on its card, or in a question. With the id, a second tap on the answer
        # enters no other.
        is_confirmed = request.id == preview.id
        # A duplicate gets its own question below, and one question is enough.
        may_ask = not (is_confirmed or preview.duplicate_of)
        if may_ask and (question := _question_about_excess(preview)):
            return await show_payment(visit, question, preview.id)
        try:
            payment = await payments.pay(peer, request, now_ms)
        except actions.DuplicateError as error:
            return await show_payment(visit, error, preview.id)
    except ApiError as error:
        return await show_payment(visit, error)
    return Moved(plan_path(payment.circle, form))


def _question_about_excess(preview: api.BillDetails) -> ApiError | None:
    """Return what to ask if a dry run pays more than is due; otherwise None.

    ``due`` is None if the request repeats one that was carried out.
    """
    if preview.due is None or preview.total <= preview.due:
        return None
    if not preview.due:
        return terms.FieldError("amount", N_("Nothing is due in {unit}.", unit=preview.unit))
    due = phrase_of(Amount(preview.due, preview.unit))
    return terms.FieldError("amount", N_("Only {amount} is due.", amount=due))
