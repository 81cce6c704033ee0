"""The view of private groups: members, and the messages that hold keys.

No secret is copied. Group keys stay in messages that the owner can decrypt at any time, and
``group_notes`` lists those. Only messages that a group's own key opened count for that group.
Silenced ones are included; ``access.py`` tells which count.
"""

from collections.abc import Iterable, Sequence

import apsw
import orjson

from lichen.feed.boxes.answers import DECLINE, JOIN
from lichen.feed.boxes.groups import AddMember, ExcludeMember, parse_group_content
from lichen.feed.boxes.later_keys import KEY
from lichen.feed.group_access import RECORD_TYPES, Visibility
from lichen.feed.marks import feed_mark
from lichen.feed.message import FeedId
from lichen.store.views.queries import SqlValue, Views
from lichen.store.views.rows import FoldRow, delete_rows
from lichen.words import N_


class GroupsView:
    """Members of groups, and the messages that may hold a key of one.

    In ``group_notes``, ``is_answer`` marks a message about its author's own membership, and
    ``is_offer`` one that gives away the key of a group that the owner is not in.
    ``group_keys_used`` lists the groups whose key was tried on the whole log; the fold does not
    write it.
    """

    name = "groups"
    title = N_("Private groups")
    version = 2
    types = RECORD_TYPES | {JOIN, DECLINE, KEY}
    """Every type that can affect members or keys, even if its messages leave no row here.

    Readers watch the view's ``changes``.
    """
    visibilities = frozenset(Visibility)
    schema = """
        CREATE TABLE group_notes(
            received_no INTEGER PRIMARY KEY, feed INTEGER NOT NULL,
            is_answer INTEGER NOT NULL, is_offer INTEGER NOT NULL) STRICT;
        CREATE INDEX group_answers ON group_notes(feed, received_no) WHERE is_answer = 1;
        CREATE INDEX group_offers ON group_notes(received_no) WHERE is_offer = 1;
        CREATE TABLE group_members(
            group_id TEXT NOT NULL, feed TEXT NOT NULL, received_no INTEGER NOT NULL,
            is_excluded INTEGER NOT NULL,
            PRIMARY KEY(group_id, feed, received_no)) STRICT, WITHOUT ROWID;
        CREATE TABLE group_keys_used(group_id TEXT PRIMARY KEY) STRICT, WITHOUT ROWID;
        """

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Index the group messages."""
        for row in rows:
            if isinstance(row.content, dict):
                self._note(db, row)
                if row.group is not None:
                    _add_members(db, row, row.group)

    def unfold(self, db: apsw.Connection, numbers: Sequence[int]) -> None:
        """Remove messages, by a full scan."""
        delete_rows(db, numbers, "group_notes", "group_members")

    def _note(self, db: apsw.Connection, row: FoldRow) -> None:
        assert isinstance(row.content, dict), "it was opened"
        is_answer = row.type in (JOIN, DECLINE)
        is_offer = False
        if row.type == "group/add-member":
            parsed = parse_group_content(row.content)
            if not isinstance(parsed, AddMember):
                return
            is_answer = row.author in parsed.members
            is_offer = row.group is None and parsed.members != (row.author,)
        if is_answer or is_offer or row.type == "group/add-member":
            db.execute(
                "INSERT INTO group_notes VALUES(?,?,?,?) ON CONFLICT DO UPDATE"
                " SET is_offer = min(is_offer, excluded.is_offer)",
                (row.received_no, feed_mark(row.author), is_answer, is_offer),
            )


def _add_members(db: apsw.Connection, row: FoldRow, group: str) -> None:
    assert isinstance(row.content, dict), "it was opened"
    parsed = parse_group_content(row.content)
    is_added = isinstance(parsed, AddMember) and parsed.group.id == group
    is_excluded = isinstance(parsed, ExcludeMember) and parsed.group == group
    if isinstance(parsed, AddMember | ExcludeMember) and (is_added or is_excluded):
        db.executemany(
            "INSERT OR IGNORE INTO group_members VALUES(?,?,?,?)",
            [(group, feed, row.received_no, is_excluded) for feed in parsed.members],
        )


def answers_of(views: Views, feed: FeedId) -> list[int]:
    """Return the ``received_no`` of a feed's messages about its memberships, oldest first."""
    rows = views.read(
        "SELECT received_no FROM group_notes WHERE feed = ? AND is_answer = 1 ORDER BY received_no",
        (feed_mark(feed),),
    )
    return _numbers(rows)


