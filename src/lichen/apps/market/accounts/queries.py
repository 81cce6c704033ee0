"""Queries for accounts and statements. Call the synchronous ones in a thread."""

import asyncio
from collections.abc import Collection, Iterable, Iterator
from decimal import Decimal
from math import inf
from typing import Any, NamedTuple

from lichen.apps.market.accounts import conflicts, rules
from lichen.apps.market.accounts.conflicts import TWIN_MS_MAX, Signed
from lichen.apps.market.accounts.rules import Account, Advice, BillTerms, Entry, OpenBill, Statement
from lichen.apps.market.accounts.view import PERIOD_BITS, TIME_MS_MAX, AccountsView
from lichen.apps.market.amounts import SCALE
from lichen.apps.market.mutes import unheard
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import ApiError, Peer, as_list, cached, is_request_among, network_of
from lichen.words import N_

PAGE_ENTRIES = 30
"""Entries per page of a statement, and per list of open entries."""
PROPOSALS_MAX = 5
"""The most unanswered proposals that are listed per person, so that nobody can flood the list.

Each circle is counted apart, or a bill could overlook its account and open a second one.
"""
REQUESTS_MAX = 200
"""The most proposals of unknown people that a method lists, to fit into a packet of its socket."""
NEAR_ENTRIES_MAX = 200
"""How many entries of its amount on each side of a payment are searched for a duplicate."""
EQUAL_ENTRIES_MAX = 7
"""How many of the nearest equal entries are examined: a week of daily payments."""
RECENT_ENTRIES_MAX = 1000
"""How many of an account's newest entries are searched for a late withdrawal: five large bills."""

