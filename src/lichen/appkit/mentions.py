"""Which posts of chats mention the owner or reply to the owner, and the view that finds them."""

from collections.abc import Mapping, Sequence

import apsw

from lichen.feed.canonical import JsonValue
from lichen.feed.marks import feed_mark
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_feed_id, is_msg_id
from lichen.feed.revisions import EDIT
from lichen.node.interface.peer import Peer
from lichen.node.private.messages import Opened
from lichen.store.views.rows import FoldRow
from lichen.words import N_

MENTION = "mention"
REPLY = "reply"


class MentionsView:
    """Whom private posts and their edits mention, and what they reply to. Others have no row."""

    name = "private_mentions"
    title = N_("Mentions")
    version = 2
    types = frozenset({"post", EDIT})
    schema = """
    CREATE TABLE private_mentions(
        feed INTEGER NOT NULL, received_no INTEGER NOT NULL,
        PRIMARY KEY (feed, received_no)) STRICT, WITHOUT ROWID;
    CREATE TABLE private_replies(received_no INTEGER PRIMARY KEY, answered TEXT NOT NULL) STRICT;
    """

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Record mentions and replies."""
        for row in rows:
            if row.type not in self.types or isinstance(row.content, str):
                continue
            number = row.received_no
            for mark in map(feed_mark, mentioned_in(row.content)):
                db.execute("INSERT OR IGNORE INTO private_mentions VALUES (?, ?)", (mark, number))
            if key := answered_by(row.content):
                db.execute("INSERT OR IGNORE INTO private_replies VALUES (?, ?)", (number, key))


def mentioned_in(content: Mapping[str, JsonValue]) -> set[FeedId]:
    """Return the people whom a post mentions."""
    given = content.get("mentions")
    if not isinstance(given, list):
        return set()
    links = (each.get("link") if isinstance(each, dict) else each for each in given)
    return {each for each in links if is_feed_id(each)}


def answered_by(content: Mapping[str, JsonValue]) -> MsgId | None:
    """Return what a post quotes. Its root says nothing, since the chat chooses that by itself."""
    key = content.get("quote")
    return key if is_msg_id(key) else None


def mention_kind(peer: Peer, post: Opened) -> str:
    """Return ``MENTION`` or ``REPLY`` if another person's post is meant for the owner, or ""."""
    own = peer.private.own_ids
    if post.stored.author in own or post.is_deleted:
        return ""
    edit = peer.private.get(post.revision.key) if post.revision else None
    if mentioned_in((edit or post).content).intersection(own):
        return MENTION
    key = answered_by(post.content)
    answered = peer.log.get(key) if key else None
    return REPLY if answered and answered.author in own else ""
