"""The records that methods query, the orders in which they can be read, and the choice of one.

Names and fields of the orders are those of ssb-query, ssb-backlinks and ssb-links, and the choice
is that of flumeview-query and flumeview-links, because it decides the order of the answer. Each
order has an index that is built on its first use.
"""

import re
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import msgspec

from lichen.api.ssb_server.query.rules import invalid
from lichen.api.ssb_server.query.values import (
    UNDEFINED,
    at_path,
    is_truthy,
    member,
    order_key,
    to_text,
)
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


Bounds = tuple[object, object]
"""The lowest and the highest value, both included."""
_UNBOUNDED: Bounds = (None, UNDEFINED)
_OF_TYPE: dict[str, Bounds] = {"string": ("", []), "boolean": (False, True)}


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
            if UNDEFINED not in values and seen.get(sort_key := self.place(values)) != added:
                seen[sort_key] = added
                yield sort_key, added

    def _entries(self, row: FoldRow) -> Iterable[tuple[str, bytes]]:
        value = {
            "author": row.author,
            "sequence": row.sequence,
            "timestamp": row.timestamp,
            "content": row.content,
        }
        message = {"value": value, "timestamp": row.received_ms}
        return [("", sort_key) for sort_key, _ in self.listed(message)]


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
    dests: dict[str, None] = {}
    for name, value in content.items() if isinstance(content, dict) else ():
        for text in _texts(value):
            dest = _channel(text) if name == "channel" else text
            if len(dest) <= CHANNEL_CHARACTERS_MAX and _CHANNEL.fullmatch(dest):
                dests[_channel(dest)] = None
            elif _is_id(dest):
                dests[dest] = None
    return [*dests]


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
        return [_without_objects(element) for element in value]
    return encode_compact(value) if isinstance(value, dict) else value


def _texts(value: JsonValue) -> Iterator[str]:
    if isinstance(value, str):
        yield value
    elif isinstance(value, list | dict):
        for part in value.values() if isinstance(value, dict) else value:
            yield from _texts(part)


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
        additions, {name: Order(table, name, fields, additions) for name, fields in orders.items()}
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


class Plan(msgspec.Struct, frozen=True):
    """How a query is answered. Without an ``order`` the whole log is read.

    ``low`` and ``high`` have a value for each field of the order. ``steps`` remain to be run.
    The range covers what the first ``$filter`` can match, and may have other records too.
    """

    table: Table
    order: Order | None
    low: list[object]
    high: list[object]
    scores: dict[str, int]
    steps: list[JsonValue]

    def only_text(self, *field: str) -> str | None:
        """Return the string that a field equals throughout the range, if there is one."""
        fields = self.order.stored_fields if self.order else []
        for order_field, low, high in zip(fields, self.low, self.high, strict=False):
            if not isinstance(low, str) or low != high:
                break
            if order_field == field:
                return low
        return None

    def is_whole_range(self) -> bool:
        """Return whether the result is every record of the range, unchanged."""
        match self.steps:
            case [{"$filter": pattern, **others}] if self.order and not others:
                return len(self.order.place(self.low)) < PLACE_BYTES_MAX and self._ensures(pattern)
        return False

    def _ensures(self, pattern: object, *field: str) -> bool:
        if isinstance(pattern, dict) and pattern:
            return all(
                self._ensures(member_pattern, *field, name)
                for name, member_pattern in pattern.items()
            )
        # An index has U+FFFD for a lone surrogate too.
        return (
            isinstance(pattern, str)
            and "\ufffd" not in pattern
            and self.only_text(*field) == pattern
        )


def make_plan(table: Table, steps: list[JsonValue], named: JsonValue, *, reverse: bool) -> Plan:
    """Plan a query; ``named`` is the order that the caller asks for, if any. Raises ApiError."""
    pattern = at_path(steps, ("0", "$filter"))
    scores: dict[str, int] = {}
    if named:
        if (order := table.orders.get(to_text(named))) is None:
            raise invalid({"index": named})
    elif order := _sorted_by(table, member(steps[-1], "$sort") if steps else None):
        # ssb-query sorts anyway, which undoes `reverse` and applies to the output of a map.
        is_plain = all(member(step, "$filter") is not UNDEFINED for step in steps[:-1])
        if table is not MESSAGES or (is_plain and not reverse):
            steps = steps[:-1]
    else:
        scored = (
            (name, _score(table, candidate, pattern)) for name, candidate in table.orders.items()
        )
        scores = {name: score for name, score in scored if score}
        order = table.orders[max(scores, key=scores.__getitem__)] if scores else None
    bounds = [_bounds(at_path(pattern, field)) for field in (order.fields if order else ())]
    low = [field_bounds[0] for field_bounds in bounds]
    high = [field_bounds[1] for field_bounds in bounds]
    return Plan(table, order, low, high, scores, steps)


def _sorted_by(table: Table, paths: object) -> Order | None:
    if not isinstance(paths, list):
        return None
    fields = [tuple(path) if isinstance(path, list) else (path,) for path in paths]
    return next((order for order in table.orders.values() if order.fields == fields), None)


def _score(table: Table, order: Order, pattern: object) -> int:
    """Count the leading fields that the pattern narrows; an exact one counts more than a range."""
    score = 0
    for field in order.fields:
        if (rule := at_path(pattern, field)) is UNDEFINED:
            break
        low, high = _bounds(rule)
        points = 2 if rule is None or low == high else int((low, high) != _UNBOUNDED)
        if table is not MESSAGES:
            points += 1  # flumeview-links counts any mention of a field
        if not points:
            break
        score = score * score + points
    return score


def _bounds(rule: object) -> Bounds:
    if isinstance(rule, list):
        parts = [_bounds(element) for element in rule]
        return [low for low, _ in parts], [high for _, high in parts]
    if not isinstance(rule, dict):
        return _UNBOUNDED if rule in _UNBOUNDED else (rule, rule)
    if "$eq" in rule:
        return rule["$eq"], rule["$eq"]
    if is_truthy(start := rule.get("$prefix")):
        return start, [*start, UNDEFINED] if isinstance(start, list) else f"{start}\uffff"
    low, high = _OF_TYPE.get(to_text(rule.get("$is")), _UNBOUNDED)
    return rule.get("$gt", rule.get("$gte", low)), rule.get("$lt", rule.get("$lte", high))