_ENTRIES = """
SELECT e.key, a.key, a.unit, e.author, e.payer, payee, amount, note, at_ms, state, corrects, deal,
    iif(state = 1, (SELECT note FROM market_answers
        WHERE entry = e.key AND book = e.book AND author = e.asked AND confirms = 0), ''),
    iif(e.total IS NULL, NULL, (SELECT e.total - iif(f.payee = e.payee, e.amount, -e.amount)
        FROM market_entries f WHERE f.key = e.corrects AND f.book = e.book AND f.corrects IS NULL
        AND f.payer IN (e.payer, e.payee) AND f.payee IN (e.payer, e.payee))), e.total,
    s.bill, s.total, s.shares, e.is_repayment,
    state = 3 AND EXISTS (SELECT 1 FROM market_answers
        WHERE entry = e.key AND book = e.book AND author = e.author AND confirms = 0)
FROM json_each(?) j CROSS JOIN market_entries e ON e.rowid = j.value
CROSS JOIN market_accounts a ON a.book = e.book LEFT JOIN market_shares s ON s.entry = e.key
ORDER BY at_ms DESC, e.key DESC
"""
# Unanswered shares come last, or those of one large bill would push every other entry out.
_OWN_OPEN = """
SELECT rowid FROM market_entries WHERE book = ? AND author = ? AND state < 2
ORDER BY state = 0 AND EXISTS (SELECT 1 FROM market_shares WHERE entry = key) LIMIT ?
"""
_OWN_WITH_ABSENT = """
SELECT rowid FROM market_entries WHERE book = ?1 AND author = ?2 AND state < 2
AND NOT (payer IN (SELECT value FROM json_each(?3)) AND payee IN (SELECT value FROM json_each(?3)))
"""
_OWN_WITHDRAWN_LATE = """
SELECT rowid FROM market_entries e WHERE rowid IN (
    SELECT rowid FROM market_entries WHERE book = ?1 ORDER BY at_ms DESC LIMIT ?3)
AND author = ?2 AND state = 3
AND EXISTS (SELECT 1 FROM market_answers
    WHERE entry = e.key AND book = ?1 AND author = ?2 AND confirms = 0)
AND NOT EXISTS (SELECT 1 FROM market_entries WHERE corrects = e.key AND book = ?1 AND state != 2)
"""
_OPEN_BILLS = """
SELECT key, e.author, note, s.total, count(*), sum(state), max(at_ms) AS newest_ms
FROM market_entries e INDEXED BY market_entries_open CROSS JOIN market_shares s ON s.entry = e.key
WHERE e.book = ? AND state < 2 GROUP BY e.author, bill, s.total, shares
ORDER BY newest_ms DESC LIMIT ?
"""
_OWN_SHARE = """
SELECT e.rowid FROM market_shares one CROSS JOIN market_shares s
    USING (author, bill, book, total, shares)
CROSS JOIN market_entries e ON e.key = s.entry
WHERE one.entry = ? AND s.payer IN (SELECT value FROM json_each(?))
"""
_SIGNED = """
SELECT sequence, total,
    (SELECT sequence FROM market_answers
        WHERE entry = e.key AND book = e.book AND author = e.author AND confirms = 0),
    (SELECT sequence FROM market_answers
        WHERE entry = e.key AND book = e.book AND author = e.asked AND confirms = 1),
    (SELECT sequence FROM market_answers
        WHERE entry = e.key AND book = e.book AND author = e.asked AND confirms = 0)
FROM json_each(?) j CROSS JOIN market_entries e ON e.key = j.value ORDER BY j.key
"""
_EQUAL = """
SELECT n.rowid FROM market_entries e CROSS JOIN market_entries n
WHERE e.key = ?1 AND n.rowid IN (
    SELECT * FROM (SELECT rowid FROM market_entries WHERE amount = e.amount AND book = e.book
        AND at_ms BETWEEN e.at_ms - ?2 AND e.at_ms ORDER BY at_ms DESC LIMIT ?3)
    UNION ALL
    SELECT * FROM (SELECT rowid FROM market_entries WHERE amount = e.amount AND book = e.book
        AND at_ms BETWEEN e.at_ms AND e.at_ms + ?2 ORDER BY at_ms LIMIT ?3))
AND (n.author, n.payer, n.payee) = (e.asked, e.payer, e.payee)
AND n.corrects IS NULL AND (n.deal IS NULL OR e.deal IS NULL)
ORDER BY abs(n.at_ms - e.at_ms), n.key LIMIT ?4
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
SELECT key, author, name, readers, circle FROM (
    SELECT *, row_number() OVER (PARTITION BY author, circle) AS place FROM market_accounts a
    WHERE author > '' AND (readers GLOB '%*' OR instr(readers, ?1))
    AND (circle IS NULL OR instr(?3, circle))
    AND NOT EXISTS (SELECT 1 FROM market_limits WHERE book = a.book AND member = ?1))
WHERE place <= ?2
"""


class Proposal(NamedTuple):
    """An account that the owner has not answered."""

    key: MsgId
    name: str
    is_request: bool


async def folded(peer: Peer) -> None:
    """Wait briefly until the views of accounts, groups and circles have caught up with the log."""
    await peer.private.folded(AccountsView.name, "groups")
    await peer.circles.folded()


async def open_account(peer: Peer, key: object) -> Account:
    """Return an account by its id. Raises ApiError."""
    await folded(peer)
    account = await asyncio.to_thread(read_account, peer, str(key))
    if account is None:
        raise ApiError("not-found", N_("This account is not here."))
    return account


async def open_entry(peer: Peer, key: object) -> Entry:
    """Return an entry by its id. Raises ApiError."""
    await folded(peer)
    sql = "SELECT rowid FROM market_entries WHERE key = ?"
    for entry in await asyncio.to_thread(select_entries, peer, sql, str(key)):
        return entry
    raise ApiError("not-found", N_("This entry is not here."))


async def open_own_entry(peer: Peer, key: object) -> tuple[Entry, Account]:
    """Return an entry with its account. Another person's share stands for the owner's.

    The chat and Activity name a bill by its first share. Raises ApiError.
    """
    entry = await open_entry(peer, key)
    account = await open_account(peer, entry.account)
    if entry.bill and not entry.change_for(peer.id):
        keys = [peer.id, *(old for old, new in account.replaced.items() if new == peer.id)]
        own = await asyncio.to_thread(select_entries, peer, _OWN_SHARE, entry.id, as_list(keys))
        entry = own[0] if own else entry
    return entry, account


