"""Coordination of all view files: the writer folds them in turn, and callers wait for all."""

import time
from collections.abc import Callable, Collection, Iterable, Sequence
from concurrent.futures import Future, wait
from contextlib import suppress
from pathlib import Path

import apsw

from lichen.feed.intervals import Interval
from lichen.feed.message import FeedId
from lichen.store.errors import StoreClosed, StoreError
from lichen.store.log import Log
from lichen.store.views.deferral import CATCH_UP_S_MAX
from lichen.store.views.engine import FoldEngine, Note
from lichen.store.views.order import Wanted, stretches_of
from lichen.store.views.rows import LATE, View, ViewsFile
from lichen.store.writer import is_writer_thread, resolve

HURRIED_SLICES_MAX = 8
"""Slices folded ahead of queued messages: those requested earlier, and the awaited ones."""
SYNC_S = 1.0
"""How long after a batch of a large sync views.db gets only what is awaited.

Each page that is opened causes a commit, which writes a page of the file for nearly every row.
"""
SYNC_TURN_S = 10.0
"""How often views.db gets a slice during a sync, so that the closest people's messages appear."""


class FoldCoordinator:
    """The engines of a store; ``first`` returns that of views.db, once it is open.

    ``submit`` runs a job in the writer thread, which then folds at once. ``hurry`` runs one before
    the queued messages, and ``wake`` has the writer fold when none arrive. ``wait_for``,
    ``catch_up``, ``fold_soon``, ``note_sync``, ``changes`` and ``is_behind`` are thread-safe; the
    others are for the writer.
    """

    __slots__ = (
        "_first", "_hurry", "_is_held", "_names", "_submit", "_sync_until", "_turn_at", "_waiting",
        "_wake", "extra",
    )  # fmt: skip

    def __init__(
        self,
        first: Callable[[], FoldEngine],
        submit: Callable[[Callable[[], None]], Future[None]],
        hurry: Callable[[Callable[[], None]], Future[None]],
        wake: Callable[[], None],
    ) -> None:
        self._first = first
        self._submit = submit
        self._hurry = hurry
        self._wake = wake
        self._is_held = False
        self._sync_until = self._turn_at = 0.0
        self._names: list[frozenset[str]] | None = None
        self._waiting: list[Wanted] = []
        self.extra: dict[str, FoldEngine] = {}

    def open(
        self,
        directory: Path,
        file: ViewsFile,
        log: Log,
        on_notice: Callable[[str], None],
        on_error: Callable[[StoreError], None],
    ) -> FoldEngine:
        """Open an extra file, before the writer starts."""
        engine = self.extra[file.name] = FoldEngine(
            directory / file.name,
            log,
            file.views,
            on_notice,
            on_error=on_error,
            near=self._near_feeds,
            source=file.source,
            on_rows=self.fold_soon,
            on_written=file.on_written,
        )
        self._names = None
        return engine

    def add(self, view: View, file: str | None) -> None:
        """Add a late view to an extra file, or to views.db if ``file`` is None."""
        (self._first() if file is None else self.extra[file]).add(view)

    def wait_for(
        self, names: Collection[str], interval: Interval, *, after_jobs: bool = False
    ) -> Future[None]:
        """Return a future for when these views, or all of views.db, cover an interval.

        Extra files and late views can take long, so they are awaited only by name.
        ``after_jobs`` first lets the writer do its queued jobs, which may fold messages again.
        """
        if self._names is None:
            self._names = [
                frozenset(v.name for v in engine.progress() if not v.name.startswith(LATE))
                for engine in self._engines()
            ]
        others = set(names).difference(*self._names)
        assert all(name.startswith(LATE) for name in others), f"unknown views: {sorted(others)}"
        wanted = Wanted(frozenset(names) or self._names[0], interval, Future())
        if not after_jobs and self._is_shown(wanted):
            resolve(wanted.future)
        elif wanted.is_short and not after_jobs:
            self._hurry(lambda: self._fold_for(wanted))
        else:
            self._submit(lambda: self._wait(wanted))
        return wanted.future

    def with_siblings(self, names: Collection[str]) -> set[str]:
        """Return these views with the main views of their files. Thread-safe."""
        files = (engine.main_names for engine in self._engines())
        return {*names}.union(
            *(main_names for main_names in files if not main_names.isdisjoint(names))
        )

    def catch_up(self, names: Collection[str]) -> None:
        """Block briefly until these deferrable views have folded what they deferred."""
        cursors = {
            name: cursor for engine in self._engines() for name, cursor in engine.deferrable.items()
        }
        parts = {name: part for name in names if (part := cursors[name].deferred)}
        if not parts or is_writer_thread():
            return
        interval = min(first for first, _ in parts.values()), max(no for _, no in parts.values())
        with suppress(StoreClosed):
            folded = self.wait_for(parts, interval)
            if wait([folded], CATCH_UP_S_MAX).not_done or folded.exception():
                for engine in self._engines():
                    engine.stop_deferring()

    def fold_soon(self, _news: object) -> None:
        """Wake the writer to fold, because rows arrived or damage was found."""
        with suppress(StoreClosed):
            if self._is_hurried():
                self._hurry(self._fold_for)
            elif self._waiting:
                self._submit(lambda: None)
            else:
                self._wake()

    def note_sync(self) -> None:
        """Record that a large sync is going on."""
        self._sync_until = time.monotonic() + SYNC_S

    def note_watcher(self) -> None:
        """Record that a person waits for the backlog."""
        for engine in self._engines():
            engine.watched_at = time.monotonic()

    def changes(self) -> int:
        """Return a number that grows whenever the rows of any view may have changed."""
        return sum(engine.changes() for engine in self._engines())

    def is_behind(self) -> bool:
        """Return whether there is something to fold now, apart from the views that go last."""
        if self._is_held and not self._waiting:
            return False
        return any(engine.is_behind() for engine in self._engines())

    def hold(self, is_held: bool) -> None:
        """With ``is_held``, fold only what is awaited; without it, fold everything again."""
        self._is_held = is_held

    def fold(self, *, has_other_work: bool = False) -> float | None:
        """Fold a slice into each file; return the seconds until the next, None if done.

        Requested rows that have not arrived do not count as work. With ``has_other_work``, such as
        the audit, the views that go last leave their backlog.
        """
        # Cancelled waiters must not influence the order.
        self._waiting = [wanted for wanted in self._waiting if not wanted.future.done()]
        is_busy = has_other_work or self.is_behind()
        sync_s = self._sync_pause_s()
        pauses = [sync_s]
        for engine in self._engines():
            is_held = self._is_held or (sync_s is not None and engine is self._first())
            pauses.append(engine.fold_slice(self._waiting, is_held=is_held, is_busy=is_busy))
        self._answer()
        if is_busy and not has_other_work and not self.is_behind():
            return 0.0  # for the views that go last
        return min((pause_s for pause_s in pauses if pause_s is not None), default=None)

    def end_transactions(self) -> None:
        """End the open transaction of each file, also on a full disk."""
        for engine in self._engines():
            engine.end_transaction()

    def rebuild(self, names: Collection[str]) -> None:
        """Empty these views, so that they are rebuilt from the whole log."""
        for engine in self._engines():
            engine.rebuild(names)

    def fold_again(self, interval: Interval) -> None:
        """Fold messages again, because their receive times will change."""
        for engine in self._engines():
            engine.fold_again(interval)

    def read_again(
        self, file: str, numbers: Iterable[int], note: Note | None = None, *, is_exact: bool = False
    ) -> None:
        """Fold these messages, or the ranges around them, into an extra file again."""
        intervals = [(number, number) for number in numbers] if is_exact else stretches_of(numbers)
        self.extra[file].fold_again(*intervals, note=note)

    def forget(self, numbers: Sequence[int]) -> None:
        """Remove messages from all views, durably, before they are deleted from the log."""
        for engine in self._engines():
            engine.forget(numbers)

    def close(self) -> None:
        """Fail all remaining waiters with ``StoreClosed``."""
        for wanted in self._waiting:
            resolve(wanted.future, StoreClosed())

    def _sync_pause_s(self) -> float | None:
        """Return for how long a sync holds views.db back; None if it has a turn now."""
        now = time.monotonic()
        if (pause_s := min(self._sync_until, self._turn_at) - now) > 0:
            return pause_s
        self._turn_at = now + SYNC_TURN_S
        return None

    def _near_feeds(self) -> list[list[FeedId]]:
        """Return the nearby feeds for extra files. Damage in views.db is left to its engine."""
        with suppress(apsw.Error):
            return self._first().near_feeds()
        return []

    def _engines(self) -> tuple[FoldEngine, ...]:
        return (self._first(), *self.extra.values())

    def _wait(self, wanted: Wanted) -> None:
        self._waiting.append(wanted)
        for engine in self._engines():
            engine.rests_until = 0.0
        self._answer()

    def _is_hurried(self) -> bool:
        return any(wanted.is_short and not wanted.future.done() for wanted in self._waiting)

    def _fold_for(self, *wanted: Wanted) -> None:
        """Fold until the short waits are over, or need rows that have not arrived."""
        for request in wanted:
            self._wait(request)
        for _ in range(HURRIED_SLICES_MAX):
            if not self._is_hurried() or self.fold(has_other_work=True) != 0.0:
                return

    def _answer(self) -> None:
        for wanted in self._waiting:
            if self._is_shown(wanted):
                resolve(wanted.future)

    def _is_shown(self, wanted: Wanted) -> bool:
        return all(engine.shows(wanted) for engine in self._engines())
