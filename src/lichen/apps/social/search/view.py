"""The views for full-text search: an index of public messages, and one of private messages.

A *view* is a set of tables into which the store *folds* the messages of the log, in batches.
``words.py`` says which text of a message is indexed, and which *facets*: special words for
properties such as its author. ``results.py`` reads the tables:

    search           the SQLite FTS5 index; its rowid is the message's position in the log
                     (``received_no``), which gives newest-first order for free
    search_times     each indexed message's display time, for date filters and ordering, and its
                     author, because excluding a person in FTS5 would scan all their messages
    search_spans     the earliest and latest time in each stretch (*span*) of the log, so that old
                     messages are found without scanning newer ones
    search_revised   the edit or deletion (*revision*) that counts for each revised message
    search_names     a separate FTS5 index of the names that ``about`` messages give, so that a
                     name alone does not appear among message results

The index stores no text (``content=''``): matches are read from the log, so a removed message is
not found. Private messages have the first four tables in private.db, named ``private_search`` and
so on. They also have facets for their chat and their files.

Messages may be folded in any order, and more than once, with the same result. A row depends only on
its message. A revision replaces the row of its original, and ``search_revised`` ensures that
neither the original nor an earlier edit returns. A change of what is indexed needs a new
``version``, which rebuilds the view.
"""

from collections.abc import Sequence
from functools import lru_cache
from typing import cast

import apsw
from msgspec.structs import replace

from lichen.apps.social.search.words import (
    OTHER_FILE,
    PHOTO,
    TEXT_MEMBERS,
    TOKENIZER,
    chat_facet,
    facets_of,
    indexed_text,
    linked_files,
    named_text,
)
from lichen.feed.boxes.texts import named_readers, read_recps
from lichen.feed.message import FeedId
from lichen.feed.posts import is_of_repository
from lichen.feed.refs import feed_key_bytes, is_msg_id
from lichen.feed.revisions import DELETIONS, REVISES, Content, revise
from lichen.sdk import FoldRow, believable_ms
from lichen.words import N_

AUTOMERGE = 8
"""How many segments of one level FTS5 merges at once; this halves the writes of its default 4."""

AUTHOR_BYTES = 6
"""The bytes of a feed's key that make its number in ``search_times``."""
SPAN_BITS = 12
"""The size of a span as a power of two: a million messages make about 250 spans."""

_Text = tuple[int, str, int, int]
"""A message's ``received_no``, its facets and words, its time and its author."""
_Name = tuple[int, str]
"""The ``received_no`` of an ``about`` message, and the name that it gives, as indexed."""
_TEXT_MEMBERS = frozenset((*TEXT_MEMBERS, "location"))
"""A content without any of these members is skipped at once."""
_POLL_TYPES = ("poll", "poll-change", "poll-resolution")
_PRIVATE_TYPES = frozenset(
    {"post", "issue", "pull-request", "circle", "gathering", "market/offer", *_POLL_TYPES, *REVISES}
)
"""The private types that are indexed. Others hold keys and the facts of apps."""
_ADD_WORDS = "INSERT OR REPLACE INTO {}(rowid, said) VALUES (?, ?)"
_ADD_NAME = "INSERT OR REPLACE INTO search_names(rowid, named) VALUES (?, ?)"
_ADD_TIME = "INSERT OR REPLACE INTO {}_times(received_no, written_s, author) VALUES (?, ?, ?)"
_SET_REVISED = """
INSERT INTO {}_revised VALUES (?, ?, ?) ON CONFLICT DO UPDATE
SET is_deletion = excluded.is_deletion, sequence = excluded.sequence
WHERE (excluded.is_deletion, excluded.sequence) >= (is_deletion, sequence)
"""
"""Records a revision unless a stronger one is there: a deletion beats an edit, then the later wins.
"""
_DROP_WORDS = "DELETE FROM {} WHERE rowid = ?"
_DROP_TIME = "DELETE FROM {}_times WHERE received_no = ?"
_WIDEN_SPAN = """
INSERT INTO {}_spans(span, first_s, last_s) VALUES (?, ?, ?) ON CONFLICT DO UPDATE SET
first_s = min(first_s, excluded.first_s), last_s = max(last_s, excluded.last_s)
"""


def _tables(table: str) -> str:
    """Return the SQL that creates an index of messages with its times."""
    return f"""
    CREATE VIRTUAL TABLE {table} USING fts5(
        said, content='', contentless_delete=1, tokenize="{TOKENIZER}");
    INSERT INTO {table}({table}, rank) VALUES ('automerge', {AUTOMERGE});
    CREATE TABLE {table}_times(
        received_no INTEGER PRIMARY KEY, written_s INTEGER NOT NULL,
        author INTEGER NOT NULL) STRICT;
    CREATE TABLE {table}_spans(
        span INTEGER PRIMARY KEY, first_s INTEGER NOT NULL, last_s INTEGER NOT NULL) STRICT;
    CREATE TABLE {table}_revised(
        original INTEGER PRIMARY KEY, is_deletion INTEGER NOT NULL,
        sequence INTEGER NOT NULL) STRICT;
    """  # noqa: S608 (constants of this program)


