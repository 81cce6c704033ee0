"""The fold engine of one file: folds the log into its views in slices, in the writer thread.

Rows and progress are committed together, so a crash loses only that transaction. It spans several
slices: each is short, so that other writes wait little, and pages touched by many slices are
written once. Where another thread or process supplies the rows, it works a few slices ahead.
Progress without rows is kept in memory for a while, since folding it again costs less than a write.

A view is rebuilt if its version changed, its file is damaged, or its progress disagrees with the
log (after a power cut or a replacement). A message that makes a fold fail is set aside with the
error's class, and folding continues. The traceback is reported without the error's text, which may
quote a private message.
"""

import time
from collections import deque
from collections.abc import Callable, Collection, Iterator, Sequence
from concurrent.futures import Future
from contextlib import contextmanager, nullcontext, suppress
from pathlib import Path
from typing import cast

import apsw
import msgspec

from lichen.feed.boxes.hidden import traceback_of
from lichen.feed.intervals import Interval, count, first_gap
from lichen.feed.message import FeedId
from lichen.feed.refs import msg_key_bytes
from lichen.feed.revisions import REVISES
from lichen.store.errors import StoreError, reason_of
from lichen.store.log import Log
from lichen.store.log.times import wall_clock_ms
from lichen.store.maintenance.trouble import Trouble
from lichen.store.schema import (
    SMALL_CHECKPOINT_BYTES,
    allocate_pages,
    bound_write_ahead_log,
    durable,
    immediate,
    make_small,
    open_for_writing,
)
from lichen.store.verification.process import WorkerProcess
from lichen.store.views.cursors import Cursor, Keys, ViewProgress
from lichen.store.views.deferral import defer, goes_last, view_finder
from lichen.store.views.gate import Correction, Gate, admitted, correction_for, is_unfiltered
from lichen.store.views.order import Order, Slice, Wanted, near_feeds
from lichen.store.views.preparation import Prepared, prepare
from lichen.store.views.rows import (
    FoldRow,
    PreparingView,
    Source,
    UnfoldingView,
    View,
    decode_rows,
    log_rows,
    rows_for,
    types_of,
)
from lichen.store.views.tables import (
    VIEWS_SCHEMA,
    Opener,
    ViewReaders,
    create_tables,
    drop_tables,
    make_view,
    savepoint,
)
from lichen.store.writer import resolve

COMMIT_ROWS = 20_000
"""Messages folded in one transaction at most: some 0.5 s of work that a crash would cost."""
COMMIT_S = 1.0
"""How long folded rows may stay uncommitted, and so invisible to readers."""
COMMIT_FILE_BYTES = 16 * 1024 * 1024
COMMIT_FACTOR_MAX = 6
"""The largest factor by which a transaction grows in a file beyond ``COMMIT_FILE_BYTES``.

The factor is the size of the file's used pages divided by ``COMMIT_FILE_BYTES``. It multiplies
``COMMIT_ROWS``, and its square multiplies ``COMMIT_S``.

Keys are hashes, so a commit of a few thousand messages writes nearly every page of their tables. If
the time ended such a transaction, a slower computer would write more.
"""
UNRECORDED_MAX = 1_000
"""Messages without rows that a crash may cause to be folded again."""
CACHE_KIB = 32_768
"""Page cache while folding, which touches pages everywhere; released afterwards."""
AHEAD_SLICES = 6
"""Slices requested at once from a source that answers later, so that it never waits.

While the worker process owes all of them, the writer prepares another slice itself.
"""
SMALL_AHEAD_SLICES = 2
"""Replaces ``AHEAD_SLICES`` in a small store."""
TURN_COMMIT_FACTOR = 2.0
"""The least factor (see ``COMMIT_FACTOR_MAX``) while a small store takes turns at its backlog.

It makes one transaction of a turn.
"""
WORKER_ROWS_MIN = 5_000
"""The backlog from which the worker process pays for its start."""
_FOLD_ERRORS = (
    apsw.SQLError,
    apsw.ConstraintError,
    apsw.MismatchError,
    apsw.TooBigError,
    apsw.RangeError,
    apsw.BindingsError,
)
RETRY_S = 5.0
"""How long to wait after a slice could not be read or written."""
_FORGET_ERRORS = "DELETE FROM view_faults WHERE view = ? AND received_no BETWEEN ? AND ?"
Note = Callable[[apsw.Connection], None]
"""Records why messages are folded again, in the transaction that invalidates them."""


