"""Reads the records of a plan in pages: from an index, from one feed, or from the log.

``private.read`` decrypts all that the owner can read; other queries follow ``is_visible``.
"""

import asyncio
from collections.abc import Iterable, Iterator
from functools import partial
from typing import cast

import orjson

from lichen.api.call import OwnCall
from lichen.api.ssb_server.private import open_visible
from lichen.api.ssb_server.query.rules import Pages, Row, paged
from lichen.api.ssb_server.query.tables import (
    BACKLINKS,
    MESSAGES,
    PRIVATE,
    Order,
    Plan,
    Record,
    resolved_time,
)
from lichen.api.ssb_server.query.values import decode_text, encode_value
from lichen.api.ssb_server.streams.engine import Bounds, feed_pages, log_pages, page_sizes
from lichen.api.ssb_server.streams.index import Hit, Span
from lichen.feed.message import FeedId
from lichen.node.interface.app import Encoded
from lichen.node.net.runs import encode_for_program
from lichen.node.private.boxes import open_stored
from lichen.store.log import Stored
from lichen.store.store import Store
from lichen.store.views.private import BOXED_MARK, PRIVATE_FILE, PrivateView
from lichen.store.views.queries import EVERYTHING, LogPage
from lichen.store.views.rows import decode_value

_CLAIMED = b'"timestamp":'


