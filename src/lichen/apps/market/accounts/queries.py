"""Reads accounts, entries and statements from the tables of ``view.py``.

An *account* counts mutual credit among a few people, a private group or a circle. An *entry* is a
payment that one of its two people claims; the other one is ``asked`` to confirm it. Its *payer* got
something, so their balance goes down. A *correction* is a further entry with the difference to a
payment, and a *share* is an entry that is one person's part of a bill. The *owner* is the person
whose key this peer holds. Call the synchronous functions in a thread.

In the SQL:

    book      an account's key in the tables
    readers   the id of a group, which begins with "%", or feed ids with spaces between them
    state     0 claimed, 1 disputed, 2 withdrawn, 3 confirmed; below 2 an entry is *open*
    most      a member's limit, or NULL if they have declined or left
    amounts   integer thousandths of the account's unit

No query may scan a table (``tests/apps/test_plans.py``). So some conditions only select an index:
``author > ''``, and ``state < 2`` beside an exact state. ``CROSS JOIN`` fixes the order of a join.
"""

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
from lichen.apps.market.mutes import ignored_requesters
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import ApiError, Peer, as_list, cached, is_request_among, network_of
from lichen.words import N_

PAGE_ENTRIES = 30
"""Entries per page of a statement, and per list of open entries."""
PROPOSALS_MAX = 5
"""The most unanswered proposals that are listed per author, so that nobody floods the list.

An author's proposals are counted for each circle separately. Otherwise a member could miss the
circle's account, and open a second one when splitting a bill.
"""
REQUESTS_MAX = 200
"""The most proposals of unknown people that a method lists, to fit into a packet of its socket."""
NEAR_ENTRIES_MAX = 200
"""How many entries of its amount on each side of a payment are searched for a duplicate."""
EQUAL_ENTRIES_MAX = 7
"""How many of the nearest equal entries are examined: a week of daily payments."""
RECENT_ENTRIES_MAX = 1000
"""How many of an account's newest entries are searched for a late withdrawal: five large bills."""

# The entries with a list of rowids; ``_entry_from_row`` names the columns. A correction's old total
# is its intended total less its own difference, and NULL unless it corrects a first entry between
# the same two people.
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
# The owner's open entries in which the payer or the payee is not among the people ?3.
_OWN_WITH_ABSENT = """
SELECT rowid FROM market_entries WHERE book = ?1 AND author = ?2 AND state < 2
AND NOT (payer IN (SELECT value FROM json_each(?3)) AND payee IN (SELECT value FROM json_each(?3)))
"""
# Confirmed entries that the owner has also withdrawn, unless a correction stands or is open.
_OWN_WITHDRAWN_LATE = """
SELECT rowid FROM market_entries e WHERE rowid IN (
    SELECT rowid FROM market_entries WHERE book = ?1 ORDER BY at_ms DESC LIMIT ?3)
AND author = ?2 AND state = 3
AND EXISTS (SELECT 1 FROM market_answers
    WHERE entry = e.key AND book = ?1 AND author = ?2 AND confirms = 0)
AND NOT EXISTS (SELECT 1 FROM market_entries WHERE corrects = e.key AND book = ?1 AND state != 2)
"""
# One row for each bill. Among open entries, ``sum(state)`` counts the disputed ones.
_OPEN_BILLS = """
SELECT key, e.author, note, s.total, count(*), sum(state), max(at_ms) AS newest_ms
FROM market_entries e INDEXED BY market_entries_open CROSS JOIN market_shares s ON s.entry = e.key
WHERE e.book = ? AND state < 2 GROUP BY e.author, bill, s.total, shares
ORDER BY newest_ms DESC LIMIT ?
"""
# Given any share of a bill, its shares whose payer is one of some keys.
_OWN_SHARE = """
SELECT e.rowid FROM market_shares one CROSS JOIN market_shares s
    USING (author, bill, book, total, shares)
CROSS JOIN market_entries e ON e.key = s.entry
WHERE one.entry = ? AND s.payer IN (SELECT value FROM json_each(?))
"""
# For each id: the entry's sequence and intended total, and the sequences of its withdrawal,
# confirmation and dispute.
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
# The entries with the amount and direction of ?1 that the other person wrote, the nearest in time
# first. Corrections and pairs of deals' payments are left out: other rules compare those.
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
# A member's balance just after the entry at (?3, ?4): the stored totals up to the end of its period
# (``at_ms >> PERIOD_BITS``), less the later entries of that period.
_BALANCE_AFTER = """
SELECT (SELECT ifnull(sum(total), 0) FROM market_totals
        WHERE book = ?1 AND member = ?2 AND period <= ?3 >> ?5)
    - (SELECT ifnull(sum(amount * ((payee = ?2) - (payer = ?2))), 0) FROM market_entries
        WHERE book = ?1 AND (at_ms, key) > (?3, ?4) AND at_ms < ((?3 >> ?5) + 1) << ?5
        AND state = 3)
"""
# The accounts that ?1 has neither agreed to nor declined, and that are addressed to ?1 or to a
# group. One that names a circle counts only if that is among the circles ?3.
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
    """The owner does not know the proposer, so the proposal is listed under Requests."""


