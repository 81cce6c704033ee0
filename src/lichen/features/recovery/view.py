"""The index of the private messages with which friends keep shares of a key, and check them.

A ``SHARE`` gives a friend a part of the author's secret key. A ``DRILL`` asks whether the friend
can still open it, and a ``PROOF`` answers that. ``shares.py`` uses this index to decrypt only the
few messages that it needs.
"""

from collections.abc import Sequence
from typing import Final

import apsw

from lichen.feed.boxes.texts import read_recps
from lichen.feed.marks import feed_mark
from lichen.store.views.rows import FoldRow, delete_rows
from lichen.words import N_

SHARE: Final = "recovery-share"
DRILL: Final = "recovery-drill"
PROOF: Final = "recovery-proof"


class SharesView:
    """The log positions of these messages, by type, author and reader, without their content.

    ``author`` and ``reader`` are feed marks: the start of a key as an integer. The store passes
    decrypted messages to ``fold``, and the ``received_no`` of those to forget to ``unfold``.
    """

    name = "private_shares"
    title = N_("Private messages")
    version = 1
    types = frozenset({SHARE, DRILL, PROOF})
    schema = """
        CREATE TABLE private_shares(
            received_no INTEGER PRIMARY KEY, type TEXT NOT NULL, author INTEGER NOT NULL,
            reader INTEGER NOT NULL, sequence INTEGER NOT NULL) STRICT;
        CREATE INDEX private_shares_by_author ON private_shares(type, author, reader, sequence);
        """

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Add the messages that are for exactly one other person, and not for a group."""
        for row in rows:
            recps = read_recps(row.content.get("recps")) if isinstance(row.content, dict) else ()
            readers = [feed_mark(recipient) for recipient in recps if recipient != row.author]
            if row.type in self.types and row.group is None and len(readers) == 1:
                values = row.received_no, row.type, feed_mark(row.author), readers[0], row.sequence
                db.execute("INSERT OR IGNORE INTO private_shares VALUES(?,?,?,?,?)", values)

    def unfold(self, db: apsw.Connection, numbers: Sequence[int]) -> None:
        """Forget messages."""
        delete_rows(db, numbers, "private_shares")


VIEWS = (SharesView(),)
