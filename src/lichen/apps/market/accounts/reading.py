"""Accounts and statements from the tables. What is not ``async`` blocks: call it in a thread."""

import asyncio
from collections.abc import Collection, Iterator
from decimal import Decimal
from typing import Any

from lichen.apps.market.accounts.rules import STATES, ZERO, Account, Entry, Statement, agreed_limit
from lichen.apps.market.accounts.view import PERIOD_BITS, TIME_MS_MAX, AccountsView
from lichen.apps.market.amounts import SCALE
from lichen.feed.message import FeedId, MsgId
from lichen.node.errors import ApiError
from lichen.node.peer import Peer
from lichen.people.circle import circle_of
from lichen.words import N_

PAGE_ENTRIES = 30
"""Entries on a page of a statement, and in a list of those that wait."""
PROPOSALS_MAX = 5
"""Unanswered accounts that are listed of one person, who could otherwise fill the list."""

_ENTRIES = """
SELECT e.key, a.key, a.unit, e.author, payer, payee, amount, note, at_ms, state, corrects, deal,
    iif(state = 1, (SELECT note FROM market_answers
        WHERE entry = e.key AND book = e.book AND author = e.asked AND confirms = 0), '')
FROM json_each(?) j CROSS JOIN market_entries e ON e.rowid = j.value
CROSS JOIN market_accounts a ON a.book = e.book ORDER BY at_ms DESC, e.key DESC
"""
_PAGE = """
SELECT rowid FROM market_entries WHERE book = ? AND (at_ms, key) < (?, ?)
ORDER BY at_ms DESC, key DESC LIMIT ?
"""
_BALANCE_AFTER = """
SELECT (SELECT ifnull(sum(total), 0) FROM market_totals
        WHERE book = ?1 AND member = ?2 AND period <= ?3 >> ?5)
    - (SELECT ifnull(sum(amount * ((payee = ?2) - (payer = ?2))), 0) FROM market_entries
        WHERE book = ?1 AND (at_ms, key) > (?3, ?4) AND at_ms < ((?3 >> ?5) + 1) << ?5
        AND state = 3)
"""
_PROPOSED = """
SELECT key FROM market_accounts a WHERE author = ?1 AND (readers GLOB '%*' OR instr(readers, ?2))
AND NOT EXISTS (SELECT 1 FROM market_limits WHERE book = a.book AND member = ?2) LIMIT ?3
"""


async def folded(peer: Peer) -> None:
    """Wait until the books hold what the log got last, but not for long."""
    await peer.private.folded(AccountsView.name, "groups")


async def open_account(peer: Peer, key: object) -> Account:
    """Return an account by its id. Raises ApiError."""
    await folded(peer)
    account = await asyncio.to_thread(_account, peer, str(key))
    if account is None:
        raise ApiError("not-found", N_("This account is not here."))
    return account


async def open_entry(peer: Peer, key: object) -> Entry:
    """Return an entry by its id. Raises ApiError."""
    await folded(peer)
    sql = "SELECT rowid FROM market_entries WHERE key = ?"
    for entry in await asyncio.to_thread(_entries, peer, sql, str(key)):
        return entry
    raise ApiError("not-found", N_("This entry is not here."))


def accounts_of(peer: Peer) -> list[Account]:
    """Return the accounts that are proposed to the owner, then those in use, then those left."""
    sql = """SELECT key FROM market_limits CROSS JOIN market_accounts USING (book)
        WHERE member = ? ORDER BY most IS NULL, name, key"""
    keys = [*_proposed(peer), *(key for (key,) in _read(peer, sql, peer.id))]
    found = filter(None, (_account(peer, key) for key in dict.fromkeys(keys)))
    return [each for each in found if peer.id in each.balances]


def accounts_with(peer: Peer, feed: FeedId, unit: str | None = None) -> list[Account]:
    """Return the accounts in which the owner and somebody else take part."""
    shared = (each for each in accounts_of(peer) if each.has(peer.id) and each.has(feed))
    return [each for each in shared if unit in (None, each.unit)]


def group_name(peer: Peer, group: str) -> str:
    """Return what a private group is called; empty if it has no name."""
    rows = _read(peer, "SELECT name FROM market_group_names WHERE group_id = ?", group)
    return str(rows[0][0]) if rows else ""


def statement_of(
    peer: Peer, account: Account, after: Entry | None = None, count: int = PAGE_ENTRIES
) -> Statement:
    """Return a page of an account."""
    found = _page(peer, account, after, count + 1)
    entries, balances = found[:count], {}
    if entries:
        place = (entries[0].at_ms, entries[0].id, PERIOD_BITS)
        balance = _number(_read(peer, _BALANCE_AFTER, account.book, peer.id, *place)[0][0])
        for entry in entries:
            if entry.state == "confirmed" and entry.change_for(peer.id):
                balances[entry.id] = balance
                balance -= entry.change_for(peer.id)
    sql = "SELECT rowid FROM market_entries WHERE book = ? AND author = ? AND state < 2 LIMIT ?"
    waiting = _asked(peer, account) + _entries(peer, sql, account.book, peer.id, PAGE_ENTRIES)
    older = entries[-1].id if len(found) > count else None
    return Statement(account, entries, balances, waiting, older)