def offers(
    views: Views, limit: int, feeds: Iterable[FeedId] = (), *, are_theirs: bool = False
) -> list[int]:
    """Return the ``received_no`` of the newest messages that give a key of an unknown group.

    They are those of ``feeds`` if ``are_theirs``, and otherwise those of everybody else.
    """
    rows = views.read(
        "SELECT received_no FROM group_notes WHERE is_offer = 1 AND received_no > 0"
        " AND (feed IN (SELECT value FROM json_each(?))) = ? ORDER BY received_no DESC LIMIT ?",
        (orjson.dumps([*map(feed_mark, feeds)]).decode(), are_theirs, limit),
    )
    return _numbers(rows)


def people_of(views: Views, group: str, limit: int) -> dict[FeedId, bool]:
    """Return who was added to a group and whether each has left: members first, oldest first."""
    rows = views.read(
        "SELECT feed, max(is_excluded) FROM group_members WHERE group_id = ? GROUP BY feed"
        " ORDER BY 2, min(received_no) LIMIT ?",
        (group, limit),
    )
    return {FeedId(str(feed)): bool(has_left) for feed, has_left in rows}


def in_order_of_addition(views: Views, group: str, feeds: Iterable[FeedId]) -> list[FeedId]:
    """Sort people by the first message of a group that names them."""
    rows = views.read(
        "SELECT value FROM json_each(?) ORDER BY (SELECT min(received_no) FROM group_members"
        " WHERE group_id = ? AND feed = value) NULLS LAST, value",
        (orjson.dumps([*feeds]).decode(), group),
    )
    return [FeedId(str(feed)) for (feed,) in rows]


def additions_of(views: Views, group: str, feed: FeedId, limit: int) -> list[int]:
    """Return the ``received_no`` of the newest messages in a group that give a feed its key."""
    rows = views.read(
        "SELECT received_no FROM group_members WHERE group_id = ? AND feed = ? AND is_excluded = 0"
        " ORDER BY received_no DESC LIMIT ?",
        (group, feed, limit),
    )
    return _numbers(rows)


def first_additions(views: Views, group: str, limit: int) -> dict[FeedId, int]:
    """Return the ``received_no`` of the first message that added each person, newest first."""
    rows = views.read(
        "SELECT feed, min(received_no) FROM group_members WHERE group_id = ? AND is_excluded = 0"
        " GROUP BY feed ORDER BY 2 DESC LIMIT ?",
        (group, limit),
    )
    return {FeedId(str(feed)): number for feed, number in rows if isinstance(number, int)}


def excluded_from(views: Views, group: str) -> frozenset[FeedId]:
    """Return who has left a group, or was taken out of it."""
    sql = "SELECT feed FROM group_members WHERE group_id = ? AND is_excluded = 1"
    return frozenset(FeedId(str(feed)) for (feed,) in views.read(sql, (group,)))


def groups_read(views: Views) -> set[str]:
    """Return the groups whose key was tried on the whole log."""
    return {str(group) for (group,) in views.read("SELECT group_id FROM group_keys_used")}


def note_read(db: apsw.Connection, groups: Iterable[str]) -> None:
    """Record that these groups' keys are tried, in the transaction that starts the refold."""
    db.executemany(
        "INSERT OR IGNORE INTO group_keys_used VALUES(?)", [(group,) for group in groups]
    )


def _numbers(rows: Iterable[Sequence[SqlValue]]) -> list[int]:
    return [number for (number,) in rows if isinstance(number, int)]
