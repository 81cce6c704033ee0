"""Which messages name which files, for hosts, their members, and the removal of a feed.

Both views are late ones, so other peers do not pay for them. Whether an edit or a deletion has
withdrawn a name is decided when it is read, from the view of revisions in the same file.
"""

# ruff: noqa: S608 (only the fixed names of tables are put into SQL)
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

import apsw
import orjson

from lichen.feed.group_access import Visibility
from lichen.feed.marks import feed_mark
from lichen.feed.message import BlobId
from lichen.feed.refs import blobs_in
from lichen.store.views.base import RevisionsView
from lichen.store.views.private import PRIVATE_FILE, PrivateRevisionsView
from lichen.store.views.queries import Views
from lichen.store.views.rows import LATE, FoldRow, delete_rows
from lichen.words import N_

ARTICLE: Final = "blog"
"""The type of an article, and the member that names the file with its text."""


class FileName(NamedTuple):
    """A file that a message names. ``author`` is a ``feed_mark``.

    With ``sequence``, it identifies the message on every peer.
    """

    blob: BlobId
    author: int
    sequence: int
    is_private: bool
    is_article: bool
    """Whether the file is the text of an article, which can name further files."""
    is_current: bool
    """False if the message was deleted, or edited so that it does not name the file."""


class FileNamesView:
    """Each file that a message names anywhere in its content.

    ``original`` is the message that a row belongs to: the edited one for an edit, else its own.
    """

    title = N_("Files in messages")
    version = 1
    visibilities = frozenset(Visibility)
    """A hidden message still names its files, since it can be shown again."""

    def __init__(self, *, is_private: bool) -> None:
        self.is_private = is_private
        self.is_deferrable = not is_private
        self.file = PRIVATE_FILE if is_private else None
        self.name = f"{LATE}private_file_names" if is_private else f"{LATE}file_names"
        self.revisions = PrivateRevisionsView.name if is_private else RevisionsView.name
        self.schema = f"""
            CREATE TABLE {self.name}(
                received_no INTEGER NOT NULL, blob TEXT NOT NULL, author INTEGER NOT NULL,
                sequence INTEGER NOT NULL, original INTEGER NOT NULL,
                is_editable INTEGER NOT NULL, is_article INTEGER NOT NULL,
                PRIMARY KEY(received_no, blob)) STRICT, WITHOUT ROWID;
            """

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Index the files of each message."""
        db.executemany(
            f"INSERT OR REPLACE INTO {self.name} VALUES(?,?,?,?,?,?,?)",
            [values for row in rows for values in _values_of(row)],
        )

    def unfold(self, db: apsw.Connection, numbers: Sequence[int]) -> None:
        """Remove the rows of these messages."""
        delete_rows(db, numbers, self.name)

    def read(self, views: Views) -> list[FileName]:
        """Return all rows. Raises ``StoreReadFailed``."""
        rows = views.read(
            "SELECT blob, author, sequence, is_article,"
            f" NOT EXISTS(SELECT 1 FROM {self.revisions} r WHERE r.original = n.original"
            " AND (is_deletion OR (is_editable AND r.received_no > n.received_no)))"
            f" FROM {self.name} n"
        )
        return [
            FileName(
                blob=BlobId(str(blob)),
                author=int(author or 0),
                sequence=int(sequence or 0),
                is_private=self.is_private,
                is_article=bool(is_article),
                is_current=bool(is_current),
            )
            for blob, author, sequence, is_article, is_current in rows
        ]


def _values_of(row: FoldRow) -> Iterator[tuple[int, BlobId, int, int, int, bool, bool]]:
    content = row.content
    if isinstance(content, str):
        return
    original = (row.original or row).received_no
    for blob in set(blobs_in(orjson.dumps(content))):
        text = content.get("text")
        # An edit replaces only the text, so a file that a post names elsewhere outlasts it.
        is_editable = row.original is not None or (isinstance(text, str) and blob in text)
        is_article = row.type == ARTICLE and content.get(ARTICLE) == blob
        author = feed_mark(row.author)
        yield row.received_no, blob, author, row.sequence, original, is_editable, is_article
