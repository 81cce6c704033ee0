"""The auditor: verifies deferred signatures when the store is otherwise idle.

One thread walks the unaudited ranges, feed by feed and in order, and hands jobs of a few hundred
messages to a pool, whose threads read them. libsodium releases the GIL, so an idle peer uses all
cores. While many messages arrive, the audit runs only one job every ``WAIT_S_MAX``; while views are
folded, one job at a time.

The writer records the progress, so the audit resumes after a restart. An invalid signature
truncates its feed, and the rest is requested from peers again. Contacts and text beyond ASCII are
skipped, because they were verified on receipt (``ingest.decision``).
"""

import threading
import time
from collections import deque
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import Future, ThreadPoolExecutor
from itertools import chain

import apsw
import msgspec

from lichen.feed.content import was_checked_on_receipt
from lichen.feed.formats import FeedFormat
from lichen.feed.message import FeedId
from lichen.store.errors import StoreClosed, StoreError
from lichen.store.local import Local, LogEnd
from lichen.store.log import Log, LogWriter
from lichen.store.verification.signatures import cores
from lichen.store.views.coordinator import FoldCoordinator
from lichen.store.writer import resolve

JOB_MESSAGES = 256
"""Messages that one thread verifies without a break: about 20 ms."""
JOB_BYTES = 1024 * 1024
"""Bytes of a feed read at once, which bounds the memory of a job with long messages."""
MARK_MESSAGES = 4_096
"""Verified messages after which progress is recorded; a crash repeats at most these."""
WORKERS_MAX = 8
"""Threads at most; beyond that, reading is the bottleneck."""
AHEAD_MAX = 2
"""Jobs queued beyond one for each thread, so that no thread waits for its next."""
CALM_S = 0.1
"""Time without incoming messages before the audit resumes.

Between two batches of a sync it would only delay the second.
"""
CALM_MESSAGES = 100
"""So many messages at once count as a batch of a sync.

Fewer delay the audit in proportion, since a well-connected peer receives some all the time.
"""
LOOK_S = 0.01
"""How often to poll whether an ingest is still running; its end reports the count."""
WAIT_S_MAX = 2.0
"""How long incoming messages can postpone the audit before it runs one job."""
RETRY_S = 5.0
"""How long to wait after a read or write error."""


class FeedsAudited(msgspec.Struct, frozen=True):
    """Feeds, each with the sequence up to which all its signatures are verified."""

    feeds: tuple[tuple[FeedId, int], ...]


class ForgeryFound(msgspec.Struct, frozen=True):
    """An invalid signature was found, and ``feed`` was truncated before ``sequence``.

    ``source`` is the peer that sent it, if known.
    """

    feed: FeedId
    sequence: int
    source: FeedId | None


AuditNews = FeedsAudited | ForgeryFound


class Piece(msgspec.Struct, frozen=True):
    """A range of one feed; ``cuts`` is the log's truncation count when it was read."""

    feed: FeedId
    first: int
    last: int
    source: FeedId | None
    cuts: int


