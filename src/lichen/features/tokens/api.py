"""The requests and results of tokens, the secrets with which scripts use the HTTP interface.

``commands.py`` sends the requests, and ``service.py`` answers them. A token's *scopes* say what it
allows. Only a digest of its secret is stored, so the secret is returned just once, in a ``Hidden``
result, which stays out of logs and tracebacks.

The requests with members refuse unknown ones: a misspelt ``seconds`` would make a token that never
expires. ``READS = "always"`` marks a method that changes nothing.
"""

from lichen.api.requests import Number, OwnRequest, Record
from lichen.feed.boxes.hidden import Hidden


class TokenRow(Record, frozen=True):
    """A token without its secret. Times are Unix times."""

    name: str
    scopes: tuple[str, ...]
    created_at: Number
    expires_at: Number | None
    """Null for a token that never expires."""
    is_expired: bool


class NewToken(TokenRow, Hidden, frozen=True):
    """A token that was just created."""

    token: str
    """The token's secret, which is not shown again."""


class CreateToken(OwnRequest[NewToken], forbid_unknown_fields=True):
    """Create a token for HTTP."""

    METHOD = "lichen.createToken"

    name: str
    """A name that no other token has, by which the token is listed and revoked."""
    scopes: tuple[str, ...] = ()
    """``read`` (the default), ``read-private``, ``publish``, ``publish:TYPE``, ``admin``, or
    ``call:METHOD`` for a method that is marked with this scope."""
    seconds: float | None = None
    """The token's lifetime; null for a token that never expires."""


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