def all_entries(peer: Peer, account: Account) -> Iterator[Entry]:
    """Yield every entry of an account, newest first."""
    after = None
    while entries := _page(peer, account, after, 500):
        yield from entries
        after = entries[-1]


def entries_of_deal(peer: Peer, deal: MsgId, people: Collection[FeedId]) -> list[Entry]:
    """Return the entries between two people that name a deal, newest first."""
    found = _entries(peer, "SELECT rowid FROM market_entries WHERE deal = ?", deal)
    return [each for each in found if {each.payer, each.payee} == set(people)]


def history_of(peer: Peer, account: Account, entry: Entry) -> list[Entry]:
    """Return the first entry of a payment and its corrections, given any of them.

    A correction of anything but a first entry of the same two people stands alone.
    """
    first = entry.corrects or entry.id
    sql = """SELECT rowid FROM market_entries WHERE key = ?1 AND book = ?2 AND corrects IS NULL
        UNION ALL SELECT rowid FROM market_entries WHERE corrects = ?1 AND book = ?2"""
    found = _entries(peer, sql, first, account.book)
    found = [each for each in found if {each.payer, each.payee} == {entry.payer, entry.payee}]
    found.sort(key=lambda each: (each.id != first, each.at_ms))
    return found if found and found[0].id == first else [entry]


def reserved_for(peer: Peer, account: Account, payer: FeedId) -> Decimal:
    """Return what the owner's open claims would take from a payer."""
    sql = """SELECT ifnull(sum(amount), 0) FROM market_entries
        WHERE book = ? AND author = ? AND state < 2 AND payer = ?"""
    return _number(_read(peer, sql, account.book, peer.id, payer)[0][0])


def waiting_in(peer: Peer, account: Account) -> int:
    """Count what waits for the owner: a proposal, claims of others, own disputed ones."""
    if not account.has(peer.id):
        return int(peer.id in account.people and peer.id not in account.limits)
    sql = "SELECT sum(state) FROM market_entries WHERE book = ? AND author = ? AND state < 2"
    return len(_asked(peer, account)) + int(_read(peer, sql, account.book, peer.id)[0][0] or 0)


def waiting_count(peer: Peer) -> int:
    """Count what waits for the owner in all accounts."""
    return sum(waiting_in(peer, account) for account in accounts_of(peer))


def _asked(peer: Peer, account: Account) -> list[Entry]:
    sql = "SELECT rowid FROM market_entries WHERE book = ? AND asked = ? AND state = 0 LIMIT ?"
    found = _entries(peer, sql, account.book, peer.id, PAGE_ENTRIES)
    hidden = circle_of(peer, peer.id).hidden if found else ()
    return [each for each in found if each.author not in hidden]


def _proposed(peer: Peer) -> Iterator[str]:
    sql, author = "SELECT min(author) FROM market_accounts WHERE author > ?", ""
    while author := _read(peer, sql, author)[0][0]:
        rows = _read(peer, _PROPOSED, author, peer.id, PROPOSALS_MAX)
        if rows and author not in circle_of(peer, peer.id).hidden:
            yield from (key for (key,) in rows)


def _account(peer: Peer, key: str) -> Account | None:
    sql = "SELECT book, author, name, unit, readers FROM market_accounts WHERE key = ?"
    if not (rows := _read(peer, sql, key)):
        return None
    book, author, name, unit, readers = rows[0]
    group, people = None, readers.split()
    if readers.startswith("%"):
        group, info = readers, peer.groups.get(readers)
        people, name = sorted(info.members if info else ()), name or group_name(peer, group)
    stated = _read(peer, "SELECT member, most FROM market_limits WHERE book = ? ORDER BY 1", book)
    limits = {
        feed: _number(most) if most is not None and feed in people else None
        for feed, most in stated
    }
    sql = "SELECT member, sum(total) FROM market_totals WHERE book = ? GROUP BY member"
    balances = dict.fromkeys(people, ZERO)
    balances |= {feed: _number(total) for feed, total in _read(peer, sql, book)}
    limit = agreed_limit(limits.values())
    return Account(
        MsgId(key), book, author, name, unit, group, tuple(people), limits, limit, balances
    )


def _page(peer: Peer, account: Account, after: Entry | None, count: int) -> list[Entry]:
    place = (after.at_ms, after.id) if after else (TIME_MS_MAX + 1, "")
    return _entries(peer, _PAGE, account.book, *place, count)


def _entries(peer: Peer, sql: str, *bindings: str | int) -> list[Entry]:
    """Return the entries whose row numbers a query gives, newest first."""
    numbers = [number for (number,) in _read(peer, sql, *bindings)]
    rows = [list(row) for row in _read(peer, _ENTRIES, str(numbers))] if numbers else []
    for row in rows:
        row[6], row[9] = _number(row[6]), STATES[row[9]]
    return [Entry(*row) for row in rows]


def _read(peer: Peer, sql: str, *bindings: str | int) -> list[tuple[Any, ...]]:
    return peer.private.views.read(sql, bindings)


def _number(thousandths: int) -> Decimal:
    return Decimal(thousandths) / SCALE
