"""Whether a content fits into a message, told before anybody is told that it does."""

from collections.abc import Callable

from lichen.feed.canonical import JsonValue
from lichen.feed.formats import ContentError
from lichen.feed.formats.classic import draft_units
from lichen.feed.formats.classic_rules import TEXT_UNITS_MAX
from lichen.node.errors import ApiError
from lichen.node.peer import Peer
from lichen.words import N_, N_many, Phrase

WARNING_CHARACTERS_MAX = 200
"""Characters of a content warning: pages show no more."""


def parse_warning(given: JsonValue) -> str:
    """Return a content warning as one line; empty for none. Raises ApiError."""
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


def check_sealed(peer: Peer, seal: Callable[[], bytes]) -> None:
    """Refuse what cannot be sealed, or is too long then. Raises ApiError.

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
        # Four characters of a sealed text hold three bytes.
        raise ApiError(
            "invalid",
            N_many(
                "This is about {n} character too long.",
                "This is about {n} characters too long.",
                -(-3 * excess // 4),
            ),
            N_("Shorten it, or write it in two messages."),
        )