async def folded(peer: Peer) -> None:
    """Wait briefly until the views of accounts, groups and circles have caught up with the log."""
    await peer.private.folded(AccountsView.name, "groups")
    await peer.circles.folded()


async def open_account(peer: Peer, account_id: object) -> Account:
    """Return an account by its id. Raises ApiError."""
    await folded(peer)
    account = await asyncio.to_thread(read_account, peer, str(account_id))
    if account is None:
        raise ApiError("not-found", N_("This account is not here."))
    return account


async def open_entry(peer: Peer, entry_id: object) -> Entry:
    """Return an entry by its id. Raises ApiError."""
    await folded(peer)
    sql = "SELECT rowid FROM market_entries WHERE key = ?"
    for entry in await asyncio.to_thread(select_entries, peer, sql, str(entry_id)):
        return entry
    raise ApiError("not-found", N_("This entry is not here."))


async def open_own_entry(peer: Peer, entry_id: object) -> tuple[Entry, Account]:
    """Return an entry with its account. Another person's share stands for the owner's.

    The chat and Activity name a bill by its first share. Raises ApiError.
    """
    entry = await open_entry(peer, entry_id)
    account = await open_account(peer, entry.account)
    if entry.bill and not entry.change_for(peer.id):
        own_keys = [peer.id, *(old for old, new in account.replaced.items() if new == peer.id)]
        own_shares = await asyncio.to_thread(
            select_entries, peer, _OWN_SHARE, entry.id, as_list(own_keys)
        )
        entry = own_shares[0] if own_shares else entry
    return entry, account


def accounts_of(peer: Peer, *, with_requests: bool = False) -> list[Account]:
    """Return the accounts proposed to the owner, then those in use, then those left.

    ``with_requests`` appends the proposals of people whom the owner does not know.
    """
    sql = """SELECT key FROM market_limits CROSS JOIN market_accounts USING (book)
        WHERE member = ? ORDER BY most IS NULL, name, key"""
    proposed = proposals(peer)
    account_ids = [proposal.key for proposal in proposed if not proposal.is_request]
    account_ids += [account_id for (account_id,) in _read(peer, sql, peer.id)]
    if with_requests:
        account_ids += [proposal.key for proposal in proposed if proposal.is_request][:REQUESTS_MAX]
    accounts = (read_account(peer, account_id) for account_id in dict.fromkeys(account_ids))
    # ``balances`` has everybody who may take part, or has a confirmed entry.
    return [account for account in accounts if account and peer.id in account.balances]


