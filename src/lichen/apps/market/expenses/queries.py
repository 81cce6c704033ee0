"""A book's bills and plan, as methods and pages return them. Call these functions in a thread."""

from collections.abc import Mapping
from decimal import Decimal

import msgspec

from lichen.apps.market.accounts.rules import Gap
from lichen.apps.market.amounts import SCALE
from lichen.apps.market.blocks import block_gaps
from lichen.apps.market.expenses import api
from lichen.apps.market.expenses.bills import Bill, shares_of
from lichen.apps.market.expenses.books import Book
from lichen.apps.market.expenses.content import DRAFT_KEY, Signed, Version
from lichen.apps.market.expenses.leavers import charged_leavers
from lichen.apps.market.units import decimal_places
from lichen.people.rules import believable_ms
from lichen.sdk import FeedId, MsgId, Peer


def value_of(thousandths: int, unit: str) -> Decimal:
    """Return an amount of the ledger with its coin's decimal places, or more if it has them."""
    value = Decimal(thousandths) / SCALE
    in_coins = round(value, min(decimal_places(unit), 3))
    return in_coins if in_coins == value else value


def payee_of(bill: Bill, book: Book) -> FeedId | None:
    """Return who received a repayment or forgave a debt; None for a bill.

    A repayment that has several shares, which Lichen never writes, is shown as a bill.
    """
    if bill.terms.kind == "bill" or len(bill.terms.weights) > 1:
        return None
    (tag,) = bill.terms.weights
    return book.roster.person_by_tag.get(tag)


def summary_of(book: Book, bill: Bill) -> api.BillSummary:
    """Return what a list says about a bill."""
    terms = bill.terms
    payee = payee_of(bill, book)
    change = bill.change_for(book.owner)
    return api.BillSummary(
        key=None if bill.first.key == DRAFT_KEY else bill.first.key,
        circle=book.home.id,
        id=bill.name.id,
        version=bill.current.number,
        author=book.roster.person_by_key[bill.current.author],
        kind=terms.kind if payee else "bill",
        payer=bill.payer,
        payee=payee,
        unit=terms.unit,
        total=terms.value,
        date=terms.date,
        note=terms.note,
        change=value_of(change, terms.unit),
        waiting_change=value_of(bill.expected_change_for(book.owner) - change, terms.unit),
        is_disputed=bool(bill.disputed),
        charged_leavers=charged_leavers(book, bill),
    )


def details_of(book: Book, bill: Bill) -> api.BillDetails:
    """Return a bill with its shares, history and objections."""
    unit = bill.terms.unit
    lost = bill.lost_versions()
    history = sorted(bill.versions, key=lambda version: (version.number, _at_ms(version)))
    return api.BillDetails(
        **msgspec.structs.asdict(summary_of(book, bill)),
        shares=[
            api.BillShare(person, value_of(share, unit), bill.state_of(person))
            for person, share in bill.shares.items()
        ],
        history=[_history_entry(book, bill, version, lost) for version in history],
        objections=[
            api.BillObjection(
                key=standing.objection.key,
                author=standing.speaker,
                person=standing.person,
                at_ms=_at_ms(standing.objection),
                note=standing.objection.note,
            )
            for standing in bill.objections
        ],
    )


def settlement_of(peer: Peer, book: Book) -> api.Settlement:
    """Return everybody's balance and the plan, for each currency."""
    ledger = book.ledger
    currencies = [
        api.CurrencyPlan(unit, _values(ledger.balances(unit), unit), proposed_payments(book, unit))
        for unit in ledger.units
    ]
    uneven = {person for currency in currencies for person in currency.balances}
    return api.Settlement(
        circle=book.home.id,
        currencies=currencies,
        leavers=sorted(uneven - book.roster.present),
        awaited=ledger.awaited,
        gaps=gaps_of(peer, book),
    )


def proposed_payments(book: Book, unit: str, person: FeedId | None = None) -> list[api.Payment]:
    """Return the plan's payments in a currency, or only those that a person makes or gets."""
    payments = []
    for (payer, payee), thousandths in book.ledger.plan(unit).items():
        if person in (None, payer, payee):
            value = value_of(thousandths, unit)
            name = book.ledger.next_payment_name(payer, payee, "payment", unit, value)
            payments.append(api.Payment(payer, payee, value, name.id))
    return payments


def gaps_of(peer: Peer, book: Book) -> list[Gap]:
    """Return why bills may be withheld from the owner or from another member."""
    if peer.groups.keys.status(book.home.readers).lacks_key:
        return [Gap("key", peer.id)]
    members = sorted(book.roster.present)
    return block_gaps(peer, members, members)


def _history_entry(book: Book, bill: Bill, version: Version, lost: set[MsgId]) -> api.BillVersion:
    terms = version.terms
    is_current = version is bill.current
    return api.BillVersion(
        key=version.key,
        author=book.roster.person_by_key[version.author],
        at_ms=_at_ms(version),
        version=version.number,
        unit=terms.unit,
        total=terms.value,
        date=terms.date,
        note=terms.note,
        shares=_values(shares_of(terms, book.roster), terms.unit),
        state="current" if is_current else "lost" if version.key in lost else "earlier",
    )


def _values(amounts: Mapping[FeedId, int], unit: str) -> dict[FeedId, Decimal]:
    return {person: value_of(thousandths, unit) for person, thousandths in amounts.items()}


def _at_ms(message: Signed) -> float:
    return believable_ms(message.claimed_ms, message.received_ms)
