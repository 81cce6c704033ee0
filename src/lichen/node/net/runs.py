"""Reads runs from the store for sending: consecutive messages, or a range of a blob.

The core (``gossip.Node``) does no I/O. It asks for a *run* with an effect, ``sender.py`` reads and
sends it with these functions, and ``report_run`` tells the core how far that got. A run may come
out shorter than was asked, for example at ``RUN_BYTES_MAX``.

The local API and pages also use the two encoders at the end.
"""

from collections.abc import Sequence

import orjson

from lichen.feed.message import FeedId
from lichen.feed.refs import msg_key_bytes
from lichen.gossip import events
from lichen.gossip.effects import MessageForm, ReadBlob, SendMessages
from lichen.gossip.exchange.blob_requests import split_blob
from lichen.node.runtime import limits
from lichen.store.errors import DAMAGED, StoreReadFailed
from lichen.store.log import Log, Stored
from lichen.store.log.reader import Revised
from lichen.store.store import Store
from lichen.wire.events import BodyType, SendItems

Run = SendMessages | ReadBlob


def is_short(run: Run) -> bool:
    """Return whether a run is short, and so probably just written and still in memory."""
    return isinstance(run, SendMessages) and run.last - run.first < limits.SHORT_RUN


def read_run(store: Store, run: Run) -> SendItems:
    """Read a run as the items to send. Raises ``StoreError``, also for a missing blob."""
    if isinstance(run, ReadBlob):
        data = store.blobs.read(run.blob, run.start, run.end)
        return SendItems(run.call, BodyType.BINARY, split_blob(data))
    body_type = BodyType.TEXT if run.form is MessageForm.KEY else BodyType.JSON
    return SendItems(run.call, body_type, _read_messages(store, run))


def report_run(run: Run, sent: SendItems, queued_bytes: int) -> events.Event:
    """Return the event that reports to the core how much of a run was sent.

    ``queued_bytes`` is what now waits in the link's send queue.
    """
    if isinstance(run, ReadBlob):
        end = run.start + sum(map(len, sent.items))
        return events.BlobRead(run.connection, run.call, run.blob, end, queued_bytes)
    return events.MessagesSent(
        connection=run.connection,
        call=run.call,
        feed=run.feed,
        first=run.first,
        last=run.first + len(sent.items) - 1,
        queued_bytes=queued_bytes,
    )


def _read_messages(store: Store, run: SendMessages) -> list[bytes]:
    """Read a run of messages as the items to send, stopping before a corrupted one.

    A peer would blame us for sending it, and a run must have no gaps. Depending on the run's form,
    an item is the signed message (its *value*), its id (its *key*), or both.
    """
    span = (run.feed, run.first, run.last, limits.RUN_BYTES_MAX)
    if run.form is MessageForm.VALUE:
        texts = store.log.run_texts(*span)
        return [data for _, data in texts[: _count_intact(store, run.feed, texts)]]
    stored = store.log.run(*span)
    texts = [(msg_key_bytes(message.key), message.data) for message in stored]
    intact = stored[: _count_intact(store, run.feed, texts)]
    if run.form is MessageForm.KEY:
        return [message.key.encode() for message in intact]
    return [encode_key_value(message) for message in intact]


def _count_intact(store: Store, feed: FeedId, texts: Sequence[tuple[bytes, bytes]]) -> int:
    """Return how many of the leading messages, each an id's bytes and a text, match their ids.

    The first one that does not is reported to the store as damage.
    """
    if not texts:
        return 0
    feed_format = store.formats.get(store.log.format_of(feed))
    for index, (key, data) in enumerate(texts):
        if feed_format is None or not feed_format.has_key(data, key):
            store.health.note_error(StoreReadFailed(DAMAGED))
            return index
    return len(texts)


def encode_key_value(stored: Stored) -> bytes:
    """Return the JSON text of ``{key, value, timestamp}``, the value byte for byte as stored.

    ``timestamp`` is when this peer received the message.
    """
    return b'{"key":"%s","value":%s,"timestamp":%s}' % (
        stored.key.encode(),
        stored.data,
        orjson.dumps(stored.received_ms),
    )


def encode_for_program(log: Log, stored: Stored) -> bytes:
    """Return ``encode_key_value`` with additions for a local program.

    ``"audited": false`` is added while the signature is unverified; other peers never get such a
    message. ``edited`` or ``deleted`` names the message that changed the value.
    """
    encoded = encode_key_value(stored)
    if isinstance(stored, Revised):
        encoded = encoded[:-1] + f',"{stored.change}":"{stored.by.key}"}}'.encode()
    if log.is_checked(stored):
        return encoded
    return encoded[:-1] + b',"audited":false}'