def proposals(peer: Peer) -> list[Proposal]:
    """Return the accounts that the owner has not answered.

    Those of blocked people and of muted strangers are left out, unless they are a circle's.
    """
    # These values only tell ``cached`` when to read again.
    changes = peer.private.views.changes(AccountsView.name), peer.private.changes()
    hidden = ignored_requesters(peer)
    circles = [circle.id for circle in peer.circles.joined()]
    return cached(peer, _proposals, changes, hidden, circles)


def accounts_with(peer: Peer, feed: FeedId, unit: str | None = None) -> list[Account]:
    """Return the accounts in which the owner and somebody else take part."""
    shared = (
        account for account in accounts_of(peer) if account.has(peer.id) and account.has(feed)
    )
    return [account for account in shared if unit in (None, account.unit)]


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
    """Return a statement with ``count`` entries that are older than ``after``.

    With None they are the newest. Every page also has the owner's open entries and the open bills,
    in lists of limited length. ``gaps.open_statement`` adds the warnings and the proposed payments.
    """
    # One more entry shows whether there is an older page.
    page_and_next = _entries_page(peer, account, after, count + 1)
    entries = page_and_next[:count]
    balances = {}
    if entries:
        # Query the owner's balance after the newest entry of the page, over all keys that make it
        # up, and walk back from there.
        position = (entries[0].at_ms, entries[0].id, PERIOD_BITS)
        keys = account.keys_of(peer.id)
        sums = (_read(peer, _BALANCE_AFTER, account.book, key, *position)[0][0] for key in keys)
        balance = _from_thousandths(sum(sums))
        for entry in entries:
            if entry.state == "confirmed" and (change := account.change_by(entry, peer.id)):
                balances[entry.id] = balance
                balance -= change
    own = select_entries(peer, _OWN_OPEN, account.book, peer.id, PAGE_ENTRIES)
    waiting = _asked_of_owner(peer, account) + own
    older = entries[-1].id if len(page_and_next) > count else None
    advice = advice_for(peer, [*entries, *waiting])
    bill_rows = _read(peer, _OPEN_BILLS, account.book, PAGE_ENTRIES)
    bills = [
        OpenBill(
            share=share_id,
            author=author,
            note=note,
            total=_from_thousandths(total),
            unconfirmed=unconfirmed,
            disputed=disputed,
        )
        for share_id, author, note, total, unconfirmed, disputed, _newest_ms in bill_rows
    ]
    return Statement(
        account,
        entries,
        balances=balances,
        waiting=waiting,
        older=older,
        advice=advice,
        bills=bills,
    )


def all_entries(peer: Peer, account: Account) -> Iterator[Entry]:
    """Yield every entry of an account, newest first."""
    after = None
    while entries := _entries_page(peer, account, after, 500):
        yield from entries
        after = entries[-1]


def entries_of_deal(peer: Peer, deal: MsgId, people: Collection[FeedId]) -> list[Entry]:
    """Return the entries between two people that name a deal, newest first."""
    entries = select_entries(peer, "SELECT rowid FROM market_entries WHERE deal = ?", deal)
    return [entry for entry in entries if {entry.payer, entry.payee} == set(people)]


def history_of(peer: Peer, entry: Entry) -> list[Entry]:
    """Return the first entry of a payment and its corrections, given any of them.

    A correction is returned alone unless it names a first entry between the same two people.
    """
    first_id = entry.corrects or entry.id
    sql = """SELECT rowid FROM market_entries WHERE key = ?1 AND corrects IS NULL
        UNION ALL SELECT rowid FROM market_entries WHERE corrects = ?1"""
    history = [
        other
        for other in select_entries(peer, sql, first_id)
        if other.account == entry.account
        if {other.payer, other.payee} == {entry.payer, entry.payee}
    ]
    history.sort(key=lambda other: (other.id != first_id, other.at_ms))
    return history if history and history[0].id == first_id else [entry]


