"""The posts of chats that mention the owner or reply to the owner, as items for Activity.

Activity is the list of what concerns the *owner*, the person whose peer this is. The apps
``private`` and ``groups`` both call ``chat_mentions``, and each passes on the items of its own
chats. The candidates come from the tables of ``MentionsView``, and are identified by
``received_no``, their position in this peer's log.

Every page counts these items, so each step is cached in ``_Cache``, and repeated only when its
input has changed.
"""

import asyncio
from collections.abc import Iterator, Sequence

import msgspec

from lichen.appkit.mentions import MENTION, REPLY, MentionsView, mention_kind
from lichen.appkit.private_posts import PrivatePost
from lichen.feed.message import FeedId, MsgId
from lichen.feed.revisions import original_of
from lichen.node.interface.paths import segment_of
from lichen.sdk import ActivityItem, Opened, Peer, Stored, as_marks, is_request, network_of
from lichen.words import N_

LISTED_MAX = 100
"""How many of the newest mentions and replies are listed."""
REPLIES_MAX = 1000
"""How many of the newest replies, to anybody, are searched for those to the owner.

The view knows only the id of the message that a reply quotes, and not its author.
"""
_CANDIDATES = """
SELECT * FROM (SELECT received_no, NULL FROM private_mentions
    WHERE feed IN (SELECT value FROM json_each(?)) ORDER BY received_no DESC LIMIT ?)
UNION ALL SELECT * FROM (SELECT * FROM private_replies
    WHERE received_no > 0 ORDER BY received_no DESC LIMIT ?)
"""
"""Rows of a ``received_no`` and the id of the quoted message, which is NULL for a mention."""
# "{name}" stays a placeholder, for Activity to fill in with the author's name.
_SENTENCES = {
    MENTION: N_("{name} mentioned you", name="{name}"),
    REPLY: N_("{name} replied", name="{name}"),
}


class ChatMention(ActivityItem, frozen=True, kw_only=True):
    """A post that is meant for the owner. Its notification is that of a message in its chat."""

    cause: str
    """``MENTION`` or ``REPLY``."""
    received_no: int
    """The position in the log of the post, or of the edit that added the mention."""
    group: str | None
    """The chat's group; None for a conversation among ``people``."""
    people: tuple[FeedId, ...]
    is_read: bool = False
    """The owner has seen the post in its chat. The chat's app sets this."""


class _Cache:
    """What ``chat_mentions`` keeps between calls. ``peer.shared`` has one for each app."""

    def __init__(self, peer: Peer) -> None:
        view_owners = (
            app_peer
            for app, app_peer in peer.apps()
            if MentionsView in map(type, app.private_views)
        )
        self.reader = next(view_owners, None)
        """The peer of the app that has the view, if any. No other may read its tables."""
        self.awaited_no = 0
        """The end of the log when the view was last waited for."""
        self.authors: dict[MsgId, FeedId] = {}
        """The authors of the messages that the newest replies quote."""
        self.changes: int | None = None
        """The view's change counter when ``numbers`` were read."""
        self.numbers: list[int] = []
        self.basis: object = None
        """All that ``items`` depend on, as it was when they were built."""
        self.items: list[ChatMention] = []

    def find_numbers(self, peer: Peer) -> list[int]:
        """Return the ``received_no`` of the newest posts that may be meant for the owner."""
        own_ids = peer.private.own_ids
        raw_rows = peer.private.views.read(
            _CANDIDATES, (as_marks(own_ids), LISTED_MAX, REPLIES_MAX)
        )
        rows = msgspec.convert(raw_rows, list[tuple[int, MsgId | None]])
        quoted_ids = {key for _number, key in rows if key}
        authors = {key: feed for key, feed in self.authors.items() if key in quoted_ids}
        if missing := quoted_ids - authors.keys():
            authors |= {key: stored.author for key, stored in peer.log.with_keys(missing).items()}
        self.authors = authors
        numbers = {number for number, key in rows if key is None or authors.get(key) in own_ids}
        return sorted(numbers)[-LISTED_MAX:]


async def chat_mentions(peer: Peer) -> Sequence[ChatMention]:
    """Return the mentions and replies in all chats.

    Left out are the posts that a steward has hidden, those of blocked or muted authors, and
    *requests*, which are unasked messages from strangers.
    """
    cache = peer.shared(_Cache)
    if cache.reader is None:
        return []
    if (last_no := peer.log.last_no) != cache.awaited_no:
        await peer.private.folded(MentionsView.name)
        cache.awaited_no = last_no
    views = peer.private.views
    if (changes := views.changes(MentionsView.name)) != cache.changes:
        cache.numbers = await asyncio.to_thread(cache.find_numbers, cache.reader)
        cache.changes = changes
    if not (numbers := cache.numbers):
        return []
    # Circles decide who is a stranger, and which posts are hidden.
    await peer.circles.folded()
    people = peer.known(), network_of(peer, peer.id).hidden
    basis = numbers, people, peer.private.changes(), peer.circles.version()
    if basis != cache.basis:
        cache.items = await asyncio.to_thread(lambda: [*_items(peer, numbers)])
        cache.basis = basis
    return cache.items


def _posts(peer: Peer, numbers: Sequence[int]) -> list[tuple[Opened, Stored]]:
    """Return the posts that some messages are or edit, each with the first such message.

    A mention that an edit has added is thus as new as the edit.
    """
    posts: dict[MsgId, tuple[Opened, Stored]] = {}
    messages = sorted(
        peer.private.at_numbers(numbers), key=lambda opened: opened.stored.received_no
    )
    for message in messages:
        edited_id = original_of(message.content)
        post = peer.private.get(edited_id) if edited_id else message
        if post and post.stored.author == message.stored.author:  # only an author can edit
            posts.setdefault(post.stored.key, (post, message.stored))
    return [*posts.values()]


def _items(peer: Peer, numbers: Sequence[int]) -> Iterator[ChatMention]:
    hidden = network_of(peer, peer.id).hidden
    for opened, cause in _posts(peer, numbers):
        author = opened.stored.author
        if author in hidden or (author not in peer.known() and is_request(peer, opened)):
            continue
        kind = mention_kind(peer, opened)
        post = PrivatePost.read(peer, opened) if kind else None
        if post is not None and not post.hidden_by:
            yield ChatMention(
                id=f"mention {post.key}",
                message=post.key,
                author=author,
                sentence=_SENTENCES[kind],
                text=post.words,
                path=f"/thread/{segment_of(post.key)}",
                at_ms=cause.received_ms,
                is_private=True,
                cause=kind,
                received_no=cause.received_no,
                group=opened.group,
                people=opened.recps,
            )
