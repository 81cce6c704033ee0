"""Checks of the members of a request, and of whether a content fits into a message."""

from collections.abc import Callable

from lichen.feed.canonical import JsonValue
from lichen.feed.formats import ContentError
from lichen.feed.formats.classic import draft_units
from lichen.feed.formats.classic_rules import TEXT_UNITS_MAX
from lichen.feed.message import MsgId
from lichen.feed.refs import is_msg_id
from lichen.node.errors import ApiError
from lichen.node.peer import Peer
from lichen.words import N_, N_many, Phrase

WARNING_CHARACTERS_MAX = 200
"""The longest content warning; pages show no more."""


def check_message_id(given: JsonValue) -> MsgId:
    """Return a value as a message id. Raises ApiError if it is not one."""
    if not is_msg_id(given):
        hint = N_("Expected format: %…=.sha256")
        raise ApiError("usage", N_("{id} is not a message id.", id=repr(given)), hint)
    return given


def check_limit(limit: int, most: int, least: int = 1) -> int:
    """Return the ``limit`` of a request. Raises ApiError unless it is within the bounds."""
    if not least <= limit <= most:
        raise ApiError("usage", N_("limit must be a whole number up to {most}.", most=most))
    return limit


def check_number(name: str, number: int | None) -> int | None:
    """Return an optional member. Raises ApiError if it is negative or too large for JavaScript."""
    if number is not None and not 0 <= number < 2**53:
        raise ApiError("usage", N_("{name} is a whole number, 0 or more.", name=name))
    return number


def parse_warning(given: str) -> str:
    """Return a content warning as one line. Raises ApiError if it is too long."""
    line, most = " ".join(given.split()), WARNING_CHARACTERS_MAX
    if len(line) > most:
        words = N_("A content warning is a text of at most {most} characters.", most=most)
        raise ApiError("usage", words)
    return line


def check_encrypted_size(peer: Peer, seal: Callable[[], bytes]) -> None:
    """Raise ApiError if a content cannot be encrypted, or would then be too long.

    ``seal`` returns the JSON text of the content as it would be published, or raises
    ``ContentError``.
    """
    try:
        sealed = seal()
    except ContentError as error:
        reason = Phrase(error.template, error.values)
        raise ApiError(
            "invalid", N_("This cannot be published: {reason}.", reason=reason)
        ) from error
    excess = draft_units(sealed, peer.log.received(peer.id) + 1) - TEXT_UNITS_MAX
    check_excess(-(-3 * excess // 4))  # four characters of base64 hold three bytes


def check_excess(count: int) -> None:
    """Raise ApiError if a message exceeds the size limit, by ``count`` characters."""
    if count > 0:
        words = N_many(
            "This is about {n} character too long.", "This is about {n} characters too long.", count
        )
        raise ApiError("invalid", words, N_("Shorten it, or write it in two messages."))
