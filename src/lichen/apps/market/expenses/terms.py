"""Turning what somebody has typed into the terms of a bill. These functions raise ApiError.

The *terms* are what a bill's message says: currency, total, date, note and weights. The actions
call these functions for requests from both commands and forms. A *book* is a circle's bills and
members, and its ``owner`` is this peer's user.

A bill's total is divided by whole-number *weights*, which are keyed by *tag*, the beginning of a
person's key. They are 1 each for an equal split, numbers of shares, or exact amounts in *coins*.
The coin is the total's last written place, such as a cent.
"""

from collections import Counter
from collections.abc import Mapping
from decimal import Decimal

from lichen.appkit.checks import find_past_day
from lichen.apps.market import amounts
from lichen.apps.market.accounts.api import ExactAmount
from lichen.apps.market.checks import check_line, require_amount
from lichen.apps.market.expenses.api import CreateBill, EditBill
from lichen.apps.market.expenses.books import Book
from lichen.apps.market.expenses.content import NOTE_CHARACTERS_MAX, NUMBER_LIMIT, Tag, tag_of
from lichen.apps.market.units import decimal_places, is_currency
from lichen.sdk import ApiError, FeedId
from lichen.words import N_, Phrase, words_for
from lichen.words.dates import moment_at

FUTURE_DAYS_MAX = 366
"""How far ahead a bill may be dated, as for a booking.

A later date is taken for a typing error, and would stay at the head of the list.
"""
YEAR_MIN = 1970


class FieldError(ApiError):
    """An error that a form shows at a ``field``: ``amount``, ``date``, ``note`` or ``shares``."""

    def __init__(self, field: str, message: str, hint: str = "") -> None:
        super().__init__("usage", message, hint)
        self.field = field


def usual_currency(book: Book) -> str:
    """Return the currency that an amount without one means; empty if there are no bills yet.

    It is that of the latest bill that the owner entered, or else of most bills. So one person's
    bill from abroad does not change what the others' bare numbers mean. Repayments are not
    considered.
    """
    bills = [bill for bill in book.ledger.in_display_order if bill.terms.kind == "bill"]
    for bill in bills:
        if book.roster.person_by_key[bill.first.author] == book.owner:
            return bill.terms.unit
    most_used = Counter(bill.terms.unit for bill in bills).most_common(1)
    return most_used[0][0] if most_used else ""


def read_money(typed: str | ExactAmount, language: str, currency: str) -> amounts.Amount:
    """Parse a total, which may be negative for a refund, but not zero, which would delete the bill.

    A bare number is in ``currency``, and is refused if that is empty. An ``ExactAmount`` is already
    in the form of messages, and is read without regard to ``language``.
    """
    if isinstance(typed, ExactAmount):
        exact = amounts.read_amount({"value": typed.value, "unit": typed.unit}, is_signed=True)
        if exact is None or not (exact.value and is_currency(exact.unit)):
            raise FieldError("amount", N_("Write the amount with its currency, such as 20 EUR."))
        return exact
    try:
        reading = amounts.parse_money(typed, language, currency, may_be_negative=True)
        return require_amount(reading, language)
    except ApiError as error:
        raise FieldError("amount", error.message) from None


def encode_total(total: amounts.Amount) -> str:
    """Return a total as a bill's message has it, with the currency's decimal places.

    The last written place is the coin, so 86 EUR must be "86.00" to be divided in cents. A finer
    total keeps its extra places. A message allows three at most.
    """
    in_coins = round(total.value, min(decimal_places(total.unit), 3))
    return f"{in_coins:f}" if in_coins == total.value else amounts.encode_value(total.value)


def read_date(typed: str, now_ms: float) -> str:
    """Return the typed day of a bill as YYYY-MM-DD; today if nothing is typed.

    A weekday or a date without a year lies in the past.
    """
    today = moment_at(now_ms / 1000).date()
    try:
        day = find_past_day(typed, today) if typed.strip() else today
    except ApiError as error:
        raise FieldError("date", error.message, error.hint) from None
    if day is None:
        raise FieldError("date", N_("Write the date like {date}.", date=today.isoformat()))
    if day.year < YEAR_MIN or (day - today).days > FUTURE_DAYS_MAX:
        raise FieldError("date", N_("Check the year of {date}.", date=day.isoformat()))
    return day.isoformat()


