"""The view of conversations: tables of their people and their messages.

A *view* is a set of tables that is built by *folding* decrypted messages, and ``queries.py`` reads
this one. A conversation is the set of people who can read a message. A message that a group's key
decrypted belongs to no conversation, whatever its ``recps`` say. No text is copied; it is decrypted
again for display.

Messages may be folded in any order, and more than once: a conversation only gains messages, and its
``last_no`` only grows. If this computer's clock was ahead, messages are folded again with corrected
times of receipt, so ``at_ms`` is updated.

Posts are stored, and so are messages of all types that may start a thread. Queries choose the types
to show, so installing an app needs no new fold. ``private_conversations`` has a row for each author
and type in a conversation. Through the authors, the chats with known people are found without
reading the messages of strangers, which may be many. ``private_said`` has a row for each message.

    conversation  the ``conversation_id`` of ``people``, which is a JSON list of their ids
    feed          the author's ``feed_mark``: the start of their key, as an integer
    received_no   the message's position in this peer's log; ``last_no`` is the highest of a row
    claimed_ms    the author's timestamp
    at_ms         the same, or the time of receipt if the claim is implausible
"""

from collections.abc import Sequence
from functools import cache

import apsw
import orjson

from lichen.appkit.private_posts import listed_type
from lichen.apps.private.rules import conversation_id, parse_people
from lichen.feed.message import FeedId
from lichen.sdk import FoldRow, Visibility, believable_ms, feed_mark
from lichen.words import N_

_ADD_CONVERSATION = """
INSERT INTO private_conversations(conversation, people, last_no, type, feed) VALUES (?, ?, ?, ?, ?)
ON CONFLICT DO UPDATE SET last_no = excluded.last_no WHERE excluded.last_no > last_no
"""
_ADD_MESSAGE = """
INSERT INTO private_said(conversation, received_no, feed, claimed_ms, type, at_ms)
VALUES (?, ?, ?, ?, ?, ?)
ON CONFLICT DO UPDATE SET at_ms = excluded.at_ms WHERE excluded.at_ms != at_ms
"""


class ConversationsView:
    """Maps each set of people to the messages that only they can read."""

    name = "private_conversations"
    title = N_("Private messages")
    version = 6
    visibilities = frozenset(Visibility)
    """The view takes messages whether or not a group has silenced their author.

    It ignores the messages of groups anyway, so a change of their visibility need not rebuild it.
    """
    schema = """
    CREATE TABLE private_conversations(
        conversation BLOB NOT NULL, people TEXT NOT NULL, last_no INTEGER NOT NULL,
        type TEXT NOT NULL, feed INTEGER NOT NULL,
        PRIMARY KEY (conversation, feed, type)) STRICT, WITHOUT ROWID;
    CREATE INDEX private_conversations_authors ON private_conversations(feed, last_no);
    CREATE INDEX private_conversations_newest ON private_conversations(last_no);
    CREATE TABLE private_said(
        conversation BLOB NOT NULL, received_no INTEGER NOT NULL, feed INTEGER NOT NULL,
        claimed_ms REAL NOT NULL, type TEXT NOT NULL, at_ms INTEGER NOT NULL,
        PRIMARY KEY (conversation, received_no)) STRICT, WITHOUT ROWID;
    CREATE INDEX private_said_time ON private_said(conversation, at_ms, received_no, type);
    """

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Add messages to their conversations."""
        # The highest ``received_no`` for each set of people, type and author in this batch.
        newest: dict[tuple[frozenset[FeedId], str, int], int] = {}
        messages = []
        id_of = cache(conversation_id)
        for row in rows:
            content = row.content if isinstance(row.content, dict) else {}
            # None for a group's message, and for reactions, edits and the like.
            type_ = listed_type(content) if row.group is None else None
            if type_ is not None and (people := parse_people(content, row.author)):
                author = feed_mark(row.author)
                at_ms = believable_ms(row.timestamp, row.received_ms)
                key = people, type_, author
                newest[key] = max(newest.get(key, 0), row.received_no)
                messages.append(
                    (id_of(people), row.received_no, author, row.timestamp, type_, int(at_ms))
                )
        conversations = [
            (id_of(people), orjson.dumps(sorted(people)).decode(), last_no, type_, author)
            for (people, type_, author), last_no in newest.items()
        ]
        db.executemany(_ADD_CONVERSATION, conversations)
        db.executemany(_ADD_MESSAGE, messages)
