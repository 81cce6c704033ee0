"""The view of gatherings, with each author's latest value of each field and answer.

A *view* is a set of tables that its ``fold`` builds from the messages of the log:

    gatherings          the first message of each gathering; ``host`` is its author
    gatherings_fields   title, start, picture and so on (see ``content.Value``), for each author
    gatherings_answers  whether each author attends

``key`` is the id of the gathering in all three. Anybody may change a gathering, and whose value
counts depends on whom the owner blocks, so ``queries.py`` decides that. So after a block, nothing
has to be indexed anew. A row is never replaced by an earlier message of its feed, so neither the
order of messages nor folding one twice changes the result.

views.db has the public messages, and private.db the decrypted ones, in tables of the same names.
Each row has the *readers* of its message: empty for everybody, a group's id, or a list of people.
It counts only for a gathering that has the same, so that all readers see the same gathering.
"""

from collections.abc import Sequence

import apsw

from lichen.apps.gatherings.content import Content, parse_answer, parse_fields
from lichen.feed.message import MsgId
from lichen.feed.refs import is_msg_id
from lichen.feed.statements import PUBLIC, readers_of
from lichen.sdk import FoldRow, believable_ms
from lichen.words import N_

_ADD = "INSERT OR IGNORE INTO gatherings VALUES (?, ?, ?, ?, ?, ?)"
_SET_FIELD = """
INSERT INTO gatherings_fields VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)
ON CONFLICT DO UPDATE
SET sequence = excluded.sequence, message = excluded.message, said_ms = excluded.said_ms,
    epoch_ms = excluded.epoch_ms, link = excluded.link, text = excluded.text
WHERE excluded.sequence >= sequence
"""
"""With ``>=``, a message that is folded again replaces its own ``said_ms``.

The store does that after it has corrected the times of receipt of a clock that was ahead.
"""
_SET_ANSWER = """
INSERT INTO gatherings_answers VALUES (?, ?, ?, ?, ?)
ON CONFLICT DO UPDATE SET sequence = excluded.sequence, is_attending = excluded.is_attending
WHERE excluded.sequence > sequence
"""


class GatheringsView:
    """Gatherings, their fields and attendance. Fields may arrive before their gathering."""

    title = N_("Gatherings")
    types = frozenset({"gathering", "about"})
    schema = """
    CREATE TABLE gatherings(
        key TEXT PRIMARY KEY, host TEXT NOT NULL, readers TEXT NOT NULL,
        received_no INTEGER NOT NULL, circle TEXT, poll TEXT) STRICT, WITHOUT ROWID;
    CREATE INDEX gatherings_of_polls ON gatherings(poll) WHERE poll IS NOT NULL;
    CREATE INDEX gatherings_of_circles ON gatherings(circle) WHERE circle IS NOT NULL;
    CREATE INDEX gatherings_newest ON gatherings(received_no);
    CREATE TABLE gatherings_fields(
        key TEXT NOT NULL, field TEXT NOT NULL, author TEXT NOT NULL, readers TEXT NOT NULL,
        sequence INTEGER NOT NULL, message TEXT NOT NULL, said_ms REAL NOT NULL,
        epoch_ms INTEGER, link TEXT, text TEXT NOT NULL,
        PRIMARY KEY (key, field, author, readers)) STRICT, WITHOUT ROWID;
    CREATE INDEX gatherings_by_time ON gatherings_fields(epoch_ms) WHERE epoch_ms IS NOT NULL;
    CREATE INDEX gatherings_cancelled ON gatherings_fields(key) WHERE field = 'cancelled';
    CREATE TABLE gatherings_answers(
        key TEXT NOT NULL, author TEXT NOT NULL, readers TEXT NOT NULL, sequence INTEGER NOT NULL,
        is_attending INTEGER NOT NULL,
        PRIMARY KEY (key, author, readers)) STRICT, WITHOUT ROWID;
    CREATE INDEX gatherings_attended ON gatherings_answers(author, is_attending);
    """

    def __init__(self, *, is_private: bool = False) -> None:
        self.name = "gatherings_private" if is_private else "gatherings"
        # Raise a version when the schema or the fold changes, so that the tables are built again.
        self.version = 5 if is_private else 4
        self._is_private = is_private

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Add gatherings, and update each author's fields and answer."""
        for row in rows:
            if isinstance(row.content, str):  # not decrypted
                continue
            readers = readers_of(row.content, row.author, row.group) if self._is_private else PUBLIC
            if readers is None:  # it names a group whose key did not decrypt it
                continue
            if row.type == "gathering":
                # These are only claims. ``queries.py`` checks that the gathering belongs to them.
                circle = link if is_msg_id(link := row.content.get("circle")) else None
                poll = link if is_msg_id(link := row.content.get("poll")) else None
                db.execute(_ADD, (row.key, row.author, readers, row.received_no, circle, poll))
                _fold_details(db, row.key, row, row.content, readers)
            elif row.type == "about" and is_msg_id(key := row.content.get("about")):
                _fold_details(db, key, row, row.content, readers)


PUBLIC_VIEW = GatheringsView()
PRIVATE_VIEW = GatheringsView(is_private=True)


def _fold_details(
    db: apsw.Connection, key: MsgId, row: FoldRow, content: Content, readers: str
) -> None:
    """Store the fields and the answer that a message gives for the gathering ``key``."""
    # Capped at the time of receipt: a change dated in the future would override all later ones.
    said_ms = believable_ms(row.timestamp, row.received_ms)
    source = (row.author, readers, row.sequence, row.key, said_ms)
    for field, value in parse_fields(content):
        db.execute(_SET_FIELD, (key, field, *source, value.epoch_ms, value.link, value.text))
    is_attending = parse_answer(content, row.author)
    if is_attending is not None:
        db.execute(_SET_ANSWER, (key, row.author, readers, row.sequence, is_attending))
