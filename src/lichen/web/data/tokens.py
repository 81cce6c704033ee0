"""Read-only tokens for programs that have no session.

The token of a feed is derived from its path and one secret, so an address that gets out opens that
feed and no other. Replacing the secret revokes all addresses. A token for scripts opens the JSON
twins of pages; only its digest is kept.
"""

import asyncio
import hashlib
import hmac
import secrets
from urllib.parse import unquote

import msgspec

from lichen.node.app import to_json
from lichen.node.errors import ApiError
from lichen.store.local import Local
from lichen.text.lines import clean_line
from lichen.words import N_

FEEDS_SETTING = "web_feed_secret"
SCRIPTS_SETTING = "web_script_tokens"
TOKENS_MAX = 50
"""Tokens for scripts: all are saved together and listed on one page."""
NAME_CHARACTERS_MAX = 60
"""The name of a token fits into one line."""


class ScriptToken(msgspec.Struct, frozen=True):
    """What is kept of a token for scripts."""

    digest: str
    name: str
    created_s: float
    reads_private: bool


def feed_url(local: Local, origin: str, path: str) -> str:
    """Return the absolute address of a feed with its token. ``path`` is written as in a link."""
    secret = local.setting(FEEDS_SETTING)
    if not isinstance(secret, str):
        secret = secrets.token_urlsafe(32)
        local.set_setting(FEEDS_SETTING, secret, is_durable=True)
    bare, has_query, _ = path.partition("?")
    return f"{origin}{path}{'&' if has_query else '?'}token={_feed_token(secret, unquote(bare))}"


def opens_feed(local: Local, path: str, token: str) -> bool:
    """Tell whether a token is that of the feed at a decoded path."""
    secret = local.setting(FEEDS_SETTING)
    if not isinstance(secret, str) or not token.isascii():
        return False
    return hmac.compare_digest(token, _feed_token(secret, path))


async def revoke_feeds(local: Local) -> None:
    """Make all addresses of feeds useless, durably."""
    secret = secrets.token_urlsafe(32)
    await asyncio.wrap_future(local.set_setting(FEEDS_SETTING, secret, is_durable=True))


def script_tokens(local: Local) -> list[ScriptToken]:
    """Return the tokens for scripts, oldest first."""
    try:
        return msgspec.convert(local.setting(SCRIPTS_SETTING), list[ScriptToken])
    except msgspec.ValidationError:
        return []  # never set


def find_token(local: Local, token: str) -> ScriptToken | None:
    """Return what a script's token stands for; None if it is unknown or revoked."""
    digest = _digest(token)
    return next((each for each in script_tokens(local) if each.digest == digest), None)


async def create_token(local: Local, name: str, now_s: float, *, reads_private: bool) -> str:
    """Make a token for a script and return it. Raises ApiError."""
    name, kept = clean_line(name, NAME_CHARACTERS_MAX), script_tokens(local)
    if not name:
        raise ApiError("usage", N_("Enter a name for the token."))
    if any(each.name == name for each in kept):
        raise ApiError(
            "usage",
            N_("A token with this name already exists."),
            N_("Revoke it, or choose another name."),
        )
    if len(kept) >= TOKENS_MAX:
        raise ApiError("limit", N_("There are {n} tokens. Revoke one first.", n=TOKENS_MAX))
    token = f"lichen_{secrets.token_urlsafe(32)}"
    await _save(local, [*kept, ScriptToken(_digest(token), name, now_s, reads_private)])
    return token


async def revoke_token(local: Local, digest: str) -> None:
    """Make a script's token useless, durably."""
    await _save(local, [each for each in script_tokens(local) if each.digest != digest])


async def _save(local: Local, tokens: list[ScriptToken]) -> None:
    await asyncio.wrap_future(local.set_setting(SCRIPTS_SETTING, to_json(tokens), is_durable=True))


def _digest(token: str) -> str:
    return hashlib.sha256(token.encode("utf-8", "replace")).hexdigest()


def _feed_token(secret: str, path: str) -> str:
    return hmac.digest(secret.encode(), path.encode("utf-8", "replace"), "sha256")[:16].hex()
