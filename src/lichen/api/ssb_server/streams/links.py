"""``links`` as in ssb-db: the links one level deep in a content, by source, rel and dest.

With ``dest`` alone they are ordered by dest, rel and source; otherwise by source, rel and dest.
"""

from collections.abc import AsyncIterator, Callable, Iterator, Sequence

import orjson

from lichen.api.call import OwnCall
from lichen.api.ssb_server.private import visible_row
from lichen.api.ssb_server.streams.engine import (
    Options,
    flow_of,
    log_pages,
    options_of,
    stream,
    wrong_type,
)
from lichen.api.ssb_server.streams.index import HIGHEST, Hit, Index, Span
from lichen.api.ssb_server.streams.messages import Pages
from lichen.feed.canonical import JsonValue
from lichen.feed.refs import is_blob_id, is_feed_id, is_msg_id
from lichen.node.errors import ApiError, ServerError
from lichen.node.interface.app import Encoded, Item
from lichen.node.private.boxes import open_stored
from lichen.store.log import Stored
from lichen.store.views.base import REL_CHARACTERS_MAX
from lichen.store.views.rows import FoldRow
from lichen.words import N_

SOURCE_CHARACTERS = 12
"""The prefix of an author's id that the index sorts by; the whole id is read with the message."""
_SIGILS = {"feed": "@", "msg": "%", "blob": "&"}
_IS_ID: dict[str, Callable[[object], bool]] = {"@": is_feed_id, "%": is_msg_id, "&": is_blob_id}
_BY_SOURCE = "source"
_BY_DEST = "dest"
_OF_REL = "rel "


def links_of(content: JsonValue) -> Iterator[tuple[str, str, dict[str, JsonValue]]]:
    """Yield rel, dest and the link as an object: of ``rel: ID``, ``rel: {link: ID}``, and lists."""
    if not isinstance(content, dict):
        return
    for rel, value in content.items():
        for link in _listed(value):
            dest = link.get("link") if isinstance(link, dict) else link
            if isinstance(dest, str) and _is_link(dest):
                yield rel, dest, link if isinstance(link, dict) else {"link": dest}


def _listed(value: JsonValue) -> Sequence[JsonValue]:
    """Return the members of a list; a command line writes one as ``{"0": …, "1": …}``."""
    if isinstance(value, list):
        return value
    members: list[JsonValue] = []
    while isinstance(value, dict) and (member := value.get(str(len(members)))):
        members.append(member)
    return members or (value,)


def _is_link(text: str) -> bool:
    is_id = _IS_ID.get(text[:1])
    return is_id is not None and is_id(text.partition("?")[0])


def _as_indexed(text: str) -> str:
    """Return a text as the index stores it: without the separator and without lone surrogates."""
    return text.replace("\0", "\ufffd").encode("utf-8", "replace").decode()


def _pairs(row: FoldRow) -> list[tuple[str, str]]:
    content_links = links_of(row.content)
    return [
        *dict.fromkeys(
            (_as_indexed(rel[:REL_CHARACTERS_MAX]), _as_indexed(to)) for rel, to, _ in content_links
        )
    ]


def _entries(row: FoldRow) -> Iterator[tuple[str, bytes]]:
    source = row.author[:SOURCE_CHARACTERS]
    for rel, dest in _pairs(row):
        forward = f"{source}\0{rel}\0{dest}\0".encode()
        yield _BY_SOURCE, forward
        yield _OF_REL + rel, forward
        yield _BY_DEST, f"{dest}\0{rel}\0{source}\0".encode()


LINKS = Index("links", 1, _entries)


def links(call: OwnCall) -> AsyncIterator[Item]:
    """Stream ``{source, rel, dest, key}``. As in ssb-db, there is no ``limit``."""
    options = options_of(call, is_required=True)
    reader = _Links(call, options)
    return stream(call, flow_of({**options, "limit": None}), reader.old, reader.new, LINKS.ready)


