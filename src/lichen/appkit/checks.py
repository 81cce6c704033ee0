"""Checks of members that the requests of several apps have."""

from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.node.interface.peer import Peer
from lichen.sdk.checks import excess_of
from lichen.words import N_

WARNING_CHARACTERS_MAX = 200
"""The longest content warning; pages show no more."""


def check_number(name: str, number: int | None) -> int | None:
    """Return an optional member. Raises ApiError if it is negative or too large for JavaScript."""
    if number is not None and not 0 <= number < 2**53:
        raise ApiError("usage", N_("{name} is a whole number, 0 or more.", name=name))
    return number


def fits(peer: Peer, *contents: dict[str, JsonValue]) -> bool:
    """Return whether contents fit into the owner's next messages. Raises ApiError for bad recps."""
    return all(excess_of(peer, content, place) <= 0 for place, content in enumerate(contents))


def parse_warning(given: str) -> str:
    """Return a content warning as one line. Raises ApiError if it is too long."""
    line = " ".join(given.split())
    most = WARNING_CHARACTERS_MAX
    if len(line) > most:
        words = N_("A content warning is a text of at most {most} characters.", most=most)
        raise ApiError("usage", words)
    return line
