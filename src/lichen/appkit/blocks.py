"""Builds the contact messages that start and end a block, public or private, or end a follow.

The latest contact message about a person counts, here and in ssb-friends, and one without
``following: true`` unfollows. So ending a private block repeats the follow that preceded it, and
ending that follow repeats the block.
"""

import asyncio
from collections.abc import Collection, Iterable, Iterator, Sequence

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.content import contact_of
from lichen.feed.marks import feed_mark
from lichen.feed.message import FeedId
from lichen.node.interface.peer import Peer
from lichen.people.abouts import encode_block, encode_follow, encode_unfollow
from lichen.people.mutes import reason_in
from lichen.people.network import BLOCKS, FOLLOWS, as_list, as_marks
from lichen.store.log import Stored
from lichen.store.views.private import PrivateView
from lichen.store.views.rows import decode_row

LOCK = "social.relation"
"""The name of the lock to hold while reading a relation and then changing it."""

Content = dict[str, JsonValue]


class ContactMessage(msgspec.Struct, frozen=True):
    """A follow, block or unfollow of ``target`` by ``source``, as one contact message states it."""

    source: FeedId
    target: FeedId
    sequence: int
    value: int
    reason: str
    is_private: bool


def public_contacts(
    peer: Peer, sources: Collection[FeedId], targets: Collection[FeedId]
) -> list[ContactMessage]:
    """Return the latest public contact message of each source about each target."""
    rows = peer.views.read(
        "SELECT received_no FROM contacts WHERE source IN (SELECT value FROM json_each(?))"
        " AND target IN (SELECT value FROM json_each(?))",
        (as_marks(sources), as_list(targets)),
    )
    found = peer.log.at_numbers([number for (number,) in rows if isinstance(number, int)])
    return [one for each in found for one in _parse_contact(each, decode_row(each).content, False)]


def own_contacts(peer: Peer, targets: Collection[FeedId]) -> list[ContactMessage]:
    """Return the owner's latest public and all private contacts about some people, oldest first."""
    rows = peer.private.views.read(
        "SELECT received_no FROM private_contacts WHERE feed = ?", (feed_mark(peer.id),)
    )
    found = public_contacts(peer, [peer.id], targets)
    for stored in peer.log.at_numbers([number for (number,) in rows if isinstance(number, int)]):
        opened = peer.private.get(stored.key)
        if opened is not None and opened.recps == (peer.id,) and opened.group is None:
            found += [
                each
                for each in _parse_contact(stored, opened.content, True)
                if each.target in targets
            ]
    return sorted(found, key=lambda each: each.sequence)


async def block_contents(
    peer: Peer, feed: FeedId, reason: str, *, is_private: bool
) -> list[Content]:
    """Return the contents to publish for a block; an empty list if that block is in force."""
    contacts = await _history(peer, feed)
    is_same = contacts and (contacts[-1].value, contacts[-1].is_private) == (BLOCKS, is_private)
    if is_same and reason in {"", contacts[-1].reason}:
        return []
    content = _encode_block(feed, reason)
    return [*_public_end(contacts), {**content, "recps": [peer.id]}] if is_private else [content]


async def unblock_contents(peer: Peer, feed: FeedId) -> list[Content]:
    """Return the contents to publish to end a block; an empty list if there is none."""
    if peer.relation(feed) != BLOCKS:
        return []
    contacts = await _history(peer, feed)
    content = encode_follow(feed) if _has_follow(contacts) else encode_unfollow(feed)
    return _public_end(contacts) or [{**content, "recps": [peer.id]}]


async def unfollow_contents(peer: Peer, feed: FeedId) -> list[Content]:
    """Return the contents that end a follow or, if there is none, a block; perhaps an empty list.

    What others can see ends in public, and anything else in private.
    """
    contacts = await _history(peer, feed)
    public = next((each.value for each in contacts if not each.is_private), None)
    relation = peer.relation(feed)
    end = encode_unfollow(feed)
    if not {public, relation} & {FOLLOWS, BLOCKS}:
        return []
    # While the views are being built, a follow can be missing from them.
    is_public = public in {FOLLOWS, BLOCKS} or (relation == FOLLOWS and not contacts)
    contents: list[Content] = [end if is_public else {**end, "recps": [peer.id]}]
    if relation == BLOCKS and (public == FOLLOWS or _has_follow(contacts)):
        contents.append({**_encode_block(feed, contacts[-1].reason), "recps": [peer.id]})
    return contents


def cut_off_by_block(peer: Peer, feed: FeedId) -> list[FeedId]:
    """Return whom else a public block cuts off. Thread-safe.

    These are the people whom the owner hosts and who need the blocked person, and the fellow
    members whom the blocked person hosts. A block of the owner's host cuts off no fellow.
    """
    if feed == peer.host:
        return []
    hosted_there = (member for member, host in peer.hosts().items() if host == feed)
    return sorted({*peer.replication.hosted_contacts(feed), *hosted_there} - {peer.id})


def withheld_from(peer: Peer, feeds: Iterable[FeedId]) -> list[FeedId]:
    """Return who gets none of the owner's messages, because of a public block. Thread-safe."""
    blocked = [feed for feed in feeds if peer.replication.blocks_publicly(peer.id, feed)]
    return except_hosting(peer, peer.id, [feed for feed in blocked if feed != peer.host])


def except_hosting(peer: Peer, person: FeedId, others: list[FeedId]) -> list[FeedId]:
    """Leave out a person's host and hosted members, since no block separates these."""
    hosts = peer.hosts() if others else {}
    return [each for each in others if hosts.get(each) != person and hosts.get(person) != each]


def _has_follow(contacts: Sequence[ContactMessage]) -> bool:
    """Return whether a follow is in force, or is only covered by a private block."""
    others = [each for each in contacts if not (each.is_private and each.value == BLOCKS)]
    return bool(others) and others[-1].value == FOLLOWS


def _encode_block(feed: FeedId, reason: str) -> Content:
    return encode_block(feed) | ({"reason": reason} if reason else {})


async def _history(peer: Peer, feed: FeedId) -> list[ContactMessage]:
    await peer.folded("contacts")
    await peer.private.folded(PrivateView.name)
    return await asyncio.to_thread(own_contacts, peer, {feed})


def _public_end(contacts: Collection[ContactMessage]) -> list[Content]:
    blocks = (each for each in contacts if each.value == BLOCKS and not each.is_private)
    return [encode_unfollow(each.target) for each in blocks]


def _parse_contact(
    stored: Stored, content: JsonValue, is_private: bool
) -> Iterator[ContactMessage]:
    if isinstance(content, dict) and (one := contact_of(stored.author, stored.sequence, content)):
        yield ContactMessage(
            one.source, one.target, one.sequence, one.value, reason_in(content), is_private
        )
