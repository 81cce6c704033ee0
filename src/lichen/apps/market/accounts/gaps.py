"""Why the members of an account may see different balances.

An entry counts once its two people have signed it, so a peer that lacks a message can have other
balances. A *gap* is a warning about that, or about somebody who has left with a balance;
``rules.Gap`` lists the kinds. A block stops messages, unless it is private and within a circle. The
blocked person often never receives it. They notice only a confirmation whose entry is missing, or
an answer that never comes.

``market/replication.py`` asks for the feeds that open balances need, which prevents some gaps.
"""

import asyncio

from msgspec.structs import replace

from lichen.apps.market.accounts import debts, old_keys, queries
from lichen.apps.market.accounts.rules import Account, Entry, Gap, Statement
from lichen.apps.market.blocks import GAPS_MAX, block_gaps
from lichen.feed.message import FeedId
from lichen.sdk import Peer, as_list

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
