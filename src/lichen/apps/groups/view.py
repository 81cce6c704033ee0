"""The view of private groups: tables of their threads, their names, and who invited whom.

A *view* is a set of tables that is built by *folding* decrypted messages, and ``queries.py`` reads
this one. A message belongs to the group whose key decrypted it, whatever its content claims. Its
text is not copied, but decrypted again for display.

Messages may be folded in any order, and more than once, with the same result: a thread only gains
messages and records the latest, a member's later name replaces an earlier one, and the earliest
invitation counts.

Posts are stored, and so are messages of all types that may start a thread, such as polls. Queries
choose the types to show, so installing an app needs no new fold.

    groups_said      a row for each message
    groups_threads   a row for each thread; ``type`` is its root's until it has a post, so that a
                     thread with a post is shown even if its root is not
    groups_names     the last name that each member gave the group; empty if retracted
    groups_inviters  who first invited each member

``thread`` is the id of the root as bytes, and ``received_no`` a position in this peer's log.
``at_ms`` and ``said_ms`` are the author's time, or the time of receipt if that claim is
implausible. ``last_ms`` and ``last_no`` belong to the message of a thread that was written last,
and ``newest_no`` to the one that arrived last. An integer ``feed`` is a ``feed_mark``, the start of
the author's key.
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
    """Return the ``group_id`` under which the tables store a group: the bytes of its id."""
    return msg_key_bytes(MsgId(group))


def _correct_time(
    db: apsw.Connection, group_key: bytes, thread: bytes, received_no: int, at_ms: int
) -> None:
    """Update the time of a message that is folded again, and its thread's last message.

    If this computer's clock was ahead, the store corrects the times of receipt and folds those
    messages again. A time can then go down, which ``_ADD_THREAD`` alone would not record.
    """
    db.execute(_CORRECT_MESSAGE, (group_key, thread, received_no, at_ms))
    if db.changes():
        db.execute(_CORRECT_THREAD, (group_key, thread))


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
            # Skip conversations, contents that are still encrypted, and a git repository in the
            # group.
            if row.group is None or isinstance(row.content, str) or is_of_repository(row.content):
                continue
            group_key = group_mark(row.group)
            at_ms = int(believable_ms(row.timestamp, row.received_ms))
            type_ = listed_type(row.content)
            name = parse_name(row.content, row.group)
            author = feed_mark(row.author)
            # None stands for reactions, edits and the like. Names and invitations have their own
            # tables.
            if type_ not in {None, ABOUT, ADD}:
                thread = msg_key_bytes(parse_place(row.content).root or row.key)
                db.execute(_ADD_MESSAGE, (group_key, thread, row.received_no, author, type_, at_ms))
                if not db.changes():  # the message was folded before
                    _correct_time(db, group_key, thread, row.received_no, at_ms)
                db.execute(_ADD_THREAD, (group_key, thread, at_ms, row.received_no, type_))
            if name is not None:
                db.execute(_SET_NAME, (group_key, author, row.sequence, at_ms, name))
            for feed in parse_added(row.content, row.group):
                db.execute(_ADD_MEMBER, (group_key, feed, row.author, at_ms, row.received_no))