def accounts_of(peer: Peer, *, with_requests: bool = False) -> list[Account]:
    """Return the accounts proposed to the owner, those in use, those left, and then requests."""
    sql = """SELECT key FROM market_limits CROSS JOIN market_accounts USING (book)
        WHERE member = ? ORDER BY most IS NULL, name, key"""
    proposed = proposals(peer)
    keys = [each.key for each in proposed if not each.is_request]
    keys += [key for (key,) in _read(peer, sql, peer.id)]
    keys += [each.key for each in proposed if with_requests and each.is_request][:REQUESTS_MAX]
    found = filter(None, (read_account(peer, key) for key in dict.fromkeys(keys)))
    return [each for each in found if peer.id in each.balances]


def proposals(peer: Peer) -> list[Proposal]:
    """Return the accounts that the owner has not answered, except from ``unheard`` people."""
    changes = peer.private.views.changes(AccountsView.name), peer.private.changes()
    hidden = unheard(peer)
    circles = [e.id for e in peer.circles.joined()]
    return cached(peer, _proposals, changes, hidden, circles)


def accounts_with(peer: Peer, feed: FeedId, unit: str | None = None) -> list[Account]:
    """Return the accounts in which the owner and somebody else take part."""
    shared = (each for each in accounts_of(peer) if each.has(peer.id) and each.has(feed))
    return [each for each in shared if unit in (None, each.unit)]


def has_any_account(peer: Peer) -> bool:
    """Return whether any account is stored."""
    return bool(_read(peer, "SELECT 1 FROM market_accounts WHERE author > '' LIMIT 1"))


def accounts_in_group(peer: Peer, group: str) -> list[Account]:
    """Return all accounts of a private group, also those that are not proposed to the owner."""
    sql = "SELECT key FROM market_accounts WHERE author > '' AND readers = ? ORDER BY name, key"
    return [*filter(None, (read_account(peer, key) for (key,) in _read(peer, sql, group)))]


def has_bills(peer: Peer, account: Account) -> bool:
    """Return whether any entry of an account is a share of a bill."""
    sql = """SELECT 1 FROM market_entries e CROSS JOIN market_shares s ON s.entry = e.key
        WHERE e.book = ? LIMIT 1"""
    return bool(_read(peer, sql, account.book))


def group_name(peer: Peer, group: str) -> str:
    """Return the name of a private group, or an empty string."""
    rows = _read(peer, "SELECT name FROM market_group_names WHERE group_id = ?", group)
    return str(rows[0][0]) if rows else ""


def statement_of(
    peer: Peer, account: Account, after: Entry | None = None, count: int = PAGE_ENTRIES
) -> Statement:
    """Return a page of an account."""
    found = _page(peer, account, after, count + 1)
    entries = found[:count]
    balances = {}
    if entries:
        place = (entries[0].at_ms, entries[0].id, PERIOD_BITS)
        keys = account.keys_of(peer.id)
        sums = (_read(peer, _BALANCE_AFTER, account.book, key, *place)[0][0] for key in keys)
        balance = _number(sum(sums))
        for entry in entries:
            if entry.state == "confirmed" and (change := account.change_by(entry, peer.id)):
                balances[entry.id] = balance
                balance -= change
    own = select_entries(peer, _OWN_OPEN, account.book, peer.id, PAGE_ENTRIES)
    waiting = _asked(peer, account) + own
    older = entries[-1].id if len(found) > count else None
    advice = advice_for(peer, [*entries, *waiting])
    bills = [
        OpenBill(key, author, note, _number(total), open_count, disputed)
        for key, author, note, total, open_count, disputed, _ in _read(
            peer, _OPEN_BILLS, account.book, PAGE_ENTRIES
        )
    ]
    return Statement(account, entries, balances, waiting, older, advice, bills=bills)


def all_entries(peer: Peer, account: Account) -> Iterator[Entry]:
    """Yield every entry of an account, newest first."""
    after = None
    while entries := _page(peer, account, after, 500):
        yield from entries
        after = entries[-1]


