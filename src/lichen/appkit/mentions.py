"""Which posts of chats mention the owner or reply to the owner, and the view that finds them.

The *owner* is the person whose peer this is. A *view* is a set of tables that is built from the
log; this one gets decrypted messages, and the app ``activity`` declares it. It only finds
candidates for ``mention_news.py``. ``mention_kind`` decides, since a post may have been edited or
deleted.
"""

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
    """Whom private posts and their edits mention, and which message they quote.

    ``feed`` is the mentioned person's ``feed_mark``, a short form of their id. ``received_no`` is
    the post's position in the log.
    """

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
        """Record the mentions and replies of some new messages."""
        for row in rows:
            if row.type not in self.types or isinstance(row.content, str):
                continue
            number = row.received_no
            for mentioned in map(feed_mark, mentioned_in(row.content)):
                db.execute(
                    "INSERT OR IGNORE INTO private_mentions VALUES (?, ?)", (mentioned, number)
                )
            if key := answered_by(row.content):
                db.execute("INSERT OR IGNORE INTO private_replies VALUES (?, ?)", (number, key))


def mentioned_in(content: Mapping[str, JsonValue]) -> set[FeedId]:
    """Return the people in a post's ``mentions``, each of which is an id or has one as ``link``."""
    mentions = content.get("mentions")
    if not isinstance(mentions, list):
        return set()
    links = (mention.get("link") if isinstance(mention, dict) else mention for mention in mentions)
    return {link for link in links if is_feed_id(link)}


def answered_by(content: Mapping[str, JsonValue]) -> MsgId | None:
    """Return the id of the message that a post quotes, which is what makes it a reply.

    Its root does not count. The chat chooses that by itself, so whoever began a thread would be
    told of every message in it.
    """
    key = content.get("quote")
    return key if is_msg_id(key) else None


def mention_kind(peer: Peer, post: Opened) -> str:
    """Return ``MENTION`` or ``REPLY`` if another person's post is meant for the owner, or ""."""
    own_ids = peer.private.own_ids
    if post.stored.author in own_ids or post.is_deleted:
        return ""
    # The mentions of the latest edit count, since an edit can add or remove one.
    edit = peer.private.get(post.revision.key) if post.revision else None
    if mentioned_in((edit or post).content).intersection(own_ids):
        return MENTION
    key = answered_by(post.content)
    answered = peer.log.get(key) if key else None
    return REPLY if answered and answered.author in own_ids else ""
