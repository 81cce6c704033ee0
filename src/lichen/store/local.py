"""Local state: settings, addresses, peer clocks, the publish guard, drafts and read marks.

None of it can be derived from messages. Small items are mirrored in memory, so reading never
blocks; writing goes through the writer thread. A peer's saved clock is usable only if nothing was
lost since, so clocks carry a generation, and an unclean shutdown starts a new one.
"""

import os
from collections.abc import Callable, Iterable, Mapping, Sequence
from concurrent.futures import Future
from contextlib import suppress
from functools import partial

import apsw
import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.message import BlobId, FeedId
from lichen.store.drafts import Drafts, ReadMarks, Submit
from lichen.store.errors import NotSaved, StoreWriteFailed, writing
from lichen.store.pending_writes import note_write
from lichen.store.schema import Readers, Schema, durable, immediate, only_row
from lichen.store.setting_text import encode_setting, parse_setting

LOCAL_SCHEMA = Schema(
    name="local",
    application_id=0x4C63_6C63,
    steps=(
        """
        CREATE TABLE settings(name TEXT PRIMARY KEY, value TEXT NOT NULL) STRICT, WITHOUT ROWID;
        CREATE TABLE peer_clocks(
            peer TEXT PRIMARY KEY, generation INTEGER NOT NULL, clock TEXT NOT NULL) STRICT;
        CREATE TABLE addresses(
            address TEXT PRIMARY KEY, peer TEXT NOT NULL, autoconnect INTEGER NOT NULL,
            failures INTEGER NOT NULL) STRICT;
        CREATE TABLE guard(
            only INTEGER PRIMARY KEY CHECK (only = 1), is_guarded INTEGER NOT NULL,
            asked_peers TEXT NOT NULL) STRICT;
        CREATE TABLE run(
            only INTEGER PRIMARY KEY CHECK (only = 1), is_dirty INTEGER NOT NULL,
            generation INTEGER NOT NULL) STRICT;
        CREATE TABLE log_seen(
            only INTEGER PRIMARY KEY CHECK (only = 1), received_no INTEGER NOT NULL,
            key TEXT NOT NULL) STRICT;
        INSERT INTO guard VALUES(1, 0, '[]');
        INSERT INTO run VALUES(1, 0, 1);
        """,
        """
        CREATE TABLE read_marks(
            thread TEXT PRIMARY KEY, received_no INTEGER NOT NULL) STRICT, WITHOUT ROWID;
        CREATE TABLE drafts(
            place TEXT PRIMARY KEY, text TEXT NOT NULL, saved_ms REAL NOT NULL)
            STRICT, WITHOUT ROWID;
        """,
        "ALTER TABLE addresses ADD COLUMN source TEXT NOT NULL DEFAULT 'address'",
        """
        CREATE TABLE pushes(blob TEXT PRIMARY KEY, peers TEXT NOT NULL) STRICT, WITHOUT ROWID;
        """,
        "CREATE TABLE distrusted(peer TEXT PRIMARY KEY) STRICT, WITHOUT ROWID",
    ),
)


UNSAVED_MAX = 1_000
"""Changes held in memory while the disk is full; beyond that, the oldest are never saved."""
_TEMPORARY_ERRORS = (
    apsw.FullError,
    apsw.IOError,
    apsw.ReadOnlyError,
    apsw.CantOpenError,
    apsw.BusyError,
)
"""Temporary disk errors, after which a write is retried."""


class SavedAddress(msgspec.Struct, frozen=True):
    """An entry of the address book. ``failures``: attempts since the peer was last reached.

    ``source``: how the peer was met, e.g. ``address`` (a person typed it) or ``lan``.
    """

    address: str
    peer: FeedId
    autoconnect: bool = True
    failures: int = 0
    source: str = "address"


class Guard(msgspec.Struct, frozen=True):
    """Whether publishing waits, and which peers were asked for the own feed meanwhile."""

    is_guarded: bool
    asked_peers: tuple[FeedId, ...] = ()


