"""The requests and results of tokens.

The requests refuse unknown members: a misspelt ``seconds`` would make a token that never expires.
"""

from lichen.api.requests import Number, OwnRequest, Record
from lichen.feed.boxes.hidden import Hidden


class TokenRow(Record, frozen=True):
    """A token without its secret. Times are Unix times."""

    name: str
    scopes: tuple[str, ...]
    created_at: Number
    expires_at: Number | None
    is_expired: bool


class NewToken(TokenRow, Hidden, frozen=True):
    """A token that was just created."""

    token: str
    """Its secret, which is not shown again."""


class CreateToken(OwnRequest[NewToken], forbid_unknown_fields=True):
    """Create a token for HTTP."""

    METHOD = "lichen.createToken"

    name: str
    scopes: tuple[str, ...] = ()
    """``read`` (the default), ``read-private``, ``publish``, ``publish:TYPE``, ``admin``, or
    ``call:METHOD`` for a method that is marked with this scope."""
    seconds: float | None = None
    """Its lifetime; null for a token that never expires."""


class ListTokens(OwnRequest[list[TokenRow]]):
    """Return the tokens, also expired ones, oldest first."""

    METHOD = "lichen.tokens"
    READS = "always"


class RevokeToken(OwnRequest[TokenRow], forbid_unknown_fields=True):
    """Revoke a token, and return it."""

    METHOD = "lichen.revokeToken"

    name: str
    scopes: tuple[str, ...] = ()
    """Ignored, like ``seconds``, so that the arguments that created a token also revoke it."""
    seconds: float | None = None