def entries_of_deal(peer: Peer, deal: MsgId, people: Collection[FeedId]) -> list[Entry]:
    """Return the entries between two people that name a deal, newest first."""
    found = select_entries(peer, "SELECT rowid FROM market_entries WHERE deal = ?", deal)
    return [each for each in found if {each.payer, each.payee} == set(people)]


def history_of(peer: Peer, entry: Entry) -> list[Entry]:
    """Return the first entry of a payment and its corrections, given any of them.

    A correction is returned alone unless it names a first entry between the same two people.
    """
    first = entry.corrects or entry.id
    sql = """SELECT rowid FROM market_entries WHERE key = ?1 AND corrects IS NULL
        UNION ALL SELECT rowid FROM market_entries WHERE corrects = ?1"""
    found = [each for each in select_entries(peer, sql, first) if each.account == entry.account]
    found = [each for each in found if {each.payer, each.payee} == {entry.payer, entry.payee}]
    found.sort(key=lambda each: (each.id != first, each.at_ms))
    return found if found and found[0].id == first else [entry]


def series_of(peer: Peer, entry: Entry) -> list[Entry]:
    """Return an entry and the other corrections of its payment, or other payments of its deal."""
    if entry.corrects:
        return history_of(peer, entry)[1:] or [entry]
    found = entries_of_deal(peer, entry.deal, (entry.payer, entry.payee)) if entry.deal else [entry]
    return [each for each in found if each.payer == entry.payer and not each.corrects]


def signed(peer: Peer, entries: Collection[Entry]) -> list[Signed]:
    """Return entries with their sequences and those of their answers, sorted by id."""
    by_key = {each.id: each for each in entries}
    rows = _read(peer, _SIGNED, as_list(by_key))
    return [
        Signed(by_key[key], place, total and _number(total), *(each or inf for each in answers))
        for key, (place, total, *answers) in zip(sorted(by_key), rows, strict=True)
    ]


def advice_for(peer: Peer, entries: Iterable[Entry]) -> dict[MsgId, Advice]:
    """Return the conflicts of those entries in which the owner is payer or payee."""
    found: dict[MsgId, Advice] = {}
    own = (each for each in entries if each.change_for(peer.id) and each.state != "withdrawn")
    left = {each.id: each for each in own if each.corrects or each.deal or _equal(peer, each)}
    while left:  # read each series once, however many of its entries are given
        key, entry = next(iter(left.items()))
        series = signed(peer, series_of(peer, entry))
        first = history_of(peer, entry)[0] if entry.corrects else None
        for one in (each for each in series if left.pop(each.entry.id, None)):
            if first:
                advice = conflicts.on_correction(one, first, series)
            else:
                advice = _on_payment(peer, one, series)
            found |= {one.entry.id: advice} if advice else {}
        left.pop(key, None)
    return found


def amount_now(peer: Peer, entry: Entry) -> Decimal:
    """Return the amount of an entry's payment after confirmed corrections."""
    first, *later = history_of(peer, entry)
    return rules.corrected_amount(first, later)


def reserved_in(peer: Peer, account: Account) -> dict[FeedId, Decimal]:
    """Return the total that the owner's open entries would debit from each payer."""
    sql = """SELECT payer, sum(amount) FROM market_entries
        WHERE book = ? AND author = ? AND state < 2 GROUP BY payer"""
    return {payer: _number(total) for payer, total in _read(peer, sql, account.book, peer.id)}


def lacks_key(peer: Peer, account: Account) -> bool:
    """Return whether the members write under a key that the owner cannot read."""
    return account.group is not None and peer.groups.keys.status(account.group).lacks_key


def unanswered_change(peer: Peer, account: Account) -> Decimal:
    """Return what the owner's unanswered entries would add to the owner's balance."""
    sql = """SELECT ifnull(sum(iif(payee = author, amount, -amount)), 0) FROM market_entries
        WHERE book = ? AND author = ? AND state < 2 AND state = 0"""
    return _number(_read(peer, sql, account.book, peer.id)[0][0])


