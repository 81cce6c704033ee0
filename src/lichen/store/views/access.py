"""The gate of private.db: the visibility of each message in a group (``feed/group_access.py``).

No secret is copied: ``group_key_messages`` only lists where each later key can be read.
"""

from collections.abc import Callable, Collection, Iterable, Sequence
from typing import Final

import apsw
import msgspec
import orjson

from lichen.feed.boxes.later_keys import KEY, parse_keys
from lichen.feed.canonical import JsonValue
from lichen.feed.group_access import (
    INIT,
    RECORD_TYPES,
    Record,
    Rules,
    Visibility,
    may_restrict,
    read_access,
    record_content,
    superfluous,
)
from lichen.feed.intervals import Interval
from lichen.feed.marks import feed_mark
from lichen.feed.message import FeedId, MsgId
from lichen.feed.statements import Statement
from lichen.store.views.gate import Change
from lichen.store.views.queries import SqlValue, Views
from lichen.store.views.rows import FoldRow, decode_value, delete_rows
from lichen.words import N_

ACCESS: Final = "group_access"
Read = Callable[[str, Sequence[SqlValue]], Iterable[Sequence[SqlValue]]]
"""Runs a query, for the writer or for a reader."""
KeyName = tuple[str, str]
"""A group, and the hash of one of its keys."""
_Message = tuple[int, FeedId, int, str, str | None, int]
_MESSAGES = "SELECT received_no, author, sequence, key_hash, type, visibility FROM group_messages"
_NO_END: Final = 1 << 62


