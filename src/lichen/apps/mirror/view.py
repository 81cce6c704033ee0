"""The view of each author's latest claim to mirror a feed.

A mirror stores and serves feeds without following them. It can publish a *list* of those feeds,
which others can follow to mirror the same. A *view* is a table that the store builds from the log,
by calling ``fold`` with the messages of its ``types``, in any order. ``lists`` reads this one.

``{type: "mirror", feeds: {ID: N}, copies: {ID: N}}`` changes the author's list: N messages of that
feed are held, and null removes the entry. ``copies`` are held for other people's lists, and
followers of this list do not inherit them. swarmbot, an earlier mirroring program, writes
``{type: "bot.mirror", id}`` and ``bot.unmirror``, which add and remove a feed without claiming a
copy.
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
"""The count of messages that each of swarmbot's types stands for."""
_SET = """
INSERT INTO mirror_lists VALUES (?, ?, ?, ?, ?, ?) ON CONFLICT DO UPDATE
SET held = excluded.held, is_listed = excluded.is_listed, sequence = excluded.sequence,
    said_ms = excluded.said_ms
WHERE excluded.sequence > sequence OR (excluded.sequence = sequence AND excluded.said_ms < said_ms)
"""
"""Stores a claim unless a later message of its author has set that feed.

The same message replaces its row only with an earlier time. That happens when the store folds it
again with a corrected time of receipt, after this computer's clock was ahead.
"""


def changes_in(content: Mapping[str, JsonValue]) -> Iterator[tuple[FeedId, int | None, bool]]:
    """Yield each entry's feed, message count and whether it is listed. Skip malformed ones.

    The count is None for a removal. An entry is listed if it has a count under ``feeds``.
    """
    kind = str(content.get("type"))
    if kind in _SWARMBOT:
        content = {"feeds": {str(content.get("id")): _SWARMBOT[kind]}}
    for member in ("feeds", "copies"):
        entries = content.get(member)
        if not isinstance(entries, dict):
            continue
        for feed, held in entries.items():
            if not is_feed_id(feed):
                continue
            if held is None:
                yield feed, None, False
            # ``isinstance`` would accept true and false as numbers.
            elif type(held) is int and 0 <= held <= HELD_MAX:
                yield feed, held, member == "feeds"


class ListsView:
    """One row for each list's author (``owner``) and feed.

    ``held`` is null once the feed was removed. The row stays, so that an earlier message that is
    folded later does not bring the feed back. ``sequence`` and ``said_ms`` are the position and
    time of the author's message.
    """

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
            if not isinstance(row.content, dict):
                continue
            # Never later than the receipt, so that a false time cannot keep a claim recent.
            claimed_ms = believable_ms(row.timestamp, row.received_ms)
            for change in changes_in(row.content):
                db.execute(_SET, (row.author, *change, row.sequence, claimed_ms))