def expected_change(peer: Peer, account: Account) -> Decimal:
    """Like ``unanswered_change``, without the entries that have a hindrance."""
    hindered = (each for each in own_hindered(peer, account) if each.state == "claimed")
    return unanswered_change(peer, account) - sum(each.change_for(peer.id) for each in hindered)


def has_unanswered(peer: Peer, account: Account, feed: FeedId) -> bool:
    """Return whether somebody is payer or payee of an unanswered entry."""
    sql = """SELECT 1 FROM market_entries
        WHERE book = ? AND state = 0 AND ? IN (payer, payee) LIMIT 1"""
    return bool(_read(peer, sql, account.book, feed))


def waiting_in(peer: Peer, account: Account) -> int:
    """Count what needs the owner's answer: a proposal, others' entries, own disputed ones."""
    if peer.id not in account.traders:
        return int(account.has_yet_to_answer(peer.id))
    sql = "SELECT sum(state) FROM market_entries WHERE book = ? AND author = ? AND state < 2"
    return len(to_confirm(peer, account)) + int(_read(peer, sql, account.book, peer.id)[0][0] or 0)


def to_confirm(peer: Peer, account: Account) -> list[Entry]:
    """Return the entries that wait for the owner, except those that lose against a rival."""
    asked = _asked(peer, account)
    advice = advice_for(peer, (each for each in asked if each.corrects or each.deal))
    beaten = {key for key, each in advice.items() if each.kind == conflicts.RIVAL}
    return [each for each in asked if each.id not in beaten]


def own_disputed(peer: Peer, account: Account) -> list[Entry]:
    """Return the owner's entries that the other person disputes."""
    # The index of open entries is used only with its own condition.
    sql = """SELECT rowid FROM market_entries
        WHERE book = ? AND author = ? AND state < 2 AND state = 1 LIMIT ?"""
    return select_entries(peer, sql, account.book, peer.id, PAGE_ENTRIES)


def own_withdrawn_late(peer: Peer, account: Account) -> list[Entry]:
    """Return the owner's recent entries that count although withdrawn, and have no correction."""
    return select_entries(peer, _OWN_WITHDRAWN_LATE, account.book, peer.id, RECENT_ENTRIES_MAX)


def own_hindered(peer: Peer, account: Account) -> list[Entry]:
    """Return the owner's open entries that a change in the circle keeps from being confirmed."""
    own = select_entries(peer, _OWN_WITH_ABSENT, account.book, peer.id, as_list(account.present))
    return [each for each in own if account.hindrance(each, peer.id)]


def _equal(peer: Peer, entry: Entry) -> list[Entry]:
    """Return equal payments that the other person entered at about the same time."""
    return select_entries(peer, _EQUAL, entry.id, TWIN_MS_MAX, NEAR_ENTRIES_MAX, EQUAL_ENTRIES_MAX)


def _on_payment(peer: Peer, one: Signed, series: list[Signed]) -> Advice | None:
    equal = signed(peer, _equal(peer, one.entry))
    if len(series) == 1 and not equal:
        return None
    counted = (each.entry for each in (*series, *equal) if each.is_confirmed)
    now = {each.id: amount_now(peer, each) for each in counted}
    return conflicts.on_price(one, series, now) or conflicts.on_payment(one, equal, now)


def _asked(peer: Peer, account: Account) -> list[Entry]:
    """Return the entries that wait for the owner. Those of blocked people do only in a circle."""
    sql = "SELECT rowid FROM market_entries WHERE book = ? AND asked = ? AND state = 0 LIMIT ?"
    found = select_entries(peer, sql, account.book, peer.id, PAGE_ENTRIES)
    blocks = network_of(peer, peer.id).blocks if found and account.circle is None else ()
    return [each for each in found if each.author not in blocks]


def _proposals(peer: Peer) -> list[Proposal]:
    circles = " ".join(each.id for each in peer.circles.joined())
    hidden = unheard(peer)
    rows = _read(peer, _PROPOSED, peer.id, PROPOSALS_MAX, circles)
    # A block hides a person, not the account of a circle.
    return [
        Proposal(key, name, _is_request(peer, author, readers))
        for key, author, name, readers, circle in rows
        if (circle or author not in hidden) and not _is_silenced(peer, key, readers)
    ]


