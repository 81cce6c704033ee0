"""The views of every peer: messages by type, links, contacts, edits and deletions."""

from collections.abc import Iterator, Sequence

import apsw

from lichen.feed.canonical import JsonValue
from lichen.feed.content import contact_of
from lichen.feed.refs import is_link
from lichen.feed.revisions import DELETION, EDIT
from lichen.store.log import feed_mark, link_mark
from lichen.store.views.rows import FoldRow, View, delete_rows
from lichen.words import N_

PRIVATE = ""
"""The type recorded for private messages; no content can have it."""
REL_CHARACTERS_MAX = 200
"""The longest key path stored with a link; real ones have a dozen characters."""
PATHS = ("vote.link", "root", "branch", "mentions.link", "contact", "about", "fork", "image.link")
"""The most common paths, stored as their index here. Only append to this."""
_NUMBERS = {path: number for number, path in enumerate(PATHS)}


class IndexView:
    """Every message by type (``PRIVATE``: a box), and every link in its content.

    Everything else about a message is read from the log by its number. A link is a string that is
    exactly the id of a feed, message or blob, and is stored as its mark (``store/log/marks.py``).
    ``rel`` is the path of keys to it, without list indexes: ``root``, ``branch``, ``vote.link``.
    """

    name = "index"
    title = N_("Message types and links")
    version = 3
    schema = """
        CREATE TABLE messages(
            type TEXT NOT NULL, received_no INTEGER NOT NULL,
            PRIMARY KEY(type, received_no)) WITHOUT ROWID;
        CREATE TABLE links(
            target INTEGER NOT NULL, received_no INTEGER NOT NULL, rel ANY NOT NULL,
            PRIMARY KEY(target, received_no, rel)) STRICT, WITHOUT ROWID;
        """

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Index each message and its links."""
        db.executemany(
            "INSERT OR IGNORE INTO messages VALUES(?,?)",
            [(row.type or PRIVATE, row.received_no) for row in rows],
        )
        db.executemany(
            "INSERT OR IGNORE INTO links VALUES(?,?,?)",
            [
                (link_mark(target), row.received_no, kept_path(rel))
                for row in rows
                if not isinstance(row.content, str)
                for target, rel in links_in(row.content)
            ],
        )

    def unfold(self, db: apsw.Connection, numbers: Sequence[int]) -> None:
        """Remove messages and their links, by a full scan."""
        delete_rows(db, numbers, "messages", "links")


class ContactsView:
    """Who follows and blocks whom: the latest contact message of each source about each target.

    ``received_no`` orders the pages of follows and followers, latest first. A source has messages
    in the log, so it is stored as its mark.
    """

    name = "contacts"
    title = N_("Who follows and blocks whom")
    version = 3
    types = frozenset({"contact"})
    is_early = True
    schema = """
        CREATE TABLE contacts(
            source INTEGER NOT NULL, target TEXT NOT NULL, value INTEGER NOT NULL,
            sequence INTEGER NOT NULL, received_no INTEGER NOT NULL,
            PRIMARY KEY(source, target)) WITHOUT ROWID;
        CREATE INDEX contacts_by_target ON contacts(target, value, received_no);
        CREATE INDEX contacts_by_source ON contacts(source, value, received_no);
        """

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Store the contacts that are newer than the stored ones."""
        contacts = [
            (feed_mark(each.source), each.target, each.value, each.sequence, row.received_no)
            for row in rows
            if not isinstance(row.content, str)
            and (each := contact_of(row.author, row.sequence, row.content)) is not None
        ]
        db.executemany(
            "INSERT INTO contacts VALUES(?,?,?,?,?) ON CONFLICT DO UPDATE SET"
            " value = excluded.value, sequence = excluded.sequence,"
            " received_no = excluded.received_no"
            " WHERE excluded.sequence > contacts.sequence",
            contacts,
        )


class RevisionsView:
    """Each valid revision with its original. ``received_no`` follows the order of a feed."""

    name = "revisions"
    title = N_("Edits and deletions")
    version = 1
    types = frozenset({EDIT, DELETION})
    is_early = True
    schema = """
    CREATE TABLE revisions(
        received_no INTEGER PRIMARY KEY, original INTEGER NOT NULL,
        is_deletion INTEGER NOT NULL) STRICT;
    CREATE INDEX revisions_by_original ON revisions(original, is_deletion, received_no);
    """

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Add revisions."""
        db.executemany(
            "INSERT OR IGNORE INTO revisions VALUES (?, ?, ?)",
            [
                (row.received_no, row.original.received_no, row.type == DELETION)
                for row in rows
                if row.original is not None
            ],
        )

    def unfold(self, db: apsw.Connection, numbers: Sequence[int]) -> None:
        """Forget revisions. An original never leaves the log without them."""
        delete_rows(db, numbers, "revisions")


def base_views() -> list[View]:
    """Return the views that the store itself queries."""
    return [ContactsView(), IndexView()]


def kept_path(path: str) -> int | str:
    """Return the stored form of a key path."""
    return _NUMBERS.get(path, path)


def links_in(content: dict[str, JsonValue]) -> Iterator[tuple[str, str]]:
    """Yield each link in a content with its path of keys."""
    waiting: list[tuple[str, JsonValue]] = list(content.items())
    while waiting:
        path, value = waiting.pop()
        if isinstance(value, str):
            # Nearly all texts are ruled out by their length.
            if 52 <= len(value) <= 53 and is_link(value):
                yield value, path[:REL_CHARACTERS_MAX]
        elif isinstance(value, dict):
            for key, item in value.items():
                waiting.append((f"{path}.{key}", item))
        elif isinstance(value, list):
            waiting.extend((path, item) for item in value)
