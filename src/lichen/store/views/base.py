"""The views of every peer: messages by type, links, contacts, edits and deletions."""

from collections import defaultdict
from collections.abc import Sequence

import apsw
import orjson

from lichen.feed.canonical import JsonValue
from lichen.feed.content import contact_of
from lichen.feed.marks import feed_mark, link_mark
from lichen.feed.refs import is_link
from lichen.feed.revisions import DELETIONS, EDITS
from lichen.store.views.rows import FoldRow, Values, View, delete_rows
from lichen.words import N_

PRIVATE = ""
"""The type recorded for private messages; no content can have it."""
REL_CHARACTERS_MAX = 200
"""The longest key path stored with a link; real ones have a dozen characters."""
PATHS = ("vote.link", "root", "branch", "mentions.link", "contact", "about", "fork", "image.link")
"""The most common paths, stored as their index here. Only append to this."""
BLOCK = 63
"""Consecutive ``received_no`` whose types share a row: the bits of a positive integer."""
_NUMBERS = {path: number for number, path in enumerate(PATHS)}


class IndexView:
    """Every message by type (``PRIVATE``: a box), and every link in its content.

    A type has one bit for each of its messages; ``messages`` shows them as rows. Everything else
    about a message is read from the log by its number.

    A link is a string that is exactly the id of a feed, message or blob, and is stored as its mark
    (``feed/marks.py``). ``rel`` is the path of keys to it, without list indexes: ``root``,
    ``branch``, ``vote.link``.
    """

    name = "index"
    title = N_("Message types and links")
    version = 4
    is_deferrable = True
    schema = f"""
        CREATE TABLE message_types(
            type TEXT NOT NULL, block INTEGER NOT NULL, bits INTEGER NOT NULL,
            PRIMARY KEY(type, block)) STRICT, WITHOUT ROWID;
        CREATE VIEW messages AS SELECT t.type, block * {BLOCK} + place.value AS received_no
            FROM message_types t CROSS JOIN json_each('{[*range(BLOCK)]}') place
            WHERE bits >> place.value & 1;
        CREATE TABLE links(
            target INTEGER NOT NULL, received_no INTEGER NOT NULL, rel ANY NOT NULL,
            PRIMARY KEY(target, received_no, rel)) STRICT, WITHOUT ROWID;
        """  # noqa: S608 (constants of this program)

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Index each message and its links."""
        self.write_rows(db, self.prepare_rows(rows))

    def prepare_rows(self, rows: Sequence[FoldRow]) -> tuple[Values, Values]:
        """Return the blocks of types, and the links."""
        bits: defaultdict[tuple[str, int], int] = defaultdict(int)
        for row in rows:
            bits[row.type or PRIVATE, row.received_no // BLOCK] |= 1 << row.received_no % BLOCK
        links: Values = [
            (link_mark(target), row.received_no, _NUMBERS.get(path, path))
            for row in rows
            if not isinstance(row.content, str)
            for target, path in links_in(row.content)
        ]
        return [(*type_and_block, block_bits) for type_and_block, block_bits in bits.items()], links

    def write_rows(self, db: apsw.Connection, prepared: tuple[Values, Values]) -> None:
        """Store blocks and links."""
        blocks, links = prepared
        db.executemany(
            "INSERT INTO message_types VALUES(?,?,?)"
            " ON CONFLICT DO UPDATE SET bits = bits | excluded.bits",
            blocks,
        )
        db.executemany("INSERT OR IGNORE INTO links VALUES(?,?,?)", links)

    def unfold(self, db: apsw.Connection, numbers: Sequence[int]) -> None:
        """Remove messages and their links, by a full scan."""
        gone: defaultdict[int, int] = defaultdict(int)
        for number in numbers:
            gone[number // BLOCK] |= 1 << number % BLOCK
        held = db.execute(
            "SELECT type, block FROM message_types WHERE block IN (SELECT value FROM json_each(?))",
            (orjson.dumps([*gone]).decode(),),
        )
        db.executemany(
            "UPDATE message_types SET bits = bits & ~? WHERE type = ? AND block = ?",
            [(gone[block], kind, block) for kind, block in held],
        )
        db.execute("DELETE FROM message_types WHERE bits = 0")
        delete_rows(db, numbers, "links")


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
        self.write_rows(db, self.prepare_rows(rows))

    def prepare_rows(self, rows: Sequence[FoldRow]) -> Values:
        """Return the contacts."""
        return [
            (
                feed_mark(contact.source),
                contact.target,
                contact.value,
                contact.sequence,
                row.received_no,
            )
            for row in rows
            if not isinstance(row.content, str)
            and (contact := contact_of(row.author, row.sequence, row.content)) is not None
        ]

    def write_rows(self, db: apsw.Connection, contacts: Values) -> None:
        """Store contacts."""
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
    version = 2
    types = frozenset({*EDITS, *DELETIONS})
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
                (row.received_no, row.original.received_no, row.type in DELETIONS)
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


def numbers_in(block: int, bits: int) -> list[int]:
    """Return the ``received_no`` in a row of ``message_types``, lowest first."""
    numbers = []
    while bits:
        lowest = bits & -bits
        numbers.append(block * BLOCK + lowest.bit_length() - 1)
        bits ^= lowest
    return numbers


def links_in(content: dict[str, JsonValue]) -> list[tuple[str, str]]:
    """Return each link in a content with its path of keys."""
    links = []
    members: list[tuple[str, JsonValue]] = [*content.items()]
    for path, value in members:  # nested members are appended
        if type(value) is str:
            # Nearly all texts are ruled out by their length.
            if 52 <= len(value) <= 53 and is_link(value):
                links.append((value, path[:REL_CHARACTERS_MAX]))
        elif type(value) is dict:
            for key, item in value.items():
                members.append((f"{path}.{key}", item))
        elif type(value) is list:
            members += [(path, item) for item in value]
    return links
