"""Read-only tokens in the URLs of Atom feeds.

A feed's token is derived from its path and one secret, so a leaked URL exposes only that feed.
Replacing the secret revokes all URLs.
"""

import asyncio
import hmac
import secrets
from urllib.parse import unquote

from lichen.store.local import Local

FEEDS_SETTING = "web_feed_secret"


def feed_url(local: Local, origin: str, path: str) -> str:
    """Return the absolute address of a feed with its token. ``path`` is written as in a link."""
    secret = local.setting(FEEDS_SETTING)
    if not isinstance(secret, str):
        secret = secrets.token_urlsafe(32)
        local.set_setting(FEEDS_SETTING, secret, is_durable=True)
    bare, has_query, _ = path.partition("?")
    return f"{origin}{path}{'&' if has_query else '?'}token={_feed_token(secret, unquote(bare))}"


def opens_feed(local: Local, path: str, token: str) -> bool:
    """Return whether a token is valid for the feed at a decoded path."""
    secret = local.setting(FEEDS_SETTING)
    if not isinstance(secret, str) or not token.isascii():
        return False
    return hmac.compare_digest(token, _feed_token(secret, path))


async def revoke_feeds(local: Local) -> None:
    """Revoke all feed URLs, durably."""
    secret = secrets.token_urlsafe(32)
    await asyncio.wrap_future(local.set_setting(FEEDS_SETTING, secret, is_durable=True))


def _feed_token(secret: str, path: str) -> str:
    return hmac.digest(secret.encode(), path.encode("utf-8", "replace"), "sha256")[:16].hex()
