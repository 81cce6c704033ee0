"""Helpers for pages: the ids, numbers and chosen people in a path, query or form."""

from collections.abc import Callable, Mapping
from contextlib import suppress

from lichen.feed.message import FeedId, MsgId
from lichen.node.errors import ApiError
from lichen.node.interface.page import Visit
from lichen.node.interface.paths import feed_of, message_of

NUMBER_DIGITS_MAX = 18
"""Every number of this length fits into an integer of SQLite."""
CHOSEN_PREFIX = "to-"
"""The prefix of a form field that selects a person; the person's path segment follows."""


def number_in(fields: Mapping[str, str], name: str) -> int | None:
    """Return the non-negative integer in a field of a form or query; None for anything else."""
    text = fields.get(name, "")
    is_number = text.isascii() and text.isdigit() and len(text) <= NUMBER_DIGITS_MAX
    return int(text) if is_number else None


def chosen_in(form: Mapping[str, str]) -> list[FeedId]:
    """Return the people that a form selects with fields named ``to-SEGMENT``, in their order."""
    chosen = []
    for field in form:
        with suppress(ValueError):
            if field.startswith(CHOSEN_PREFIX):
                chosen.append(feed_of(field.removeprefix(CHOSEN_PREFIX)))
    return list(dict.fromkeys(chosen))


def feed_at(visit: Visit) -> FeedId:
    """Return the feed id in the ``{feed}`` part of a page's path. Raises ApiError."""
    return _parse_part(visit, "feed", feed_of)


def message_at(visit: Visit, part: str = "message") -> MsgId:
    """Return the message id in a ``{part}`` of a page's path. Raises ApiError."""
    return _parse_part(visit, part, message_of)


def _parse_part[Id](visit: Visit, part: str, parse: Callable[[str], Id]) -> Id:
    """Parse a part of a page's path. Raises ApiError if ``parse`` raises ValueError."""
    try:
        return parse(visit.path[part])
    except ValueError as error:
        message = visit.words.gettext("This address is incomplete or mistyped.")
        raise ApiError("not-found", message) from error


def query_number(visit: Visit, name: str) -> int | None:
    """Return the non-negative integer in a query parameter; None if it is missing or invalid."""
    return number_in(visit.query, name)


def message_in(segment: str) -> MsgId | None:
    """Return the message id in a path segment; None if it is malformed."""
    try:
        return message_of(segment)
    except ValueError:
        return None