class AuditRegister:
    """Records the audit's results; ``submit`` runs each write in the writer thread.

    An invalid signature truncates its feed. Power may fail between any two steps, so each is
    flushed, in this order: the log is flushed; the views drop the messages (by ``unfold``, or else
    by a rebuild); local.db records the sender and invalidates the saved clocks, as after any loss;
    the messages leave the log. The next audit finds whatever was left undone.

    A truncation writes each page that it frees to a write-ahead log. If the disk has no space for
    that, ``free_space`` empties those logs, and the feed is shortened from its end in several
    truncations. Each leaves a valid feed, so the space for one message is enough.
    """

    def __init__(
        self,
        log: Log,
        writer: LogWriter,
        engine: FoldCoordinator,
        local: Local,
        submit: Callable[[Callable[[], None]], Future[None]],
        on_audit: Callable[[AuditNews], None],
        is_ingesting: Callable[[], bool],
        *,
        free_space: Callable[[], None],
    ) -> None:
        self._free_space = free_space
        self._log = log
        self._writer = writer
        self._engine = engine
        self._local = local
        self._submit = submit
        self._on_audit = on_audit
        self.is_ingesting = is_ingesting

    def mark_audited(self, pieces: list[Piece]) -> Future[None]:
        """Record that all signatures of these pieces are valid."""
        return self._submit(lambda: self._mark(pieces))

    def cut(self, piece: Piece, sequence: int) -> Future[None]:
        """Truncate a feed before a message with an invalid signature."""
        return self._submit(lambda: self._cut(piece, sequence))

    def delete(self, feed: FeedId, sequence: int) -> Future[None]:
        """Truncate a feed before ``sequence`` at the owner's request, without blaming a peer."""
        return self._submit(lambda: self._delete(feed, sequence, None))

    def is_folding(self) -> bool:
        """Return whether views are catching up with the log."""
        return self._engine.is_behind()

    def _mark(self, pieces: list[Piece]) -> None:
        # Pieces read before a truncation may not match the log any more.
        current = [piece for piece in pieces if piece.cuts == self._log.cuts]
        if not current:
            return
        self._writer.mark_audited([(piece.feed, piece.first, piece.last) for piece in current])
        feeds = dict.fromkeys(piece.feed for piece in current)
        self._on_audit(FeedsAudited(tuple((feed, self._log.audited(feed)) for feed in feeds)))

    def _cut(self, piece: Piece, sequence: int) -> None:
        if piece.cuts != self._log.cuts:
            return
        self._delete(piece.feed, sequence, piece.source)
        self._on_audit(ForgeryFound(piece.feed, sequence, piece.source))

    def _delete(self, feed: FeedId, sequence: int, source: FeedId | None) -> None:
        step_messages = self._log.received(feed) - sequence + 1
        has_freed_space = False
        while (last := self._log.received(feed)) >= max(sequence, 1):
            try:
                self._truncate(feed, max(sequence, last - step_messages + 1), source)
            except apsw.FullError:
                # Also before giving up, or the failed attempt would keep all space that it took.
                self._free_space()
                if has_freed_space:
                    if step_messages == 1:
                        raise
                    step_messages //= 2
                has_freed_space = True
            else:
                has_freed_space = False

    def _truncate(self, feed: FeedId, sequence: int, source: FeedId | None) -> None:
        # The views and local.db will refer to messages by number. If a power cut could still lose
        # those messages, others would get their numbers.
        self._writer.flush()
        self._engine.forget(self._writer.numbers_from(feed, sequence))
        newest = self._writer.newest_but(feed, sequence)
        self._local.note_cut(
            LogEnd(0, "") if newest is None else LogEnd(*newest),
            () if source is None else (source,),
        )
        self._writer.cut(feed, sequence)


class _Checked(msgspec.Struct, frozen=True):
    """The result of a job: the valid pieces, and the first invalid message."""

    good: list[Piece]
    failed: tuple[Piece, int] | None


