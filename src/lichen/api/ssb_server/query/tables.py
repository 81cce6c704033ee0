"""What the methods query: their records, and the orders in which these can be read.

Names and fields of the orders are those of ssb-query, ssb-backlinks and ssb-links, because the
chosen one decides the order of the answer. Each has an index that is built on its first use.
"""

import re
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import msgspec

from lichen.api.ssb_server.query.values import UNDEFINED, at_path, is_truthy, member, order_key
from lichen.api.ssb_server.streams.index import Index
from lichen.api.ssb_server.streams.links import links_of
from lichen.feed.canonical import JsonValue, encode_compact
from lichen.feed.refs import is_blob_id, is_feed_id, is_msg_id
from lichen.store.views.rows import FoldRow

Record = dict[str, Any]
Additions = Callable[[Record], list[Record]]
"""Returns the extra members of each record of a message ``{value, timestamp}``."""

INDEX_VERSION = 1
PLACE_BYTES_MAX = 400
"""The longest sort key in an index, so that long names cannot inflate it. Two ids take 110."""
CHANNEL_CHARACTERS_MAX = 29
"""Including the ``#``, as in ssb-backlinks."""
_CHANNEL = re.compile(r"#[^\s#]+")
_NOT_IN_CHANNELS = re.compile(r'[\s,.?!<>()\[\]"#]')
_LINK_DETAILS = {"vote": ("value",), "flag": ("reason",), "image": ("type", "size")}
_RECEIPT = {("timestamp",), ("ts",)}


class Order:
    """Records sorted by some fields, then by receipt. Those that lack a field are omitted."""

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
        """Return the sort key for these values of the fields."""
        return b"".join(map(order_key, values[: len(self.stored_fields)]))[:PLACE_BYTES_MAX]

    def listed(self, message: Record) -> Iterator[tuple[bytes, Record]]:
        """Yield the sort key and extra members of each distinct record of a message."""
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
    """The records of one method. If two orders suit a query equally, the first is used."""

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


def destinations(content: JsonValue) -> list[str]:
    """Return the links of ssb-backlinks: each id or ``#channel`` at any depth, once."""
    found: dict[str, None] = {}
    for name, value in content.items() if isinstance(content, dict) else ():
        for text in _texts(value):
            dest = _channel(text) if name == "channel" else text
            if len(dest) <= CHANNEL_CHARACTERS_MAX and _CHANNEL.fullmatch(dest):
                found[_channel(dest)] = None
            elif _is_id(dest):
                found[dest] = None
    return [*found]


def relations(content: JsonValue) -> Iterator[tuple[str, list[object]]]:
    """Yield ``dest`` and ``rel`` of each link of ssb-links; ``rel`` is its name and details."""
    if isinstance(content, dict):
        for name, dest, link in links_of(content):
            yield dest, [name, *map(_without_objects, _details(name, dest, link, content))]


def _details(name: str, dest: str, link: object, content: dict[str, JsonValue]) -> list[object]:
    title = member(link, "name")
    if name == "mentions" and dest[0] == "@":
        return ["@" + (title.lower() if isinstance(title, str) else "")]
    if name == "mentions" and dest[0] == "&":
        file = member(link, "filename")
        return [file if is_truthy(file) else title, member(link, "size")]
    if name == "about" and isinstance(content.get("name"), str):
        return [content["name"]]
    if name == "contact":
        return [content.get("following", UNDEFINED), content.get("blocking", UNDEFINED)]
    return [member(link, detail) for detail in _LINK_DETAILS.get(name, ())]


def _without_objects(value: object) -> object:
    if isinstance(value, list):
        return [_without_objects(each) for each in value]
    return encode_compact(value) if isinstance(value, dict) else value


def _texts(value: JsonValue) -> Iterator[str]:
    if isinstance(value, str):
        yield value
    elif isinstance(value, list | dict):
        for each in value.values() if isinstance(value, dict) else value:
            yield from _texts(each)


def _channel(text: str) -> str:
    return "#" + _NOT_IN_CHANNELS.sub("", text.lower())


def _is_id(text: str) -> bool:
    if text.startswith("%"):
        return is_msg_id(text.replace(".cloaked", ".sha256"))
    return text.startswith(("@", "&")) and (is_feed_id(text) or is_blob_id(text))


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
"""The table of ssb-private. Readable private messages are few, so its orders need no index."""
