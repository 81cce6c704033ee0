"""The mentions and replies in chats, as items for Activity. Each app returns those of its chats."""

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
"""The newest mentions and replies that are listed."""
REPLIES_MAX = 1000
"""The newest replies to anybody among which those to the owner are looked for."""
_CANDIDATES = """
SELECT * FROM (SELECT received_no, NULL FROM private_mentions
    WHERE feed IN (SELECT value FROM json_each(?)) ORDER BY received_no DESC LIMIT ?)
UNION ALL SELECT * FROM (SELECT * FROM private_replies
    WHERE received_no > 0 ORDER BY received_no DESC LIMIT ?)
"""
_SENTENCES = {
    MENTION: N_("{name} mentioned you", name="{name}"),
    REPLY: N_("{name} replied", name="{name}"),
}


class ChatMention(ActivityItem, frozen=True, kw_only=True):
    """A post that is meant for the owner. It notifies as a message of its chat."""

    cause: str
    """``MENTION`` or ``REPLY``."""
    received_no: int
    group: str | None
    people: tuple[FeedId, ...]
    is_read: bool = False
    """The owner has seen it in its chat."""


class _Memory:
    """What is kept between calls in one run, since every page counts the items."""

    def __init__(self, peer: Peer) -> None:
        owners = (its for app, its in peer.apps() if MentionsView in map(type, app.private_views))
        self.reader = next(owners, None)
        """The peer of the app that has the view. No other may read its tables."""
        self.awaited_no = 0
        self.authors: dict[MsgId, FeedId] = {}
        self.changes: int | None = None
        self.numbers: list[int] = []
        self.basis: object = None
        self.items: list[ChatMention] = []

    def find_numbers(self, peer: Peer) -> list[int]:
        """Return the ``received_no`` of the newest posts that may be meant for the owner."""
        own = peer.private.own_ids
        found = peer.private.views.read(_CANDIDATES, (as_marks(own), LISTED_MAX, REPLIES_MAX))
        rows = msgspec.convert(found, list[tuple[int, MsgId | None]])
        answered = {key for _number, key in rows if key}
        authors = {key: feed for key, feed in self.authors.items() if key in answered}
        if missing := answered - authors.keys():
            authors |= {key: each.author for key, each in peer.log.with_keys(missing).items()}
        self.authors = authors
        numbers = {number for number, key in rows if key is None or authors.get(key) in own}
        return sorted(numbers)[-LISTED_MAX:]


async def chat_mentions(peer: Peer) -> Sequence[ChatMention]:
    """Return the mentions and replies in all chats, except hidden ones and requests."""
    memory = peer.shared(_Memory)
    if memory.reader is None:
        return []
    if (last_no := peer.log.last_no) != memory.awaited_no:
        await peer.private.folded(MentionsView.name)
        memory.awaited_no = last_no
    views = peer.private.views
    if (changes := views.changes(MentionsView.name)) != memory.changes:
        memory.numbers = await asyncio.to_thread(memory.find_numbers, memory.reader)
        memory.changes = changes
    if not (numbers := memory.numbers):
        return []
    await peer.circles.folded()
    people = peer.known(), network_of(peer, peer.id).hidden
    basis = numbers, people, peer.private.changes(), peer.circles.version()
    if basis != memory.basis:
        memory.items = await asyncio.to_thread(lambda: [*_items(peer, numbers)])
        memory.basis = basis
    return memory.items


def _posts(peer: Peer, numbers: Sequence[int]) -> list[tuple[Opened, Stored]]:
    """Return each post once, with the first of these messages that is the post or edits it."""
    found: dict[MsgId, tuple[Opened, Stored]] = {}
    for each in sorted(peer.private.at_numbers(numbers), key=lambda one: one.stored.received_no):
        key = original_of(each.content)
        post = peer.private.get(key) if key else each
        if post and post.stored.author == each.stored.author:
            found.setdefault(post.stored.key, (post, each.stored))
    return [*found.values()]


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
