"""Checks that a content fits into a message, for use before a preview or dry run succeeds."""

from collections.abc import Callable

from lichen.feed.canonical import JsonValue
from lichen.feed.formats import ContentError
from lichen.feed.formats.classic import draft_units
from lichen.feed.formats.classic_rules import TEXT_UNITS_MAX
from lichen.node.errors import ApiError
from lichen.node.peer import Peer
from lichen.words import N_, N_many, Phrase

WARNING_CHARACTERS_MAX = 200
"""The longest content warning; pages show no more."""


def parse_warning(given: JsonValue) -> str:
    """Return a content warning as one line, or "" for null. Raises ApiError if it is too long."""
    if given is None:
        return ""
    if isinstance(given, str) and len(line := " ".join(given.split())) <= WARNING_CHARACTERS_MAX:
        return line
    raise ApiError(
        "usage",
        N_(
            "A content warning is a text of at most {most} characters.", most=WARNING_CHARACTERS_MAX
        ),
    )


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
    if excess > 0:
        # Four characters of base64 hold three bytes.
        raise ApiError(
            "invalid",
            N_many(
                "This is about {n} character too long.",
                "This is about {n} characters too long.",
                -(-3 * excess // 4),
            ),
            N_("Shorten it, or write it in two messages."),
        )
