"""The views of names, profiles and moves: the latest that each author said about each subject.

A *view* is a set of tables that the store builds by passing messages to its ``fold``. Messages can
be folded in any order and more than once, so a row is replaced only by one with a higher
``sequence`` of the same author. A change of ``version`` has the view rebuilt. ``is_early`` has it
built first, since every page needs it.

A *subject* is the feed, message or blob that an ``about`` message describes. Columns ``feed`` and
``author`` of type INTEGER hold a *mark*, a short form of a feed id. A *skeleton* and a *shape* are
keys that look-alike names share; the shape covers more alphabets (see ``confusables.py``).
"""

from collections.abc import Sequence

import apsw

from lichen.feed.boxes.texts import read_recps
from lichen.feed.canonical import JsonValue
from lichen.feed.marks import feed_mark
from lichen.feed.message import FeedId
from lichen.feed.moves import ANSWER, MOVE, parse_answer, parse_move
from lichen.feed.refs import is_feed_id
from lichen.people.abouts import parse_about
from lichen.people.confusables import keys_of, name_shape
from lichen.people.rules import NAME_CHARACTERS_MAX, name_skeleton
from lichen.store.views.rows import FoldRow, Values
from lichen.text.lines import clean_line
from lichen.words import N_

_SET_FIELD = """
INSERT INTO abouts(subject, field, author, sequence, value, skeleton, shape)
VALUES (?, ?, ?, ?, ?, ?, ?)
ON CONFLICT DO UPDATE
SET sequence = excluded.sequence, value = excluded.value, skeleton = excluded.skeleton,
    shape = excluded.shape
WHERE excluded.sequence > sequence
"""
_SET_PRIVATE = """
INSERT INTO private_names(feed, subject, sequence, name) VALUES (?, ?, ?, ?)
ON CONFLICT DO UPDATE SET sequence = excluded.sequence, name = excluded.name
WHERE excluded.sequence > sequence
"""
_SET_MOVE = """
INSERT INTO moves(old, new, sequence, received_no, key, is_signed) VALUES (?, ?, ?, ?, ?, ?)
ON CONFLICT DO UPDATE
SET sequence = excluded.sequence, received_no = excluded.received_no, key = excluded.key,
    is_signed = excluded.is_signed
WHERE excluded.sequence > sequence
"""
_SET_ANSWER = """
INSERT INTO move_answers(old, author, sequence, new) VALUES (?, ?, ?, ?)
ON CONFLICT DO UPDATE SET sequence = excluded.sequence, new = excluded.new
WHERE excluded.sequence > sequence
"""


class NamesView:
    """The latest value for each subject, field and author; NULL if retracted.

    ``name_keys`` has the shapes of every name that a person was ever given, and of its first words
    (without ``is_whole``). Its rows stay, so that somebody who takes a former name is noticed.
    """

    name = "abouts"
    title = N_("Names and pictures of people")
    version = 7
    types = frozenset({"about"})
    is_early = True
    schema = """
    CREATE TABLE abouts(
        subject TEXT NOT NULL, field TEXT NOT NULL, author TEXT NOT NULL,
        sequence INTEGER NOT NULL, value TEXT, skeleton TEXT, shape TEXT,
        PRIMARY KEY (subject, field, author)) STRICT, WITHOUT ROWID;
    CREATE INDEX abouts_by_skeleton ON abouts(skeleton, subject)
        WHERE field = 'name';
    CREATE INDEX abouts_by_shape ON abouts(shape, subject) WHERE shape IS NOT NULL;
    CREATE INDEX abouts_by_namer ON abouts(author) WHERE field = 'name' AND author != subject;
    CREATE TABLE name_keys(
        key TEXT NOT NULL, feed INTEGER NOT NULL, author INTEGER NOT NULL,
        is_whole INTEGER NOT NULL, PRIMARY KEY (key, feed, author, is_whole)) STRICT, WITHOUT ROWID;
    """

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Store the values that are newer than the stored ones."""
        self.write_rows(db, self.prepare_rows(rows))

    def prepare_rows(self, rows: Sequence[FoldRow]) -> tuple[Values, Values]:
        """Return the rows for ``abouts`` and for ``name_keys``.

        This half of the fold needs no database, so the store can run it in another process.
        """
        fields = [
            (
                about.subject,
                field,
                row.author,
                row.sequence,
                value,
                *_skeleton_and_shape(field, value),
            )
            for row in rows
            if (about := parse_about(row.content)) is not None
            for field, value in about.fields
        ]
        keys = [
            (key, feed_mark(subject), feed_mark(author), is_whole)
            for subject, field, author, _, value, *_ in fields
            if field == "name" and value is not None and is_feed_id(subject)
            for key, is_whole in keys_of(value).items()
        ]
        return fields, keys

    def write_rows(self, db: apsw.Connection, prepared: tuple[Values, Values]) -> None:
        """Store fields and keys."""
        fields, keys = prepared
        db.executemany(_SET_FIELD, fields)
        db.executemany("INSERT OR IGNORE INTO name_keys VALUES (?, ?, ?, ?)", keys)


class PrivateNamesView:
    """The latest name that an author gave each subject in a message to themselves.

    ``feed`` is that author, and an empty name is retracted. Others can make such messages readable
    here too, but only the owner's are queried.
    """

    name = "private_names"
    title = N_("Notes to yourself")
    version = 1
    types = frozenset({"about"})
    schema = """
    CREATE TABLE private_names(
        feed INTEGER NOT NULL, subject TEXT NOT NULL, sequence INTEGER NOT NULL,
        name TEXT NOT NULL, PRIMARY KEY (feed, subject)) STRICT, WITHOUT ROWID;
    """

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Store the names that are newer than the stored ones."""
        names = [
            (feed_mark(row.author), subject, row.sequence, name)
            for row in rows
            for subject, name in private_name_in(row.author, row.content).items()
        ]
        db.executemany(_SET_PRIVATE, names)


