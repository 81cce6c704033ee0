"""What the methods query: their records, and the orders in which these can be read.

Names and fields of the orders are those of ssb-query, ssb-backlinks and ssb-links, because the
chosen one decides the order of the answer. Each has an index that is built on its first use.
"""

from collections.abc import Callable, Iterable, Iterator
from typing import Any

import msgspec

from lichen.api.ssb_server.query.links import destinations, relations
from lichen.api.ssb_server.query.values import UNDEFINED, at_path, order_key
from lichen.api.ssb_server.streams.index import Index
from lichen.store.views.rows import FoldRow

Record = dict[str, Any]
Additions = Callable[[Record], list[Record]]
"""Gives for a message ``{value, timestamp}`` the further members of each of its records."""

INDEX_VERSION = 1
PLACE_BYTES_MAX = 400
"""Of the fields of a record in an index, so that long names cannot inflate it; two ids take 110."""
_RECEIPT = {("timestamp",), ("ts",)}


class Order:
    """Records by some fields, then by receipt. A record that lacks a field is not listed."""

    def __init__(self, table: str, name: str, fields: str, additions: Additions) -> None:
        self.name = name
        self.fields = [tuple(field.split(".")) for field in fields.split()]
        self.has_receipt = self.fields[-1] in _RECEIPT
        # An order that ignores contents would list a private message twice.
        opens = "content" in fields or "dest" in fields
        self.index = Index(f"{table}_{name.lower()}", INDEX_VERSION, self._entries, opens=opens)
        # Times of receipt rise with received_no, which every entry has.
        self.stored_fields = self.fields[:-1] if self.has_receipt else self.fields
        self._additions = additions

    def place(self, values: list[object]) -> bytes:
        """Return where these values of the fields stand in the index."""
        return b"".join(map(order_key, values[: len(self.stored_fields)]))[:PLACE_BYTES_MAX]

    def listed(self, message: Record) -> Iterator[tuple[bytes, Record]]:
        """Yield place and further members of each different record of a message."""
        seen: dict[bytes, Record] = {}
        for added in self._additions(message):
            record = message | added
            values = [at_path(record, field) for field in self.stored_fields]
            if UNDEFINED not in values and seen.get(place := self.place(values)) != added:
                seen[place] = added
                yield place, added

    def _entries(self, row: FoldRow) -> Iterable[tuple[str, bytes]]:
        value = {
            "author": row.feed,
            "sequence": row.sequence,
            "timestamp": row.timestamp,
            "content": row.content,
        }
        message = {"value": value, "timestamp": row.received_ms}
        return [("", place) for place, _ in self.listed(message)]


class Table(msgspec.Struct, frozen=True):
    """The records of one method. Of two orders that suit a query equally, the first is taken."""

    additions: Additions
    orders: dict[str, Order]


def resolved_time(message: Record) -> float:
    """Return ``rts``: the claimed time, but no later than the time of receipt."""
    received: float = message["timestamp"]
    return min(received, message["value"]["timestamp"]) or received


def _message(message: Record) -> list[Record]:
    return [{"rts": resolved_time(message)}]


def _backlinks(message: Record) -> list[Record]:
    rts = resolved_time(message)
    return [{"dest": dest, "rts": rts} for dest in destinations(message["value"]["content"])]


def _links(message: Record) -> list[Record]:
    value = message["value"]
    return [
        {"source": value["author"], "dest": dest, "rel": rel, "ts": message["timestamp"]}
        for dest, rel in relations(value["content"])
    ]


def _private(message: Record) -> list[Record]:
    return [{}] if "private" in message["value"] else []


def _table(table: str, additions: Additions, **orders: str) -> Table:
    return Table(
        additions, {name: Order(table, name, each, additions) for name, each in orders.items()}
    )


MESSAGES = _table(
    "query",
    _message,
    log="timestamp",
    clk="value.author value.sequence",
    typ="value.content.type timestamp",
    tya="value.content.type value.timestamp",
    cha="value.content.channel timestamp",
    aty="value.author value.content.type timestamp",
    ata="value.author value.content.type value.timestamp",
    art="value.content.root value.timestamp",
    lor="rts",
)
BACKLINKS = _table(
    "backlinks", _backlinks, DTS="dest timestamp", DTA="dest rts", TDT="value.content.type dest rts"
)
LINKS = _table(
    "links2", _links, SRD="source rel dest ts", DRS="dest rel source ts", RDS="rel dest source ts"
)
PRIVATE = _table(
    "private", _private, TSP="timestamp", ATY="value.author value.content.type timestamp"
)
"""Of ssb-private. Readable private messages are few, so these orders need no index."""