class SetAside(msgspec.Struct, frozen=True):
    """How many messages a view lacks because its fold failed, and the class of one error."""

    view: str
    count: int
    fault: str


class _Asked(msgspec.Struct, frozen=True):
    """A slice and the future of its rows; ``is_delayed`` if they did not come at once."""

    chosen: Slice
    answer: Future[list[FoldRow]] | Future[Prepared]
    is_delayed: bool


class _FoldError(Exception):
    """A fold failed outside a savepoint, so the whole transaction must be rolled back."""


class FoldEngine:
    """Owns one file of views. Only the methods that report on them are thread-safe.

    ``own`` returns the owner; ``near`` returns the nearby feeds if another file has the contacts.
    ``source`` supplies the rows, unless ``worker`` prepares them from the log. ``on_rows`` is
    called from any thread when delayed rows arrive, and ``on_written`` from the writer thread after
    a commit. Any thread may set ``damage``, which the writer then handles. ``rests_until`` is when
    to retry after a read or write error, and ``trouble`` says why writes fail.
    """

    def __init__(
        self,
        path: Path,
        log: Log,
        views: Sequence[View],
        on_notice: Callable[[str], None],
        own: Callable[[], FeedId | None] = lambda: None,
        on_error: Callable[[StoreError], None] | None = None,
        *,
        near: Callable[[], list[list[FeedId]]] | None = None,
        source: Source = log_rows,
        worker: WorkerProcess | None = None,
        on_rows: Callable[[object], None] | None = None,
        on_written: Callable[[], None] | None = None,
        readers: ViewReaders | None = None,
    ) -> None:
        self._log = log
        self._on_notice = on_notice
        self._on_error = on_error
        self._own = own
        self._source = source
        self._worker = worker
        self._on_rows = on_rows
        self._on_written = on_written
        self._cursors = {view.name: Cursor(view) for view in views}
        assert len(self._cursors) == len(views), "two views share a name"
        cursors = tuple(self._cursors.values())
        # Checking a protocol is slow, so most views are ruled out first.
        judging = (view for view in views if hasattr(view, "judge"))
        self._gate = next((view for view in judging if isinstance(view, Gate)), None)
        self._order = Order(cursors, log, near or self.near_feeds)
        self._asked: deque[_Asked] = deque()
        self._reported_places: set[tuple[str, ...]] = set()
        self._is_careful = False
        self._unwritten = 0
        self._commit_at = 0.0
        self._rows_before = 0
        self._factor = 1.0
        self._is_cache_full = False
        self.rests_until = 0.0
        self.watched_at = float("-inf")
        """When a person last waited for the backlog. Any thread may set it."""
        self.trouble: Trouble | None = None
        self.damage = ""
        self._takes_turns = False
        is_small = self._is_small = log._readers.is_small
        self._opener = Opener(
            path, _connect_small if is_small else _connect, log, cursors, on_notice
        )
        self._db = self._opener.open()
        self.deferrable = {cursor.view.name: cursor for cursor in cursors if cursor.is_deferrable}
        self.deferrable_in = view_finder(self._db, self.deferrable)
        self.last_names = frozenset(cursor.view.name for cursor in cursors if cursor.is_last)
        self.main_names = frozenset(self._cursors) - self.last_names
        """The views that any page may need: not those that go last, and no late ones."""
        self.readers = readers or ViewReaders(path, is_small=is_small)

    @property
    def names(self) -> Collection[str]:
        """The names of the views. From any thread."""
        return self._cursors.keys()

    def add(self, view: View) -> None:
        """Add a late view, resuming where an earlier run left it."""
        while view.name not in self._cursors:  # again if the file was damaged
            with self._recreating_if_damaged():
                self._write()
                cursor = self._opener.add(self._db, view)
                self._order.add(cursor)
                self._cursors = {**self._cursors, view.name: cursor}  # other threads read the old

    def shows(self, wanted: Wanted) -> bool:
        """Return whether readers can see what is awaited, as far as this file is concerned."""
        return not self.damage and self._has(wanted, lambda cursor: cursor.folded)

    def progress(self) -> list[ViewProgress]:
        """Return the progress of each view."""
        total = self._log.last_no
        cursors = self._cursors.values()
        if self.damage:
            return [
                ViewProgress(cursor.view.name, 0, total, title=cursor.title) for cursor in cursors
            ]
        return [cursor.progress(total) for cursor in cursors]

    def is_behind(self, by: int = 0) -> bool:
        """Return whether a view lacks more than ``by`` messages, apart from those that go last."""
        last_no = self._log.last_no
        whole = ((1, last_no),)
        lacking = (cursor for cursor in self._cursors.values() if cursor.folded != whole)
        return any(not cursor.is_last and cursor.available < last_no - by for cursor in lacking)

    def stop_deferring(self) -> None:
        """Count the deferred messages as missing, so that no reader waits. From any thread."""
        for cursor in self.deferrable.values():
            cursor.deferred = None

    def set_aside(self) -> list[SetAside]:
        """Return the views whose fold failed on some messages. From any thread."""
        sql = "SELECT view, count(*), min(fault) FROM view_faults GROUP BY view"
        with self.readers.lend() as db:
            return [SetAside(*row) for row in db.execute(sql) if row[0] in self._cursors]

    def changes(self, name: str | None = None) -> int:
        """Return a number that grows whenever the rows of a view, or of any, may have changed."""
        if name is None:
            return sum(cursor.changes for cursor in self._cursors.values())
        return self._cursors[name].changes

    def rewinds(self, name: str) -> int:
        """Return a number that grows whenever a view is to fold older messages again."""
        return self._cursors[name].rewinds

    def folded(self, name: str) -> tuple[Interval, ...]:
        """Return which parts of the log readers see in a view."""
        return self._cursors[name].folded

    def near_feeds(self) -> list[list[FeedId]]:
        """Return who is near the owner by the contacts in this file, as far as they are folded."""
        own = self._own()
        return [] if own is None or "contacts" not in self._cursors else near_feeds(self._db, own)

    def fold_slice(
        self, waiting: Sequence[Wanted], *, is_held: bool, is_busy: bool = False
    ) -> float | None:
        """Fold one slice; return the seconds until the next, None if there is nothing to do.

        With ``is_held``, only awaited intervals are folded. ``is_busy`` says that there is work for
        which the views that go last have to wait.
        """
        if not self._is_small:
            return self._fold_slice(waiting, is_held=is_held, is_busy=is_busy)
        from lichen.store.views import backlog_turns as turns  # noqa: PLC0415 (only hosts)

        if not is_held and not self._takes_turns:
            cursors = (
                cursor for cursor in self._cursors.values() if not (is_busy and cursor.is_last)
            )
            needed = self._log.last_no - turns.BACKLOG_MIN
            self._takes_turns = any(cursor.available < needed for cursor in cursors)
        now = time.monotonic()
        is_watched = now < self.watched_at + turns.WATCHED_S
        if self._takes_turns and not turns.TURNS.take(self, now, is_watched=is_watched):
            short = [wanted for wanted in waiting if wanted.is_short]
            pause_s = self._fold_slice(short, is_held=True, is_busy=is_busy)
            return turns.POLL_S if pause_s is None else pause_s
        pause_s = self._fold_slice(waiting, is_held=is_held, is_busy=is_busy)
        if self._takes_turns and pause_s != 0 and not self._asked:
            self._takes_turns = False
            turns.TURNS.leave(self)
        return pause_s

    def _fold_slice(
        self, waiting: Sequence[Wanted], *, is_held: bool, is_busy: bool
    ) -> float | None:
        rest_s = self.rests_until - time.monotonic()
        if rest_s > 0:
            return rest_s
        try:
            with self._recreating_if_damaged():
                if self.damage:
                    self._recreate(self.damage)
                self._ask_ahead(waiting, () if is_held else self._due(waiting, is_busy=is_busy))
                is_done = not self._asked
                is_folded = self._fold_asked()
                if is_done or self._is_writing_due(waiting):
                    self._write(is_lazy=True)
                if is_done and self._is_cache_full:
                    self._db.release_memory()
                    self._is_cache_full = False
                if is_folded:
                    return 0.0
                until_commit_s = self._commit_at - time.monotonic()
                return max(0.0, until_commit_s) if self._db.in_transaction else None
        except _FoldError:
            # Use savepoints from now on, so that a failing message costs only one rollback.
            self._roll_back()
            self._is_careful = True
        except (apsw.Error, OSError, MemoryError) as error:
            self.trouble = self.trouble or Trouble(reason_of(error), wall_clock_ms())
            return self._rest(f"{reason_of(error)}.")
        except StoreError as error:
            # The log cannot be read: fail the waiters, or they might wait forever.
            if self._on_error is not None:
                self._on_error(error)
            for wanted in waiting:
                if not self.shows(wanted):
                    resolve(wanted.future, error)
            return self._rest(str(error))
        return 0.0

    def end_transaction(self) -> None:
        """Commit what was folded. What the disk refuses is dropped, and folded again later."""
        self._drop_asked()
        with suppress(apsw.FullError), self._recreating_if_damaged():
            self._write()

    def rebuild(self, names: Collection[str]) -> None:
        """Empty those of these views that are in this file, so that they are rebuilt."""
        self._drop_asked()
        with self._recreating_if_damaged():
            self._write()
            with immediate(self._db):
                self._opener.drop_unused(self._db)
            for name, cursor in self._cursors.items():
                if name in names:
                    make_view(self._db, cursor)

    def fold_again(self, *intervals: Interval, note: Note | None = None) -> None:
        """Fold intervals again, because their rows in the log or the source will change.

        Flush the log first. The old rows stay while no cursor names their messages, so the next
        start would not notice that a power cut has taken these from the log.
        """
        self._drop_asked()
        try:
            with self._recreating_if_damaged():
                self._write()
                ends = [end for first, last in intervals for end in (first - 1, last + 1)]
                keys = self._keys_at(ends)
                with immediate(self._db):
                    self._opener.drop_unused(self._db)
                    for cursor in self._cursors.values():
                        for interval in intervals:
                            cursor.invalidate(interval, keys, self._log.last_no)
                            self._db.execute(_FORGET_ERRORS, (cursor.view.name, *interval))
                        cursor.write(self._db)
                    if note is not None:
                        note(self._db)
                for cursor in self._cursors.values():
                    cursor.written(self._log.last_no)
                    cursor.rewinds += not intervals  # readers must notice the note in any case
        except apsw.Error:
            self._roll_back()
            raise

    def forget(self, numbers: Sequence[int]) -> None:
        """Remove messages from the views, durably, before they are deleted from the log.

        Their numbers count as folded, since they are never reused.
        """
        self._drop_asked()
        with self._recreating_if_damaged():
            self._write()
            # Messages invalidated before a crash may have rows, though they count as missing.
            cursors = self._cursors.values()
            gone = [c for c in cursors if isinstance(c.view, UnfoldingView) or c.holds_any(numbers)]
            with durable(self._db):
                self._opener.drop_unused(self._db)
                for cursor in gone:
                    if isinstance(cursor.view, UnfoldingView):
                        cursor.view.unfold(self._db, numbers)
                        cursor.forget(self._db, numbers)
                    else:
                        drop_tables(self._db, cursor.view.name)
                        create_tables(self._db, cursor.view)
            for cursor in gone:
                if not isinstance(cursor.view, UnfoldingView):
                    cursor.restart()

    def close(self) -> None:
        """Close the file."""
        if self._takes_turns:
            from lichen.store.views.backlog_turns import TURNS  # noqa: PLC0415 (only hosts)

            TURNS.leave(self)
        self._drop_asked()
        try:
            is_idle = not self.damage and not self._db.in_transaction
            if is_idle and any(cursor.unrecorded for cursor in self._cursors.values()):
                self._begin()
            self._write()
        except apsw.Error as error:
            self._on_notice(f"Views cannot be brought up to date: {reason_of(error)}.")
        self.readers.close()
        self._db.close(True)

    @contextmanager
    def _recreating_if_damaged(self) -> Iterator[None]:
        try:
            yield
        except (apsw.CorruptError, apsw.NotADBError) as error:
            self._recreate(reason_of(error))

    def _recreate(self, reason: str) -> None:
        """Recreate the file during a run. If this fails, it is retried."""
        self.damage = reason
        self._drop_asked()
        self._db.close(True)
        self._unwritten = 0
        with self.readers.replacing():
            self._db = self._opener.recreate(f"The views are damaged: {reason}.")
        self.damage = ""

    def _rest(self, reason: str) -> float:
        """Roll back, report why, and pause before the next attempt."""
        self._roll_back()
        self.stop_deferring()
        self._on_notice(f"Views cannot be brought up to date: {reason}")
        self.rests_until = time.monotonic() + RETRY_S
        return RETRY_S

    def _due(self, waiting: Sequence[Wanted], *, is_busy: bool) -> list[Cursor]:
        """Return the views that are folded even where nobody waits for them."""
        last_no = self._log.last_no
        now = time.monotonic()
        return [
            cursor
            for cursor in self._cursors.values()
            if self.trouble or not defer(cursor, last_no, waiting, now)
            if not (is_busy and goes_last(cursor, last_no, waiting))
        ]

    def _ask_ahead(self, waiting: Sequence[Wanted], due: Sequence[Cursor]) -> None:
        requests = self._asked
        if urgent := self._order.urgent(waiting, due):
            requests.appendleft(self._ask(urgent, may_use_worker=False))
        ahead = SMALL_AHEAD_SLICES if self._is_small else AHEAD_SLICES
        while not requests or (requests[-1].is_delayed and len(requests) < ahead):
            chosen = self._order.next(waiting, due)
            if chosen is None:
                return
            backlog = self._log.last_no - count(chosen.cursors[0].planned)
            requests.append(self._ask(chosen, may_use_worker=backlog >= WORKER_ROWS_MIN))
        is_worker_behind = self._worker is not None and not requests[0].answer.done()
        if is_worker_behind and (chosen := self._order.next(waiting, due)):
            requests.appendleft(self._ask(chosen, may_use_worker=False))

    def _ask(self, chosen: Slice, *, may_use_worker: bool) -> _Asked:
        views = [cursor.view for cursor in chosen.cursors]
        answer: Future[list[FoldRow]] | Future[Prepared] | None = None
        if self._worker is not None and may_use_worker and not self._is_careful:
            answer = prepare(self._worker, self._log, chosen.interval, views)
        if answer is None:
            answer = self._ask_source(chosen.interval, types_of(views))
        for cursor in chosen.cursors:
            cursor.plan(chosen.interval)
        is_delayed = not answer.done()
        if self._on_rows is not None and is_delayed:
            answer.add_done_callback(self._on_rows)
        return _Asked(chosen, answer, is_delayed)

    def _ask_source(
        self, interval: Interval, wanted: Collection[str] | None
    ) -> Future[list[FoldRow]]:
        """Request the rows of an interval with the ``wanted`` types; None stands for all types.

        A gate needs every message that it has not judged, so the source then gets no types. Instead
        it may skip the messages that the gate knows to have other types.
        """
        types = None if wanted is None else sorted(wanted)
        if self._gate is None or types is None:
            return self._source(self._log, interval, types, ())
        first, last = interval
        gap = first_gap(self._cursors[self._gate.name].reached, last, first)
        judged = interval if gap is None else (first, gap[0] - 1)
        skipped = self._gate.of_other_types(self._db, judged, types)
        return self._source(self._log, interval, None, skipped)

    def _drop_asked(self) -> None:
        """Cancel the pending requests for rows, which would be stale."""
        while self._asked:
            self._asked.pop().answer.cancel()
        for cursor in self._cursors.values():
            cursor.planned = cursor.reached

    def _fold_asked(self) -> bool:
        """Fold the oldest requested rows; return False if none were requested or have arrived."""
        if not self._asked or not self._asked[0].answer.done():
            return False
        request = self._asked.popleft()
        chosen = request.chosen
        answer = request.answer.result()
        if isinstance(answer, Prepared):
            size = answer.count
            prepared = answer.rows
            rows = decode_rows(self._log, self._log.at_numbers(answer.left))
        else:
            size = len(answer)
            prepared = {}
            rows = answer
        keys = self._keys_at(chosen.interval)
        if not self._db.in_transaction:
            self._begin()
        if self._gate is not None and not self._pass_gate(self._gate, rows, chosen.interval, keys):
            return True
        hidden = {} if self._gate is None else self._gate.hidden(self._db, rows)
        for cursor in chosen.cursors:
            view = cursor.view
            if view is self._gate:
                continue
            view_rows = rows_for(view, admitted(view, rows, hidden) if hidden else rows)
            if view.name in prepared:
                self._write_prepared(cast("PreparingView", view), prepared[view.name])
                view_rows = [row for row in view_rows if row.type in REVISES]
            self._fold_view(view, view_rows)
            cursor.reach(chosen.interval, keys, has_rows=bool(view_rows) or view.name in prepared)
            cursor.sample(self._log.last_no)
        self._unwritten += max(size, 1)
        return True

    def _pass_gate(
        self, gate: Gate, rows: Sequence[FoldRow], interval: Interval, keys: Keys
    ) -> bool:
        """Fold a slice into the gate; return False if the other views must request it again."""
        own = self._cursors[gate.name]
        written = self._db.total_changes()
        changes = gate.judge(self._db, rows)
        has_rows = self._db.total_changes() != written
        cursors = self._cursors.values()
        # Other views are ahead of the gate only if it was added or rebuilt later.
        is_late = has_rows and any(_has_reached(cursor, interval) for cursor in cursors)
        own.plan(interval)
        own.reach(interval, keys, has_rows=has_rows)
        candidates = (correction_for(cursor, changes) for cursor in cursors) if changes else ()
        corrections = [correction for correction in candidates if correction is not None]
        if corrections or not all(change.is_new for change in changes):
            self._correct(corrections)
            return False
        if is_late:
            self._show_visibilities()
            self._begin()
        return True

    def _show_visibilities(self) -> None:
        """Commit, and have readers drop what they derived from earlier visibilities."""
        self._write()
        for cursor in self._cursors.values():
            cursor.rewinds += is_unfiltered(cursor.view)

    def _correct(self, corrections: Sequence[Correction]) -> None:
        """Apply changes of visibility to the views, and commit."""
        self._drop_asked()
        self._opener.drop_unused(self._db)
        for correction in corrections:
            self._apply(correction)
        self._show_visibilities()
        for correction in corrections:
            correction.cursor.changes += 1
            if correction.is_rebuild:
                correction.cursor.restart()

    def _apply(self, correction: Correction) -> None:
        cursor = correction.cursor
        view = correction.cursor.view
        last_no = self._log.last_no
        if correction.is_rebuild:
            cursor.invalidate((1, last_no), {}, last_no)
            drop_tables(self._db, view.name)
            create_tables(self._db, view)
            return
        if correction.dropped and isinstance(view, UnfoldingView):
            view.unfold(self._db, correction.dropped)
        for first, last in correction.again:
            cursor.invalidate((first, last), self._keys_at([first - 1, last + 1]), last_no)

    def _begin(self) -> None:
        self._db.execute("BEGIN IMMEDIATE")
        self._rows_before = self._db.total_changes()
        pages = self._db.pragma("page_count") - self._db.pragma("freelist_count")
        factor = pages * self._db.pragma("page_size") / COMMIT_FILE_BYTES
        self._factor = min(
            max(factor, TURN_COMMIT_FACTOR if self._takes_turns else 1.0), COMMIT_FACTOR_MAX
        )
        self._commit_at = time.monotonic() + COMMIT_S * self._factor**2

    def _write_prepared(self, view: PreparingView, prepared: object) -> None:
        try:
            view.write_rows(self._db, prepared)
        except Exception as error:
            if _is_disk_error(error):
                raise
            raise _FoldError from error

    def _has(self, wanted: Wanted, held: Callable[[Cursor], tuple[Interval, ...]]) -> bool:
        (first, last) = wanted.interval
        cursors = self._cursors
        return all(
            first_gap(held(cursors[name]), last, first) is None
            for name in wanted.names
            if name in cursors
        )

    def _is_writing_due(self, waiting: Sequence[Wanted]) -> bool:
        if self._unwritten >= COMMIT_ROWS * self._factor or time.monotonic() >= self._commit_at:
            return True
        return any(
            self._has(wanted, lambda cursor: cursor.reached) and not self.shows(wanted)
            for wanted in waiting
        )

    def _needs_record(self) -> bool:
        """Return whether the transaction has rows, or much progress is only in memory."""
        return self._db.total_changes() != self._rows_before or any(
            cursor.unrecorded >= UNRECORDED_MAX for cursor in self._cursors.values()
        )

    def _write(self, *, is_lazy: bool = False) -> None:
        """Commit, which makes the rows visible; ``is_lazy`` writes nothing for mere progress."""
        if not self._db.in_transaction:
            return
        is_recorded = not is_lazy or self.trouble is not None or self._needs_record()
        try:
            if is_recorded:
                for cursor in self._cursors.values():
                    cursor.write(self._db)
                allocate_pages(self._db)
            self._db.execute("COMMIT")
        except apsw.Error:
            self._roll_back()
            raise
        if is_recorded:
            self.trouble = None
        self._is_cache_full = self._is_cache_full or self._unwritten > COMMIT_ROWS // 2
        self._unwritten = 0
        for cursor in self._cursors.values():
            cursor.written(self._log.last_no, is_recorded=is_recorded)
        if self._on_written is not None:
            self._on_written()

    def _roll_back(self) -> None:
        self._drop_asked()
        # A full disk may have ended the transaction already; a damaged file is deleted anyway.
        if not self.damage and self._db.in_transaction:
            self._db.execute("ROLLBACK")
        self._unwritten = 0
        for cursor in self._cursors.values():
            cursor.roll_back()

    def _fold_view(self, view: View, rows: Sequence[FoldRow]) -> None:
        if not rows:
            return
        try:
            # A savepoint costs as much as the fold: SQLite keeps a copy of each page it touches.
            with savepoint(self._db) if self._is_careful else nullcontext():
                view.fold(self._db, rows)
        except Exception as error:
            if _is_disk_error(error):
                raise
            if not self._is_careful:
                raise _FoldError from error
            if len(rows) == 1:
                self._set_aside(view, rows[0], error)
                return
        else:
            return
        # Outside the handler, or the batch's error would become the context of each row's.
        for row in rows:
            self._fold_view(view, (row,))

    def _set_aside(self, view: View, row: FoldRow, error: Exception) -> None:
        """Record that a message makes a fold fail, without the error's text, which may quote it."""
        self._db.execute(
            "INSERT OR REPLACE INTO view_faults VALUES(?,?,?)",
            (view.name, row.received_no, type(error).__name__),
        )
        lines = traceback_of(error)
        # Once for each place in the code, however many messages fail there.
        if (location := (view.name, *lines[-2:])) not in self._reported_places:
            self._reported_places.add(location)
            head = f"View {view.name} sets message {row.key} aside: {type(error).__name__}."
            self._on_notice("\n".join([head, *lines]))

    def _keys_at(self, ends: Sequence[int]) -> dict[int, bytes]:
        """Return the keys of ends of intervals; an empty one where no message is."""
        keys = {stored.received_no: stored.key for stored in self._log.at_numbers(ends)}
        return {number: msg_key_bytes(keys[number]) if number in keys else b"" for number in ends}


def _has_reached(cursor: Cursor, interval: Interval) -> bool:
    """Return whether a view has folded any part of an interval."""
    first, last = interval
    return first_gap(cursor.reached, last, first) != interval


def _is_disk_error(error: Exception) -> bool:
    """Return whether no message caused an error. An app's fold may fail on any content."""
    return isinstance(error, apsw.Error) and not isinstance(error, _FOLD_ERRORS)


def _connect(path: Path) -> apsw.Connection:
    """Open a file with the memory that folding a whole log needs, and without temporary files."""
    db = open_for_writing(path, VIEWS_SCHEMA)
    db.pragma("temp_store", "memory")
    db.pragma("cache_size", -CACHE_KIB)
    bound_write_ahead_log(db)
    return db


def _connect_small(path: Path) -> apsw.Connection:
    db = _connect(path)
    make_small(db)
    bound_write_ahead_log(db, SMALL_CHECKPOINT_BYTES)
    return db