def _is_silenced(peer: Peer, key: MsgId, readers: str) -> bool:
    return readers.startswith("%") and peer.private.get(key) is None


def _is_request(peer: Peer, author: FeedId, readers: str) -> bool:
    return not readers.startswith("%") and is_request_among(peer, author, readers.split())


def read_account(peer: Peer, key: str) -> Account | None:
    """Return an account by its id, or None."""
    sql = """SELECT book, author, name, unit, readers, typed_unit, circle
        FROM market_accounts WHERE key = ?"""
    if not (rows := _read(peer, sql, key)):
        return None
    book, author, name, unit, readers, typed, named = rows[0]
    group = None
    people = readers.split()
    keyless: tuple[FeedId, ...] = ()
    circle = peer.circles.get(named) if named else None
    circle = circle if circle and rules.is_opened_for(circle, readers, author) else None
    lacks_minutes = bool(named) and circle is None
    if readers.startswith("%"):
        group = readers
        info = peer.groups.get(readers)
        people = sorted(info.members if info and not lacks_minutes else ())
        # An owner who lacks the newest key too writes under an older one.
        if info and info.keyless and not peer.groups.keys.status(readers).lacks_key:
            keyless = tuple(feed for feed in info.keyless if feed != peer.id)
        if circle:
            people, name = [feed for feed in people if feed in circle.members], name or circle.name
        name = name or group_name(peer, group)
    stated = _read(peer, "SELECT member, most FROM market_limits WHERE book = ? ORDER BY 1", book)
    limits = {
        feed: _number(most) if most is not None and feed in people else None
        for feed, most in stated
    }
    sql = "SELECT member, sum(total) FROM market_totals WHERE book = ? GROUP BY member"
    totals = {feed: _number(total) for feed, total in _read(peer, sql, book)}
    # Somebody who has traded and then left the account has agreed to it before.
    agreed = {feed for feed, most in stated if most is not None or feed in totals}
    carriers = rules.carriers(circle, agreed) if circle else {}
    carried = {old: new for old, new in carriers.items() if old in totals}
    balances = dict.fromkeys(limits if lacks_minutes else people, rules.ZERO)
    balances = rules.added_up(balances | totals, carried)
    to_carry = {
        old: circle.newest_key(old)
        for old, balance in balances.items()
        if balance and circle and old in circle.replaced
    }
    limit = rules.agreed_limit(limits.values())
    fields = (book, author, name, unit, group, tuple(people), limits, limit, balances, typed)
    is_request = peer.id not in limits and _is_request(peer, author, readers)
    replaced = {old: circle.newest_key(old) for old in circle.replaced} if circle else {}
    title = f"{name} ({typed})" if circle and name == circle.name else name
    keys = (carried, to_carry, replaced)
    return Account(MsgId(key), *fields, named, lacks_minutes, is_request, *keys, title, keyless)


def _page(peer: Peer, account: Account, after: Entry | None, count: int) -> list[Entry]:
    place = (after.at_ms, after.id) if after else (TIME_MS_MAX + 1, "")
    return select_entries(peer, _PAGE, account.book, *place, count)


def select_entries(peer: Peer, sql: str, *bindings: str | int) -> list[Entry]:
    """Return the entries whose rowids a query selects, newest first."""
    numbers = [number for (number,) in _read(peer, sql, *bindings)]
    rows = [list(row) for row in _read(peer, _ENTRIES, str(numbers))] if numbers else []
    for row in rows:
        row[6], row[9] = _number(row[6]), rules.STATES[row[9]]
        row[13:15] = (None, None) if row[13] is None else map(_number, row[13:15])
        bill, total, shares, *flags = row[15:]
        row[15:] = [BillTerms(bill, _number(total), shares) if bill else None, *map(bool, flags)]
    return [Entry(*row) for row in rows]


def _read(peer: Peer, sql: str, *bindings: str | int) -> list[tuple[Any, ...]]:
    return peer.private.views.read(sql, bindings)


def _number(thousandths: int) -> Decimal:
    return Decimal(thousandths) / SCALE
