"""The view of edits and deletions."""

from collections.abc import Sequence

import apsw

from lichen.feed.revisions import DELETION, EDIT
from lichen.store.views.rows import FoldRow
from lichen.words import N_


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
        db.executemany("DELETE FROM revisions WHERE received_no = ?", zip(numbers, strict=True))
