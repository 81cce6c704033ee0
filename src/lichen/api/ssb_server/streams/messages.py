"""The streams of whole messages: by receipt, by sequence, by type and by claimed time."""

from collections.abc import AsyncIterator, Iterator, Mapping, Sequence
from functools import partial

import orjson
from msgspec.structs import replace

from lichen.api.call import OwnCall
from lichen.api.ssb_server.private import visible_row
from lichen.api.ssb_server.streams.engine import (
    PAGE_ITEMS_MAX,
    ItemFormat,
    Options,
    bounds_of,
    feed_of,
    feed_pages,
    flow_of,
    log_pages,
    missing,
    number_of,
    options_of,
    stream,
)
from lichen.api.ssb_server.streams.index import Index, Place, Span
from lichen.node.errors import ApiError
from lichen.node.interface.app import Encoded, Item
from lichen.store.log import Stored
from lichen.store.views.queries import EVERYTHING
from lichen.store.views.rows import FoldRow, decode_row
from lichen.words import N_

Pages = Iterator[Sequence[Item]]


def claimed_ms(row: FoldRow) -> float:
    """Return ``rts``: the time that a message claims, unless it was received earlier."""
    return min(row.timestamp or row.received_ms, row.received_ms)


def _type_entries(row: FoldRow) -> list[tuple[str, Place]]:
    return [] if row.type is None else [(row.type, 0)]


_type_index = partial(Index, "types", 1, _type_entries)
TYPES = _type_index()
PUBLIC_TYPES = _type_index(opens=False)
CLAIMED = Index("claimed", 1, lambda row: [("", claimed_ms(row))], opens=False)


def create_log_stream(call: OwnCall) -> AsyncIterator[Item]:
    """Stream the log in the order of receipt. Bounds are times of receipt."""
    options = options_of(call)
    if options.get("raw"):
        return create_raw_log_stream(call)
    log = call.service.store.log
    bounds = bounds_of(options)
    form = ItemFormat(call, options)

    def read(after: int, last: int, *, reverse: bool = False) -> Pages:
        for page in log_pages(log, *bounds.received(log, after, last), reverse=reverse):
            yield form.items(page)

    return stream(call, flow_of(options), partial(read, reverse=bool(options.get("reverse"))), read)


def create_raw_log_stream(call: OwnCall) -> AsyncIterator[Item]:
    """Stream ``{seq, value}``. ``seq`` and the bounds are receipt numbers."""
    options = options_of(call)
    log = call.service.store.log
    bounds = bounds_of(options)
    form = ItemFormat(call, options)

    def read(after: int, last: int, *, reverse: bool = False) -> Pages:
        for page in log_pages(log, *bounds.whole(after, last), reverse=reverse):
            numbers = [stored.received_no for stored in page]
            if options.get("seqs") is False:
                yield form.whole(page)
            elif options.get("values") is False:
                yield numbers
            else:
                pairs = zip(numbers, form.whole(page), strict=True)
                yield [Encoded(b'{"seq":%d,"value":%b}' % pair) for pair in pairs]

    flow = flow_of(options)
    flow = replace(flow, sync=False, limit=flow.limit or EVERYTHING, limits_live=True)
    return stream(call, flow, partial(read, reverse=bool(options.get("reverse"))), read)


async def create_sequence_stream(call: OwnCall) -> AsyncIterator[Item]:
    """Stream the ``received_no`` of the newest message (-1: none), now and when it changes."""
    log = call.service.store.log
    while True:
        last = log.last_no
        yield last or -1
        while log.last_no == last:
            await call.service.hub.growth().wait()


def create_user_stream(call: OwnCall) -> AsyncIterator[Item]:
    """Stream the feed ``id``. Bounds are sequences."""
    return _stream_feed(call, options_of(call, is_required=True))


