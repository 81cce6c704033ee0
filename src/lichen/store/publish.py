"""Publishing: own messages are signed, verified from their bytes, and written durably.

A message that a peer may have seen must never be lost, or the next one would fork the feed. So a
batch is one durable transaction, and its bytes are parsed and verified like a stranger's before the
commit. A message claims the clock's time, even if the clock went back; only messages of the same
millisecond are spaced apart, as in monotonic-timestamp (npm). Content with ``recps`` is encrypted
here, so neither the log nor a peer ever has it in clear. For groups this cannot happen earlier,
because such a box is bound to its position in the feed.
"""

import math
import os
from collections.abc import Sequence
from concurrent.futures import Future

import msgspec

from lichen.feed.boxes.curves import KEY_BYTES
from lichen.feed.formats import ContentError, FeedFormat, TooLongError
from lichen.feed.formats.sealing import (
    RECPS_MARK,
    SEAL_BYTES,
    Letter,
    OwnContent,
    seal_content,
    seal_letter,
    typed_characters,
)
from lichen.feed.identity import Identity
from lichen.feed.message import (
    ChainedMessage,
    FeedId,
    FeedState,
    Message,
    Reason,
    Rejected,
    check_place,
)
from lichen.store.errors import (
    DAMAGED,
    ContentRefused,
    OwnFeedUnaudited,
    StoreError,
    StoreReadFailed,
    StoreWriteFailed,
    writing,
)
from lichen.store.log import LogWriter
from lichen.store.log.item_receipts import ItemLabel, ItemReceipt
from lichen.store.verification.chainer import Chainer
from lichen.store.verification.signatures import SignatureThreads
from lichen.store.verification.worker import Chained, verify_texts
from lichen.store.writer import Task
from lichen.words import N_, Phrase

TIMESTAMP_STEP_MS = 0.001
"""How much later the next message of the same millisecond claims to be."""
_UNVERIFIED = N_("a message that was just signed does not verify")
PIECE_MESSAGES = 25
"""Own messages that the worker process verifies in one request.

That is just over a millisecond of work: worth a request, and a short wait.
"""
LARGE_MESSAGES = 200
"""The smallest batch of own messages that is worth the start of the worker process."""


class Publication(msgspec.Struct, frozen=True):
    """A request to publish: the JSON texts or letters, the author and the time."""

    contents: Sequence[OwnContent]
    identity: Identity
    now_ms: float
    item: ItemLabel | None = None


class _Head(msgspec.Struct):
    """The state of the own feed while a batch is signed.

    ``now_ms`` is the earliest time that the next message may claim. It runs ahead of the clock only
    if a batch has more messages than fit into a millisecond.
    """

    state: FeedState | None
    timestamp: float
    now_ms: float = -math.inf


def publish_all(
    tasks: Sequence[Task[Publication, list[Message]]],
    feed_format: FeedFormat,
    log: LogWriter,
    threads: SignatureThreads,
    now_ms: float,
    chainer: Chainer | None = None,
) -> list[Message]:
    """Create the messages of all tasks, which share an author, and write them as one batch.

    Tasks with refused content are left out. Returns the written messages.
    """
    signed: list[tuple[Task[Publication, list[Message]], list[Message]]] = []
    head: _Head | None = None
    for task in tasks:
        try:
            if head is None:
                head = _head_of(task.asked.identity.id, feed_format, log)
            signed.append((task, _make(task.asked, feed_format, head, threads, chainer)))
        except StoreError as error:
            task.future.set_exception(error)
    everything = [message for _, messages in signed for message in messages]
    receipts = {
        item.id: ItemReceipt(item.outbox, item.number, messages[-1].key, now_ms)
        for task, messages in signed
        if messages and (item := task.asked.item)
    }
    try:
        with writing():
            log.append(everything, now_ms=now_ms, is_durable=True, receipts=receipts)
    except StoreWriteFailed as error:
        for task, _ in signed:
            task.future.set_exception(error)
        return []
    for task, messages in signed:
        task.future.set_result(messages)
    return everything


def next_timestamp(now_ms: float, last_ms: float) -> float:
    """Return the timestamp for a new message, after ``last_ms`` if in the same millisecond.

    A later ``last_ms`` comes from a clock that was ahead, and is ignored.
    """
    if not now_ms <= last_ms < now_ms + 1:
        return now_ms
    return max(round(last_ms + TIMESTAMP_STEP_MS, 3), math.nextafter(last_ms, math.inf))


