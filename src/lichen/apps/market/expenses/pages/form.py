"""The form that adds a bill to a private circle, or edits one.

The functions here turn its fields into a request for ``actions.py``, and show the form again, with
what was typed, if that is refused. A *book* is the circle's bills and members.

The form has the fields of all three ways to split, and ``split`` says which of them count. So it
works without scripts, and an offline phone can put it into its *outbox* as it is, to send it later.
Each person has three fields, whose names end in their *segment*, the form of an id that paths use:

    split      field            content
    equally    to-SEGMENT       present if the person shares the bill
    shares     weight-SEGMENT   their number of shares, such as 2 for a couple
    amounts    amount-SEGMENT   their exact amount
"""

import asyncio
from collections.abc import Mapping, Sequence
from decimal import Decimal
from typing import TypedDict

from lichen.apps.market import amounts
from lichen.apps.market.accounts.api import ExactAmount
from lichen.apps.market.expenses import actions, api, books, queries, signing, terms, wording
from lichen.apps.market.expenses.bills import Bill, shares_of
from lichen.apps.market.expenses.books import Book
from lichen.apps.market.expenses.content import NOTE_CHARACTERS_MAX, derived_id
from lichen.apps.market.expenses.pages.currencies import currency_choices
from lichen.apps.market.expenses.pages.layout import names_sorted, number_in, render
from lichen.apps.market.expenses.weights import UNREADABLE, whole_weights
from lichen.apps.market.paths import expense_path, expenses_path
from lichen.apps.market.units import decimal_places
from lichen.sdk import ApiError, FeedId
from lichen.sdk.web import Answer, Moved, Visit, chosen_in, feed_of, message_at, segment_of
from lichen.words import N_
from lichen.words.dates import moment_at

_NOT_OF_THE_BILL = ("again", "form-note")
"""The fields that may differ when the same bill is sent a second time, and so are not in its id.

``again`` confirms a bill that looks like another, and ``form-note`` identifies one sending of a
form.
"""


class _Shares(TypedDict, total=False):
    """The one argument of a request that says how its bill is split."""

    people: list[FeedId]
    weights: dict[FeedId, int]
    amounts: dict[FeedId, str]


async def compose(visit: Visit) -> Answer:
    """Redirect "Split a bill" in the menu of a circle or of its chat to the form."""
    book = await books.open_book(visit.peer, visit.form.get("circle", ""))
    return Moved(f"{expenses_path(book.home.id)}/add")


async def show_new(visit: Visit, error: ApiError | None = None) -> Answer:
    """Show the form for a new bill: at first for all members equally, or as it was sent.

    With ``error``, membership is not checked, so that a refused form keeps what was typed.
    """
    book = await books.open_book(visit.peer, message_at(visit, "circle"))
    if error is None:
        await signing.check_member(visit.peer, book)
        if visit.peer.id not in book.roster.present:
            raise ApiError("refused", wording.HAS_LEFT)
    fields = {"date": moment_at(visit.now).date().isoformat(), "split": "equally"}
    for segment in map(segment_of, book.roster.present):
        fields |= {f"to-{segment}": "yes", f"weight-{segment}": "1"}
    return await _show(visit, book, None, visit.form or fields, error)


async def save_new(visit: Visit) -> Answer:
    """Enter a bill, unless it looks like another and the sender has not been asked yet."""
    form = visit.form
    circle = message_at(visit, "circle")
    # The bill's id derives from the fields, so a form that is sent twice enters one bill. They
    # include the random token ``once``, so the same input in a new form gets another id. The token
    # alone would not do: one rendered form can send several bills through the outbox.
    fields = sorted(field for field in form.items() if field[0] not in _NOT_OF_THE_BILL)
    try:
        request = api.CreateBill(
            circle=circle,
            amount=read_total(visit),
            note=form.get("note", ""),
            payer=feed_in(form.get("payer", "")),
            date=form.get("date", ""),
            id=derived_id(*fields),
            allow_duplicate="again" in form,
            language=visit.words.language,
            **_read_shares(form),
        )
        bill = await actions.create(visit.peer, request, visit.now * 1000)
    except ApiError as error:
        return await show_new(visit, error)
    return Moved(expenses_path(bill.circle))


async def show_edit(visit: Visit, error: ApiError | None = None) -> Answer:
    """Show the form with what a bill says, or as it was sent if ``error`` refused it.

    Without an error, a repayment or a bill that the user may not edit leads to its page instead.
    """
    book, bill = await books.open_bill(visit.peer, message_at(visit, "bill"))
    is_editable = actions.may_edit(visit.peer, book, bill) and queries.payee_of(bill, book) is None
    if error is None and not is_editable:
        return Moved(expense_path(bill.first.key))
    fields = dict(visit.form or _fields_of(book, bill, visit.words.language))
    # ``version`` is the one that the form is based on. A sender who is told of a change meanwhile
    # may overwrite it with the next try. After any other error they have yet to hear of it.
    if "version" not in fields or isinstance(error, actions.ChangedMeanwhileError):
        fields["version"] = str(bill.current.number)
    return await _show(visit, book, bill, fields, error)