class Reader:
    """The records of one call. ``has_messages``: a record contains its whole message."""

    def __init__(self, call: OwnCall, plan: Plan, *, reverse: bool, has_messages: bool) -> None:
        self._call = call
        self._store = call.service.store
        self._plan = plan
        self._reverse = reverse
        self._has_messages = has_messages
        self._dest = plan.only_text("dest") if plan.table is BACKLINKS else None
        name = plan.order.name if plan.order else ""
        self._feed = plan.only_text("value", "author") if name == "clk" else None
        is_direct = name == "log" or self._feed is not None or plan.table is PRIVATE
        self._indexed = None if is_direct else plan.order

    async def ready(self, store: Store, last: int) -> None:
        """Wait until ``old`` can be read."""
        if self._indexed is not None:
            await self._indexed.index.ready(store, last)
        elif self._plan.table is PRIVATE and not self._call.peer.private.views.shows(
            PrivateView.name, last
        ):
            await asyncio.wrap_future(store.wait_folded(PrivateView.name))

    def undecoded(self, after: int, last: int) -> Iterator[list[Encoded]] | None:
        """Return the old items without decoding them, which halves the work.

        Return None unless the index alone selects the items; the caller then reads ``old``.
        """
        is_simple = self._plan.table is MESSAGES or self._dest is not None
        if self._indexed is None or not is_simple or not self._plan.is_whole_range():
            return None
        dest = b"" if self._dest is None else b',"dest":' + encode_value(self._dest)

        def items(hits: list[Hit]) -> list[Encoded]:
            page = self._store.log.at_numbers([number for _, number in hits])
            return [
                Encoded(b'%b%b,"rts":%b}' % (text[:-1], dest, _resolved_time_text(stored)))
                for stored, text in zip(page, self._texts(page), strict=True)
            ]

        return map(items, self._hits(self._indexed, after, last))

    def old(self, after: int, last: int) -> Pages:
        """Yield the records of the messages with ``after < received_no <= last``."""
        log = self._store.log
        order = self._plan.order
        if order is not None and order.has_receipt:
            after, last = self._last_bounds().received(log, after, last)
        if self._indexed is not None:
            yield from self._from_index(self._indexed, after, last)
        elif self._feed is not None:
            feed = FeedId(self._feed)
            bounds = self._last_bounds()
            yield from self._all_records(feed_pages(log, feed, bounds, last, reverse=self._reverse))
        elif self._plan.table is PRIVATE:
            yield from self._all_records(self._private(after, last))
        else:
            yield from self._all_records(log_pages(log, after, last, reverse=self._reverse))

    def new(self, after: int, last: int) -> Pages:
        """Yield the records of a part of the log in order of receipt, without an index."""
        pages = log_pages(self._store.log, after, last)
        order = self._plan.order
        if order is None:
            yield from self._all_records(pages)
            return
        low = order.place(self._plan.low)
        high = order.place(self._plan.high)
        for page in pages:
            yield from paged(
                self._row(message, text, added)
                for message, text in self._decoded(page).values()
                for sort_key, added in order.listed(message)
                if low <= sort_key <= high
            )

    def _all_records(self, pages: Iterable[list[Stored]]) -> Pages:
        for page in pages:
            yield from paged(
                self._row(message, text, added)
                for message, text in self._decoded(page).values()
                for added in self._plan.table.additions(message)
            )

    def _hits(self, order: Order, after: int, last: int) -> Iterator[list[Hit]]:
        span = Span("", order.place(self._plan.low), order.place(self._plan.high), self._reverse)
        return order.index.pages(self._store, span, after, last)

    def _from_index(self, order: Order, after: int, last: int) -> Pages:
        for hits in self._hits(order, after, last):
            messages = self._decoded(self._store.log.at_numbers([*{no for _, no in hits}]))
            yield from paged(
                self._row(*messages[number], added)
                for sort_key, number in hits
                if number in messages  # the audit may have removed it since
                for added in self._listed_at(order, sort_key, messages[number][0])
            )

    def _listed_at(self, order: Order, sort_key: object, message: Record) -> list[Record]:
        if self._plan.table is MESSAGES:
            return MESSAGES.additions(message)
        if self._dest is not None:
            return [{"dest": self._dest, "rts": resolved_time(message)}]
        return [added for listed_key, added in order.listed(message) if listed_key == sort_key]

    def _private(self, after: int, last: int) -> Iterator[list[Stored]]:
        private = self._call.peer.private
        sizes = page_sizes()
        while True:
            read = partial(private.numbers, LogPage(next(sizes), after, last + 1, self._reverse))
            while (numbers := private.views.if_shown(PrivateView.name, last, read)) is None:
                yield []
            if not numbers:
                return
            yield self._store.log.at_numbers(numbers)
            after, last = (after, numbers[-1] - 1) if self._reverse else (numbers[-1], last)

    def _last_bounds(self) -> Bounds:
        """Return the range of the last field: a sequence, or a time of receipt."""
        return Bounds(_number(self._plan.low[-1], 0), _number(self._plan.high[-1], EVERYTHING))

    def _decoded(self, page: list[Stored]) -> dict[int, tuple[Record, bytes]]:
        """Return each message as ``{key, value, timestamp}`` and as text, by ``received_no``."""
        # Links are matched by their sort key, so decode them as the index did.
        decode = (
            decode_text if self._plan.table in (MESSAGES, PRIVATE) or self._dest else decode_value
        )
        texts = zip(page, self._texts(page), strict=True)
        return {stored.received_no: (cast("Record", decode(text)), text) for stored, text in texts}

    def _texts(self, page: list[Stored]) -> list[bytes]:
        if readable := self._readable(page):
            keyring = self._call.service.keyring
            opened = open_stored if self._plan.table is PRIVATE else open_visible
            page = [opened(keyring, m) if m.received_no in readable else m for m in page]
        return [encode_for_program(self._store.log, stored) for stored in page]

    def _readable(self, page: list[Stored]) -> set[object]:
        """Return which messages are worth decrypting: an attempt costs as much as ten messages."""
        boxed = [stored.received_no for stored in page if BOXED_MARK in stored.data]
        views = self._store.extra_views.get(PRIVATE_FILE)
        if not boxed or views is None:
            return {*boxed}
        sql = "SELECT value FROM json_each(?) CROSS JOIN private_messages ON received_no = value"
        read = partial(views.read, sql, (orjson.dumps(boxed).decode(),))
        rows = views.if_shown(PrivateView.name, max(boxed), read)
        return {*boxed} if rows is None else {number for (number,) in rows}

    def _row(self, message: Record, text: bytes, added: Record) -> Row:
        if not self._has_messages:
            return added, None
        if not added:
            return message, text
        return message | added, b"%b,%b" % (text[:-1], encode_value(added)[1:])


def _resolved_time_text(stored: Stored) -> bytes:
    """Return ``resolved_time`` as JSON. Only ids and numbers precede the claimed time."""
    start = stored.data.index(_CLAIMED) + len(_CLAIMED)
    claimed = stored.data[start : stored.data.index(b",", start)]
    return claimed if 0 != float(claimed) < stored.received_ms else orjson.dumps(stored.received_ms)


def _number(bound: object, otherwise: float) -> float:
    return max(0, min(bound, EVERYTHING)) if isinstance(bound, int | float) else otherwise
