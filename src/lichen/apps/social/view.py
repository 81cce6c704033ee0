"""Three views of the public messages: threads, channels and votes.

A *view* is a set of SQLite tables that is derived from the log. Its *fold* writes messages into
them, and ``queries/`` reads them. A ``received_no`` is a message's position in the log. Threads,
vote targets and authors are stored as *marks*, short forms of their ids (``feed/marks.py``).

    ThreadsView    one row for each thread a message is in: its own if it starts one, else those
                   it names as root and fork; also messages of other types that may start one
    ChannelsView   the posts that name or tag each channel, and its subscribers
    VotesView      the latest vote of each author on each target

Messages are folded in any order, and may be repeated. So all folds are commutative and idempotent:
a row is only added, or replaced or removed by a later message in the same feed.

The store rebuilds a view whose ``version`` has changed, and passes it only messages of its
``types``, if it has any. With ``is_deferrable``, the newest messages wait until there are many or
somebody reads the view. A fold has two halves, so that ``prepare_rows`` can run in another process.

Private messages are not folded here. Votes, edits and the records of circles and questions belong
to a message, and are in no thread.
"""

from collections.abc import Iterator, Sequence
from typing import Any

import apsw

from lichen.apps.social.content import Post, channels_of
from lichen.feed.canonical import JsonValue
from lichen.feed.circles import CIRCLE, CLOSE, MEMBER
from lichen.feed.foreign import POST_EDIT, SHORT_POST
from lichen.feed.marks import message_mark
from lichen.feed.message import MsgId
from lichen.feed.revisions import DELETIONS
from lichen.feed.threads import parse_mentions, parse_place
from lichen.feed.votes import parse_vote
from lichen.sdk import FoldRow, feed_mark
from lichen.text.expressions import EXPRESSION_CHARACTERS_MAX
from lichen.text.references import channel_meant
from lichen.words import N_

# A message's role in a thread: its root, a reply that names it as ``root``, or a message that names
# it as ``fork``. The latter is in a side thread, which starts at a reply. SQL uses these numbers.
BEGINS = 0
ANSWERS = 1
IN_SIDE_THREAD = 2
CHANNELS_OF_POST_MAX = 20
"""The most channels of one post: more than is ever meant, and a bound on its rows."""
NO_STARTS = frozenset({"post", "vote", "contact", "about", "channel", "pub", None})
"""Types without a row in ``social_starts``: most of a log, and never another app's card.

None is the type of an encrypted message.
"""
NO_REPLIES = frozenset({"vote", "position", POST_EDIT, CIRCLE, MEMBER, CLOSE})
"""Types that are in no thread even with a ``root``: hundreds of them would hide its discussion."""

_InChannel = tuple[str, int, bytes, int]
"""A row of ``social_channels``: channel, ``received_no``, and the marks of thread and author."""
_Values = list[tuple[Any, ...]]
_ADD_START = "INSERT INTO social_starts VALUES (?, ?, ?, ?) ON CONFLICT DO NOTHING"
_SET_NEWEST = """
INSERT INTO social_channel_names(channel, newest_no) VALUES (?, ?)
ON CONFLICT DO UPDATE SET newest_no = excluded.newest_no WHERE excluded.newest_no > newest_no
"""
_RESET_NEWEST = """
INSERT INTO social_channel_names(channel, newest_no)
SELECT channel, received_no FROM social_channels WHERE channel = ? ORDER BY received_no DESC LIMIT 1
"""
_SET_SUBSCRIPTION = """
INSERT INTO social_subscriptions(feed, channel, sequence, is_subscribed) VALUES (?, ?, ?, ?)
ON CONFLICT DO UPDATE SET sequence = excluded.sequence, is_subscribed = excluded.is_subscribed
WHERE excluded.sequence > sequence
"""
_ADD_TO_THREAD = """
INSERT INTO social_threads(thread, received_no, feed, role, is_post) VALUES (?, ?, ?, ?, ?)
ON CONFLICT DO NOTHING
"""
_ADD_TO_CHANNEL = """
INSERT INTO social_channels(channel, received_no, thread, feed) VALUES (?, ?, ?, ?)
ON CONFLICT DO NOTHING
"""
_SET_VOTE = """
INSERT INTO social_votes(target, author, sequence, value, expression) VALUES (?, ?, ?, ?, ?)
ON CONFLICT DO UPDATE
SET sequence = excluded.sequence, value = excluded.value, expression = excluded.expression
WHERE excluded.sequence > sequence
"""


