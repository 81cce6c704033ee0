"""Checks of the values in API requests, which several apps share."""

import datetime as dt

from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.node.interface.peer import Peer
from lichen.node.times.moments import find_day
from lichen.sdk.checks import excess_of
from lichen.words import N_

WARNING_CHARACTERS_MAX = 200
"""The longest content warning; pages show no more."""


def check_number(name: str, number: int | None) -> int | None:
    """Return a request's optional number ``name``, such as a cursor or a limit.

    Raises ApiError if it is negative, or too large for JavaScript to hold exactly.
    """
    if number is not None and not 0 <= number < 2**53:
        raise ApiError("usage", N_("{name} is a whole number, 0 or more.", name=name))
    return number


def fits(peer: Peer, *contents: dict[str, JsonValue]) -> bool:
    """Return whether contents fit the size limit, as the owner's next messages in this order.

    Raises ApiError if the recipients (``recps``) of a content are invalid.
    """
    return all(excess_of(peer, content, index) <= 0 for index, content in enumerate(contents))


def find_past_day(text: str, today: dt.date) -> dt.date | None:
    """Parse a date; None if the text is no date. A weekday or a date without a year is past.

    That can also be today. Raises ApiError for a date that does not exist or is ambiguous.
    """
    return find_day(text, today, direction=-1)


def parse_warning(typed: str) -> str:
    """Return a content warning as one line. Raises ApiError if it is too long."""
    line = " ".join(typed.split())
    most = WARNING_CHARACTERS_MAX
    if len(line) > most:
        message = N_("A content warning is a text of at most {most} characters.", most=most)
        raise ApiError("usage", message)
    return line
