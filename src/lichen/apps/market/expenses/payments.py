"""Entering a repayment, or a *waiver*, which forgives a debt. Raises ApiError.

Both are bills with one share: the debtor is the ``payer`` and the creditor, or ``payee``, owes the
whole total, which cancels that much of the debt. Either of the two enters a repayment, and it
counts at once. Its id derives from the two people and the amount, so it counts once if both enter
it while they are apart.

``pay`` serves the method ``market.expenses.pay`` and the page "Settle up". The *owner* is this
peer's user, a *book* is a circle's bills and members, and its *plan* is the payments that make
everybody even. A *twin* is an entered payment that looks like the new one.
"""

import asyncio
from decimal import Decimal

from msgspec.structs import replace

from lichen.apps.market.amounts import Amount, phrase_of, typed
from lichen.apps.market.expenses import actions, api, books, queries, signing, terms
from lichen.apps.market.expenses.bills import Bill, are_near
from lichen.apps.market.expenses.books import Book
from lichen.apps.market.expenses.content import BillName, Terms, tag_of
from lichen.apps.market.expenses.wording import CANNOT_PAY
from lichen.apps.market.members import names_in
from lichen.sdk import ApiError, FeedId, Peer
from lichen.words import N_


async def pay(peer: Peer, request: api.PayBack, now_ms: float) -> api.BillDetails:
    """Enter a payment between the owner and somebody else. A dry run only returns the result.

    ``request.id`` only serves to recognise a repeated request: the id of a new payment is derived
    anew. More than is due can be paid, but not forgiven. Somebody who has left cannot be paid into
    debt. A dry run returns ``due``, so that the caller can ask first.
    """
    async with signing.locked(peer):
        book = await books.open_book(peer, request.circle)
        await signing.check_member(peer, book, hint=CANNOT_PAY)
        payer = terms.person_of(book, request.payer or peer.id)
        payee = terms.person_of(book, request.payee or peer.id)
        _check_people(peer, payer, payee, is_waiver=request.forgive)
        earlier = book.ledger.bills.get(BillName(tag_of(payer), request.id))
        # After a deletion, the request is for a new payment, which may get the same id.
        if earlier and earlier.is_deleted:
            earlier = None
        # Without an amount, a repeat must end here: the plan no longer proposes this payment.
        if earlier and not request.amount:
            return await actions.result_of_repeat(book, earlier)

        total = await _amount_to_pay(peer, book, request, payer, payee)
        new_terms = Terms(
            unit=total.unit,
            total=terms.encode_total(total),
            date=terms.read_date(request.date, now_ms),
            weights={tag_of(payee): 1},
            note=terms.read_note(request.note),
            kind="waiver" if request.forgive else "payment",
        )
        # With another amount, the request is for a new payment.
        if earlier and _amount_of(earlier) == total:
            return await actions.result_of_repeat(book, earlier)

        due = await asyncio.to_thread(_most_due, book, payer, payee, total.unit)
        if request.forgive and total.value > due:
            most = phrase_of(Amount(due, total.unit))
            raise terms.FieldError("amount", N_("You can forgive at most {amount}.", amount=most))
        name = book.ledger.next_payment_name(payer, payee, new_terms.kind, total.unit, total.value)
        draft = signing.draft_version(peer, book, name, new_terms, now_ms)
        await signing.check(peer, book, [draft])
        twin = None if request.allow_duplicate else _twin_of(book, payer, payee, new_terms)
        if request.dry_run:
            return replace(await actions.result_of_dry_run(book, draft, twin), due=due)
        if twin:
            reason = N_("An equal payment is entered already, within a week of this one.")
            raise actions.DuplicateError(reason, queries.summary_of(book, twin))
        return await actions.publish_drafts(peer, book, [draft])


def _check_people(peer: Peer, payer: FeedId, payee: FeedId, *, is_waiver: bool) -> None:
    if payer == payee:
        raise ApiError("usage", N_("Choose the other person."))
    if peer.id not in (payer, payee):
        raise ApiError("refused", N_("Only one of the two people can enter a payment."))
    if is_waiver and payee != peer.id:
        raise ApiError("refused", N_("Only the person who is owed can forgive."))


def _most_due(book: Book, debtor: FeedId, creditor: FeedId, unit: str) -> Decimal:
    """Return the most that a debtor can pay a creditor without overpaying; zero if nothing."""
    balances = book.ledger.balances(unit)
    balances_allow = min(-balances.get(debtor, 0), balances.get(creditor, 0))
    return queries.value_of(max(balances_allow, 0), unit)


async def _amount_to_pay(
    peer: Peer, book: Book, request: api.PayBack, payer: FeedId, payee: FeedId
) -> Amount:
    """Return the typed amount, or else the one that the plan proposes for two people.

    Without a typed amount, it raises ApiError unless the plan has a payment for them in exactly one
    currency.
    """

    def read_proposals() -> list[Amount]:
        plans = {unit: book.ledger.plan(unit) for unit in book.ledger.units}
        return [
            Amount(queries.value_of(plan[payer, payee], unit), unit)
            for unit, plan in plans.items()
            if (payer, payee) in plan
        ]

    proposals = await asyncio.to_thread(read_proposals)
    if request.amount:
        # A bare number is not guessed at where the two could mean either of two currencies.
        units = [proposal.unit for proposal in proposals] or book.ledger.units
        currency = units[0] if len(units) == 1 else ""
        total = terms.read_money(request.amount, request.language, currency)
        if total.value < 0:
            raise terms.FieldError("amount", N_("An amount must be more than zero."))
        return total
    if len(proposals) == 1:
        return proposals[0]
    if proposals:
        choices = " / ".join(typed(proposal, request.language) for proposal in proposals)
        raise ApiError(
            "usage", N_("Several payments are due. Write one: {choices}", choices=choices)
        )
    names = await names_in(peer, book.home.id, [payer, payee])
    reason = N_("No payment from {name} to {other} is due.", name=names[payer], other=names[payee])
    hint = N_("To enter one anyway, give its amount.")
    other = payer if payee == peer.id else payee
    # Shares do not count until both people's Lichen can show them, which may be why nothing is due.
    if other in book.ledger.awaited:
        hint = N_(
            "Some shares wait until {name} updates Lichen. "
            "To enter a payment anyway, give its amount.",
            name=names[other],
        )
    raise ApiError("refused", reason, hint)


def _twin_of(book: Book, payer: FeedId, payee: FeedId, new_terms: Terms) -> Bill | None:
    """Return an entered payment that a new one may be a repeat of; None if there is none."""
    bills = book.ledger.paid_by(payer)
    return next((bill for bill in bills if is_twin(bill, payee, new_terms)), None)


def is_twin(bill: Bill, payee: FeedId, new_terms: Terms) -> bool:
    """Return whether a new payment may be ``bill`` again. The caller compares the payers.

    Both have the same kind, payee and amount, and dates at most a week apart. A disputed payment
    does not count, so it can be made again without a question.
    """
    if bill.terms.kind != new_terms.kind or payee not in bill.shares or bill.disputed:
        return False
    is_equal = _amount_of(bill) == Amount(new_terms.value, new_terms.unit)
    return is_equal and are_near(bill.terms, new_terms)


def _amount_of(bill: Bill) -> Amount:
    return Amount(bill.terms.value, bill.terms.unit)