class MovesView:
    """Each feed's latest claim to succeed another, and whom each author accepts as a successor.

    Somebody who moves to a new identity claims there to be the owner of the ``old`` feed.
    ``is_signed`` means that the old key confirms it. A withdrawn claim stays here; the view
    ``revisions`` has its deletion. In ``move_answers``, ``new`` is NULL if the author's latest
    answer accepts nobody.
    """

    name = "moves"
    title = N_("Moves to new identities")
    version = 1
    types = frozenset({MOVE, ANSWER})
    schema = """
    CREATE TABLE moves(
        old TEXT NOT NULL, new TEXT NOT NULL, sequence INTEGER NOT NULL,
        received_no INTEGER NOT NULL, key TEXT NOT NULL, is_signed INTEGER NOT NULL,
        PRIMARY KEY (old, new)) STRICT, WITHOUT ROWID;
    CREATE INDEX moves_by_new ON moves(new);
    CREATE TABLE move_answers(
        old TEXT NOT NULL, author INTEGER NOT NULL, sequence INTEGER NOT NULL, new TEXT,
        PRIMARY KEY (old, author)) STRICT, WITHOUT ROWID;
    """

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Store the claims and answers that are newer than the stored ones."""
        for row in rows:
            if move := parse_move(row.author, row.content):
                values = move.old, move.new, row.sequence, row.received_no, row.key, move.is_signed
                db.execute(_SET_MOVE, values)
            elif (answer := parse_answer(row.content)) and row.author not in answer[:2]:
                # The author is neither the old nor the new id, which cannot vouch for their own
                # claim.
                old, new, is_accepted = answer
                author = feed_mark(row.author)
                db.execute(_SET_ANSWER, (old, author, row.sequence, new if is_accepted else None))


def private_name_in(author: FeedId, content: JsonValue) -> dict[str, str]:
    """Return ``{subject: name}`` if a decrypted content gives a private name, else ``{}``.

    The author must be its only recipient. An empty name retracts. One cannot give oneself a private
    name, because one's own name goes into invites and exports.
    """
    about = parse_about(content)
    recps = read_recps(content.get("recps")) if isinstance(content, dict) else ()
    if about is None or about.subject == author or set(recps) != {author}:
        return {}
    fields = dict(about.fields)
    name = clean_line(fields.get("name") or "", NAME_CHARACTERS_MAX)
    return {about.subject: name} if "name" in fields else {}


def _skeleton_and_shape(field: str, value: str | None) -> tuple[str | None, str | None]:
    """Return the skeleton of a name, and its shape if that differs; None for other fields."""
    if field != "name" or value is None:
        return None, None
    skeleton = name_skeleton(value)
    shape = skeleton if value.isascii() else name_shape(value)
    return skeleton, None if shape == skeleton else shape