class _Links:
    """One call. ``source`` and ``dest`` are an id, a sigil, or empty for any."""

    def __init__(self, call: OwnCall, options: Options) -> None:
        self._service = call.service
        self.source, self.dest = _end_of(options, "source"), _end_of(options, "dest")
        rel = options.get("rel") or ""
        if not isinstance(rel, str):
            raise wrong_type("rel", "string")
        self.rel = _as_indexed(rel[:REL_CHARACTERS_MAX])
        self._is_reverse = bool(options.get("reverse"))
        self._is_private = options.get("private") is True
        self._has_meta = options.get("meta") is not False
        self._has_keys = options.get("keys") is not False
        self._has_values = options.get("values") is True
        if not (self._has_meta or self._has_keys or self._has_values):
            error = ApiError("usage", N_("One of keys, values and meta must be true."))
            raise ServerError(error, "Error")

    def old(self, after: int, last: int) -> Pages:
        """Yield the links of messages from the index."""
        store = self._service.store
        span = self._span()
        for hits in LINKS.pages(store, span, after, last):
            matches = [*self._wanted(hits, is_by_dest=span.part == _BY_DEST)]
            messages = store.log.at_numbers([*{number for number, _, _ in matches}])
            by_number = {
                stored.received_no: stored
                for stored in messages
                if _fits(stored.author, self.source)
            }
            yield [
                self._item(by_number[no], rel, dest) for no, rel, dest in matches if no in by_number
            ]

    def new(self, after: int, last: int) -> Pages:
        """Yield the links of messages from the log."""
        for page in log_pages(self._service.store.log, after, last):
            yield [
                self._item(stored, rel, dest)
                for stored in page
                if _fits(stored.author, self.source)
                for rel, dest in _pairs(visible_row(self._service.keyring, stored))
                if self._wants(rel, dest)
            ]

    def _span(self) -> Span:
        """Return the shortest part of the index that has the links in the right order."""
        source = self.source[:SOURCE_CHARACTERS]
        has_source = len(source) > 1
        has_dest = len(self.dest) > 1
        if (self.dest and not source) or (has_dest and (has_source or self.rel)):
            part = _BY_DEST
            first = self.dest
            last = source
        else:
            part = _OF_REL + self.rel if self.rel else _BY_SOURCE
            first = source
            last = self.dest
        if len(first) > 1:
            first += f"\0{self.rel}\0{last}" if self.rel else "\0"
        return Span(part, first.encode(), first.encode() + HIGHEST, self._is_reverse)

    def _wanted(self, hits: Sequence[Hit], *, is_by_dest: bool) -> Iterator[tuple[int, str, str]]:
        for sort_key, number in hits:
            assert isinstance(sort_key, bytes), "as _entries makes them"
            first, rel, last, _ = sort_key.decode().split("\0")
            source, dest = (last, first) if is_by_dest else (first, last)
            if self._wants(rel, dest) and _fits(source, self.source[:SOURCE_CHARACTERS]):
                yield number, rel, dest

    def _wants(self, rel: str, dest: str) -> bool:
        return (not self.rel or rel == self.rel) and _fits(dest, self.dest)

    def _item(self, stored: Stored, rel: str, dest: str) -> Item:
        if not self._has_meta and not self._has_values:
            return stored.key
        data = (open_stored(self._service.keyring, stored) if self._is_private else stored).data
        if not self._has_meta and not self._has_keys:
            return Encoded(data)
        item: Options = (
            {"source": stored.author, "rel": rel, "dest": dest} if self._has_meta else {}
        )
        if self._has_keys:
            item["key"] = stored.key
        if not self._service.store.log.is_checked(stored):
            item["audited"] = False
        text = orjson.dumps(item)
        return Encoded(b'%b,"value":%b}' % (text[:-1], data) if self._has_values else text)


def _fits(actual_id: str, wanted: str) -> bool:
    return not wanted or wanted in (actual_id, actual_id[0])


def _end_of(options: Options, name: str) -> str:
    value = options.get(name) or ""
    if isinstance(value, str):
        value = _SIGILS.get(value, value)
        if not value or value in _IS_ID or _is_link(value):
            return _as_indexed(value)
    raise wrong_type(name, "id|filter")
