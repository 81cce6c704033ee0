"""Replicates the feeds that are needed to settle the balance of a former group member."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from math import inf

from lichen.apps.market.accounts import queries
from lichen.apps.market.accounts.view import AccountsView
from lichen.feed.message import FeedId
from lichen.node.errors import store_errors
from lichen.sdk import ApiError, Peer

POLL_S = 5.0
"""How often a running peer checks whether accounts or groups have changed."""


async def request_feeds(peer: Peer) -> set[FeedId] | None:
    """Request these feeds and return them, or return None while the view is unreadable."""
    with suppress(ApiError), store_errors():
        await queries.folded(peer)
        feeds = await asyncio.to_thread(_feeds_to_settle, peer)
        peer.replication.fetch_feeds(dict.fromkeys(feeds, inf), is_private=True)
        return feeds
    return None


@asynccontextmanager
async def replicate_while_running(peer: Peer) -> AsyncIterator[None]:
    """Update the requested feeds in the background while the peer runs."""
    task = asyncio.create_task(_poll(peer))
    try:
        yield
    finally:
        task.cancel()
        await asyncio.wait([task])


async def _poll(peer: Peer) -> None:
    seen = None
    while True:
        with suppress(ApiError):
            version = [peer.private.views.changes(name) for name in (AccountsView.name, "groups")]
            if version != seen and await request_feeds(peer) is not None:
                seen = version
        await asyncio.sleep(POLL_S)


def _feeds_to_settle(peer: Peer) -> set[FeedId]:
    """Return the feeds that a former member's balance needs and the group does not replicate."""
    feeds: set[FeedId] = set()
    for account in queries.accounts_of(peer):
        if account.group and peer.id in account.traders:
            is_member = peer.id in account.people
            feeds.update(f for f in account.traders if not (is_member and f in account.people))
    return feeds - {peer.id}
