"""The tangles of private groups, from which a new message takes its ``previous``.

Every message of a group changes this view, so it is apart from that of the members. Only messages
that a group's key opened count. Silenced ones are included, since tangles lead through them.
"""

from collections.abc import Sequence
from typing import Literal

import apsw
import msgspec

from lichen.feed.boxes.tangles import parse_tangle
from lichen.feed.group_access import Visibility
from lichen.feed.marks import feed_mark, link_mark
from lichen.feed.message import MsgId
from lichen.feed.refs import msg_id_from_bytes, msg_key_bytes
from lichen.store.log import Log
from lichen.store.views.queries import Views
from lichen.store.views.rows import FoldRow, Values, delete_rows
from lichen.words import N_

TIPS_MAX = 100
"""The newest tips that are considered: about as many as a message has room for."""
TangleName = Literal["group", "members"]
_KEY_BYTES = 32
# Steps from author to author, and takes the last message of each unless another names it. With it
# come those that were published together with it, which have the same predecessors.
_ENDS = """
WITH RECURSIVE authors(feed) AS (
    SELECT min(feed) FROM tangle_messages WHERE tangle = ?1
    UNION ALL
    SELECT (SELECT min(feed) FROM tangle_messages WHERE tangle = ?1 AND feed > authors.feed)
    FROM authors WHERE feed IS NOT NULL)
SELECT received_no, previous FROM authors CROSS JOIN tangle_messages m
WHERE tangle = ?1 AND m.feed = authors.feed AND sequence > ifnull((
    SELECT sequence FROM tangle_messages covered WHERE tangle = ?1 AND feed = authors.feed AND (
        EXISTS (SELECT 1 FROM tangle_links WHERE tangle = ?1 AND target = covered.mark)
        OR previous != (
            SELECT previous FROM tangle_messages WHERE tangle = ?1 AND feed = authors.feed
            ORDER BY sequence DESC LIMIT 1))
    ORDER BY sequence DESC LIMIT 1), 0)
ORDER BY received_no DESC LIMIT ?2
"""


class TanglesView:
    """The messages of each tangle by author, and the marks of those that they name."""

    name = "tangles"
    title = N_("Private groups")
    version = 1
    visibilities = frozenset(Visibility)
    schema = """
        CREATE TABLE tangle_messages(
            tangle INTEGER NOT NULL, feed INTEGER NOT NULL, sequence INTEGER NOT NULL,
            received_no INTEGER NOT NULL, mark INTEGER NOT NULL, previous BLOB NOT NULL,
            PRIMARY KEY(tangle, feed, sequence)) STRICT, WITHOUT ROWID;
        CREATE TABLE tangle_links(
            tangle INTEGER NOT NULL, target INTEGER NOT NULL, received_no INTEGER NOT NULL,
            PRIMARY KEY(tangle, target, received_no)) STRICT, WITHOUT ROWID;
        """

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Add the messages of groups."""
        messages: Values = []
        links: Values = []
        for row in rows:
            for tangle, previous in _positions(row):
                position = tangle, feed_mark(row.author), row.sequence, row.received_no
                keys = b"".join(map(msg_key_bytes, previous))
                messages.append((*position, link_mark(row.key), keys))
                links += [(tangle, link_mark(key), row.received_no) for key in previous]
        db.executemany("INSERT OR IGNORE INTO tangle_messages VALUES(?,?,?,?,?,?)", messages)
        db.executemany("INSERT OR IGNORE INTO tangle_links VALUES(?,?,?)", links)

    def unfold(self, db: apsw.Connection, numbers: Sequence[int]) -> None:
        """Remove messages, by a full scan."""
        delete_rows(db, numbers, "tangle_messages", "tangle_links")


def tips_of(views: Views, log: Log, root: MsgId, name: TangleName) -> tuple[MsgId, ...]:
    """Return the tips of a group's tangle; ``root`` is the group's first message.

    A message stands for the earlier ones of its feed, so a missing feed leaves no old tips
    behind. A tip that names a missing message is left out, since JavaScript peers would not count
    what follows it. If that leaves none, the one that was received last is taken.
    """
    rows = views.read(_ENDS, (_tangle_mark(root, name), TIPS_MAX))
    previous_of = {no: _ids(keys) for no, keys in msgspec.convert(rows, list[tuple[int, bytes]])}
    predecessors = {key for keys in previous_of.values() for key in keys}
    missing = set(log.missing([*predecessors - {root}]))
    whole = [number for number, keys in previous_of.items() if missing.isdisjoint(keys)]
    return tuple(stored.key for stored in log.at_numbers(whole or [*previous_of][:1])) or (root,)


def _positions(row: FoldRow) -> list[tuple[int, tuple[MsgId, ...]]]:
    """Return the mark of each tangle that a message continues, with the messages that it names."""
    if row.group is None or isinstance(row.content, str):
        return []
    return [
        (_tangle_mark(tangle.root, name), tangle.previous)
        for name in ("group", "members")
        if (tangle := parse_tangle(row.content, name)) and tangle.root
    ]


def _tangle_mark(root: MsgId, name: str) -> int:
    return link_mark(root + name)


def _ids(keys: bytes) -> list[MsgId]:
    return [msg_id_from_bytes(keys[at : at + _KEY_BYTES]) for at in range(0, len(keys), _KEY_BYTES)]