def series_of(peer: Peer, entry: Entry) -> list[Entry]:
    """Return an entry together with those that could duplicate it: its *series*.

    For a correction these are all corrections of its payment, and for a deal's payment all payments
    of that deal by the same payer. Any other entry is alone.
    """
    if entry.corrects:
        return history_of(peer, entry)[1:] or [entry]
    if not entry.deal:
        return [entry]
    payments = entries_of_deal(peer, entry.deal, (entry.payer, entry.payee))
    return [other for other in payments if other.payer == entry.payer and not other.corrects]


def signed(peer: Peer, entries: Collection[Entry]) -> list[Signed]:
    """Return entries with their sequences and those of their answers, sorted by id."""
    by_id = {entry.id: entry for entry in entries}
    rows = _read(peer, _SIGNED, as_list(by_id))
    return [
        Signed(
            entry=by_id[entry_id],
            sequence=sequence,
            total=total and _from_thousandths(total),
            withdrawn=withdrawn or inf,
            confirmed=confirmed or inf,
            disputed=disputed or inf,
        )
        for entry_id, (sequence, total, withdrawn, confirmed, disputed) in zip(
            sorted(by_id), rows, strict=True
        )
    ]


def advice_for(peer: Peer, entries: Iterable[Entry]) -> dict[MsgId, Advice]:
    """Return, by id, which of the entries may duplicate another; see ``conflicts.py``.

    Only entries that are not withdrawn, and in which the owner is payer or payee, are examined.
    """
    advice_by_id: dict[MsgId, Advice] = {}
    own = (entry for entry in entries if entry.change_for(peer.id) and entry.state != "withdrawn")
    unexamined = {
        entry.id: entry
        for entry in own
        if entry.corrects or entry.deal or _equal_payments(peer, entry)
    }
    while unexamined:  # read each series once, however many of its entries are given
        entry_id, entry = next(iter(unexamined.items()))
        series = signed(peer, series_of(peer, entry))
        first = history_of(peer, entry)[0] if entry.corrects else None
        for subject in series:
            if unexamined.pop(subject.entry.id, None) is None:
                continue
            if first:
                advice = conflicts.on_correction(subject, first, series)
            else:
                advice = _advice_on_payment(peer, subject, series)
            if advice:
                advice_by_id[subject.entry.id] = advice
        unexamined.pop(entry_id, None)
    return advice_by_id


def amount_now(peer: Peer, entry: Entry) -> Decimal:
    """Return the amount of an entry's payment after confirmed corrections."""
    first, *later = history_of(peer, entry)
    return rules.corrected_amount(first, later)


def reserved_in(peer: Peer, account: Account) -> dict[FeedId, Decimal]:
    """Return the total that the owner's open entries would debit from each payer.

    It counts towards the limit, because these entries can be confirmed at any time.
    """
    sql = """SELECT payer, sum(amount) FROM market_entries
        WHERE book = ? AND author = ? AND state < 2 GROUP BY payer"""
    return {
        payer: _from_thousandths(total) for payer, total in _read(peer, sql, account.book, peer.id)
    }


def lacks_key(peer: Peer, account: Account) -> bool:
    """Return whether the account's group has a new key that the owner was not given.

    The owner then reads no new entries or answers.
    """
    return account.group is not None and peer.groups.keys.status(account.group).lacks_key


def unanswered_change(peer: Peer, account: Account) -> Decimal:
    """Return what the owner's unanswered entries would add to the owner's balance."""
    sql = """SELECT ifnull(sum(iif(payee = author, amount, -amount)), 0) FROM market_entries
        WHERE book = ? AND author = ? AND state < 2 AND state = 0"""
    return _from_thousandths(_read(peer, sql, account.book, peer.id)[0][0])


