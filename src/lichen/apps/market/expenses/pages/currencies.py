"""The currencies that the forms of expenses offer."""

from functools import cache

from lichen.apps.market.expenses.books import Book
from lichen.apps.market.expenses.terms import usual_currency
from lichen.sdk import Words, local_zone

FALLBACK = "EUR"
"""The local currency if neither the reader's time zone nor their locale gives one."""


def currency_choices(book: Book, words: Words, preferred: str = "") -> list[str]:
    """Return the currency codes for a form's menu, which selects the first.

    The likeliest come first: ``preferred``, which the form already holds; that of the user's latest
    bill, or else of most bills; those of the circle's other bills; and that of the reader's region.
    The currencies of all other regions follow alphabetically.
    """
    by_region = _currencies_by_region()
    # The time zone says where somebody is, and the language may only say where they come from. A
    # locale such as ``de_CH`` has its region after the underscore.
    regions = _region_of(local_zone().name), words.locale.partition("_")[2]
    local = next((by_region[region] for region in regions if region in by_region), FALLBACK)
    likely = [preferred, usual_currency(book), *book.ledger.units, local]
    return [*dict.fromkeys([*filter(None, likely), *sorted(by_region.values())])]


def _region_of(zone_name: str) -> str:
    """Return the code of a time zone's country; empty if the zone is not known."""
    from babel.core import get_global  # noqa: PLC0415 (slow to import)

    canonical_name = get_global("zone_aliases").get(zone_name, zone_name)
    return str(get_global("zone_territories").get(canonical_name, ""))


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