async def save_edit(visit: Visit) -> Answer:
    """Publish the form as a bill's next version, unless the bill has changed since ``version``."""
    form = visit.form
    try:
        request = api.EditBill(
            bill=message_at(visit, "bill"),
            amount=read_total(visit),
            note=form.get("note", ""),
            payer=feed_in(form.get("payer", "")),
            date=form.get("date", ""),
            version=number_in(form, "version"),
            language=visit.words.language,
            **_read_shares(form),
        )
        bill = await actions.edit(visit.peer, request, visit.now * 1000)
    except ApiError as error:
        return await show_edit(visit, error)
    return Moved(expense_path(str(bill.key)))


def read_total(visit: Visit) -> ExactAmount:
    """Parse the fields ``amount`` and ``currency``. A currency in the amount wins."""
    form = visit.form
    total = terms.read_money(form.get("amount", ""), visit.words.language, form.get("currency", ""))
    return ExactAmount(amounts.encode_value(total.value), total.unit)


async def _show(
    visit: Visit, book: Book, bill: Bill | None, fields: Mapping[str, str], error: ApiError | None
) -> Answer:
    """Render the form with the values in ``fields``. ``bill`` is None for a new bill.

    It lists all present members, and the former ones who are in the bill or in ``fields``.
    """
    involved = {bill.payer, *shares_of(bill.last_entered.terms, book.roster)} if bill else set()
    # Somebody may have left since the form was opened, and a refusal may be about them.
    involved |= _chosen_in_form(fields) & {*book.roster.person_by_key.values()}
    people = await names_sorted(visit, book, book.roster.present | involved)
    objections: Sequence[api.BillObjection] = ()
    if bill:
        objections = (await asyncio.to_thread(queries.details_of, book, bill)).objections
    preferred = fields.get("currency", "")
    currencies = await asyncio.to_thread(currency_choices, book, visit.words, preferred)
    data = {
        "bill_path": expense_path(bill.first.key) if bill else None,
        "people": people,
        "objections": objections,
        "typed": fields,
        "currencies": {code: decimal_places(code) for code in currencies},
        # The bill that this one looks like. The form then asks, and sends ``again``.
        "twin": error.twin if isinstance(error, actions.DuplicateError) else None,
        "faulty_field": error.field if isinstance(error, terms.FieldError) else "",
        "note_max": NOTE_CHARACTERS_MAX,
    }
    objectors = [feed for objection in objections for feed in (objection.author, objection.person)]
    return await render(visit, book, "form", data, people=[*people, *objectors], error=error)


def _chosen_in_form(fields: Mapping[str, str]) -> set[FeedId]:
    """Return the payer, and whoever has a share in any of the ways to split."""
    sharers = (_by_person(fields, prefix) for prefix in ("to-", "weight-", "amount-"))
    return set(filter(None, [feed_in(fields.get("payer", ""))])).union(*sharers)


def _fields_of(book: Book, bill: Bill, language: str) -> dict[str, str]:
    """Return the fields of a form that, if it is saved untouched, leaves a bill as it is."""
    old = bill.last_entered.terms

    def typed(value: Decimal) -> str:
        return amounts.typed_coins(amounts.Amount(value, old.unit), language)

    fields = {
        "amount": typed(old.value),
        "currency": old.unit,
        "note": old.note,
        "payer": segment_of(bill.payer),
        "date": old.date,
        "split": old.split,
    }
    # A bill names people by the tag of a key, and a person's old and new key can both be in it.
    weights: dict[FeedId, int] = {}
    for tag, weight in old.weights.items():
        if person := book.roster.person_by_tag.get(tag):
            weights[person] = weights.get(person, 0) + weight
    shares = shares_of(old, book.roster)
    for person, weight in weights.items():
        segment = segment_of(person)
        fields[f"to-{segment}"] = "yes"
        # In a split by amounts the weights are coins, which would be absurd as numbers of shares.
        fields[f"weight-{segment}"] = "1" if old.split == "amounts" else str(weight)
        if old.split == "amounts":
            fields[f"amount-{segment}"] = typed(queries.value_of(abs(shares[person]), old.unit))
    return fields


def _read_shares(form: Mapping[str, str]) -> _Shares:
    """Return the shares from the fields that ``split`` selects. Raises FieldError without any."""
    shares: _Shares
    if form.get("split") == "shares":
        weights = whole_weights(_by_person(form, "weight-"))
        if weights is None:
            raise terms.FieldError("shares", UNREADABLE)
        shares = {"weights": weights}
    elif form.get("split") == "amounts":
        shares = {"amounts": _by_person(form, "amount-")}
    else:
        shares = {"people": chosen_in(form)}
    # To a request, no shares would mean everybody.
    if not any(shares.values()):
        raise terms.FieldError("shares", N_("Choose who shares this bill."))
    return shares


def _by_person(form: Mapping[str, str], prefix: str) -> dict[FeedId, str]:
    """Return the text of each filled field whose name is ``prefix`` and a person's segment."""
    by_segment = (
        (name.removeprefix(prefix), form[name]) for name in form if name.startswith(prefix)
    )
    return {
        person: text.strip()
        for segment, text in by_segment
        if text.strip() and (person := feed_in(segment))
    }


def feed_in(segment: str) -> FeedId | None:
    """Return the feed id that a segment stands for; None if it is empty or malformed."""
    try:
        return feed_of(segment)
    except ValueError:
        return None