class Auditor:
    """The audit of one log. ``grew`` and ``when_audited`` may be called from any thread."""

    def __init__(
        self,
        log: Log,
        formats: Mapping[str, FeedFormat],
        register: AuditRegister,
        workers: int | None = None,
    ) -> None:
        self._log = log
        self._formats = formats
        self._register = register
        self._workers = min(WORKERS_MAX, cores()) if workers is None else workers
        self._pool = ThreadPoolExecutor(self._workers, thread_name_prefix="audit")
        self._changed = threading.Condition()
        self._is_closing = False
        self._is_idle = False
        self._is_calm = True
        self._calm_at = time.monotonic() + CALM_S
        self._turn_at = self._calm_at
        self._doubted: dict[FeedId, None] = {}
        self._waiters: list[Future[None]] = []
        self._good: list[Piece] = []
        self._thread = threading.Thread(target=self._run, name="auditor", daemon=True)

    def start(self) -> None:
        """Start, including the work that an earlier run left."""
        self._thread.start()

    def close(self) -> None:
        """Record the progress and stop the threads; waiters get ``StoreClosed``."""
        with self._changed:
            self._is_closing = True
            self._changed.notify()
        if self._thread.is_alive():
            self._thread.join()
        self._pool.shutdown(cancel_futures=True)
        waiters, self._waiters = self._waiters, []
        _answer(waiters, StoreClosed())

    def grew(self, count: int, doubted: list[tuple[FeedId, int]]) -> None:
        """Note how many messages were stored, and which feeds hold a suspect one."""
        calm_s = CALM_S * min(count, CALM_MESSAGES) / CALM_MESSAGES
        with self._changed:
            self._calm_at = max(self._calm_at, time.monotonic() + calm_s)
            self._doubted.update((feed, None) for feed, _ in doubted)
            if doubted or (self._is_idle and self._log.unaudited_count()):
                self._changed.notify()

    def when_audited(self) -> Future[None]:
        """Return a future that resolves once all signatures now in the log are verified."""
        waiter: Future[None] = Future()
        with self._changed:
            if self._is_closing:
                raise StoreClosed
            self._waiters.append(waiter)
            self._changed.notify()
        return waiter

    # In the auditor's thread

    def _run(self) -> None:
        while self._await_work():
            with self._changed:
                waiters, self._waiters = self._waiters, []
            try:
                is_whole = self._round(is_urgent=bool(waiters))
            except StoreError as error:
                _answer(waiters, error)
                self._pause()
                continue
            if is_whole:
                _answer(waiters)
            else:
                with self._changed:
                    self._waiters += waiters

    def _await_work(self) -> bool:
        """Wait for work; return False if the store is closing."""
        with self._changed:
            while not self._is_closing:
                if self._waiters or self._log.unaudited_count():
                    return True
                self._doubted.clear()
                self._is_idle = True
                self._changed.wait()
                self._is_idle = False
        return False

    def _pause(self) -> None:
        with self._changed:
            self._changed.wait_for(lambda: self._is_closing, RETRY_S)

    def _round(self, *, is_urgent: bool) -> bool:
        """Audit everything that is pending; return False if that did not complete."""
        cuts = self._log.cuts
        under_way: deque[Future[_Checked]] = deque()
        try:
            for job in self._jobs():
                if not self._await_turn(is_urgent=is_urgent):
                    return False
                for next_job in (*self._doubted_jobs(), job):
                    under_way.append(self._pool.submit(self._check, next_job))
                    while len(under_way) >= self._depth():
                        self._settle(under_way.popleft().result())
            while under_way:
                self._settle(under_way.popleft().result())
        finally:
            for future in under_way:
                future.cancel()
            self._write()
        return cuts == self._log.cuts

    def _depth(self) -> int:
        is_slow = self._register.is_folding() or not self._is_calm
        return 1 if is_slow else self._workers + AHEAD_MAX

    def _await_turn(self, *, is_urgent: bool) -> bool:
        """Wait while messages arrive; return False if the store is closing."""
        with self._changed:
            while not self._is_closing:
                now = time.monotonic()
                if self._register.is_ingesting():
                    self._calm_at = max(self._calm_at, now + LOOK_S)
                at = min(self._calm_at, self._turn_at + WAIT_S_MAX)
                self._is_calm = is_urgent or bool(self._waiters) or self._calm_at <= now
                if self._is_calm or self._doubted or at <= now:
                    self._turn_at = now
                    return True
                self._changed.wait(at - now)
        return False

    def _jobs(self) -> Iterator[list[Piece]]:
        """Yield the pending work as jobs, each feed in order."""
        job: list[Piece] = []
        size = 0
        for piece in chain.from_iterable(map(self._pieces_of, self._log.unaudited_feeds())):
            job.append(piece)
            size += piece.last - piece.first + 1
            if size >= JOB_MESSAGES:
                yield job
                job = []
                size = 0
        if job:
            yield job

    def _doubted_jobs(self) -> list[list[Piece]]:
        """Return jobs for the suspect feeds, and clear the list of those feeds."""
        with self._changed:
            doubted, self._doubted = self._doubted, {}
        return [[piece] for feed in doubted for piece in self._pieces_of(feed)]

    def _pieces_of(self, feed: FeedId) -> Iterator[Piece]:
        cuts = self._log.cuts
        for stretch in self._log.unaudited(feed):
            for first in range(stretch.first, stretch.last + 1, JOB_MESSAGES):
                last = min(stretch.last, first + JOB_MESSAGES - 1)
                yield Piece(feed, first, last, stretch.source, cuts)

    def _settle(self, checked: _Checked) -> None:
        self._good += checked.good
        size = sum(piece.last - piece.first + 1 for piece in self._good)
        if checked.failed is not None or size >= MARK_MESSAGES or not self._is_calm:
            self._write()
        if checked.failed is not None:
            # Jobs issued before this truncation are stale, and the writer ignores their results.
            self._register.cut(*checked.failed).result()

    def _write(self) -> None:
        good, self._good = self._good, []
        if good:
            self._register.mark_audited(good).result()

    # In the pool's threads

    def _check(self, job: list[Piece]) -> _Checked:
        good: list[Piece] = []
        for piece in job:
            bad = self._first_bad(piece)
            if bad is None:
                good.append(piece)
                continue
            if piece.first < bad:
                good.append(msgspec.structs.replace(piece, last=bad - 1))
            return _Checked(good, (piece, bad))
        return _Checked(good, None)

    def _first_bad(self, piece: Piece) -> int | None:
        feed_format = self._formats[self._log.format_of(piece.feed)]
        sequence = piece.first
        while sequence <= piece.last:
            texts = self._log.run_texts(piece.feed, sequence, piece.last, JOB_BYTES)
            if not texts:
                break  # truncated meanwhile
            for _, data in texts:
                if not (was_checked_on_receipt(data) or feed_format.is_signed(piece.feed, data)):
                    return sequence
                sequence += 1
        return None


def _answer(waiters: list[Future[None]], error: Exception | None = None) -> None:
    for waiter in waiters:
        resolve(waiter, error)
