"""The currencies that the forms of expenses offer."""

from functools import cache

from lichen.apps.market.expenses.books import Book
from lichen.apps.market.expenses.terms import usual_currency
from lichen.sdk import Words

FALLBACK = "EUR"
"""The local currency if the reader's locale names no region, or one without a currency."""


def currency_choices(book: Book, words: Words, preferred: str = "") -> list[str]:
    """Return the currency codes for a form's menu, which selects the first.

    The likeliest come first: ``preferred``, which the form already holds; that of the user's latest
    bill, or else of most bills; those of the circle's other bills; and that of the reader's region.
    The currencies of all other regions follow alphabetically.
    """
    by_region = _currencies_by_region()
    # A locale such as ``de_CH`` has its region after the underscore.
    local = by_region.get(words.locale.partition("_")[2], FALLBACK)
    likely = [preferred, usual_currency(book), *book.ledger.units, local]
    return [*dict.fromkeys([*filter(None, likely), *sorted(by_region.values())])]


@cache
def _currencies_by_region() -> dict[str, str]:
    """Return a currency for each country code: the last listed that is still legal tender."""
    from babel.core import get_global  # noqa: PLC0415 (slow to import)

    return {
        region: code
        for region, history in get_global("territory_currencies").items()
        for code, _start, end, is_tender in history
        if is_tender and end is None
    }
