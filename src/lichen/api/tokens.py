"""The saved tokens and their scopes. Only digests are stored."""

import asyncio
import hashlib
import secrets
from collections.abc import Callable, Iterable
from contextlib import suppress

import msgspec

from lichen.node.errors import ApiError
from lichen.node.values import to_json
from lichen.store.errors import NotSaved
from lichen.store.local import Local
from lichen.text.lines import clean_line
from lichen.words import N_
from lichen.words.words import DAY_S

SETTING = "web_script_tokens"
TOKENS_MAX = 50
"""All tokens are saved together and listed on one page."""
NAME_CHARACTERS_MAX = 60
"""The name of a token fits into one line."""
LIFETIME_S_MAX = 100 * 366 * DAY_S
"""Later dates cannot be displayed; a token that never expires serves the same purpose."""

READ = "read"
READ_PRIVATE = "read-private"
PUBLISH = "publish"
ADMIN = "admin"
SCOPES = (READ, READ_PRIVATE, PUBLISH, ADMIN)
CALL = "call"
"""``call:METHOD`` allows one method. To releases that do not know the word, it allows nothing."""
CALLS_THAT_PUBLISH = ("social.post", "git.issues.comment")
CALLS = (
    "messagesByType",
    "git.list",
    "git.issues.list",
    "git.issues.read",
    "git.pulls.diff",
    *CALLS_THAT_PUBLISH,
)
"""The methods with a scope of their own.

None may take or return a path on this machine, take a program, or handle keys, tokens or devices.
Each must reach private data only through its call's ``Peer``, or else ask ``reads_private``.
"""


class Token(msgspec.Struct, frozen=True):
    """A stored token. A scope is one of ``SCOPES``, ``publish:TYPE`` or ``call:METHOD``."""

    digest: str
    name: str
    created_s: float
    scopes: tuple[str, ...] = (READ,)
    expires_s: float | None = None

    def allows(self, scope: str) -> bool:
        """Return whether the token has a scope, or one that includes it."""
        wider = READ_PRIVATE if scope == READ else scope.partition(":")[0]
        return not {scope, wider, ADMIN}.isdisjoint(self.scopes)

    @property
    def publishes(self) -> bool:
        """Return whether the token can publish some type of message."""
        has_call = any(self.allows(f"{CALL}:{name}") for name in CALLS_THAT_PUBLISH)
        return has_call or any(scope.startswith(PUBLISH) for scope in self.scopes)

    def require(self, scope: str) -> None:
        """Raise ApiError unless the token has a scope."""
        if not self.allows(scope):
            raise ApiError(
                "refused",
                N_("This token lacks the scope {scope}.", scope=scope),
                N_("Create another one: lichen token create NAME --scope {scope}", scope=scope),
            )

    def is_expired(self, now_s: float) -> bool:
        """Return whether the token has expired."""
        return self.expires_s is not None and now_s >= self.expires_s


def all_tokens(local: Local) -> list[Token]:
    """Return the tokens, also expired ones, oldest first."""
    try:
        rows = msgspec.convert(local.setting(SETTING), list[dict[str, object]])
        # Tokens that were stored without scopes have this flag.
        rows = [
            row | {"scopes": [READ_PRIVATE]} if row.get("reads_private") else row for row in rows
        ]
        return msgspec.convert(rows, list[Token])
    except msgspec.ValidationError:
        return []  # never set


def find_token(local: Local, secret: str, now_s: float) -> Token | None:
    """Return the token of a secret; None if it is unknown, revoked or expired."""
    digest = _digest(secret)
    valid = (token for token in all_tokens(local) if not token.is_expired(now_s))
    return next((token for token in valid if token.digest == digest), None)


def watch_token(local: Local, token: Token) -> Callable[[float], bool]:
    """Return a predicate for the token's validity at a time, cheap enough to call for each item."""
    seen = None
    is_saved = False

    def is_valid(now_s: float) -> bool:
        nonlocal seen, is_saved
        if (stored := local.setting(SETTING)) is not seen:
            seen = stored
            is_saved = token in all_tokens(local)
        return is_saved and not token.is_expired(now_s)

    return is_valid


async def create_token(
    local: Local, name: str, now_s: float, scopes: Iterable[str], lifetime_s: float | None = None
) -> tuple[str, Token]:
    """Create a token, and return its secret and the token. Raises ApiError."""
    name, existing = clean_line(name, NAME_CHARACTERS_MAX), all_tokens(local)
    if not name:
        raise ApiError("usage", N_("Enter a name for the token."))
    if any(other.name == name for other in existing):
        raise ApiError(
            "usage",
            N_("A token with this name already exists."),
            N_("Revoke it, or choose another name."),
        )
    if len(existing) >= TOKENS_MAX:
        raise ApiError("limit", N_("There are {n} tokens. Revoke one first.", n=TOKENS_MAX))
    if lifetime_s is not None and not 0 < lifetime_s <= LIFETIME_S_MAX:
        raise ApiError("usage", N_("A token must expire in the next 100 years, or never."))
    secret = f"lichen_{secrets.token_urlsafe(32)}"
    parsed = tuple(dict.fromkeys(map(_parse_scope, scopes))) or (READ,)
    token = Token(_digest(secret), name, now_s, parsed, lifetime_s and now_s + lifetime_s)
    try:
        await _save(local, [*existing, token])
    except NotSaved as error:  # nobody gets the secret, so the token must not appear later
        with suppress(NotSaved):
            await revoke_token(local, token.digest)
        raise error.given_up() from error
    return secret, token


def _parse_scope(text: str) -> str:
    base_scope, colon, kind = (part.strip() for part in text.partition(":"))
    base_scope = base_scope.lower()
    if base_scope == CALL and kind in CALLS:
        return f"{CALL}:{kind}"
    if (base_scope == PUBLISH and kind and kind.isprintable()) if colon else base_scope in SCOPES:
        return base_scope + colon + kind
    known = (*SCOPES, f"{PUBLISH}:TYPE", *(f"{CALL}:{name}" for name in CALLS))
    raise ApiError(
        "usage",
        N_("There is no scope {scope}.", scope=repr(text)),
        N_("Scopes: {scopes}.", scopes=", ".join(known)),
    )


def token_named(local: Local, name: str) -> Token:
    """Return the token with a name. Raises ApiError."""
    name = clean_line(name, NAME_CHARACTERS_MAX)
    for token in all_tokens(local):
        if token.name == name:
            return token
    raise ApiError(
        "not-found", N_("There is no token {name}.", name=name), N_("See: lichen token list")
    )


async def revoke_token(local: Local, digest: str) -> None:
    """Revoke a token, durably."""
    await _save(local, [token for token in all_tokens(local) if token.digest != digest])


async def _save(local: Local, tokens: list[Token]) -> None:
    await asyncio.wrap_future(local.set_setting(SETTING, to_json(tokens), is_durable=True))


def _digest(secret: str) -> str:
    return hashlib.sha256(secret.encode("utf-8", "replace")).hexdigest()
