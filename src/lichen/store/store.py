"""The store: the files of one data folder, and the thread that writes them.

``log.db`` holds the messages, ``local.db`` local state, and ``views.db`` tables folded from the
log. The directory belongs to one process, one network and one identity at a time. A failed write
returns an error and leaves the in-memory clock unchanged; the next batch is tried as usual.
"""

import math
import time
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from concurrent.futures import Future, wait
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from typing import Literal

import apsw

from lichen.feed.canonical import parse_json
from lichen.feed.content import Contact, parse_contact
from lichen.feed.formats import FeedFormat
from lichen.feed.formats.sealing import OwnContent
from lichen.feed.identity import Identity
from lichen.feed.message import Candidate, FeedId, Message, MsgId
from lichen.store import origin
from lichen.store.auditor import AuditNews, Auditor, AuditRegister
from lichen.store.binding import (
    LOG_FILE,
    Binding,
    bind_feed,
    bound_feed,
    check_binding,
    is_other_log,
    read_binding,
)
from lichen.store.blobs import BLOBS_FOLDER, Blobs
from lichen.store.compaction import compact, empty_write_ahead_logs
from lichen.store.errors import (
    DAMAGED,
    DataDirCopied,
    OwnFeedForked,
    PublishGuarded,
    PublishPaused,
    StoreError,
    StoreReadFailed,
    WrongIdentity,
    opening,
    writing,
)
from lichen.store.group_commit import TOGETHER_MIN, SyncDetector, commit_size
from lichen.store.handover import finish_handover
from lichen.store.ingest import Claimed, IngestResult, decide
from lichen.store.local import LOCAL_SCHEMA, Local, LogEnd
from lichen.store.lock import DirectoryLock
from lichen.store.log import LOG_SCHEMA, Log, LogWriter
from lichen.store.log.item_receipts import ItemLabel
from lichen.store.log.times import wall_clock_ms
from lichen.store.maintenance.files import (
    LOCAL_FILE,
    VIEWS_FILE,
    refuse_newer_files,
    refuse_unfinished_restore,
)
from lichen.store.maintenance.trouble import Trouble, TroubleWatch
from lichen.store.publish import Publication, publish_all
from lichen.store.schema import Readers, Schema, is_absent, make_small, open_for_writing
from lichen.store.verification.chainer import Chainer
from lichen.store.verification.signatures import SignatureThreads
from lichen.store.views.coordinator import FoldCoordinator
from lichen.store.views.engine import FoldEngine, Note
from lichen.store.views.order import STRETCH_ROWS
from lichen.store.views.queries import Views
from lichen.store.views.rows import View, ViewsFile
from lichen.store.writer import Job, Lane, Task, Writer, do_jobs
from lichen.system.files import make_folder

__all__ = ["Binding", "Store", "read_binding"]

OWN_FORMAT = "classic"
NEWEST_ROWS = 200
"""How many of the newest messages ``wait_newest`` waits for."""
RECENT_S = 2.0
"""For how long the same messages count as the newest during a sync."""
ABANDONED = "abandoned-branches"
"""The setting with the time up to which other branches of the own feed prove no fork."""

Verify = Literal["chain", "all"]
"""Which signatures are checked on receipt: those that cannot wait, or all."""


