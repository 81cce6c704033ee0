"""The currencies that the forms of expenses offer."""

from functools import cache

from lichen.apps.market.expenses.books import Book
from lichen.apps.market.expenses.terms import usual_currency
from lichen.sdk import Words

FALLBACK = "EUR"
"""For a circle's first bill, if the browser names no region."""


def currency_choices(book: Book, words: Words, preferred: str = "") -> list[str]:
    """Return the codes to choose from: the default, those of the book, and all others in use."""
    by_region = _currencies_by_region()
    local = by_region.get(words.locale.partition("_")[2], FALLBACK)
    likely = [preferred, usual_currency(book), *book.ledger.units, local]
    return [*dict.fromkeys([*filter(None, likely), *sorted(by_region.values())])]


@cache
def _currencies_by_region() -> dict[str, str]:
    from babel.core import get_global  # noqa: PLC0415 (slow to import)

    return {
        region: code
        for region, history in get_global("territory_currencies").items()
        for code, _start, end, is_tender in history
        if is_tender and end is None
    }
