"""The certificates that sites on a Wi-Fi showed when the owner first used their posters.

A site is the website of a circle's host, and its poster is a link with a secret, for asking to
join. On a Wi-Fi, no authority vouches for the site's certificate. ``site_calls.py`` checks it
against the fingerprint that is saved here, in a setting, under a hash of the link.

An address such as 192.168.1.5 leads to another computer on every Wi-Fi, and a waiting request is
repeated wherever the laptop goes. So the secret of a link and the owner's name go only to a server
with the certificate that was seen first. Using the link again does not replace it. A new poster has
a new secret, and so starts afresh.
"""

import asyncio
from contextlib import suppress
from hashlib import sha256

import msgspec

from lichen.feed.short_links import SiteLink
from lichen.node.errors import store_errors
from lichen.node.runtime.context import Context

SETTING = "wifi-certificates"
LINKS_MAX = 100
"""How many of the latest links keep their certificate.

An entry is added only when the owner uses a link, so nobody else can push one out.
"""


def fingerprint_for(context: Context, link: SiteLink) -> str:
    """Return the fingerprint of the certificate that belongs to a link; empty if none is known."""
    return _fingerprints(context).get(_digest_of(link), "")


async def remember(context: Context, link: SiteLink, fingerprint: str) -> None:
    """Save the fingerprint for a link, unless the link has one. Raises ApiError."""
    if fingerprint_for(context, link):
        return
    entries = [*_fingerprints(context).items(), (_digest_of(link), fingerprint)][-LINKS_MAX:]
    with store_errors():
        saved = context.store.local.set_setting(SETTING, dict(entries), is_durable=True)
        await asyncio.wrap_future(saved)


def _fingerprints(context: Context) -> dict[str, str]:
    """Return the saved fingerprints by the digest of their link, oldest first."""
    with suppress(msgspec.ValidationError):  # never set
        return msgspec.convert(context.store.local.setting(SETTING), dict[str, str])
    return {}


def _digest_of(link: SiteLink) -> str:
    return sha256(link.text.encode()).hexdigest()
