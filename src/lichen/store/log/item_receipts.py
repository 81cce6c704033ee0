"""Which items of the browsers' outboxes have been published.

A receipt is written in the transaction of its messages, so no crash can leave one without the
other, and it needs no flush of its own. Receipts are rows of the log's table ``meta``, where
earlier releases ignore them. They hold ids and a time, and nothing of an item's content.
"""

from collections.abc import Iterable, Mapping
from contextlib import suppress

import apsw
import msgspec

from lichen.feed.message import MsgId

RECEIPTS_MAX = 500
"""The number of receipts, about 70 kB, from which the older ones are deleted.

An outbox sends in order, so only its newest item is ever repeated.
"""
KEPT_MS = 21 * 24 * 3_600_000
"""The age beyond which a receipt is outdated even if there are few.

That is a week longer than a browser repeats an item by itself.
"""
_PREFIX = "item "


class ItemLabel(msgspec.Struct, frozen=True):
    """The random ids of an item and its outbox, and a number that is higher for later items."""

    id: str
    outbox: str = ""
    number: int = 0


class ItemReceipt(msgspec.Struct, frozen=True, array_like=True):
    """The place that an item had in its outbox, and the last message that it published."""

    outbox: str
    number: int
    key: MsgId
    at_ms: float


def read_receipts(db: apsw.Connection) -> dict[str, ItemReceipt]:
    """Return the readable receipts by the ids of their items."""
    receipts = {}
    for name, value in db.execute("SELECT name, value FROM meta WHERE name GLOB 'item *'"):
        with suppress(msgspec.MsgspecError, TypeError):
            receipts[name.removeprefix(_PREFIX)] = msgspec.msgpack.decode(value, type=ItemReceipt)
    return receipts


def write_receipts(db: apsw.Connection, receipts: Mapping[str, ItemReceipt]) -> None:
    """Add receipts within the caller's transaction."""
    rows = [(_PREFIX + id_, msgspec.msgpack.encode(receipt)) for id_, receipt in receipts.items()]
    db.executemany("REPLACE INTO meta VALUES(?,?)", rows)


def delete_receipts(db: apsw.Connection, ids: Iterable[str]) -> None:
    """Delete receipts within the caller's transaction."""
    db.executemany("DELETE FROM meta WHERE name = ?", [(_PREFIX + id_,) for id_ in ids])


def outdated(receipts: Mapping[str, ItemReceipt], now_ms: float) -> list[str]:
    """Return the ids of the receipts to delete now.

    The list is empty until there are ``RECEIPTS_MAX`` receipts, or one is twice as old as
    ``KEPT_MS``, so that deleting is rare.
    """
    ages = {id_: abs(now_ms - receipt.at_ms) for id_, receipt in receipts.items()}
    if len(ages) < RECEIPTS_MAX and max(ages.values(), default=0) < 2 * KEPT_MS:
        return []
    newest_first = enumerate(sorted(ages, key=ages.__getitem__))
    return [id_ for rank, id_ in newest_first if rank >= RECEIPTS_MAX // 2 or ages[id_] > KEPT_MS]
