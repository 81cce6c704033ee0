"""A ready-made view for rules that need whole messages: their contents, filed under ids."""

# ruff: noqa: S608 (the only placeholder is the name of the view)
from collections.abc import Callable, Iterable, Sequence

import apsw
import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.group_access import Visibility
from lichen.feed.statements import PUBLIC, Statement, readers_of
from lichen.store.views.queries import Views
from lichen.store.views.rows import FoldRow, delete_rows

SubjectsOf = Callable[[Statement], Iterable[JsonValue]]


class StatementsView:
    """Stores the messages of some types, and the subjects under which each is found."""

    visibilities = frozenset(Visibility) - {Visibility.IGNORED}
    """``Statements`` applies them when reading, so that silence never refolds a result."""

    def __init__(
        self,
        name: str,
        title: str,
        types: frozenset[str],
        subjects_of: SubjectsOf,
        *,
        version: int,
        is_private: bool,
    ) -> None:
        self.name = name
        self.title = title
        self.types = types
        self.version = version
        self._subjects_of = subjects_of
        self._is_private = is_private
        self.schema = f"""
        CREATE TABLE {name}(
            received_no INTEGER PRIMARY KEY, key TEXT NOT NULL, author TEXT NOT NULL,
            sequence INTEGER NOT NULL, content BLOB NOT NULL, readers TEXT NOT NULL,
            claimed_ms REAL NOT NULL, received_ms REAL NOT NULL) STRICT;
        CREATE TABLE {name}_subjects(
            subject TEXT NOT NULL, received_no INTEGER NOT NULL,
            PRIMARY KEY (subject, received_no)) STRICT, WITHOUT ROWID;
        CREATE INDEX {name}_newest ON {name}_subjects(received_no);
        """

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Store each message. One that comes again with the key of its group is replaced."""
        for row in rows:
            if isinstance(row.content, str) or row.type not in self.types:
                continue
            readers = readers_of(row.content, row.author, row.group) if self._is_private else PUBLIC
            if readers is None:
                continue
            statement = Statement(row.key, row.author, row.sequence, row.content, readers)
            subjects = [s for s in self._subjects_of(statement) if isinstance(s, str) and s]
            identifiers = (row.received_no, row.key, row.author, row.sequence)
            db.execute(
                f"INSERT INTO {self.name} VALUES (?, ?, ?, ?, ?, ?, ?, ?)"
                " ON CONFLICT DO UPDATE SET readers = ?6 WHERE substr(?6, 1, 1) = '%'",
                (
                    *identifiers,
                    msgspec.json.encode(row.content),
                    readers,
                    row.timestamp,
                    row.received_ms,
                ),
            )
            db.executemany(
                f"INSERT OR IGNORE INTO {self.name}_subjects VALUES (?, ?)",
                [(subject, row.received_no) for subject in subjects],
            )

    def unfold(self, db: apsw.Connection, numbers: Sequence[int]) -> None:
        """Forget messages."""
        delete_rows(db, numbers, self.name, f"{self.name}_subjects")

    def about(self, views: Views, subject: str) -> list[Statement]:
        """Return the messages that are filed under a subject, in order of receipt."""
        rows = views.read(
            "SELECT key, author, sequence, content, readers, claimed_ms, received_ms, received_no"
            f" FROM {self.name}_subjects CROSS JOIN {self.name} USING (received_no)"
            " WHERE subject = ? ORDER BY received_no",
            (subject,),
        )
        return [Statement(*row[:3], _decode(row[3]), *row[4:]) for row in rows]  # type: ignore[arg-type, call-arg]

    def subjects_after(self, views: Views, received_no: int) -> list[str]:
        """Return the subjects of the messages that were received after a number, in that order."""
        sql = f"SELECT subject FROM {self.name}_subjects WHERE received_no > ? ORDER BY received_no"
        return [*dict.fromkeys(str(subject) for (subject,) in views.read(sql, (received_no,)))]

    def between(self, views: Views, after: int, last: int) -> list[tuple[int, str, str]]:
        """Return the ``received_no``, id and readers of the messages in a part of the log."""
        rows = views.read(
            f"SELECT received_no, key, readers FROM {self.name}"
            " WHERE received_no > ? AND received_no <= ?",
            (after, last),
        )
        return msgspec.convert(rows, list[tuple[int, str, str]])


_decode = msgspec.json.Decoder().decode