def _make(
    publication: Publication,
    feed_format: FeedFormat,
    head: _Head,
    threads: SignatureThreads,
    chainer: Chainer | None = None,
) -> list[Message]:
    messages: list[Message] = []
    state = head.state
    timestamp = head.timestamp
    now_ms = max(publication.now_ms, head.now_ms)
    read_back = ReadBack(feed_format, threads, chainer, len(publication.contents))
    for index, content in enumerate(publication.contents):
        now_ms = timestamp = next_timestamp(now_ms, timestamp)
        try:
            plain = content(messages) if callable(content) else content
            sealed = _seal(plain, publication.identity.id, state)
            message = feed_format.create(sealed, publication.identity, state, timestamp)
        except TooLongError as error:
            excess = _typed_excess(plain, sealed, error.excess)
            raise ContentRefused(index, Phrase(error.template, {}), excess) from error
        except ContentError as error:
            raise ContentRefused(index, Phrase(error.template, error.values)) from error
        if isinstance(check_place(message, state), Rejected):
            raise StoreWriteFailed(_UNVERIFIED)
        read_back.add(message)
        messages.append(message)
        state = FeedState(message.sequence, message.key)
    if not read_back.holds():
        raise StoreWriteFailed(_UNVERIFIED)
    head.state = state
    head.timestamp = timestamp
    head.now_ms = now_ms
    return messages


def _seal(content: bytes | Letter, own: FeedId, state: FeedState | None) -> bytes:
    if isinstance(content, bytes):
        is_public = RECPS_MARK not in content  # saves the system call
        return content if is_public else seal_content(content, own, os.urandom(SEAL_BYTES))
    previous = None if state is None else state.key
    return seal_letter(content, own, previous, os.urandom(KEY_BYTES))


def _typed_excess(plain: bytes | Letter, sealed: bytes, excess: int) -> int:
    """Convert the excess of a message's text into characters of what its author typed."""
    if sealed == plain:
        return excess
    content = plain if isinstance(plain, bytes) else plain.content
    return typed_characters(content, excess * 3 / 4)  # four characters of base64 hold three bytes


def _head_of(feed: FeedId, feed_format: FeedFormat, log: LogWriter) -> _Head:
    if log.has_unaudited(feed):
        raise OwnFeedUnaudited
    with writing():
        state = log.state(feed)
        held = None if state is None else log.held(feed, state.sequence)
    if state is None:
        return _Head(None, -math.inf)
    raw = Rejected(Reason.NOT_JSON) if held is None else feed_format.parse(held[1])
    newest = raw if isinstance(raw, Rejected) else feed_format.chain_alone(raw)
    if not isinstance(newest, ChainedMessage) or (newest.author, newest.key) != (feed, state.key):
        # Following a corrupted message, which no peer has, would end the feed for everybody.
        raise StoreReadFailed(DAMAGED)
    return _Head(state, newest.timestamp)


class ReadBack:
    """Verifies a batch of ``count`` own messages from their bytes, in the writer thread.

    That costs twice as much as creating them. In a large batch the worker process verifies pieces
    while the writer signs, and the writer verifies the rest.
    """

    def __init__(
        self,
        feed_format: FeedFormat,
        threads: SignatureThreads,
        chainer: Chainer | None,
        count: int,
    ) -> None:
        self._format = feed_format
        self._threads = threads
        self._chainer = chainer if count >= LARGE_MESSAGES else None
        self._left: list[Message] = []
        self._asked: list[tuple[list[Message], Future[Chained]]] = []
        if self._chainer is not None:
            self._chainer.start()

    def add(self, message: Message) -> None:
        """Queue a message for verification."""
        self._left.append(message)
        if len(self._left) % PIECE_MESSAGES == 0:
            self._hand_over()

    def holds(self) -> bool:
        """Verify the rest; return whether every message is valid and parses back unchanged."""
        while self._asked and self._left:
            piece = self._left[-PIECE_MESSAGES:]
            del self._left[-PIECE_MESSAGES:]
            self._hand_over()
            if verify_texts([message.data for message in piece], self._format).found() != piece:
                return False
        answers = (answer.result().found() == piece for piece, answer in self._asked)
        return self._hold_in_threads() and all(answers)

    def _hand_over(self) -> None:
        while self._chainer and (piece := self._left[-PIECE_MESSAGES:]):
            answer = self._chainer.verify([message.data for message in piece])
            if answer is None:
                return
            self._asked.append((piece, answer))
            del self._left[-PIECE_MESSAGES:]

    def _hold_in_threads(self) -> bool:
        """Verify the messages that the worker process did not get; return whether all are valid."""
        signatures = self._threads.begin()
        for index, message in enumerate(self._left):
            chained = self._format.chain_text(message.data)
            if not isinstance(chained, Rejected):
                signatures.add(index, self._format, chained)
        return signatures.finish() == dict(enumerate(self._left))