def read_note(typed: str) -> str:
    """Return a note as one line."""
    try:
        return check_line(typed.strip(), NOTE_CHARACTERS_MAX)
    except ApiError as error:
        raise FieldError("note", error.message) from None


def person_of(book: Book, feed: FeedId) -> FeedId:
    """Return the newest key of the past or present member who has or had the key ``feed``."""
    person = book.roster.person_by_key.get(feed)
    if person is None:
        raise ApiError("not-found", N_("{name} is not in this circle.", name=f"{feed[:9]}…"))
    return person


def read_weights(
    book: Book, request: CreateBill | EditBill, total: amounts.Amount
) -> dict[Tag, int] | None:
    """Return the weights that a request asks for, without those that are zero.

    Returns None if the request says nothing about the shares. A new bill is then for all members,
    and an edit keeps its weights.
    """
    requested_splits = [
        shares for shares in (request.people, request.weights, request.amounts) if shares
    ]
    if not requested_splits:
        return None
    if len(requested_splits) > 1:
        raise FieldError("shares", N_("Split a bill either equally, by shares or by amounts."))
    if request.people:
        return {tag_of(person_of(book, feed)): 1 for feed in request.people}

    by_person = request.weights or _coins_of(request.amounts, total, request.language)
    weights: dict[Tag, int] = {}
    for feed, weight in by_person.items():
        tag = tag_of(person_of(book, feed))
        # A request may name both the old and the new key of one person.
        weights[tag] = weights.get(tag, 0) + weight
        if weight < 0 or weights[tag] >= NUMBER_LIMIT:
            raise FieldError("shares", N_("Write each number of shares like 1 or 2."))
    if not any(weights.values()):
        raise FieldError("shares", N_("Choose who shares this bill."))
    return {tag: weight for tag, weight in weights.items() if weight}


def _coins_of(
    typed_amounts: Mapping[FeedId, str], total: amounts.Amount, language: str
) -> dict[FeedId, int]:
    """Return exact amounts as numbers of coins. Raises FieldError unless they add up to the total.

    As weights, these give each person exactly their amount.
    """
    values = {feed: _read_share(typed, total, language) for feed, typed in typed_amounts.items()}
    all_shares = sum(values.values(), Decimal(0))
    if all_shares != abs(total.value):
        raise FieldError("shares", _mismatch(all_shares, total, language))
    places = len(encode_total(total).partition(".")[2])
    return {feed: int(value.scaleb(places)) for feed, value in values.items()}


def _read_share(typed: str, total: amounts.Amount, language: str) -> Decimal:
    """Parse one person's amount. In a refund, it may be written with or without its sign."""
    reading = amounts.parse_money(
        typed, language, total.unit, may_be_zero=True, may_be_negative=total.value < 0
    )
    try:
        share = require_amount(reading, language)
    except ApiError as error:
        raise FieldError("shares", error.message) from None
    if share.unit != total.unit:
        reason = N_("This is counted in {unit}, not {other}.", unit=total.unit, other=share.unit)
        raise FieldError("shares", reason)
    return abs(share.value)


def _mismatch(all_shares: Decimal, total: amounts.Amount, language: str) -> Phrase:
    """Return the error message for exact amounts whose sum is not the total."""

    def written(value: Decimal) -> str:
        return amounts.format_money(amounts.Amount(abs(value), total.unit), words_for(language))

    rest = abs(total.value) - all_shares
    values = {"sum": written(all_shares), "total": written(total.value), "rest": written(rest)}
    if rest > 0:
        return N_("The amounts add up to {sum}, not {total}. {rest} is missing.", **values)
    return N_("The amounts add up to {sum}, not {total}. That is {rest} too much.", **values)
