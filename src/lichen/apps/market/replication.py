"""The feeds that must keep syncing so that balances, deals and expenses can be settled.

A group replicates the feeds of its members, but a debt or a loan can outlast a membership. So the
peer also asks for the feeds of those with whom its owner has an open balance or deal. ``app.py``
calls ``request_feeds`` for a sync, and runs ``replicate_while_running`` in the background.
"""

import asyncio
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from functools import partial

from lichen.appkit.loops import app_loop
from lichen.apps.market.accounts import queries
from lichen.apps.market.accounts.view import AccountsView
from lichen.apps.market.deals.view import DealsView, sql_for
from lichen.apps.market.expenses import partners as expense_partners
from lichen.apps.market.expenses.view import ExpensesView
from lichen.feed.message import FeedId
from lichen.sdk import ApiError, Peer, StoreError

_OWN_STEP = "SELECT 1 FROM market_deal_steps WHERE author = ? LIMIT 1"
_PUBLIC_DEALS = DealsView(is_public=True).name
_PRIVATE_DEALS = DealsView(is_public=False).name
POLL_S = 5.0
"""How often a running peer checks whether accounts, deals or groups have changed."""
REFRESH_S = 3600.0
"""How often the feeds are computed anyway, since time alone ends a finished deal's syncing."""


async def request_feeds(peer: Peer) -> set[FeedId] | None:
    """Sync with the people whom open balances, deals and expenses need, and return them.

    None if a view cannot be read; the earlier request then stands.
    """
    with suppress(ApiError, StoreError):
        await queries.folded(peer)
        await peer.private.folded(_PRIVATE_DEALS, _PUBLIC_DEALS, ExpensesView.name)
        feeds = await asyncio.to_thread(_feeds_to_settle, peer)
        feeds |= await asyncio.to_thread(_deal_partners, peer)
        feeds |= await asyncio.to_thread(expense_partners.feeds_to_settle, peer)
        peer.replication.sync_with(feeds)
        return feeds
    return None


@asynccontextmanager
async def replicate_while_running(peer: Peer) -> AsyncIterator[None]:
    """Update the requested feeds in the background while the peer runs."""
    async with app_loop("market-feeds", partial(_poll, peer)):
        yield


async def _poll(peer: Peer) -> None:
    """Request the feeds again when their inputs change. A failure is retried in the next round."""
    handled_version = None
    while True:
        with suppress(ApiError):
            version = _inputs_version(peer)
            if version != handled_version and await request_feeds(peer) is not None:
                handled_version = version
        await asyncio.sleep(POLL_S)


def _inputs_version(peer: Peer) -> object:
    """Return a cheap value that changes when ``request_feeds`` may have another result."""
    names = AccountsView.name, ExpensesView.name, _PRIVATE_DEALS, "groups"
    views = [*map(peer.private.views.changes, names), peer.views.changes(_PUBLIC_DEALS)]
    return views, peer.circles.version(), dict(peer.relations()), time.time() // REFRESH_S


def _deal_partners(peer: Peer) -> set[FeedId]:
    """Return the other party of each open or recently ended deal of the owner.

    Only deals in which the owner has taken a step count, since anybody can send a request.
    """
    tables = (peer.views, True), (peer.private.views, False)
    # A peer whose owner has taken no step in a deal does not import the code of deals.
    if not any(views.read(sql_for(_OWN_STEP, public), (peer.id,)) for views, public in tables):
        return set()
    from lichen.apps.market.deals.partners import partners_of  # noqa: PLC0415 (only with a deal)

    return partners_of(peer, time.time() * 1000)


def _feeds_to_settle(peer: Peer) -> set[FeedId]:
    """Return the feeds that open balances need, and that no group replicates."""
    feeds: set[FeedId] = set()
    for account in queries.accounts_of(peer):
        if account.group and peer.id in account.traders:
            # The group connects two members. If either has left, they need this request.
            is_member = peer.id in account.people
            feeds.update(
                feed for feed in account.traders if not (is_member and feed in account.people)
            )
        elif not account.group and account.balances.get(peer.id):
            feeds.update(account.traders)
    return feeds - {peer.id}