class LogEnd(msgspec.Struct, frozen=True):
    """The newest message of the log at a clean shutdown; number 0 for an empty log."""

    received_no: int
    key: str


_decode_clock = msgspec.json.Decoder(dict[FeedId, int]).decode
_decode_peers = msgspec.json.Decoder(tuple[FeedId, ...]).decode
_SET_GUARD = "UPDATE guard SET is_guarded = ?, asked_peers = ?"
_UNASKED_CLAIMANTS = "own-claims-through-sites"
_CLAIMS = "guard-claims"
_EPOCH = "outbox-epoch"
BEEPS_BY_DEFAULT = "beeps-by-default"
"""Set while the folder has the identity that was created in it, by a version that beeps.

Such a peer beeps for its private circles unless its owner chooses otherwise. The owner of any other
identity may rely on silence, and is asked first. A backup and a move to a new identity keep the
setting.
"""


def reset_guard(db: apsw.Connection, *, is_guarded: bool) -> None:
    """Set the guard of a ``local.db`` whose log has changed, and forget what peers answered."""
    db.execute(_SET_GUARD, _guard_row(Guard(is_guarded)))
    db.execute("DELETE FROM settings WHERE name = ?", (_CLAIMS,))
    reset_epoch(db)


def reset_epoch(db: apsw.Connection) -> None:
    """End the epoch of a ``local.db`` whose log may have lost receipts."""
    db.execute("DELETE FROM settings WHERE name = ?", (_EPOCH,))


def _guard_row(guard: Guard) -> tuple[int, str]:
    return int(guard.is_guarded), msgspec.json.encode(guard.asked_peers).decode()