class ThreadsView:
    """Maps each thread to its messages. A post that names no thread starts its own.

    The partial indexes serve the timelines: one feed's latest roots or replies, and everybody's
    latest posts. ``social_starts`` has the messages of other types that name no root, such as
    gatherings, which Home can show as cards. It also has types that no app knows, so that
    installing an app needs no new fold.
    """

    name = "social_threads"
    title = N_("Threads")
    version = 8
    is_deferrable = True
    schema = """
    CREATE TABLE social_threads(
        thread BLOB NOT NULL, received_no INTEGER NOT NULL, feed INTEGER NOT NULL,
        role INTEGER NOT NULL, is_post INTEGER NOT NULL,
        PRIMARY KEY (thread, received_no)) STRICT, WITHOUT ROWID;
    CREATE INDEX social_threads_by_feed ON social_threads(feed, role, received_no)
        WHERE is_post = 1 AND role < 2;
    CREATE INDEX social_threads_newest ON social_threads(received_no)
        WHERE is_post = 1 AND role < 2;
    CREATE TABLE social_starts(
        type TEXT NOT NULL, feed INTEGER NOT NULL, received_no INTEGER NOT NULL,
        thread BLOB NOT NULL, PRIMARY KEY (type, feed, received_no)) STRICT, WITHOUT ROWID;
    CREATE INDEX social_starts_newest ON social_starts(received_no);
    CREATE INDEX social_starts_by_thread ON social_starts(thread);
    """

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Add messages to their threads."""
        self.write_rows(db, self.prepare_rows(rows))

    def prepare_rows(self, rows: Sequence[FoldRow]) -> tuple[_Values, _Values]:
        """Return the rows for ``social_threads``, and those for ``social_starts``."""
        thread_rows = [
            (message_mark(thread), row.received_no, feed_mark(row.author), role, row.type == "post")
            for row in rows
            if row.type not in NO_REPLIES and isinstance(row.content, dict)
            for thread, role in _thread_roles(row, row.content)
        ]
        starts = [
            (row.type, feed_mark(row.author), row.received_no, message_mark(row.key))
            for row in rows
            if row.type not in NO_STARTS
            and isinstance(row.content, dict)
            and row.content.get("root") is None
            # A long git push is split into messages, and is shown by the last, which lacks this.
            and row.content.get("partial") is not True
        ]
        return thread_rows, starts

    def write_rows(self, db: apsw.Connection, prepared: tuple[_Values, _Values]) -> None:
        """Store the result of ``prepare_rows``."""
        thread_rows, starts = prepared
        db.executemany(_ADD_TO_THREAD, thread_rows)
        db.executemany(_ADD_START, starts)


class ChannelsView:
    """Maps each normalized channel to its posts, each with its thread.

    ``social_channel_names`` has each channel's newest post, by which the list of channels is
    ordered. A deleted post is in no channel. If the deletion is folded before the post,
    ``social_channels_deleted`` keeps the post from being added.
    """

    name = "social_channels"
    title = N_("Channels")
    version = 5
    is_deferrable = True
    types = frozenset({"post", SHORT_POST, "channel", *DELETIONS})
    schema = """
    CREATE TABLE social_channels(
        channel TEXT NOT NULL, received_no INTEGER NOT NULL, thread BLOB NOT NULL,
        feed INTEGER NOT NULL, PRIMARY KEY (channel, received_no)) STRICT, WITHOUT ROWID;
    CREATE INDEX social_channels_by_thread ON social_channels(channel, thread, received_no);
    CREATE TABLE social_channel_names(
        channel TEXT PRIMARY KEY, newest_no INTEGER NOT NULL) STRICT, WITHOUT ROWID;
    CREATE INDEX social_channel_names_newest ON social_channel_names(newest_no);
    CREATE TABLE social_channels_deleted(received_no INTEGER PRIMARY KEY) STRICT;
    CREATE TABLE social_subscriptions(
        feed INTEGER NOT NULL, channel TEXT NOT NULL, sequence INTEGER NOT NULL,
        is_subscribed INTEGER NOT NULL, PRIMARY KEY (feed, channel)) STRICT, WITHOUT ROWID;
    """

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Add posts to their channels, remove deleted ones, and store subscriptions."""
        for row in rows:
            # Of this view's types, only a valid deletion has an ``original``: the deleted post. The
            # store passes deletions to ``fold``, and not to ``prepare_rows`` in another process.
            if row.original is not None:
                _fold_deletion(db, row.original)
        self.write_rows(db, self.prepare_rows(rows))

    def prepare_rows(self, rows: Sequence[FoldRow]) -> tuple[list[_InChannel], _Values]:
        """Return the posts in channels, and the subscriptions."""
        channel_rows: list[_InChannel] = []
        subscriptions: _Values = []
        for row in rows:
            if row.type == "channel":
                subscriptions += _subscription_in(row)
            elif isinstance(row.content, dict) and (channels := _channels_in(row.content)):
                root = parse_place({"root": row.content.get("root")}).root
                thread = message_mark(root or row.key)
                feed = feed_mark(row.author)
                channel_rows += [(channel, row.received_no, thread, feed) for channel in channels]
        return channel_rows, subscriptions

    def write_rows(self, db: apsw.Connection, prepared: tuple[list[_InChannel], _Values]) -> None:
        """Store the posts that are not deleted, and the subscriptions."""
        channel_rows, subscriptions = prepared
        db.executemany(_SET_SUBSCRIPTION, subscriptions)
        if channel_rows := channel_rows and _not_deleted(db, channel_rows):
            db.executemany(_ADD_TO_CHANNEL, channel_rows)
            # After sorting, the dict keeps the highest ``received_no`` of each channel.
            newest_nos = dict(sorted(row[:2] for row in channel_rows))
            db.executemany(_SET_NEWEST, newest_nos.items())