def create_history_stream(call: OwnCall) -> AsyncIterator[Item]:
    """Stream the feed ``id`` from ``seq`` on, as it is replicated: nothing is decrypted."""
    if call.args and isinstance(call.args[0], str):  # ssb-db takes this form, and sends nothing
        return _stream_feed(call, {"id": call.args[0], "limit": 0})
    call_options = options_of(call, is_required=True)
    options = {
        name: call_options.get(name) for name in ("id", "live", "old", "limit", "keys", "values")
    }
    options["gte"] = number_of(call_options, "sequence") or number_of(call_options, "seq")
    return _stream_feed(call, {**options, "sync": False})


def _stream_feed(call: OwnCall, options: Options) -> AsyncIterator[Item]:
    log = call.service.store.log
    feed = feed_of(options)
    bounds = bounds_of(options)
    form = ItemFormat(call, options)
    reverse = bool(options.get("reverse"))

    def old(_after: int, last: int) -> Pages:
        return map(form.items, feed_pages(log, feed, bounds, last, reverse=reverse))

    def new(after: int, last: int) -> Pages:
        # A program may watch hundreds of feeds, and most have nothing new.
        newest = log.at(feed, log.received(feed))
        while newest is not None and newest.received_no > after:
            numbers = log.numbers_of(
                feed, after=after, before=last + 1, limit=PAGE_ITEMS_MAX, newest_first=False
            )
            if not numbers:
                return
            page = log.at_numbers(numbers)
            yield form.items(
                [stored for stored in page if bounds.low <= stored.sequence <= bounds.high]
            )
            after = numbers[-1]

    return stream(call, flow_of(options), old, new)


def messages_by_type(call: OwnCall) -> AsyncIterator[Item]:
    """Stream the messages of a ``type``, private ones too. Bounds are times of receipt."""
    first = call.arg()
    options: Options = {"type": first} if isinstance(first, str) else call.options()
    kind = options.get("type")
    if not isinstance(kind, str):
        message = N_("{method} takes a type.", method="messagesByType")
        raise missing("type", "string", ApiError("usage", message))
    store = call.service.store
    keyring = call.service.keyring
    log = call.service.store.log
    bounds = bounds_of(options)
    form = ItemFormat(call, options)
    span = Span(kind, 0, 0, bool(options.get("reverse")))
    # Even a ciphertext in this stream reveals its type, and that the owner can read it.
    index = TYPES if call.reads_private else PUBLIC_TYPES
    row_of = partial(visible_row, keyring) if call.reads_private else decode_row

    def old(after: int, last: int) -> Pages:
        for hits in index.pages(store, span, *bounds.received(log, after, last)):
            yield form.items(log.at_numbers([number for _, number in hits]))

    def new(after: int, last: int) -> Pages:
        for page in log_pages(log, *bounds.received(log, after, last)):
            yield form.items([stored for stored in page if row_of(stored).type == kind])

    return stream(call, flow_of(options), old, new, index.ready)


def create_feed_stream(call: OwnCall) -> AsyncIterator[Item]:
    """Stream all messages in the order of ``rts``, which the bounds refer to."""
    options = options_of(call)
    store = call.service.store
    bounds = bounds_of(options, is_half_open=True)
    form = ItemFormat(call, options)
    span = Span("", bounds.low, bounds.high, bool(options.get("reverse")))

    def items(page: Sequence[Stored], times: Mapping[int, Place]) -> Sequence[Item]:
        if not form.is_whole:
            return form.items(page)
        return [
            Encoded(b'%b,"rts":%b}' % (text[:-1], orjson.dumps(times[stored.received_no])))
            for stored, text in zip(page, form.whole(page), strict=True)
        ]

    def old(after: int, last: int) -> Pages:
        for hits in CLAIMED.pages(store, span, after, last):
            times = {number: at_ms for at_ms, number in hits}
            yield items(store.log.at_numbers([*times]), times)

    def new(after: int, last: int) -> Pages:
        for page in log_pages(store.log, after, last):
            times = {stored.received_no: claimed_ms(decode_row(stored)) for stored in page}
            within = [
                stored for stored in page if bounds.low <= times[stored.received_no] <= bounds.high
            ]
            yield items(within, times)

    return stream(call, flow_of(options), old, new, CLAIMED.ready)
