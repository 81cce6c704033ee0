"""Reads bills and their shares from the tables of ``accounts/view.py``.

A *bill* has no message of its own. It is the set of entries, its *shares*, that one author has
written in one account with the same bill id, total and number of shares. The id of any share names
the bill. The *owner* is this peer's user.

In the SQL, ``book`` is an account's key, and an entry's ``state`` is 2 if it is withdrawn and 3 if
it is confirmed. Call the synchronous functions in a thread.
"""

import asyncio
from decimal import Decimal

from lichen.apps.market.accounts import queries as accounts
from lichen.apps.market.accounts.content import SHARES_MAX
from lichen.apps.market.accounts.rules import Account, Entry
from lichen.apps.market.bills.rules import Bill
from lichen.sdk import ApiError, MsgId, Peer, as_list
from lichen.words import N_

REPEAT_MS_MAX = 3_600_000
"""For how long an equal bill is taken for a repeat: one hour."""
FOLLOWING_MAX = 20
"""How many own messages after the shares of a bill are searched for its post."""

# Given one share, all shares of its bill in the order of signing. ``people`` is a digest of those
# who share it.
_SHARES = """
SELECT e.rowid, e.key, s.people FROM market_shares one CROSS JOIN market_shares s
    USING (author, bill, book, total, shares)
CROSS JOIN market_entries e ON e.key = s.entry
WHERE one.entry = ? ORDER BY s.sequence LIMIT ?
"""
# One share of each bill.
_RECENT = """
SELECT e.rowid FROM market_entries e CROSS JOIN market_shares s ON s.entry = e.key
WHERE e.book = ? AND at_ms > ? AND e.author = ? AND state != 2 AND note = ? GROUP BY bill
"""


async def open_bill(peer: Peer, share_id: MsgId) -> Bill:
    """Return a bill by the id of any of its shares. Raises ApiError."""
    await accounts.folded(peer)
    bill = await asyncio.to_thread(read_bill, peer, share_id)
    if bill is None:
        raise ApiError("not-found", N_("This entry is not here."))
    return bill


def read_bill(peer: Peer, share_id: MsgId, account: Account | None = None) -> Bill | None:
    """Return the bill of which an entry is a share; None for any other entry.

    A caller that has the ``account`` already can pass it, to save reading it again.
    """
    rows = peer.private.views.read(_SHARES, (share_id, SHARES_MAX))
    positions = {entry_id: index for index, (_rowid, entry_id, _digest) in enumerate(rows)}
    # A share beyond the first ``SHARES_MAX`` is not shown with the bill.
    if share_id not in positions:
        return None
    rowids = str([rowid for rowid, _entry_id, _digest in rows])
    shares = accounts.select_entries(peer, "SELECT value FROM json_each(?)", rowids)
    shares.sort(key=lambda share: positions[share.id])
    if not (shares and shares[0].bill):
        return None
    account = account or accounts.read_account(peer, shares[0].account)
    digest = str(rows[0][2] or "") or None
    return Bill(account, shares[0].bill, shares, digest) if account else None


def own_bill(peer: Peer, bill_id: str) -> Bill | None:
    """Return the owner's bill with an id, in whichever account it is."""
    sql = "SELECT entry FROM market_shares WHERE author = ? AND bill = ? LIMIT 1"
    rows = peer.private.views.read(sql, (peer.id, bill_id))
    return read_bill(peer, MsgId(str(rows[0][0]))) if rows else None


def recent_bills(peer: Peer, candidates: list[Account], note: str, now_ms: float) -> list[Bill]:
    """Return the owner's bills of the last hour with this note, unless wholly withdrawn."""
    since_ms = int(now_ms - REPEAT_MS_MAX)
    bills = (
        read_bill(peer, share.id, account)
        for account in candidates
        for share in accounts.select_entries(peer, _RECENT, account.book, since_ms, peer.id, note)
    )
    return [*filter(None, bills)]


def waiting_shares(peer: Peer, account: Account) -> list[Entry]:
    """Return the shares that wait for the owner, unless the owner has declined or left."""
    # Unlike other entries, a share also waits for somebody who has not answered the proposal of the
    # account. ``traders`` are those who take part or have a balance.
    is_asked = peer.id in account.people and peer.id not in account.limits
    if not (is_asked or peer.id in account.traders):
        return []
    return [entry for entry in accounts.to_confirm(peer, account) if entry.bill]


def first_share(peer: Peer, share_id: MsgId) -> MsgId:
    """Return the first share of a share's bill, which the bill's post in the chat names.

    Any other entry is returned as it is.
    """
    rows = peer.private.views.read(_SHARES, (share_id, 1))
    return MsgId(str(rows[0][1])) if rows else share_id


def corrected_shares(peer: Peer, bill: Bill) -> dict[MsgId, Decimal]:
    """Return the present amounts of the shares that have a confirmed correction."""
    sql = """SELECT e.rowid FROM json_each(?) j
        CROSS JOIN market_entries e ON e.corrects = j.value AND state = 3"""
    corrections = accounts.select_entries(peer, sql, as_list([share.id for share in bill.shares]))
    corrected_ids = {correction.corrects for correction in corrections}
    counted = (
        share for share in bill.shares if share.id in corrected_ids and share.state == "confirmed"
    )
    return {share.id: accounts.amount_now(peer, share) for share in counted}


def accounts_of_circle(peer: Peer, circle: MsgId) -> list[Account]:
    """Return a circle's accounts, those in which most take part first, and then by id.

    Two members who are out of sync may each open one. With this order, all peers then use the same.
    An account is left out until the circle's minutes show that a member opened it.
    """
    of_circle = (account for account in accounts.accounts_of(peer) if account.circle == circle)
    known = (account for account in of_circle if not account.lacks_minutes)
    return sorted(known, key=lambda account: (-sum(map(account.has, account.limits)), account.id))


def lacks_post(peer: Peer, bill: Bill) -> bool:
    """Return whether the owner's bill still needs its post in the chat.

    That is so if splitting was interrupted: the shares are among the owner's last messages, and no
    private post follows the first. For an older bill the answer is False.
    """
    first = peer.log.get(bill.shares[0].id)
    newest = peer.log.received(peer.id)
    if first is None or newest - first.sequence > len(bill.shares) + FOLLOWING_MAX:
        return False
    later = (peer.log.at(peer.id, sequence) for sequence in range(first.sequence + 1, newest + 1))
    decrypted = (peer.private.get(stored.key) for stored in later if stored)
    return not any(opened and opened.content.get("type") == "post" for opened in decrypted)