class Store:
    """One open data folder. Read through ``log``, ``views``, ``local`` and ``blobs``."""

    def __init__(self, directory: Path, formats: Mapping[str, FeedFormat]) -> None:
        """Use ``open`` instead."""
        self.directory = directory
        self.log: Log
        self.views: Views
        self.extra_views: dict[str, Views] = {}  # by file name
        self.local: Local
        self.blobs: Blobs
        self.chainer: Chainer
        self.formats = formats
        self._clock_ms: Callable[[], float] = wall_clock_ms
        self._opened = ExitStack()
        self._own: FeedId | None = None
        self.health: TroubleWatch
        self.register: AuditRegister
        self._verifies_all = self._is_deciding = self._is_copy = self._is_small = False
        self._log_writer: LogWriter
        self._engine: FoldEngine
        self._threads: SignatureThreads
        self._auditor: Auditor
        self._publishing = Lane(self._publish, weight_max=TOGETHER_MIN)
        self._last_publication: tuple[Future[list[Message]], ...] = ()
        self._awaiting = Lane(do_jobs, weight_max=TOGETHER_MIN)
        self._ingesting = Lane(self._ingest, weight_max=TOGETHER_MIN)
        self._recent = 0, 0, -math.inf
        self._syncs = SyncDetector()
        self._auditing = Lane(do_jobs, weight_max=1)
        self._noting = Lane(do_jobs, weight_max=TOGETHER_MIN)
        self._writer = Writer(
            (self._publishing, self._awaiting, self._ingesting, self._auditing, self._noting),
            lambda: self._folding.fold(has_other_work=bool(self.log._unaudited)),
        )
        self._folding: FoldCoordinator = FoldCoordinator(
            lambda: self._engine,
            self._submit,
            partial(self._writer.submit, self._awaiting),
            self._writer.fold_when_calm,
        )

    @classmethod
    def open(
        cls,
        directory: Path,
        *,
        binding: Binding,
        formats: Mapping[str, FeedFormat],
        views: Sequence[View],
        extra_files: Sequence[ViewsFile] = (),
        on_notice: Callable[[str], None] | None = None,
        on_trouble: Callable[[Trouble | None], None] | None = None,
        verify: Verify = "chain",
        on_audit: Callable[[AuditNews], None] | None = None,
        clock_ms: Callable[[], float] = wall_clock_ms,
        signature_threads: int | None = None,
        is_small: bool = False,
    ) -> Store:
        """Open or create a data folder. Raises ``StoreError``.

        ``extra_files`` hold more views. ``verify="all"`` defers no signature to the audit.
        ``on_audit`` gets the audit's results in the writer thread, once they are written.
        ``on_notice`` reports automatic repairs. ``on_trouble`` is called when writes start to fail,
        and with None when they work again. ``signature_threads`` defaults to one for each
        additional core. ``is_small`` is for one of many stores in a process: it has small caches
        and few threads, and shares the worker process.
        """
        store = cls(directory, formats)
        store._clock_ms = clock_ms
        store.health = TroubleWatch(clock_ms, on_trouble)
        store._verifies_all = verify == "all"
        store._is_small = is_small
        with ExitStack() as opened:
            if is_small:
                from lichen.store.verification import sharing  # noqa: PLC0415 (only hosts)

                store.chainer = opened.enter_context(sharing.shared_chainer(binding.hmac_key))
            else:
                store.chainer = Chainer(formats[OWN_FORMAT], binding.hmac_key, on_notice=on_notice)
            store._open_files(binding, views, extra_files, on_notice or _drop_notice, opened)
            store._threads = SignatureThreads(0 if is_small else signature_threads)
            opened.callback(store._threads.close)
            store._writer.start()
            opened.callback(store._writer.close)
            opened.callback(store._folding.catch_up, store._engine.deferrable)
            store._is_copy = origin.is_copy(directory, store.local)
            if store._is_copy:
                store.local.end_epoch()
            store.register = register = AuditRegister(
                store.log,
                store._log_writer,
                store._folding,
                store.local,
                lambda job: store._submit_write(job, store._auditing),
                on_audit or _drop_notice,
                store.is_receiving,
                free_space=store._empty_write_ahead_logs,
            )
            store._auditor = Auditor(store.log, formats, register, 1 if is_small else None)
            opened.callback(store._auditor.close)
            store._auditor.start()
            opened.callback(store.chainer.drain if is_small else store.chainer.close)
            store._opened = opened.pop_all()
        return store

    def close(self) -> None:
        """Finish all accepted work, close the files and let another process have the directory."""
        self._opened.close()
        self._folding.close()

    # Messages

    def ingest(
        self,
        batch: Sequence[Candidate],
        *,
        source: FeedId | None = None,
        verifies_all: bool = True,
        is_from_host: bool = False,
    ) -> Future[IngestResult]:
        """Validate and store messages, in order. The future may raise ``StoreWriteFailed``.

        Without ``verifies_all``, signatures covered by a later one are left to the audit, which
        blames ``source``, the sending peer, for invalid ones. With ``is_from_host``, the sender
        runs in this process and has verified them, so there is no audit.
        """
        verifies_all = verifies_all or self._verifies_all
        size = self._ingesting.weight_max = commit_size(self.log.last_no)
        # Verifying takes long, so these transactions stay small.
        weight = len(batch) * size // TOGETHER_MIN if verifies_all else len(batch)
        is_sync = (
            source is not None
            and not verifies_all
            and size > TOGETHER_MIN
            and self._syncs.note(source, len(batch), time.monotonic())
        )
        if is_sync:
            self._folding.note_sync()
        submit = partial(self._writer.submit, self._ingesting, weight=weight, may_linger=is_sync)
        return self.chainer.pass_on(
            batch, lambda chained: submit(Claimed(chained, source, verifies_all, is_from_host))
        )

    def is_receiving(self) -> bool:
        """Return whether received messages are queued or being validated."""
        return self._is_deciding or self._ingesting.has_tasks

    def wait_audited(self) -> Future[None]:
        """Return a future that resolves once all signatures now in the log are verified."""
        return self._auditor.when_audited()

    def publish(
        self,
        contents: Sequence[OwnContent],
        identity: Identity,
        now_ms: float,
        item: ItemLabel | None = None,
    ) -> Future[list[Message]]:
        """Sign JSON texts and letters as the next own messages: all of them, durably, or none.

        The future fails with ``ContentRefused``, ``PublishGuarded``, ``WrongIdentity``,
        ``PublishPaused``, ``OwnFeedUnaudited`` or ``StoreWriteFailed``. ``item`` gets a receipt.
        """
        publication = Publication(contents, identity, now_ms, item)
        future = self._writer.submit(self._publishing, publication, weight=len(contents))
        self._last_publication = (future,)
        return future

    def forget_items(self, ids: Sequence[str]) -> None:
        """Delete the receipts of some items, in a new epoch. Blocks; raises ``StoreError``."""
        self.local.end_epoch().result()
        self._submit_write(lambda: self._log_writer.forget_items(ids)).result()

    def flush(self) -> Future[None]:
        """Return a future that resolves once every message now in the log is on the disk."""
        return self._submit_write(self._log_writer.flush)

    def wait_published(self) -> None:
        """Block until the publications asked for so far have succeeded or failed."""
        wait(self._last_publication)

    @property
    def pause(self) -> PublishPaused | None:
        """Why publishing is paused until the owner decides; None if it is not."""
        own = self._own
        fork = self.log.fork(own) if own is not None and self.log.is_forked(own) else None
        if fork is not None:
            return OwnFeedForked(self.directory, fork.sequence)
        return DataDirCopied(self.directory) if self._is_copy else None

    @property
    def is_copy(self) -> bool:
        """Whether this directory is a copy that its owner has not confirmed."""
        return self._is_copy

    def confirm_only_copy(self) -> None:
        """Record this directory as the original. Blocks; raises ``StoreError``."""
        if self._is_copy:
            with writing():
                origin.adopt(self.directory, self.local)
            self._is_copy = False

    def continue_branch(self) -> None:
        """Abandon the other branches of the forked own feed. Waits; raises ``StoreError``.

        A message of another branch that is signed later is a new fork: that copy is still in use.
        """
        fork = None if self._own is None else self.log.fork(self._own)
        if fork is None:
            return
        other = parse_json(fork.second)
        signed_ms = other.get("timestamp") if isinstance(other, dict) else None
        times = (self._clock_ms(), signed_ms, self._abandoned_ms())
        until_ms = max(time_ms for time_ms in times if isinstance(time_ms, int | float))
        self.confirm_only_copy()
        self.local.set_setting(ABANDONED, until_ms, is_durable=True).result()
        self._submit_write(lambda: self._log_writer.forget_fork(fork.feed)).result()

    def _abandoned_ms(self) -> float:
        saved = self.local.setting(ABANDONED)
        return saved if isinstance(saved, int | float) else -math.inf

    def read_to(self, thread: MsgId) -> int:
        """Return the ``received_no`` up to which a thread was read, 0 if it never was."""
        return self.local.read_marks.read_to(thread)

    def changes(self) -> object:
        """Return a value that stays equal while log, views and local data stay the same."""
        return self.log.last_no, self.log.cuts, self.local.changes, self._folding.changes()

    def own(self) -> FeedId | None:
        """Return the feed that this directory is bound to, None before ``bind_own``."""
        return self._own

    def relations(self) -> None:
        """Return None, so that follows and blocks are read from the views."""

    def known_facts(self) -> None:
        """Return None: a store has no key to decrypt private facts."""

    def home_types(self) -> tuple[str, ...]:
        """Return no types: a store has no apps."""
        return ()

    def bind_own(self, feed: FeedId) -> None:
        """Bind the directory to the own feed permanently. Raises ``WrongIdentity``."""
        if self._own != feed:
            self._submit(lambda: self._bind(feed)).result()

    @property
    def trouble(self) -> Trouble | None:
        """Return why and since when writing fails, None while it works."""
        engines = (self._engine, *self._folding.extra.values())
        return self.health.now or next(
            (engine.trouble for engine in engines if engine.trouble), None
        )

    def follow_clock(self) -> Future[None] | None:
        """Correct receive times if the clock went back; return a future if readers should wait.

        Readers need not wait while the clock itself is wrong, which can last for days.
        """
        now_ms = self._clock_ms()
        log = self._log_writer
        if not log.is_ahead(now_ms):
            return None
        is_futile = log.is_clock_wrong
        done = self._submit_write(lambda: log.follow_clock(now_ms, self._folding.fold_again))
        return None if is_futile else done

    def compact(self) -> Future[None]:
        """Return the free pages of log and views to the disk. Other writes wait meanwhile."""

        def work() -> None:
            self._empty_write_ahead_logs()
            self._folding.rebuild(())  # drops the tables of views that are no longer used
            compact(self.directory)

        return self._submit(work)

    def empty_write_ahead_logs(self) -> Future[None]:
        """Drop the earlier versions of pages, in which deleted messages are still readable."""
        return self._submit(self._empty_write_ahead_logs)

    def _empty_write_ahead_logs(self) -> None:
        self._folding.end_transactions()
        empty_write_ahead_logs(self.directory)

    # Views

    def contacts(self) -> list[Contact]:
        """Return who follows and blocks whom by every message in the log; may wait for folding."""
        self.wait_folded("contacts").result()
        return self.views.contacts()

    def contacts_of(self, messages: Iterable[Message]) -> tuple[Contact, ...]:
        """Return the follows and blocks in these messages."""
        return tuple(filter(None, map(parse_contact, messages)))

    def main_views(self) -> frozenset[str]:
        """Return the views of views.db that any page may need: not search, and no late ones."""
        return self._engine.main_names

    def wait_folded(self, *names: str) -> Future[None]:
        """Return a future for when these views, or all of views.db, cover the whole log."""
        return self._folding.wait_for(names, (1, self.log.last_no))

    def wait_newest(self, *names: str) -> Future[None]:
        """Return a future for when these views, or the main ones, cover the newest messages.

        Older messages may still be missing from the views then.
        """
        views: Collection[str] = names or self._engine.main_names
        is_correcting = self.follow_clock() is not None
        last_no = self.log.last_no
        if self.is_receiving() and self._engine.is_behind(by=STRETCH_ROWS):
            # A page waits many times, and in a sync each wait would find other newest messages.
            views, last_no = self._folding.with_siblings(views), self._recent_end()
        newest = (max(1, last_no - NEWEST_ROWS + 1), last_no)
        return self._folding.wait_for(views, newest, after_jobs=is_correcting)

    def _recent_end(self) -> int:
        """Return where the log ended a moment ago, but not before the newest own message."""
        now = time.monotonic()
        published = self.log.received(self._own) if self._own else 0
        last_no, published_then, until = self._recent
        if now >= until or published != published_then:
            last_no = self.log.last_no
            self._recent = last_no, published, now + RECENT_S
        return last_no

    def add_view(self, view: View, file: str | None = None) -> Future[None]:
        """Add a late view (``views/rows.py``) to views.db, or to an extra file."""
        return self._submit_write(lambda: self._folding.add(view, file))

    def rebuild(self, names: Sequence[str]) -> Future[None]:
        """Empty these views, so that they are rebuilt from the whole log."""
        return self._submit(lambda: self._folding.rebuild(names))

    def read_again(
        self, file: str, numbers: Iterable[int], note: Note | None = None, *, is_exact: bool = False
    ) -> Future[None]:
        """Fold the messages with these ``received_no`` into an extra file again.

        ``note`` runs in the same transaction of that file, to record the reason. Unless
        ``is_exact``, the ranges around the messages are folded too.
        """

        def work() -> None:
            self._log_writer.flush()  # see ``FoldEngine.fold_again``
            self._folding.read_again(file, numbers, note, is_exact=is_exact)

        return self._submit_write(work)

    def note_watcher(self) -> None:
        """Fold before the other stores of a host for a while, because a person is waiting."""
        self._folding.note_watcher()

    def hold_folding(self, is_held: bool = True) -> None:
        """Pause folding except for what is awaited, or resume it."""
        self._submit(lambda: self._folding.hold(is_held))

    # In the writer thread

    def _ingest(self, tasks: Sequence[Task[Claimed, IngestResult]]) -> None:
        log = self._log_writer
        claims = [task.asked for task in tasks]
        self._is_deciding = True
        try:
            with self.health.watching(is_proof=False), writing():
                decided = decide(
                    claims, self.formats, log, self._threads, self._own, self._abandoned_ms()
                )
                grown = {
                    progress.feed for result in decided.results for progress in result.progress
                }
                log.append(
                    decided.messages,
                    decided.forks,
                    decided.unaudited,
                    now_ms=self._now_ms(),
                    is_durable=self._own in grown,  # the guard lifts on the strength of them
                )
        finally:
            self._is_deciding = False
        if decided.messages:
            self.health.note(None)
        if self._own in grown:
            self.local.note_own_received()
        if tasks[-1].may_linger:  # its sender may have been paused for the whole transaction
            self._folding.note_sync()
        self._auditor.grew(len(decided.messages), decided.doubted)
        if any(log.is_audited(feed, sequence) for feed, sequence in decided.doubted):
            self.health.note_error(StoreReadFailed(DAMAGED))  # it was valid when audited
        for task, result in zip(tasks, decided.results, strict=True):
            task.future.set_result(result)

    def _publish(self, tasks: Sequence[Task[Publication, list[Message]]]) -> None:
        ready: list[Task[Publication, list[Message]]] = []
        for task in tasks:
            try:
                if self.local.guard().is_guarded:
                    raise PublishGuarded
                self._bind(task.asked.identity.id)
                if pause := self.pause:
                    raise pause
            except StoreError as error:
                task.future.set_exception(error)
            else:
                ready.append(task)
        own = self.formats[OWN_FORMAT]
        now_ms = self._now_ms()
        published = publish_all(ready, own, self._log_writer, self._threads, now_ms, self.chainer)
        for task in ready:
            if task.asked.contents:
                self.health.note(task.future.exception())
        if published:
            self.local.note_published(LogEnd(self.log.last_no, published[-1].key))

    def _now_ms(self) -> float:
        """Return the time, after correcting receive times if the clock went back."""
        now_ms = self._clock_ms()
        with writing():
            self._log_writer.follow_clock(now_ms, self._folding.fold_again)
        return now_ms

    def _bind(self, feed: FeedId) -> None:
        if self._own is None:
            with writing():
                bind_feed(self._log_writer, feed)
            self._own = feed
        elif self._own != feed:
            raise WrongIdentity(self._own, feed)

    def _submit(self, job: Job) -> Future[None]:
        return self._writer.submit(self._noting, job)

    def _submit_write(self, job: Job, lane: Lane[Job, None] | None = None) -> Future[None]:
        def write() -> None:
            with self.health.watching(), writing():
                job()

        return self._writer.submit(lane or self._noting, write)

    # Opening

    def _open_files(
        self,
        binding: Binding,
        views: Sequence[View],
        extra_files: Sequence[ViewsFile],
        on_notice: Callable[[str], None],
        opened: ExitStack,
    ) -> None:
        directory = self.directory
        on_error = self.health.note_error
        with opening(directory):
            make_folder(directory)
        opened.callback(DirectoryLock(directory).release)
        refuse_unfinished_restore(directory)
        # Before any migration: an older version could not open a half-migrated directory.
        refuse_newer_files(directory)
        finish_handover(directory)
        with opening(directory / LOG_FILE):
            db, readers = self._open_database(LOG_FILE, LOG_SCHEMA, opened)
            self.log = Log(directory / LOG_FILE, readers=readers)
            self._log_writer = LogWriter(db, self.log)
            check_binding(directory, self._log_writer, binding)
            self._own = bound_feed(self._log_writer)
        is_local_new = is_absent(directory / LOCAL_FILE)
        with opening(directory / LOCAL_FILE):
            db, readers = self._open_database(LOCAL_FILE, LOCAL_SCHEMA, opened)
            self.local = Local(db, readers, self._submit_write, self._flush_log)
        with opening(directory / BLOBS_FOLDER):
            self.blobs = Blobs.open(directory / BLOBS_FOLDER)
        with opening(directory / LOG_FILE):
            if is_other_log(self.log, self.local.log_end, is_local_new=is_local_new):
                on_notice("This log is not the one this folder had; publishing waits for peers.")
                self.local.note_replaced_log()
            # Damage in views.db is repaired automatically, so an error here is the log's.
            self._engine = FoldEngine(
                path=directory / VIEWS_FILE,
                log=self.log,
                views=views,
                on_notice=on_notice,
                own=self.own,
                on_error=on_error,
                worker=self.chainer,
                on_rows=self._folding.fold_soon,
            )
            opened.callback(self._engine.close)
            for file in extra_files:
                engine = self._folding.open(directory, file, self.log, on_notice, on_error)
                opened.callback(engine.close)
                self.extra_views[file.name] = Views(
                    self.log, engine, self._folding.fold_soon, on_read=self._folding.catch_up
                )
            if self.log.last_no:
                self._now_ms()
        others = self._folding.extra.values()
        self.views = Views(
            self.log, self._engine, self._folding.fold_soon, others, self._folding.catch_up
        )

    def _open_database(
        self, name: str, schema: Schema, opened: ExitStack
    ) -> tuple[apsw.Connection, Readers]:
        db = open_for_writing(self.directory / name, schema)
        opened.callback(db.close, True)
        if self._is_small:
            make_small(db)
        readers = Readers(self.directory / name, self.health.note_error, is_small=self._is_small)
        opened.callback(readers.close)
        return db, readers

    def _flush_log(self) -> LogEnd:
        self._log_writer.flush()
        newest = self.log.before(self.log.last_no + 1, 1)
        return LogEnd(newest[0].received_no, newest[0].key) if newest else LogEnd(0, "")


def _drop_notice(_news: object) -> None:
    """Ignore a notification."""
