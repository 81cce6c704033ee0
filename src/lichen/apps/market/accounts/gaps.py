"""Why the members of an account may see different balances, and which feeds must keep syncing.

An entry counts once its two people have signed it, so a peer that lacks a message can have other
balances. A *gap* is a warning about that, or about somebody who has left with a balance;
``rules.Gap`` lists the kinds. A block stops messages, unless it is private and within a circle. The
blocked person often never receives it. They notice only a confirmation whose entry is missing, or
an answer that never comes.

The second half of the module prevents gaps. A group replicates the feeds of its members, but a debt
or a loan can outlast a membership. So the peer also asks for the feeds of those with whom its owner
has an open balance or deal. ``app.py`` calls ``request_feeds`` for a sync, and runs
``replicate_while_running`` in the background.
"""

import asyncio
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from functools import partial

from msgspec.structs import replace

from lichen.appkit.loops import app_loop
from lichen.apps.market.accounts import debts, old_keys, queries
from lichen.apps.market.accounts.rules import Account, Entry, Gap, Statement
from lichen.apps.market.accounts.view import AccountsView
from lichen.apps.market.blocks import GAPS_MAX, block_gaps
from lichen.apps.market.deals.view import DealsView, sql_for
from lichen.apps.market.expenses import partners as expense_partners
from lichen.apps.market.expenses.view import ExpensesView
from lichen.feed.message import FeedId
from lichen.sdk import ApiError, Peer, StoreError, as_list

# Those of the feeds ?2 that have confirmed an entry which is not stored here.
_MISSING = """
SELECT value FROM json_each(?2) j
WHERE EXISTS (SELECT 1 FROM market_missing WHERE book = ?1 AND author = j.value) LIMIT ?3
"""
# Those of the feeds ?2 that have not answered an entry by somebody other than the owner (?4).
# A bill says itself how many have not confirmed, so its shares are left out.
_UNANSWERED = """
SELECT value FROM json_each(?2) j WHERE EXISTS (SELECT 1 FROM market_entries
    WHERE book = ?1 AND asked = j.value AND state = 0 AND author != ?4
    AND NOT EXISTS (SELECT 1 FROM market_shares WHERE entry = market_entries.key)) LIMIT ?3
"""
_OWN_STEP = "SELECT 1 FROM market_deal_steps WHERE author = ? LIMIT 1"
_PUBLIC_DEALS = DealsView(is_public=True).name
_PRIVATE_DEALS = DealsView(is_public=False).name
POLL_S = 5.0
"""How often a running peer checks whether accounts, deals or groups have changed."""
REFRESH_S = 3600.0
"""How often the feeds are computed anyway, since time alone ends a finished deal's syncing."""


async def folded(peer: Peer) -> None:
    """Wait briefly until the views of accounts and of contacts, which has blocks, are current."""
    await peer.folded("contacts")
    await queries.folded(peer)


async def open_statement(
    peer: Peer, account: Account, after: Entry | None, count: int = queries.PAGE_ENTRIES
) -> Statement:
    """Return a page of an account, with all its gaps and the owner's proposed payments.

    The page has ``count`` entries that are older than ``after``, or with None the newest.
    """
    await folded(peer)
    statement = await asyncio.to_thread(queries.statement_of, peer, account, after, count)
    others = [feed for feed in account.balances if feed != peer.id and account.can_ask(feed)]
    gaps = await asyncio.to_thread(gaps_of, peer, account)
    gaps += await asyncio.to_thread(_query_gaps, peer, "unanswered", account, others, peer.id)
    to_pay, to_get = await asyncio.to_thread(debts.own_payments, peer, account)
    creditors = await old_keys.replaced_creditors(peer, account, to_pay)
    return replace(statement, gaps=gaps, replaced_creditors=creditors, to_pay=to_pay, to_get=to_get)


def gaps_of(peer: Peer, account: Account) -> list[Gap]:
    """Return an account's gaps, except ``unanswered``. Blocking; call it in a thread.

    An unanswered entry alone makes no balance differ, so only statements mention it. An owner who
    lacks the group's newest key reads no new messages at all, and gets just that gap.
    """
    if queries.lacks_key(peer, account):
        return [Gap("key", peer.id)]
    # The owner, and those who have answered the proposal of the account.
    members = [feed for feed in account.balances if feed in account.limits or feed == peer.id]
    kind = "outside" if account.circle else "left"
    # ``traders`` includes those who have a balance, and ``people`` those who may still take part.
    left = [Gap(kind, feed) for feed in account.traders if feed not in account.people]
    return [
        # The owner's blocks of all people count, also of those who seem not to take part: the owner
        # cannot know whether a blocked person has joined since.
        *block_gaps(peer, account.balances, members),
        *_query_gaps(peer, "missing", account, members),
        # Without the circle's minutes, its record of members, everybody would seem to be outside.
        *([Gap("minutes", account.author)] if account.lacks_minutes else left),
    ]


def _query_gaps(
    peer: Peer, kind: str, account: Account, feeds: list[FeedId], *more_bindings: str
) -> list[Gap]:
    """Return the gaps of the ``kind`` "missing" or "unanswered" among some feeds."""
    sql = _MISSING if kind == "missing" else _UNANSWERED
    rows = peer.private.views.read(sql, (account.book, as_list(feeds), GAPS_MAX, *more_bindings))
    return [Gap(kind, FeedId(str(feed))) for (feed,) in rows]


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