class Local:
    """local.db. Reads are thread-safe and never block; writes return a future."""

    def __init__(
        self,
        db: apsw.Connection,
        readers: Readers,
        submit: Submit,
        flush_log: Callable[[], LogEnd],
    ) -> None:
        self._db = db
        self._readers = readers
        self._submit = submit
        self._flush_log = flush_log
        rows = db.execute("SELECT name, value FROM settings")
        self._settings: dict[str, JsonValue] = {key: parse_setting(v) for key, v in rows}
        self._addresses = {
            address: SavedAddress(address, FeedId(peer), bool(autoconnect), failures, source)
            for address, peer, autoconnect, failures, source in db.execute(
                "SELECT address, peer, autoconnect, failures, source FROM addresses"
            )
        }
        rows = db.execute("SELECT blob, peers FROM pushes")
        self._pushes = {BlobId(blob): _decode_peers(peers) for blob, peers in rows}
        self._distrusted = {
            FeedId(peer): None for (peer,) in db.execute("SELECT peer FROM distrusted")
        }
        is_guarded, asked_peers = only_row(db, "SELECT is_guarded, asked_peers FROM guard")
        self._guard = Guard(bool(is_guarded), _decode_peers(asked_peers))
        is_dirty, self._generation = only_row(db, "SELECT is_dirty, generation FROM run")
        self._is_clean = not is_dirty
        row = db.execute("SELECT received_no, key FROM log_seen").get
        self.log_end = None if row is None else LogEnd(*row)
        """A message known to be durable in the log: the newest own one, or a run's last."""
        self._clocks: dict[FeedId, Mapping[FeedId, int]] = {}
        self._unsaved: dict[tuple[str, str | float], tuple[str | float, ...]] = {}
        """Statements that could not be written yet, in order, keyed by their subject."""
        self.changes = 0
        """A number that grows whenever a setting, a read mark or other local data has changed."""
        write = partial(self._write, is_fact=False)
        self.drafts, self.read_marks = Drafts(db, write), ReadMarks(db, write, submit)
        self.on_setting: Callable[[str, JsonValue], None] = lambda _name, _value: None
        """Called when a setting gets another value."""

    # Settings

    def setting(self, name: str) -> JsonValue:
        """Return a setting, None if it was never set."""
        return self._settings.get(name)

    def settings(self) -> dict[str, JsonValue]:
        """Return all settings."""
        return dict(self._settings)

    def set_setting(self, name: str, value: JsonValue, *, is_durable: bool = False) -> Future[None]:
        """Save a setting; None deletes it. ``is_durable`` also flushes it to the disk."""
        text = encode_setting(value)
        if value is None:
            self._settings.pop(name, None)
            return self._write("DELETE FROM settings WHERE name = ?", name)
        if value != self._settings.get(name):
            self.on_setting(name, value)
        self._settings[name] = value
        return self._write("REPLACE INTO settings VALUES(?,?)", name, text, is_durable=is_durable)

    # Peers

    def addresses(self) -> list[SavedAddress]:
        """Return the address book."""
        return list(self._addresses.values())

    def address(self, address: str) -> SavedAddress | None:
        """Return an entry of the address book."""
        return self._addresses.get(address)

    def save_address(self, saved: SavedAddress) -> Future[None]:
        """Save an entry of the address book."""
        self._addresses[saved.address] = saved
        sql = "REPLACE INTO addresses(address, peer, autoconnect, failures, source)"
        return self._write(f"{sql} VALUES(?,?,?,?,?)", *msgspec.structs.astuple(saved))

    def forget_address(self, address: str) -> Future[None]:
        """Take an entry out of the address book."""
        self._addresses.pop(address, None)
        return self._write("DELETE FROM addresses WHERE address = ?", address)

    def load_clock(self, peer: FeedId) -> dict[FeedId, int]:
        """Return a peer's saved clock; empty if there is none or it was invalidated."""
        unsaved = self._clocks.get(peer)
        if unsaved is not None:
            return dict(unsaved)
        with self._readers.lend() as db:
            clock: str | None = db.execute(
                "SELECT clock FROM peer_clocks WHERE peer = ? AND generation = ?",
                (peer, self._generation),
            ).get
        with suppress(msgspec.MsgspecError):  # treat a damaged one as missing
            return {} if clock is None else _decode_clock(clock)
        return {}

    def clock_before(self, row: int) -> tuple[int, FeedId, str] | None:
        """Return rowid, peer and JSON of the clock saved last before ``row``, valid or not."""
        sql = "SELECT rowid, peer, clock FROM peer_clocks WHERE rowid<? ORDER BY rowid DESC LIMIT 1"
        with self._readers.lend() as db:
            return db.execute(sql, (row,)).get  # type: ignore[no-any-return]

    def has_clocks(self) -> bool:
        """Return whether the clock of any peer was ever saved."""
        with self._readers.lend() as db:
            return bool(self._clocks or db.execute("SELECT max(rowid) FROM peer_clocks").get)

    def save_clock(self, peer: FeedId, clock: Mapping[FeedId, int]) -> Future[None]:
        """Save a peer's clock."""
        self._clocks[peer] = clock

        def save() -> None:
            with immediate(self._db):
                self._db.execute(
                    "REPLACE INTO peer_clocks VALUES(?,?,?)",
                    (peer, self._generation, msgspec.json.encode(clock).decode()),
                )
            if self._clocks.get(peer) is clock:
                del self._clocks[peer]

        return self._submit(save)

    def distrusted(self) -> tuple[FeedId, ...]:
        """Return the peers that have sent a forged message."""
        return tuple(self._distrusted)

    def trust(self, peer: FeedId) -> Future[None]:
        """Forget that a peer sent a forged message."""
        self._distrusted.pop(peer, None)
        return self._write("DELETE FROM distrusted WHERE peer = ?", peer)

    # Blobs

    def pushes(self) -> dict[BlobId, tuple[FeedId, ...]]:
        """Return the blobs being pushed, each with the peers that already have it."""
        return dict(self._pushes)

    def save_push(self, blob: BlobId, peers: Sequence[FeedId]) -> Future[None]:
        """Save which peers have a blob that is being pushed."""
        self._pushes[blob] = tuple(peers)
        text = msgspec.json.encode(self._pushes[blob]).decode()
        return self._write("REPLACE INTO pushes VALUES(?,?)", blob, text)

    def forget_push(self, blob: BlobId) -> Future[None]:
        """Stop tracking a pushed blob."""
        self._pushes.pop(blob, None)
        return self._write("DELETE FROM pushes WHERE blob = ?", blob)

    # Publishing

    def guard(self) -> Guard:
        """Return whether publishing waits for the own feed."""
        return self._guard

    def save_guard(self, is_guarded: bool, asked_peers: Sequence[FeedId] = ()) -> Future[None]:
        """Set the publish guard. It applies at once, and is durable when the future resolves."""
        self._guard = Guard(is_guarded, tuple(asked_peers))
        return self._write(_SET_GUARD, *_guard_row(self._guard), is_durable=True)

    def own_claims(self) -> dict[FeedId, int]:
        """Return the last own sequence of each peer that was asked under the present guard."""
        with suppress(msgspec.ValidationError):  # none
            if self._guard.is_guarded:
                return msgspec.convert(self.setting(_CLAIMS), dict[FeedId, int])
        return {}

    def unasked_claimants(self) -> tuple[FeedId, ...]:
        """Return the peers in ``own_claims`` to which only a site or the local network has led."""
        return msgspec.convert(self.setting(_UNASKED_CLAIMANTS) or (), tuple[FeedId, ...])

    def save_claims(
        self, claims: Mapping[FeedId, int], unasked: tuple[FeedId, ...] = ()
    ) -> Future[None]:
        """Save what ``own_claims`` and ``unasked_claimants`` return."""
        if unasked != self.unasked_claimants():  # first, or a crash could make one count
            self.set_setting(_UNASKED_CLAIMANTS, [*unasked] or None)
        return self.set_setting(_CLAIMS, msgspec.to_builtins(claims) or None)

    def epoch(self) -> str:
        """Return a random text that changes whenever the log may have lost receipts of items."""
        epoch = self._settings.get(_EPOCH)
        if not isinstance(epoch, str):
            epoch = os.urandom(8).hex()
            self.set_setting(_EPOCH, epoch, is_durable=True)
        return epoch

    def end_epoch(self) -> Future[None]:
        """End the epoch at once. That is durable when the future resolves."""
        self._settings.pop(_EPOCH, None)
        return self._write("DELETE FROM settings WHERE name = ?", _EPOCH, is_durable=True)

    def note_own_received(self) -> None:
        """End the epoch, since own messages were received without receipts. Writer thread only.

        That covers a folder which was put back unnoticed, as by a snapshot of its disk.
        """
        if not self._guard.is_guarded and self._settings.pop(_EPOCH, None):
            with suppress(*_TEMPORARY_ERRORS):
                self._put("DELETE FROM settings WHERE name = ?", _EPOCH, is_durable=True)

    # Runs

    def begin_run(self) -> bool:
        """Mark the run as open, durably; return whether the last one ended cleanly.

        If not, all saved clocks are invalidated: the log may have lost what a peer believes we
        have. Blocks until written.
        """
        is_clean = self._is_clean
        self._is_clean = False
        if not is_clean:
            self._generation += 1
        self._submit(lambda: self._write_run(is_dirty=True)).result()
        return is_clean

    def end_run(self) -> Future[None]:
        """Mark the run as ended cleanly, once the log is flushed."""

        def end() -> None:
            self._write_all()
            self._write_log_end(self._flush_log())
            self._write_run(is_dirty=False)
            self._is_clean = True

        return self._submit(end)

    def distrust_clocks(self) -> Future[None]:
        """Invalidate all saved clocks, durably, after a restore or repair."""
        self._generation += 1
        self._clocks.clear()
        return self._submit(lambda: self._write_run(is_dirty=True))

    def note_published(self, end: LogEnd) -> None:
        """Record, without a flush, that the log ends with an own message. Writer thread only."""
        with suppress(*_TEMPORARY_ERRORS):
            self._write_log_end(end, is_durable=False)

    def note_cut(self, end: LogEnd, sources: Iterable[FeedId]) -> None:
        """Before a truncation: invalidate clocks, distrust ``sources``, record the new ``end``.

        Writer thread only.
        """
        for source in sources:
            self._distrusted[source] = None
            self._put("INSERT OR IGNORE INTO distrusted VALUES(?)", source, is_durable=True)
        self._generation += 1
        self._clocks.clear()
        self._write_run(is_dirty=not self._is_clean)
        if self.log_end is not None:
            self._write_log_end(end)

    def note_replaced_log(self) -> None:
        """Invalidate all clocks and guard publishing, because the log was replaced.

        Called while the store opens, before the writer thread starts.
        """
        self._generation += 1
        self._write_run(is_dirty=not self._is_clean)
        self._write_log_end(None)
        # Read marks refer to ``received_no`` of the old log.
        self.read_marks.clear()
        self._guard = Guard(is_guarded=True)
        self._settings.pop(_CLAIMS, None)
        self._settings.pop(_EPOCH, None)
        with durable(self._db):
            reset_guard(self._db, is_guarded=True)

    def _write_run(self, *, is_dirty: bool) -> None:
        with durable(self._db):
            self._db.execute(
                "UPDATE run SET is_dirty = ?, generation = ?", (int(is_dirty), self._generation)
            )

    def _write_log_end(self, end: LogEnd | None, *, is_durable: bool = True) -> None:
        with durable(self._db) if is_durable else immediate(self._db):
            self._db.execute("DELETE FROM log_seen")
            if end is not None:
                self._db.execute("INSERT INTO log_seen VALUES(1,?,?)", (end.received_no, end.key))
        self.log_end = end

    @property
    def has_unsaved(self) -> bool:
        """Whether some change exists only in memory because its write failed."""
        return bool(self._unsaved)

    def save_again(self) -> Future[None]:
        """Retry the failed writes."""
        return self._submit(self._write_all)

    def give_up(self) -> Future[None]:
        """Drop the failed writes, because the caller reports that nothing was written."""
        return self._submit(self._unsaved.clear)

    def _write(
        self, sql: str, *bindings: str | float, is_durable: bool = False, is_fact: bool = True
    ) -> Future[None]:
        def put() -> None:
            try:
                with writing():
                    self._put(sql, *bindings, is_durable=is_durable)
            except StoreWriteFailed as error:
                if isinstance(error.__cause__, _TEMPORARY_ERRORS):
                    raise NotSaved(error) from error
                raise

        self.changes += 1
        written = self._submit(put)
        note_write(written, is_fact=is_fact)
        return written

    def _put(self, sql: str, *bindings: str | float, is_durable: bool) -> None:
        # The change is already in effect in memory, so queue it in case the write fails.
        key = (sql, bindings[0])
        self._unsaved.pop(key, None)
        self._unsaved[key] = bindings
        while len(self._unsaved) > UNSAVED_MAX:
            del self._unsaved[next(iter(self._unsaved))]
        self._write_all(is_durable=is_durable)

    def _write_all(self, *, is_durable: bool = False) -> None:
        """Write all queued statements in one transaction; on disk errors they stay queued."""
        if not self._unsaved:
            return
        try:
            with durable(self._db) if is_durable else immediate(self._db):
                for (sql, _), bindings in self._unsaved.items():
                    self._db.execute(sql, bindings)
        except _TEMPORARY_ERRORS:
            raise
        except apsw.Error:
            self._unsaved.popitem()  # not a disk error: it would block all others forever
            raise
        self._unsaved.clear()
