"""Blocks with a reason, public or private: which contact messages begin and end one.

The latest contact message about somebody counts, here and in ssb-friends, and one without
``following: true`` unfollows. So the end of a private block repeats the follow that came before it.
"""

import asyncio
from collections.abc import Collection, Iterator

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.content import contact_of
from lichen.feed.message import FeedId
from lichen.node.peer import Peer
from lichen.people.abouts import encode_block, encode_follow, encode_unfollow
from lichen.people.mutes import reason_in
from lichen.people.network import BLOCKS, FOLLOWS, as_list, as_marks
from lichen.store.log import Stored, feed_mark
from lichen.store.views.private import PrivateView
from lichen.store.views.rows import decode_row

LOCK = "social.relation"
"""Held by whoever looks at a relation and then changes it."""

Content = dict[str, JsonValue]


class Said(msgspec.Struct, frozen=True):
    """What one contact message says."""

    source: FeedId
    target: FeedId
    sequence: int
    value: int
    reason: str
    is_private: bool


def said_publicly(
    peer: Peer, sources: Collection[FeedId], targets: Collection[FeedId]
) -> list[Said]:
    """Return what some people last said in public of some others."""
    rows = peer.views.read(
        "SELECT received_no FROM contacts WHERE source IN (SELECT value FROM json_each(?))"
        " AND target IN (SELECT value FROM json_each(?))",
        (as_marks(sources), as_list(targets)),
    )
    found = peer.log.at_numbers([number for (number,) in rows if isinstance(number, int)])
    return [said for each in found for said in _said(each, decode_row(each).content, False)]


def said_by_owner(peer: Peer, targets: Collection[FeedId]) -> list[Said]:
    """Return the owner's last public and all private words on some people, oldest first."""
    rows = peer.private.views.read(
        "SELECT received_no FROM private_contacts WHERE feed = ?", (feed_mark(peer.id),)
    )
    found = said_publicly(peer, [peer.id], targets)
    for stored in peer.log.at_numbers([number for (number,) in rows if isinstance(number, int)]):
        opened = peer.private.get(stored.key)
        if opened is not None and opened.recps == (peer.id,) and opened.group is None:
            found += [
                each for each in _said(stored, opened.content, True) if each.target in targets
            ]
    return sorted(found, key=lambda each: each.sequence)


async def to_block(peer: Peer, feed: FeedId, reason: str, *, is_private: bool) -> list[Content]:
    """Return the contents that block somebody so; none if that holds already."""
    said = await _history(peer, feed)
    is_same = said and (said[-1].value, said[-1].is_private) == (BLOCKS, is_private)
    if is_same and reason in {"", said[-1].reason}:
        return []
    content = encode_block(feed)
    if reason:
        content["reason"] = reason
    return [*_public_end(said), {**content, "recps": [peer.id]}] if is_private else [content]


async def to_unblock(peer: Peer, feed: FeedId) -> list[Content]:
    """Return the content that ends a block; none if there is no block."""
    if peer.relation(feed) != BLOCKS:
        return []
    said = await _history(peer, feed)
    before = next((each.value for each in reversed(said) if each.value != BLOCKS), None)
    content = encode_follow(feed) if before == FOLLOWS else encode_unfollow(feed)
    return _public_end(said) or [{**content, "recps": [peer.id]}]


async def _history(peer: Peer, feed: FeedId) -> list[Said]:
    await peer.folded("contacts")
    await peer.private.folded(PrivateView.name)
    return await asyncio.to_thread(said_by_owner, peer, {feed})


def _public_end(said: Collection[Said]) -> list[Content]:
    blocks = (each for each in said if each.value == BLOCKS and not each.is_private)
    return [encode_unfollow(each.target) for each in blocks]


def _said(stored: Stored, content: JsonValue, is_private: bool) -> Iterator[Said]:
    if isinstance(content, dict) and (one := contact_of(stored.feed, stored.sequence, content)):
        yield Said(one.source, one.target, one.sequence, one.value, reason_in(content), is_private)
