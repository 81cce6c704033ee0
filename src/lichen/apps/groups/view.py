"""The view of groups: their threads, their names, and who invited whom.

A message belongs to the group whose key decrypted it. Its text is not copied, but decrypted again
for display. The fold is independent of order: a thread only gains messages and records the latest,
a member's later name replaces an earlier one, and the first invitation counts.

Messages of all types that may start a thread are stored, and queries choose among them. A thread's
``type`` is that of its root until it has a post.
"""

from collections.abc import Sequence

import apsw

from lichen.appkit.private_posts import listed_type
from lichen.apps.groups.content import ABOUT, ADD, parse_added, parse_name
from lichen.feed.message import MsgId
from lichen.feed.posts import is_of_repository
from lichen.feed.refs import msg_key_bytes
from lichen.feed.threads import parse_place
from lichen.sdk import FoldRow, believable_ms, feed_mark
from lichen.words import N_

_ADD_MESSAGE = """
INSERT INTO groups_said(group_id, thread, received_no, feed, type, at_ms) VALUES (?, ?, ?, ?, ?, ?)
ON CONFLICT DO NOTHING
"""
_ADD_THREAD = """
INSERT INTO groups_threads(group_id, thread, last_ms, last_no, newest_no, type)
VALUES (?1, ?2, ?3, ?4, ?4, ?5)
ON CONFLICT DO UPDATE SET newest_no = max(newest_no, excluded.newest_no),
    last_no = iif((excluded.last_ms, excluded.last_no) > (last_ms, last_no),
        excluded.last_no, last_no),
    last_ms = max(last_ms, excluded.last_ms), type = iif(excluded.type = 'post', 'post', type)
"""
_CORRECT_MESSAGE = """
UPDATE groups_said SET at_ms = ?4
WHERE (group_id, thread, received_no) = (?1, ?2, ?3) AND at_ms != ?4
"""
_CORRECT_THREAD = """
UPDATE groups_threads SET (last_ms, last_no) = (
    SELECT at_ms, received_no FROM groups_said WHERE group_id = ?1 AND thread = ?2
    ORDER BY +at_ms DESC, received_no DESC LIMIT 1)
WHERE group_id = ?1 AND thread = ?2
"""
_SET_NAME = """
INSERT INTO groups_names(group_id, feed, sequence, said_ms, name) VALUES (?, ?, ?, ?, ?)
ON CONFLICT DO UPDATE
SET sequence = excluded.sequence, said_ms = excluded.said_ms, name = excluded.name
WHERE excluded.sequence >= sequence
"""
_ADD_MEMBER = """
INSERT INTO groups_inviters(group_id, feed, invited_by, said_ms, received_no) VALUES (?, ?, ?, ?, ?)
ON CONFLICT DO UPDATE
SET invited_by = excluded.invited_by, said_ms = excluded.said_ms, received_no = excluded.received_no
WHERE (excluded.said_ms, excluded.received_no) < (said_ms, received_no)
"""


def group_mark(group: str) -> bytes:
    """Return the key of a group in the tables: the bytes of its id."""
    return msg_key_bytes(MsgId(group))


def _correct_time(db: apsw.Connection, mark: bytes, thread: bytes, number: int, at_ms: int) -> None:
    """Set the time of a message that is folded again. It changes if the clock was ahead."""
    db.execute(_CORRECT_MESSAGE, (mark, thread, number, at_ms))
    if db.changes():
        db.execute(_CORRECT_THREAD, (mark, thread))


class GroupsView:
    """Indexes the threads, messages, names and inviters of each group."""

    name = "groups_said"
    title = N_("Messages in private groups")
    version = 4
    schema = """
    CREATE TABLE groups_threads(
        group_id BLOB NOT NULL, thread BLOB NOT NULL,
        last_ms INTEGER NOT NULL, last_no INTEGER NOT NULL, newest_no INTEGER NOT NULL,
        type TEXT NOT NULL, PRIMARY KEY (group_id, thread)) STRICT, WITHOUT ROWID;
    CREATE INDEX groups_threads_active ON groups_threads(group_id, last_ms, last_no);
    CREATE INDEX groups_threads_newest ON groups_threads(group_id, newest_no);
    CREATE TABLE groups_said(
        group_id BLOB NOT NULL, thread BLOB NOT NULL, received_no INTEGER NOT NULL,
        feed INTEGER NOT NULL, type TEXT NOT NULL, at_ms INTEGER NOT NULL,
        PRIMARY KEY (group_id, thread, received_no)) STRICT, WITHOUT ROWID;
    CREATE INDEX groups_said_time ON groups_said(group_id, at_ms, received_no, type);
    CREATE TABLE groups_names(
        group_id BLOB NOT NULL, feed INTEGER NOT NULL, sequence INTEGER NOT NULL,
        said_ms INTEGER NOT NULL, name TEXT NOT NULL,
        PRIMARY KEY (group_id, feed)) STRICT, WITHOUT ROWID;
    CREATE TABLE groups_inviters(
        group_id BLOB NOT NULL, feed TEXT NOT NULL, invited_by TEXT NOT NULL,
        said_ms INTEGER NOT NULL, received_no INTEGER NOT NULL,
        PRIMARY KEY (group_id, feed)) STRICT, WITHOUT ROWID;
    """

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Record messages, names and invitations."""
        for row in rows:
            if row.group is None or isinstance(row.content, str) or is_of_repository(row.content):
                continue
            mark = group_mark(row.group)
            at_ms = int(believable_ms(row.timestamp, row.received_ms))
            type_ = listed_type(row.content)
            name = parse_name(row.content, row.group)
            author = feed_mark(row.author)
            if type_ not in {None, ABOUT, ADD}:
                thread = msg_key_bytes(parse_place(row.content).root or row.key)
                db.execute(_ADD_MESSAGE, (mark, thread, row.received_no, author, type_, at_ms))
                if not db.changes():
                    _correct_time(db, mark, thread, row.received_no, at_ms)
                db.execute(_ADD_THREAD, (mark, thread, at_ms, row.received_no, type_))
            if name is not None:
                db.execute(_SET_NAME, (mark, author, row.sequence, at_ms, name))
            for feed in parse_added(row.content, row.group):
                db.execute(_ADD_MEMBER, (mark, feed, row.author, at_ms, row.received_no))