class VotesView:
    """Maps a target and an author to the latest vote (a like); a withdrawal is stored as 0."""

    name = "social_votes"
    title = N_("Likes")
    version = 2
    is_deferrable = True
    types = frozenset({"vote"})
    schema = """
    CREATE TABLE social_votes(
        target BLOB NOT NULL, author INTEGER NOT NULL, sequence INTEGER NOT NULL,
        value INTEGER NOT NULL, expression TEXT NOT NULL,
        PRIMARY KEY (target, author)) STRICT, WITHOUT ROWID;
    """

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Store each vote unless a later one is already stored."""
        self.write_rows(db, self.prepare_rows(rows))

    def prepare_rows(self, rows: Sequence[FoldRow]) -> _Values:
        """Return the votes."""
        votes = []
        for row in rows:
            vote = parse_vote(row.content)
            if vote is not None:
                expression = vote.expression[:EXPRESSION_CHARACTERS_MAX]
                target = message_mark(vote.link)
                author = feed_mark(row.author)
                votes.append((target, author, row.sequence, vote.value, expression))
        return votes

    def write_rows(self, db: apsw.Connection, votes: _Values) -> None:
        """Store votes."""
        db.executemany(_SET_VOTE, votes)


def _subscription_in(row: FoldRow) -> _Values:
    """Return the row for a ``channel`` message in a list; an empty list if it is malformed."""
    match row.content:
        case {"channel": str(text), "subscribed": bool(is_on)} if name := channel_meant(text):
            return [(feed_mark(row.author), name, row.sequence, is_on)]
    return []


def _fold_deletion(db: apsw.Connection, post: FoldRow) -> None:
    """Remove a deleted post from its channels, and find the newest post of each again."""
    if not isinstance(post.content, dict):
        return
    for channel in _channels_in(post.content):
        db.execute("INSERT OR IGNORE INTO social_channels_deleted VALUES (?)", (post.received_no,))
        db.execute(
            "DELETE FROM social_channels WHERE channel = ? AND received_no = ?",
            (channel, post.received_no),
        )
        db.execute("DELETE FROM social_channel_names WHERE channel = ?", (channel,))
        db.execute(_RESET_NEWEST, (channel,))


def _not_deleted(db: apsw.Connection, channel_rows: list[_InChannel]) -> list[_InChannel]:
    """Return the rows of the posts whose deletion has not been folded."""
    numbers = [row[1] for row in channel_rows]
    rows = db.execute(
        "SELECT received_no FROM social_channels_deleted WHERE received_no BETWEEN ? AND ?",
        (min(numbers, default=0), max(numbers, default=0)),
    )
    deleted = {number for (number,) in rows}
    return [row for row in channel_rows if row[1] not in deleted]


def _channels_in(content: dict[str, JsonValue]) -> Sequence[str]:
    """Return the channels of a post, parsing only the members that this needs."""
    channel = content.get("channel")
    mentions = content.get("mentions")
    if not (channel or mentions) or content.get("type") not in ("post", SHORT_POST):
        return ()
    name = channel if isinstance(channel, str) else None
    post = Post(text="", channel=name, mentions=parse_mentions(mentions))
    return channels_of(post)[:CHANNELS_OF_POST_MAX]


def _thread_roles(row: FoldRow, content: dict[str, JsonValue]) -> Iterator[tuple[MsgId, int]]:
    """Yield a message's threads with its role in each; ``root`` takes precedence over ``fork``."""
    root = content.get("root")
    fork = content.get("fork")
    if root is None and fork is None:
        if row.type == "post":
            yield row.key, BEGINS
        return
    position = parse_place({"root": root, "fork": fork})
    if position.root is not None:
        yield position.root, ANSWERS
    if position.fork is not None and position.fork != position.root:
        yield position.fork, IN_SIDE_THREAD
    # Neither member was a valid id, so the post counts as one that names no thread.
    if position.root is None and position.fork is None and row.type == "post":
        yield row.key, BEGINS
