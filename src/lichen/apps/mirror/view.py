"""The view of each author's latest claim to mirror a feed.

``{type: "mirror", feeds: {ID: N}, copies: {ID: N}}`` changes the author's list: N messages of that
feed are held, and null removes the entry. ``copies`` are held for other people's lists, and
followers of this list do not inherit them. swarmbot's ``{type: "bot.mirror", id}`` and
``bot.unmirror`` add and remove a feed without claiming a copy.
"""

from collections.abc import Iterator, Mapping, Sequence

import apsw

from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.sdk import FoldRow, believable_ms
from lichen.words import N_

TYPE = "mirror"
HELD_MAX = 2**30 - 1
"""The length of the longest feed that peers can announce to each other."""
_SWARMBOT = {"bot.mirror": 0, "bot.unmirror": None}
_SET = """
INSERT INTO mirror_lists VALUES (?, ?, ?, ?, ?, ?) ON CONFLICT DO UPDATE
SET held = excluded.held, is_listed = excluded.is_listed, sequence = excluded.sequence,
    said_ms = excluded.said_ms
WHERE excluded.sequence > sequence OR (excluded.sequence = sequence AND excluded.said_ms < said_ms)
"""


def changes_in(content: Mapping[str, JsonValue]) -> Iterator[tuple[FeedId, int | None, bool]]:
    """Yield each entry's feed, message count and whether it is listed. Skip malformed ones."""
    kind = str(content.get("type"))
    if kind in _SWARMBOT:
        content = {"feeds": {str(content.get("id")): _SWARMBOT[kind]}}
    for member in ("feeds", "copies"):
        entries = content.get(member)
        for feed, held in entries.items() if isinstance(entries, dict) else ():
            if is_feed_id(feed) and held is None:
                yield feed, None, False
            elif is_feed_id(feed) and type(held) is int and 0 <= held <= HELD_MAX:
                yield feed, held, member == "feeds"


class ListsView:
    """One row per author and feed. ``held`` is null once the feed was removed."""

    name = "mirror_lists"
    title = N_("Copies for others")
    version = 1
    types = frozenset({TYPE, *_SWARMBOT})
    schema = """
    CREATE TABLE mirror_lists(
        owner TEXT NOT NULL, feed TEXT NOT NULL, held INTEGER, is_listed INTEGER NOT NULL,
        sequence INTEGER NOT NULL, said_ms REAL NOT NULL,
        PRIMARY KEY (owner, feed)) STRICT, WITHOUT ROWID;
    CREATE INDEX mirror_lists_by_feed ON mirror_lists(feed);
    """

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Update each author's entries from later messages."""
        for row in rows:
            claimed_ms = believable_ms(row.timestamp, row.received_ms)
            for change in changes_in(row.content) if isinstance(row.content, dict) else ():
                db.execute(_SET, (row.author, *change, row.sequence, claimed_ms))