class AccessView:
    """The messages of groups with their visibility, and the records that decide it.

    ``group_keys_tried`` lists the later keys that were tried on the whole log; the fold does not
    write it.
    """

    name = ACCESS
    title = N_("Private groups")
    version = 2
    visibilities = frozenset(Visibility)
    schema = """
        CREATE TABLE group_messages(
            received_no INTEGER PRIMARY KEY, group_id TEXT NOT NULL, author TEXT NOT NULL,
            sequence INTEGER NOT NULL, key_hash TEXT NOT NULL, type TEXT,
            visibility INTEGER NOT NULL) STRICT;
        CREATE TABLE group_records(
            received_no INTEGER PRIMARY KEY, group_id TEXT NOT NULL, may_restrict INTEGER NOT NULL,
            key TEXT NOT NULL, content BLOB NOT NULL) STRICT;
        CREATE INDEX group_records_by_group ON group_records(group_id, may_restrict);
        CREATE TABLE group_key_messages(
            key_hash TEXT NOT NULL, feed INTEGER NOT NULL, received_no INTEGER NOT NULL,
            PRIMARY KEY(key_hash, feed, received_no)) STRICT, WITHOUT ROWID;
        CREATE TABLE group_keys_tried(key_hash TEXT PRIMARY KEY) STRICT, WITHOUT ROWID;
        """

    def __init__(self) -> None:
        self._rules: dict[str, tuple[object, Rules]] = {}
        self._applied: dict[str, Rules] = {}
        """The rules by which this run has judged all messages of a group.

        The stored visibilities may follow other rules, since removing a record changes none.
        """

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Add messages."""
        self.judge(db, rows)

    def judge(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> list[Change]:
        """Add messages, and return all whose visibility has changed; a new one begins as shown."""
        groups: dict[str, list[FoldRow]] = {}
        for row in rows:
            if row.group is not None:
                groups.setdefault(row.group, []).append(row)
            elif row.type == KEY:
                _add_keys(db, row)
        return [
            change for group_rows in groups.items() for change in self._judge_group(db, *group_rows)
        ]

    def hidden(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> dict[int, Visibility]:
        """Return the visibility of those messages that are not shown, by ``received_no``."""
        numbers = [row.received_no for row in rows if row.group is not None]
        if not numbers:
            return {}
        hidden_rows = db.execute(
            "SELECT received_no, visibility FROM group_messages"
            " WHERE received_no BETWEEN ? AND ? AND visibility != 0",
            (min(numbers), max(numbers)),
        )
        return {number: Visibility(visibility) for number, visibility in hidden_rows}

    def of_other_types(
        self, db: apsw.Connection, interval: Interval, types: Sequence[str]
    ) -> set[int]:
        """Return the ``received_no`` of the messages of groups that have none of these types."""
        sql = (
            "SELECT json_group_array(received_no) FROM group_messages"
            " WHERE received_no BETWEEN ? AND ? AND type NOT IN (SELECT value FROM json_each(?))"
        )
        return set(orjson.loads(db.execute(sql, (*interval, orjson.dumps(types).decode())).get))

    def unfold(self, db: apsw.Connection, numbers: Sequence[int]) -> None:
        """Remove messages. A key that leaves with them is tried again if it returns."""
        self._applied.clear()
        delete_rows(db, numbers, "group_messages", "group_records", "group_key_messages")
        db.execute(
            "DELETE FROM group_keys_tried"
            " WHERE key_hash NOT IN (SELECT key_hash FROM group_key_messages)"
        )

    def _judge_group(
        self, db: apsw.Connection, group: str, rows: Sequence[FoldRow]
    ) -> list[Change]:
        before = self._rules_of(db, group)
        new = _add_messages(db, group, rows)
        rules = self._rules_of(db, group)
        if not new or rules == before == Rules():
            return []
        if rules == before:
            messages = _between(db, group, (min(new), max(new)))
        elif self._applied.get(group) == before:
            added = _between(db, group, (min(new), max(new)))
            messages = sorted({*added, *_affected(db, group, before, rules)})
        else:
            messages = _between(db, group, (0, _NO_END))
        changes = []
        for number, author, sequence, key_hash, kind, old in messages:
            if (visibility := rules.visibility(author, sequence, key_hash, kind)) != old:
                changes.append(Change(number, kind, Visibility(old), visibility, number in new))
        db.executemany(
            "UPDATE group_messages SET visibility = ? WHERE received_no = ?",
            [(change.visibility.value, change.received_no) for change in changes],
        )
        if rules != before:
            self._applied[group] = rules
        return changes

    def _rules_of(self, db: apsw.Connection, group: str) -> Rules:
        """Return the rules of a group, and drop the records that need not be read again."""
        if not is_restricted(db.execute, group):
            return Rules()
        version = records_version(db.execute, group)
        if group not in self._rules or self._rules[group][0] != version:
            records = records_of(db.execute, group)
            rules = read_access(records).rules
            db.execute(
                "DELETE FROM group_records"
                " WHERE group_id = ? AND key IN (SELECT value FROM json_each(?))",
                (group, orjson.dumps(superfluous(records, rules)).decode()),
            )
            self._rules[group] = records_version(db.execute, group), rules
        return self._rules[group][1]


def _between(db: apsw.Connection, group: str, interval: Interval) -> Iterable[_Message]:
    sql = f"{_MESSAGES} WHERE group_id = ? AND received_no BETWEEN ? AND ?"
    return db.execute(sql, (group, *interval))


def _affected(db: apsw.Connection, group: str, old: Rules, new: Rules) -> Iterable[_Message]:
    """Return the messages of a group that new rules may judge differently."""
    agreed = {feed: min(old.agrees_until(new, feed), _NO_END) for feed in old.named() | new.named()}
    if old.others_limit == new.others_limit:
        others = _NO_END
        after = _number_before(
            db, [position for position in agreed.items() if position[1] < _NO_END]
        )
    else:
        others = after = 0
    return db.execute(
        "WITH agreed(author, until) AS MATERIALIZED"  # noqa: S608 (a constant)
        f" (SELECT CAST(key AS TEXT), value FROM json_each(?)) {_MESSAGES}"
        " LEFT JOIN agreed USING (author)"
        " WHERE group_id = ? AND received_no > ? AND sequence > ifnull(until, ?)",
        (orjson.dumps(agreed).decode(), group, after, others),
    )


def _number_before(db: apsw.Connection, positions: Iterable[tuple[FeedId, float]]) -> int:
    """Return a ``received_no`` below those of all messages that follow these positions.

    A position is a feed and a sequence. The search begins at the newest message, since an index by
    author would cost each message a write.
    """
    sql = (
        "SELECT received_no FROM group_messages WHERE received_no <= ? AND author = ?"
        " AND sequence <= ? ORDER BY received_no DESC LIMIT 1"
    )
    number = _NO_END
    for position in positions:
        number = db.execute(sql, (number, *position)).get or 0
    return number


def _add_keys(db: apsw.Connection, row: FoldRow) -> None:
    assert isinstance(row.content, dict), "it was opened"
    db.executemany(
        "INSERT OR IGNORE INTO group_key_messages VALUES(?,?,?)",
        [(key.hash, feed_mark(row.author), row.received_no) for key in parse_keys(row.content)],
    )


def _add_messages(db: apsw.Connection, group: str, rows: Sequence[FoldRow]) -> set[int]:
    """Store messages as shown, and return the ``received_no`` of those that were not known."""
    new = {row.received_no for row in rows}
    sql = "SELECT received_no FROM group_messages WHERE received_no BETWEEN ? AND ?"
    new -= {number for (number,) in db.execute(sql, (min(new), max(new)))}
    db.executemany(
        "INSERT OR IGNORE INTO group_messages VALUES(?,?,?,?,?,?,0)",
        [(e.received_no, group, e.author, e.sequence, e.key_hash, e.type) for e in rows],
    )
    for row in rows:
        if row.type in RECORD_TYPES and row.received_no in new:
            _add_record(db, group, row)
    return new


def _add_record(db: apsw.Connection, group: str, row: FoldRow) -> None:
    assert isinstance(row.content, dict), "it was opened"
    content: dict[str, JsonValue] | None
    content = {"type": INIT} if row.is_group_root else record_content(row.content, group)
    if content is not None:
        db.execute(
            "INSERT OR IGNORE INTO group_records VALUES(?,?,?,?,?)",
            (row.received_no, group, may_restrict(content), row.key, msgspec.json.encode(content)),
        )


def is_restricted(read: Read, group: str) -> bool:
    """Return whether a group has any record that can hide messages."""
    sql = "SELECT 1 FROM group_records WHERE group_id = ? AND may_restrict = 1 LIMIT 1"
    return bool([*read(sql, (group,))])


def records_version(read: Read, group: str) -> object:
    """Return a value that changes with the records of a group."""
    sql = "SELECT count(*), sum(received_no) FROM group_records WHERE group_id = ?"
    return [*read(sql, (group,))]


def records_of(read: Read, group: str) -> list[Record]:
    """Return the records of a group."""
    rows = read(
        "SELECT key, author, sequence, content, key_hash FROM group_records r"
        " CROSS JOIN group_messages USING (received_no) WHERE r.group_id = ?",
        (group,),
    )
    typed = msgspec.convert([*rows], list[tuple[MsgId, FeedId, int, bytes, str]])
    return [
        Record(Statement(key, author, sequence, decode_value(content), group), key_hash)
        for key, author, sequence, content, key_hash in typed
    ]


def exceptions_among(read: Read, numbers: Sequence[int]) -> dict[int, tuple[Visibility, str]]:
    """Return the visibility and key hash of those messages that are hidden or under a later key."""
    if not numbers:
        return {}
    rows = read(
        "SELECT received_no, visibility, key_hash FROM json_each(?) asked"
        " CROSS JOIN group_messages ON received_no = asked.value"
        " WHERE visibility != 0 OR key_hash != ''",
        (orjson.dumps(numbers).decode(),),
    )
    typed = msgspec.convert([*rows], list[tuple[int, Visibility, str]])
    return {number: (visibility, key_hash) for number, visibility, key_hash in typed}


def opened_by(views: Views, keys: Collection[KeyName], interval: Interval) -> set[int]:
    """Return the ``received_no`` of the messages that are known to be under some keys."""
    [(numbers,)] = views.read(
        "SELECT json_group_array(received_no) FROM group_messages WHERE received_no BETWEEN ? AND ?"
        " AND group_id || key_hash IN (SELECT value FROM json_each(?))",
        (*interval, orjson.dumps([group + key_hash for group, key_hash in keys]).decode()),
    )
    return set(orjson.loads(str(numbers)))


def key_messages(views: Views, key_hash: str, author: FeedId | None = None) -> list[int]:
    """Return the ``received_no`` of the messages that hold a later key, by ``author`` if given."""
    rows = views.read(
        "SELECT received_no FROM group_key_messages WHERE key_hash = ? AND feed = ifnull(?, feed)",
        (key_hash, None if author is None else feed_mark(author)),
    )
    return [number for (number,) in rows if isinstance(number, int)]


def keys_tried(views: Views) -> set[str]:
    """Return the hashes of the later keys that were tried on the whole log."""
    return {str(key_hash) for (key_hash,) in views.read("SELECT key_hash FROM group_keys_tried")}


def note_tried(db: apsw.Connection, hashes: Iterable[str]) -> None:
    """Record that later keys are tried, in the transaction that starts the refold."""
    db.executemany(
        "INSERT OR IGNORE INTO group_keys_tried VALUES(?)", [(key_hash,) for key_hash in hashes]
    )
