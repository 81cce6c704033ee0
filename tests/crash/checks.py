"""The invariants after a power cut, whatever part of the unsynced data survived."""

import hashlib
from collections.abc import Sequence
from pathlib import Path

import apsw
from lives import SETTING, by_turns, open_store
from memory import Memory
from opened import PRIVATE, opened
from people import FORMAT, everybody, lowered_text, people
from turns import AuditByTurns, Turns

from lichen.feed.identity import Identity
from lichen.feed.message import FeedId, FeedState, Message, MsgId, RawMessage
from lichen.store.errors import PublishGuarded
from lichen.store.log import Stored
from lichen.store.store import Store
from lichen.store.views import View
from lichen.store.views.rows import FoldRow, decode_row

Rows = dict[str, list[tuple[object, ...]]]
GOES_ON = 5
"""Messages of each feed ingested after a cut, to show that the store still works."""
KEYS_USED = "group_keys_used"
"""The one table that no fold writes."""


class LostError(AssertionError):
    """A durability guarantee was broken, or the data on disk is wrong."""


def claim(is_so: bool, complaint: object) -> None:
    """Raise ``LostError`` unless a condition holds."""
    if not is_so:
        raise LostError(complaint)


class Expected:
    """The log as it was before each truncation, and the expected rows of its views."""

    def __init__(self, logs: Sequence[list[Stored]], views: Sequence[View]) -> None:
        self.logs = logs
        self.views = views
        self._rows: dict[tuple[int, ...], Rows] = {}
        self._private: dict[tuple[int, ...], Rows] = {}

    def rows(self, log: Sequence[Stored]) -> Rows:
        """Return the rows of all views, folded from a log at once."""
        numbers = tuple(stored.received_no for stored in log)
        if numbers not in self._rows:
            self._rows[numbers] = fold_all(self.views, [decode_row(stored) for stored in log])
        return self._rows[numbers]

    def private_rows(self, log: Sequence[Stored]) -> Rows:
        """Return the same of the views of private.db."""
        numbers = tuple(stored.received_no for stored in log)
        if numbers not in self._private:
            rows = [decode_row(stored) for stored in log]
            posts = [opened(row) for row in rows if row.type == "post"]
            self._private[numbers] = fold_all(PRIVATE.views, posts)
        return self._private[numbers]


def fold_all(views: Sequence[View], rows: Sequence[FoldRow]) -> Rows:
    """Fold rows into fresh views and return their tables."""
    with apsw.Connection(":memory:") as db:
        for view in views:
            db.execute(view.schema)
            kinds = getattr(view, "types", None)
            view.fold(db, [row for row in rows if kinds is None or row.type in kinds])
        tables = rows_of(db)
    db.close()
    return tables


def rows_of(db: apsw.Connection) -> Rows:
    """Return all rows of the tables that views have made."""
    tables = [
        name
        for (name,) in db.execute(
            "SELECT name FROM pragma_table_list WHERE type IN ('table', 'virtual')"
            " AND schema = 'main' AND name NOT LIKE 'sqlite_%' AND name NOT LIKE 'view\\_%'"
            " ESCAPE '\\'"
        )
    ]
    return {
        name: sorted(db.execute(f'SELECT * FROM "{name}"').fetchall(), key=repr)
        for name in sorted(tables)
    }


def check_image(directory: Path, memory: Memory, expected: Expected, identity: Identity) -> Memory:
    """Open and check what a power cut left. Returns the guarantees for the next run."""
    notices: list[str] = []
    with by_turns():
        store = open_store(directory, expected.views, notices.append, 1.8e12)
        try:
            _check_notices(notices)
            check_files(directory)
            _check_log(store, memory, expected)
            _check_states(store, memory, identity)
            _check_notes(store, memory)
            _check_blobs(store, memory)
            _check_views(store, directory, expected)
            after = _remembered(store, memory)
            _check_future(store, identity)
        finally:
            store.close()
    return after


def _check_notices(notices: Sequence[str]) -> None:
    bad = [notice for notice in notices if "disagrees with the log" not in notice]
    claim(not bad, bad)


def check_files(directory: Path) -> None:
    for path in directory.glob("*.db"):
        db = apsw.Connection(str(path), flags=apsw.SQLITE_OPEN_READONLY)
        report = db.execute("PRAGMA integrity_check(3)").fetchall()
        db.close()
        claim(report == [("ok",)], f"{path.name}: {report}")


def _check_log(store: Store, memory: Memory, expected: Expected) -> None:
    messages = store.log.since(0, 10**6)
    is_known = any(messages == log[: len(messages)] for log in expected.logs)
    claim(is_known, "the log is not the beginning of what it was")
    claim(store.log.last_no >= max((s.received_no for s in messages), default=0), "the last number")
    check_chains(messages, store)
    check_audit(messages, store)
    for sequence, key in memory.own.items():
        _check_own(store, sequence, key)


def _check_own(store: Store, sequence: int, key: MsgId) -> None:
    held = store.log.get(key)
    claim(held is not None and held.sequence == sequence, f"own message {sequence} is lost")


def check_chains(messages: Sequence[Stored], store: Store) -> None:
    """Each feed is a chain without gaps, each key that of its text, and the clock says so."""
    states: dict[FeedId, FeedState] = {}
    for stored in messages:
        state = states.get(stored.author)
        claim(stored.sequence == (1 if state is None else state.sequence + 1), "a gap in a feed")
        states[stored.author] = FeedState(stored.sequence, stored.key)
    clock = {feed: state.sequence for feed, state in states.items()}
    claim(clock == dict(store.log.clock()), "the clock is not that of the messages")


