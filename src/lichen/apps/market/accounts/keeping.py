"""Fetching the feeds that the settlement of a former member's balance needs."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from math import inf

from lichen.apps.market.accounts import reading
from lichen.apps.market.accounts.gaps import feeds_to_settle
from lichen.apps.market.accounts.view import AccountsView
from lichen.feed.message import FeedId
from lichen.node.errors import ApiError, store_errors
from lichen.node.peer import Peer

LOOK_S = 5.0
"""How often a running peer looks whether accounts or groups have changed."""


async def keep_feeds(peer: Peer) -> set[FeedId] | None:
    """Ask for these feeds, and return them; None while the books cannot be read."""
    with suppress(ApiError), store_errors():
        await reading.folded(peer)
        feeds = await asyncio.to_thread(feeds_to_settle, peer)
        peer.further.keep_feeds(dict.fromkeys(feeds, inf), is_private=True)
        return feeds
    return None


@asynccontextmanager
async def keeping_feeds(peer: Peer) -> AsyncIterator[None]:
    """Keep these feeds while the peer serves."""
    task = asyncio.create_task(_follow_books(peer))
    try:
        yield
    finally:
        task.cancel()
        await asyncio.wait([task])


async def _follow_books(peer: Peer) -> None:
    seen = None
    while True:
        with suppress(ApiError):
            version = [peer.private.views.changes(name) for name in (AccountsView.name, "groups")]
            if version != seen and await keep_feeds(peer) is not None:
                seen = version
        await asyncio.sleep(LOOK_S)