class SearchView:
    """Maps words and facets to public messages.

    With ``is_deferrable``, the newest messages are folded only when there are enough or somebody
    reads the view. With ``is_last``, a large backlog waits for the other views. The store can run
    ``prepare_rows`` in a worker process, and pass its result to ``write_rows``.
    """

    name = "social_search"
    title = N_("Search index")
    version = 8
    is_deferrable = is_last = True
    table = "search"
    schema = f"""{_tables(table)}
    CREATE VIRTUAL TABLE search_names USING fts5(
        named, content='', contentless_delete=1, tokenize="{TOKENIZER}");
    """

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Index the current text of messages."""
        self.write_rows(db, self.prepare_rows([row for row in rows if row.type not in REVISES]))
        edited: dict[int, FoldRow] = {}
        for row in rows:
            # ``original`` is set only for a valid revision. A deletion leaves no text to index
            # again.
            if (original := row.original) and _apply_revision(
                db, self.table, row, original.received_no
            ):
                content = revise(cast("Content", original.content), cast("Content", row.content))
                edited[original.received_no] = replace(original, content=content)
        self._add(db, *self.prepare_rows([*edited.values()]))

    def prepare_rows(self, rows: Sequence[FoldRow]) -> tuple[list[_Text], list[_Name]]:
        """Return the texts and the names to index for some messages, without using the database."""
        texts = []
        names = []
        for row in rows:
            if isinstance(row.content, dict) and not _TEXT_MEMBERS.isdisjoint(row.content):
                if text := indexed_text(row.content):
                    indexed = f"{' '.join(self._facets(row, row.content))} {text}"
                    texts.append(
                        (row.received_no, indexed, written_s(row), author_number(row.author))
                    )
                if name := named_text(row.content):
                    names.append((row.received_no, name))
        return texts, names

    def _facets(self, row: FoldRow, content: Content) -> list[str]:
        return facets_of(row.author, content)

    def write_rows(self, db: apsw.Connection, prepared: tuple[list[_Text], list[_Name]]) -> None:
        """Index names, and the texts that no revision has replaced."""
        texts, names = prepared
        if texts:
            # An edit or deletion may have been folded before its original, which must then stay
            # out.
            sql = f"SELECT original FROM {self.table}_revised WHERE original BETWEEN ? AND ?"  # noqa: S608 (a constant)
            revised = {number for (number,) in db.execute(sql, (min(texts)[0], max(texts)[0]))}
            texts = [text for text in texts if text[0] not in revised]
        self._add(db, texts, names)

    def _add(self, db: apsw.Connection, texts: list[_Text], names: list[_Name]) -> None:
        """Index messages in rowid order: FTS5 writes a segment whenever the rowid decreases."""
        if texts:
            texts = sorted(texts)
            times = [(number, at_s, author) for number, _, at_s, author in texts]
            db.executemany(_ADD_WORDS.format(self.table), [text[:2] for text in texts])
            db.executemany(_ADD_TIME.format(self.table), times)
            db.executemany(_WIDEN_SPAN.format(self.table), _span_ranges(times))
        if names:
            db.executemany(_ADD_NAME, sorted(names))


class PrivateSearchView(SearchView):
    """Maps words and facets to what people write in private conversations and groups."""

    name = "social_private_search"
    title = N_("Private messages")
    version = 10
    is_last = False  # folding it after the other private views would decrypt the whole log twice
    table = "private_search"
    schema = _tables(table)

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Index posts, issues, circles, questions, gatherings and offers."""
        super().fold(
            db, [row for row in rows if row.type in _PRIVATE_TYPES or _describes_message(row)]
        )

    def _facets(self, row: FoldRow, content: Content) -> list[str]:
        facets = super()._facets(row, content)
        # Issues and their comments are not shown in a chat, so a search of the chat must not find
        # them.
        if is_of_repository(content):
            return facets
        # A chat is identified by its group, or by the author and the recipients of its messages.
        readers = [row.group] if row.group else [row.author, *read_recps(named_readers(content))]
        facets.append(chat_facet(readers))
        if row.type == "post" and isinstance(text := content.get("text"), str):
            facets += sorted(
                {PHOTO if file.is_photo else OTHER_FILE for file in linked_files(text)}
            )
        return facets


def _describes_message(row: FoldRow) -> bool:
    """Return whether a row describes a message, such as a gathering, without giving it a name.

    A name would be written to ``search_names``, which private.db does not have.
    """
    content = row.content if row.type == "about" and isinstance(row.content, dict) else {}
    return is_msg_id(content.get("about")) and "name" not in content


def _apply_revision(db: apsw.Connection, table: str, revision: FoldRow, original_no: int) -> bool:
    """Record a revision and remove its original from the index; return whether that was done.

    It is not done if a revision that overrides this one was folded before.
    """
    db.execute(
        _SET_REVISED.format(table), (original_no, revision.type in DELETIONS, revision.sequence)
    )
    if not db.changes():
        return False
    db.execute(_DROP_WORDS.format(table), (original_no,))
    db.execute(_DROP_TIME.format(table), (original_no,))
    return True


def _span_ranges(times: Sequence[tuple[int, int, int]]) -> list[tuple[int, int, int]]:
    """Return the spans that contain some messages, each with their earliest and latest time.

    ``times`` are rows for ``search_times``.
    """
    seconds: dict[int, list[int]] = {}
    for received_no, at_s, _ in times:
        seconds.setdefault(received_no >> SPAN_BITS, []).append(at_s)
    return [(span, min(span_seconds), max(span_seconds)) for span, span_seconds in seconds.items()]


@lru_cache(maxsize=20_000)
def author_number(feed: FeedId) -> int:
    """Return a feed's number: a prefix of its key that is too long to match by brute force."""
    return int.from_bytes(feed_key_bytes(feed)[:AUTHOR_BYTES])


def written_s(row: FoldRow) -> int:
    """Return a message's time in seconds: the claimed one if plausible, else its receipt."""
    return int(believable_ms(row.timestamp, row.received_ms) // 1000)