def expected_change(peer: Peer, account: Account) -> Decimal:
    """Return ``unanswered_change`` without the entries that nobody can confirm."""
    hindered = (entry for entry in own_hindered(peer, account) if entry.state == "claimed")
    return unanswered_change(peer, account) - sum(entry.change_for(peer.id) for entry in hindered)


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
    """Return the entries that wait for the owner's answer, at most ``PAGE_ENTRIES``.

    An entry is left out if both people have entered the same thing, and the other entry is the one
    to confirm.
    """
    asked = _asked_of_owner(peer, account)
    advice = advice_for(peer, (entry for entry in asked if entry.corrects or entry.deal))
    beaten = {entry_id for entry_id, conflict in advice.items() if conflict.kind == conflicts.RIVAL}
    return [entry for entry in asked if entry.id not in beaten]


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
    return [entry for entry in own if account.hindrance(entry, peer.id)]


def _equal_payments(peer: Peer, entry: Entry) -> list[Entry]:
    """Return equal payments that the other person entered at about the same time."""
    return select_entries(peer, _EQUAL, entry.id, TWIN_MS_MAX, NEAR_ENTRIES_MAX, EQUAL_ENTRIES_MAX)


def _advice_on_payment(peer: Peer, subject: Signed, series: list[Signed]) -> Advice | None:
    """Return the conflict of an entry that is no correction, or None."""
    equal = signed(peer, _equal_payments(peer, subject.entry))
    if len(series) == 1 and not equal:
        return None
    counted = (payment.entry for payment in (*series, *equal) if payment.is_confirmed)
    current_amounts = {entry.id: amount_now(peer, entry) for entry in counted}
    return conflicts.on_price(subject, series, current_amounts) or conflicts.on_payment(
        subject, equal, current_amounts
    )


def _asked_of_owner(peer: Peer, account: Account) -> list[Entry]:
    """Return the unanswered entries that the owner is asked to confirm.

    Those of blocked people are left out, except in the account of a circle.
    """
    # The query leaves them out, so that they cannot use up its limit.
    sql = """SELECT rowid FROM market_entries WHERE book = ? AND asked = ? AND state = 0
        AND author NOT IN (SELECT value FROM json_each(?)) LIMIT ?"""
    blocks = network_of(peer, peer.id).blocks if account.circle is None else ()
    return select_entries(peer, sql, account.book, peer.id, as_list(blocks), PAGE_ENTRIES)


def _proposals(peer: Peer) -> list[Proposal]:
    circles = " ".join(circle.id for circle in peer.circles.joined())
    hidden = ignored_requesters(peer)
    rows = _read(peer, _PROPOSED, peer.id, PROPOSALS_MAX, circles)
    # A block hides a person, not the account of a circle.
    return [
        Proposal(key, name, _is_request(peer, author, readers))
        for key, author, name, readers, circle in rows
        if (circle or author not in hidden) and not _is_silenced(peer, key, readers)
    ]


def _is_silenced(peer: Peer, key: MsgId, readers: str) -> bool:
    """Return whether a group hides a proposal, such as one written after a removal for good.

    The view has such messages too, so that a removal changes no balance.
    """
    return readers.startswith("%") and peer.private.get(key) is None


def _is_request(peer: Peer, author: FeedId, readers: str) -> bool:
    """Return whether a proposal outside any group comes unasked from an unknown person."""
    return not readers.startswith("%") and is_request_among(peer, author, readers.split())