def check_audit(messages: Sequence[Stored], store: Store) -> None:
    """Audited messages are authentic; unaudited ones may have lowered letters."""
    written = {message.key: message.data for person in everybody() for message in person.messages}
    for stored in messages:
        text = written.get(stored.key)
        if text is None or text == stored.data:
            continue
        claim(stored.data == lowered_text(text), "another text")
        claim(
            not store.log.is_audited(stored.author, stored.sequence), "audited, yet never checked"
        )


def _check_states(store: Store, memory: Memory, identity: Identity) -> None:
    is_bound = store.own() is not None
    claim(is_bound in memory.states["bound"], "whose log it is was forgotten")
    claim(store.own() in (None, identity.id), "the log is somebody else's")
    is_guarded = store.local.guard().is_guarded
    claim(is_guarded in memory.states["guarded"], f"the guard: {is_guarded}")
    is_clean = store.local.begin_run()
    claim(is_clean in memory.states["clean"], f"the end of the run: {is_clean}")
    for peer, sent_clock in memory.told.items():
        lost = {feed for feed, last in sent_clock.items() if store.log.received(feed) < last}
        saved_clock = store.local.load_clock(peer)
        claim(is_clean or not saved_clock, "an old clock is used after an unclean end")
        claim(
            not (saved_clock and lost),
            "a peer that was told of lost messages is met with its clock",
        )


def _check_notes(store: Store, memory: Memory) -> None:
    number = _noted(store)
    claim(number <= memory.noted, "a note from the future")
    drafts = _drafted(store)
    whole = set(range(1, number)) - memory.halved
    claim(whole <= drafts <= set(range(1, number + 1)), "notes are out of order")
    failures = max((saved.failures for saved in store.local.addresses()), default=0)
    claim(failures in drafts | memory.halved | {0}, "addresses are out of order")
    claim(failures >= max(whole, default=0), "an address is lost before a later note")


def _noted(store: Store) -> int:
    number = store.local.setting(SETTING)
    return number if isinstance(number, int) else 0


def _drafted(store: Store) -> set[int]:
    return {int(draft_key.removeprefix("draft ")) for draft_key in store.local.drafts.all()}


def _check_blobs(store: Store, memory: Memory) -> None:
    for blob, data in memory.blobs.items():
        claim(store.blobs.size(blob) == len(data), "a blob is lost")
        claim(store.blobs.read(blob) == data, "a blob is damaged")
    for blob in store.blobs.sizes():
        digest = hashlib.sha256(store.blobs.read(blob)).digest()
        claim(len(digest) == 32, "a blob cannot be read")


def _check_views(store: Store, directory: Path, expected: Expected) -> None:
    # A cut that was not finished is found again by the audit.
    audit(store)
    folded = store.wait_folded()
    _writer(store).fold()
    claim(folded.done(), "views do not come to an end")
    log = store.log.since(0, 10**6)
    _check_tables(directory / "views.db", expected.rows(log))
    claim(store.wait_folded("private", "groups").done(), "private views do not come to an end")
    _check_tables(directory / PRIVATE.name, expected.private_rows(log))


def _check_tables(file: Path, rows: Rows) -> None:
    db = apsw.Connection(str(file), flags=apsw.SQLITE_OPEN_READONLY)
    tables = rows_of(db)
    faults = db.execute("SELECT * FROM view_faults").fetchall()
    db.close()
    claim(not faults, faults)
    claim(tables.keys() == rows.keys(), "other tables than a rebuild makes")
    for name in rows.keys() - {KEYS_USED}:
        claim(tables[name] == rows[name], f"table {name} is not what a rebuild makes of the log")


def _check_future(store: Store, identity: Identity) -> None:
    """The next own message follows the last one, and what is missing can be received."""
    store.bind_own(identity.id)
    before = store.log.received(identity.id)
    newest = store.log.at(identity.id, before)
    if store.local.guard().is_guarded:
        refused = store.publish([b'{"type":"post","text":"early"}'], identity, 1.7e12)
        claim(isinstance(refused.exception(), PublishGuarded), "the guard does not hold")
        store.local.save_guard(is_guarded=False)
    (message,) = store.publish([b'{"type":"post","text":"back"}'], identity, 1.7e12).result()
    raw = FORMAT.parse(message.data)
    assert isinstance(raw, RawMessage)
    state = None if newest is None else FeedState(before, newest.key)
    chained = FORMAT.chain(raw, state)
    claim(not isinstance(chained, Message) and chained.sequence == before + 1, "the next message")
    for person in people():
        missing = person.after(store.log.received(person.id), GOES_ON)
        result = store.ingest(missing).result()
        claim(not store.log.unaudited_count(), "an audit that does not end")
        if missing and not store.log.is_forked(person.id):
            claim(not result.rejected, result.rejected)
            claim(store.log.received(person.id) == missing[-1].sequence, "a feed does not go on")


def _remembered(store: Store, memory: Memory) -> Memory:
    """Return the guarantees from now on: the earlier ones, plus all that was found on disk."""
    after = memory.copy()
    after.noted = _noted(store)
    after.halved = set(range(1, after.noted + 1)) - _drafted(store)
    failures = max((saved.failures for saved in store.local.addresses()), default=0)
    after.halved |= set(range(failures + 1, after.noted + 1))
    return after


def audit(store: Store) -> None:
    """Verify all deferred signatures."""
    assert isinstance(store._auditor, AuditByTurns)
    store._auditor.check_all()


def _writer(store: Store) -> Turns:
    assert isinstance(store._writer, Turns)
    return store._writer
