"""A book's bills and plan, as methods and pages return them. Call these functions in a thread.

A *book* is a circle's members and its *ledger*, which holds the counted bills with amounts as
integers in thousandths. The functions here turn those into the results of ``api.py``, with
decimals, from the point of view of ``book.owner``, this peer's user.

A bill has *versions*, of which one is current, and names people by *tag*, the beginning of a key.
Results name each person by their newest key. The *plan* is the payments that make everybody even. A
share *waits* until the Lichen of both its person and the payer can show expenses.
"""

from collections.abc import Mapping
from decimal import Decimal
from typing import Literal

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
    """Return thousandths as a decimal with the currency's usual places: 12500 is 12.50 EUR.

    It is never rounded. An amount that is finer than the currency's coin keeps its extra places.
    """
    value = Decimal(thousandths) / SCALE
    in_coins = round(value, min(decimal_places(unit), 3))
    return in_coins if in_coins == value else value


def payee_of(bill: Bill, book: Book) -> FeedId | None:
    """Return who received a repayment or forgave a debt; None for an ordinary bill.

    A repayment that has several shares, which Lichen never writes, or whose recipient is no known
    member, also gives None, and so is shown as a bill.
    """
    if bill.terms.kind == "bill" or len(bill.terms.weights) > 1:
        return None
    (tag,) = bill.terms.weights
    return book.roster.person_by_tag.get(tag)


def summary_of(book: Book, bill: Bill) -> api.BillSummary:
    """Return what a list says about a bill, including its effect on the owner's balance."""
    terms = bill.terms
    payee = payee_of(bill, book)
    change = bill.change_for(book.owner)
    return api.BillSummary(
        # In a dry run, a new bill has no message yet.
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
    lost_keys = bill.lost_versions()
    history = sorted(bill.versions, key=lambda version: (version.number, _at_ms(version)))
    return api.BillDetails(
        **msgspec.structs.asdict(summary_of(book, bill)),
        shares=[
            api.BillShare(person, value_of(share, unit), bill.state_of(person))
            for person, share in bill.shares.items()
        ],
        history=[_history_entry(book, bill, version, lost_keys) for version in history],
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
    """Return the plan's payments in a currency, or only those that a person makes or gets.

    Each has the id that it will get when it is entered, by which a repeated request is recognised.
    """
    payments = []
    for (payer, payee), thousandths in book.ledger.plan(unit).items():
        if person in (None, payer, payee):
            value = value_of(thousandths, unit)
            name = book.ledger.next_payment_name(payer, payee, "payment", unit, value)
            payments.append(api.Payment(payer, payee, value, name.id))
    return payments


def gaps_of(peer: Peer, book: Book) -> list[Gap]:
    """Return why bills may be withheld from the owner or from another member; empty if not known.

    If the owner lacks the group's newest key or is no longer in the group, they may get no new
    bills at all, and only that is reported. Otherwise the gaps are blocks, which can keep feeds
    from being passed on.
    """
    if peer.groups.keys.status(book.home.readers).lacks_key:
        return [Gap("key", peer.id)]
    if not peer.circles.is_open(book.home):
        return [Gap("left", peer.id)]
    # An owner who has left is still affected by a member's block.
    members = sorted({*book.roster.present, peer.id})
    return block_gaps(peer, members, members)


def _history_entry(
    book: Book, bill: Bill, version: Version, lost_keys: set[MsgId]
) -> api.BillVersion:
    """Return one version for a bill's history.

    ``lost_keys`` are the versions that the current one overruled without building on them, as when
    two people edit while apart.
    """
    terms = version.terms
    state: Literal["current", "earlier", "lost"] = "earlier"
    if version is bill.current:
        state = "current"
    elif version.key in lost_keys:
        state = "lost"
    return api.BillVersion(
        key=version.key,
        author=book.roster.person_by_key[version.author],
        at_ms=_at_ms(version),
        version=version.number,
        payer=book.roster.person_by_tag[version.payer],
        unit=terms.unit,
        total=terms.value,
        date=terms.date,
        note=terms.note,
        shares=_values(shares_of(terms, book.roster), terms.unit),
        state=state,
    )


def _values(amounts: Mapping[FeedId, int], unit: str) -> dict[FeedId, Decimal]:
    return {person: value_of(thousandths, unit) for person, thousandths in amounts.items()}


def _at_ms(message: Signed) -> float:
    """Return the time to show for a message: its author's claim, but never after its arrival."""
    return believable_ms(message.claimed_ms, message.received_ms)
