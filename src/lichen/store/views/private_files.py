
import re
from collections.abc import Sequence

import apsw
import orjson

from lichen.feed.message import BlobId
from lichen.feed.refs import KEY_PATTERN
from lichen.store.log import link_mark
from lichen.store.views.queries import Views
from lichen.store.views.rows import FoldRow
from lichen.words import N_

_BLOB = re.compile(rf"&{KEY_PATTERN}\.sha256")


class PrivateFilesView:
    """The marks of the blobs that private messages mention, which decides their retention."""

    name = "private_files"
    title = N_("Files in private messages")
    version = 1
    schema = """
        CREATE TABLE private_files(
            target INTEGER NOT NULL, received_no INTEGER NOT NULL,
            PRIMARY KEY(target, received_no)) STRICT, WITHOUT ROWID;
        """

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Index the blobs that each message mentions."""
        db.executemany(
            "INSERT OR IGNORE INTO private_files VALUES(?,?)",
            [
                (link_mark(blob), row.received_no)
                for row in rows
                for blob in _BLOB.findall(orjson.dumps(row.content).decode())
            ],
        )

    def unfold(self, db: apsw.Connection, numbers: Sequence[int]) -> None:
        """Remove the rows of these messages; the table is small."""
        db.executemany(
            "DELETE FROM private_files WHERE received_no = ?", [(number,) for number in numbers]
        )


def is_private_file(views: Views, blob: BlobId) -> bool:
    """Return whether some private message links a blob."""
    ask = "SELECT 1 FROM private_files WHERE target = ? LIMIT 1"
    return bool(views.read(ask, (link_mark(blob),)))