def read_account(peer: Peer, account_id: str) -> Account | None:
    """Return an account by its id, or None.

    Who may take part comes from the group and the circle as they are now. The sums of the entries
    do not depend on that.
    """
    sql = """SELECT book, author, name, unit, readers, typed_unit, circle
        FROM market_accounts WHERE key = ?"""
    if not (rows := _read(peer, sql, account_id)):
        return None
    book, author, name, unit, readers, typed_unit, circle_id = rows[0]
    group = None
    people = readers.split()
    keyless: tuple[FeedId, ...] = ()
    # Anybody can name a circle. Until its minutes, the steward's record of members, list the
    # account's author, nobody may take part.
    circle = peer.circles.get(circle_id) if circle_id else None
    if circle and not rules.is_opened_for(circle, readers, author):
        circle = None
    lacks_minutes = bool(circle_id) and circle is None
    if readers.startswith("%"):
        group = readers
        info = peer.groups.get(readers)
        people = sorted(info.members if info and not lacks_minutes else ())
        # Those who lack the group's newest key cannot read the owner's new entries. But an owner
        # who lacks it too writes under an older one.
        if info and info.keyless and not peer.groups.keys.status(readers).lacks_key:
            keyless = tuple(feed for feed in info.keyless if feed != peer.id)
        if circle:
            people = [feed for feed in people if feed in circle.members]
            name = name or circle.name
        name = name or group_name(peer, group)

    stated = _read(peer, "SELECT member, most FROM market_limits WHERE book = ? ORDER BY 1", book)
    # The limit of an outsider does not count, or they could set it to zero for everybody.
    limits = {
        feed: _from_thousandths(most) if most is not None and feed in people else None
        for feed, most in stated
    }
    sql = "SELECT member, sum(total) FROM market_totals WHERE book = ? GROUP BY member"
    totals = {feed: _from_thousandths(total) for feed, total in _read(peer, sql, book)}

    # If the steward has replaced a member's key, the new key carries the old one's balance once it
    # has agreed. Somebody who has traded and then left the account has agreed to it before.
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
    return Account(
        id=MsgId(account_id),
        book=book,
        author=author,
        name=name,
        unit=unit,
        group=group,
        people=tuple(people),
        limits=limits,
        limit=rules.agreed_limit(limits.values()),
        balances=balances,
        typed_unit=typed_unit,
        circle=circle_id,
        lacks_minutes=lacks_minutes,
        is_request=peer.id not in limits and _is_request(peer, author, readers),
        carried=carried,
        to_carry=to_carry,
        replaced={old: circle.newest_key(old) for old in circle.replaced} if circle else {},
        title=f"{name} ({typed_unit})" if circle and name == circle.name else name,
        keyless=keyless,
    )


def _entries_page(peer: Peer, account: Account, after: Entry | None, count: int) -> list[Entry]:
    position = (after.at_ms, after.id) if after else (TIME_MS_MAX + 1, "")
    return select_entries(peer, _PAGE, account.book, *position, count)


def select_entries(peer: Peer, sql: str, *bindings: str | int) -> list[Entry]:
    """Return the entries whose rowids a query selects, newest first."""
    rowids = [rowid for (rowid,) in _read(peer, sql, *bindings)]
    if not rowids:
        return []
    # A list of integers prints as JSON.
    return [_entry_from_row(row) for row in _read(peer, _ENTRIES, str(rowids))]


def _entry_from_row(row: tuple[Any, ...]) -> Entry:
    entry_id, account_id, unit, author, payer, payee, amount, note, at_ms, state = row[:10]
    corrects, deal, reason, old_total, new_total = row[10:15]
    bill_id, bill_total, share_count, is_repayment, is_withdrawn_late = row[15:]
    has_totals = old_total is not None
    return Entry(
        id=entry_id,
        account=account_id,
        unit=unit,
        author=author,
        payer=payer,
        payee=payee,
        amount=_from_thousandths(amount),
        note=note,
        at_ms=at_ms,
        state=rules.STATES[state],
        corrects=corrects,
        deal=deal,
        reason=reason,
        old_total=_from_thousandths(old_total) if has_totals else None,
        new_total=_from_thousandths(new_total) if has_totals else None,
        bill=BillTerms(bill_id, _from_thousandths(bill_total), share_count) if bill_id else None,
        is_repayment=bool(is_repayment),
        is_withdrawn_late=bool(is_withdrawn_late),
    )


def _read(peer: Peer, sql: str, *bindings: str | int) -> list[tuple[Any, ...]]:
    return peer.private.views.read(sql, bindings)


def _from_thousandths(thousandths: int) -> Decimal:
    return Decimal(thousandths) / SCALE
