"""The view of tags: a table that is built from their messages, for the queries in ``tags.py``.

The format is that of ssb-tags, so Patchwork shares them. ``{type: "tag", version: 1}`` creates a
tag, and an ``about`` names it; neither is stored here. A *use*, ``{type: "tag", version: 1, root,
message, tagged, branch}``, adds the tag ``root`` to a message or removes it, for its author alone.
"""

from collections.abc import Sequence

import apsw

from lichen.feed.refs import is_msg_id
from lichen.sdk import FoldRow, feed_mark
from lichen.words import N_

TYPE = "tag"
_SET = """
INSERT INTO bookmarks_tags VALUES (?, ?, ?, ?, ?) ON CONFLICT DO UPDATE
SET received_no = excluded.received_no, is_tagged = excluded.is_tagged
WHERE excluded.received_no > received_no
"""


class TagsView:
    """Each author's latest use of a tag on a message.

    ``feed`` is an integer made from the author's id, which is smaller than the id. ``received_no``
    is the position of the use in this peer's log. A feed's messages arrive in order, so the higher
    number is the author's later use. A removal keeps its row, with ``is_tagged`` 0.
    """

    name = "bookmarks_tags"
    title = N_("Tags")
    version = 1
    types = frozenset({TYPE})
    schema = """
    CREATE TABLE bookmarks_tags(
        message TEXT NOT NULL, feed INTEGER NOT NULL, tag TEXT NOT NULL,
        received_no INTEGER NOT NULL, is_tagged INTEGER NOT NULL,
        PRIMARY KEY (message, feed, tag)) STRICT, WITHOUT ROWID;
    CREATE INDEX bookmarks_tags_by_tag ON bookmarks_tags(tag, received_no);
    CREATE INDEX bookmarks_tags_by_feed ON bookmarks_tags(feed, tag, is_tagged);
    CREATE INDEX bookmarks_tags_newest ON bookmarks_tags(is_tagged, received_no);
    """

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Store each use unless a later one is already stored."""
        for row in rows:
            content = row.content if isinstance(row.content, dict) else {}
            message, tag, is_tagged = map(content.get, ("message", "root", "tagged"))
            if is_msg_id(message) and is_msg_id(tag) and isinstance(is_tagged, bool):
                db.execute(_SET, (message, feed_mark(row.author), tag, row.received_no, is_tagged))
