"""Reading typed numbers of shares, for the form and for the commands."""

import re
from collections.abc import Mapping
from decimal import Decimal

from lichen.feed.message import FeedId
from lichen.words import N_

UNREADABLE = N_("Write each number of shares like 1 or 2.")
_SHARES = re.compile(r"\d{1,9}(?:[.,]\d{1,2})?")


def whole_weights(typed: Mapping[FeedId, str]) -> dict[FeedId, int] | None:
    """Return whole weights in the proportion of numbers such as 2, or 0.5 for a child.

    Returns None if a text is no such number.
    """
    if not all(map(_SHARES.fullmatch, typed.values())):
        return None
    numbers = {person: Decimal(text.replace(",", ".")) for person, text in typed.items()}
    # A bill has only whole weights. ``_SHARES`` allows two decimal places, so 100 always works.
    factor = next(
        candidate
        for candidate in (1, 2, 4, 10, 100)
        if all(number * candidate % 1 == 0 for number in numbers.values())
    )
    return {person: int(number * factor) for person, number in numbers.items()}
