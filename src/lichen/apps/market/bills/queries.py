"""Queries for bills and their shares. Call the synchronous ones in a thread."""

import asyncio
from decimal import Decimal

from lichen.apps.market.accounts import queries as accounts
from lichen.apps.market.accounts.content import SHARES_MAX
from lichen.apps.market.accounts.rules import Account, Entry
from lichen.apps.market.bills.rules import Bill
from lichen.sdk import ApiError, MsgId, Peer, as_list
from lichen.words import N_

REPEAT_MS_MAX = 3_600_000
"""For how long an equal bill without an id counts as a repeated attempt."""
FOLLOWING_MAX = 20
"""How many own messages after the shares of a bill are searched for its post."""

_SHARES = """
SELECT e.rowid, e.key, s.people FROM market_shares one CROSS JOIN market_shares s
    USING (author, bill, book, total, shares)
CROSS JOIN market_entries e ON e.key = s.entry
WHERE one.entry = ? ORDER BY s.sequence LIMIT ?
"""
_RECENT = """
SELECT e.rowid FROM market_entries e CROSS JOIN market_shares s ON s.entry = e.key
WHERE e.book = ? AND at_ms > ? AND e.author = ? AND state != 2 AND note = ? GROUP BY bill
"""


async def open_bill(peer: Peer, key: MsgId) -> Bill:
    """Return a bill by the id of any of its shares. Raises ApiError."""
    await accounts.folded(peer)
    bill = await asyncio.to_thread(read_bill, peer, key)
    if bill is None:
        raise ApiError("not-found", N_("This entry is not here."))
    return bill


def read_bill(peer: Peer, key: MsgId, account: Account | None = None) -> Bill | None:
    """Return the bill of which an entry is a share, or None. ``account`` saves reading that."""
    rows = peer.private.views.read(_SHARES, (key, SHARES_MAX))
    places = {entry: place for place, (_number, entry, _digest) in enumerate(rows)}
    if key not in places:
        return None
    numbers = str([number for number, _entry, _digest in rows])
    shares = accounts.select_entries(peer, "SELECT value FROM json_each(?)", numbers)
    shares.sort(key=lambda each: places[each.id])
    if not (shares and shares[0].bill):
        return None
    account = account or accounts.read_account(peer, shares[0].account)
    digest = str(rows[0][2] or "") or None
    return Bill(account, shares[0].bill, shares, digest) if account else None


def own_bill(peer: Peer, id_: str) -> Bill | None:
    """Return the owner's bill with an id, in whichever account it is."""
    sql = "SELECT entry FROM market_shares WHERE author = ? AND bill = ? LIMIT 1"
    rows = peer.private.views.read(sql, (peer.id, id_))
    return read_bill(peer, MsgId(str(rows[0][0]))) if rows else None


def recent_bills(peer: Peer, among: list[Account], note: str, now_ms: float) -> list[Bill]:
    """Return the owner's bills with a note that are recent and not withdrawn."""
    since_ms = int(now_ms - REPEAT_MS_MAX)
    found = (
        read_bill(peer, share.id, account)
        for account in among
        for share in accounts.select_entries(peer, _RECENT, account.book, since_ms, peer.id, note)
    )
    return [*filter(None, found)]


def waiting_shares(peer: Peer, account: Account) -> list[Entry]:
    """Return the shares that wait for the owner, unless the owner has declined or left."""
    is_asked = peer.id in account.people and peer.id not in account.limits
    if not (is_asked or peer.id in account.traders):
        return []
    return [each for each in accounts.to_confirm(peer, account) if each.bill]


def first_share(peer: Peer, key: MsgId) -> MsgId:
    """Return the share that stands for the bill of another in the chat."""
    rows = peer.private.views.read(_SHARES, (key, 1))
    return MsgId(str(rows[0][1])) if rows else key


def corrected_shares(peer: Peer, bill: Bill) -> dict[MsgId, Decimal]:
    """Return the present amounts of the shares that have a confirmed correction."""
    sql = """SELECT e.rowid FROM json_each(?) j
        CROSS JOIN market_entries e ON e.corrects = j.value AND state = 3"""
    corrections = accounts.select_entries(peer, sql, as_list([e.id for e in bill.shares]))
    named = {each.corrects for each in corrections}
    counted = (each for each in bill.shares if each.id in named and each.state == "confirmed")
    return {each.id: accounts.amount_now(peer, each) for each in counted}


def accounts_of_circle(peer: Peer, circle: MsgId) -> list[Account]:
    """Return a circle's accounts, those in which most take part first.

    Two members who are apart may each open one. With this order, all peers then use the same.
    """
    found = (each for each in accounts.accounts_of(peer) if each.circle == circle)
    known = (each for each in found if not each.lacks_minutes)
    return sorted(known, key=lambda each: (-sum(map(each.has, each.limits)), each.id))


def lacks_post(peer: Peer, bill: Bill) -> bool:
    """Return whether a bill of the owner is among their last messages, and no post follows it."""
    first = peer.log.get(bill.shares[0].id)
    newest = peer.log.received(peer.id)
    if first is None or newest - first.sequence > len(bill.shares) + FOLLOWING_MAX:
        return False
    later = (peer.log.at(peer.id, each) for each in range(first.sequence + 1, newest + 1))
    opened = (peer.private.get(each.key) for each in later if each)
    return not any(each and each.content.get("type") == "post" for each in opened)
