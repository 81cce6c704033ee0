"""Builds the contact messages that start or end a block, or end a follow. Callers publish them.

A *contact* message states the relation of its author to one person. A *public* block is seen by
other peers, which then keep the author's messages from that person. A *private* one is encrypted
for the owner of this peer alone (``recps``), so other peers still see the last public contact.
Either kind stops this peer from fetching the person's feed, unless one of the owner's circles needs
that feed; see "Circles" in ``docs/explanation/replication.md``.

The latest contact about a person counts, here and in the JavaScript library ssb-friends. One
without ``following: true`` unfollows. So ending a private block repeats the follow that preceded
it, and ending that follow repeats the block.

A *host* is somebody whose computer runs the peers of *hosted* members. A public block can cut those
members off too, and ``cut_off_by_block`` lets a page warn of that.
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
    """The message's position in the feed of ``source``."""
    value: int
    """``FOLLOWS``, ``BLOCKS``, or -2 for neither."""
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
    messages = peer.log.at_numbers([number for (number,) in rows if isinstance(number, int)])
    return [
        contact
        for stored in messages
        for contact in _parse_contact(stored, decode_row(stored).content, is_private=False)
    ]


def own_contacts(peer: Peer, targets: Collection[FeedId]) -> list[ContactMessage]:
    """Return the owner's latest public and all private contacts about some people, oldest first."""
    rows = peer.private.views.read(
        "SELECT received_no FROM private_contacts WHERE feed = ?", (feed_mark(peer.id),)
    )
    contacts = public_contacts(peer, [peer.id], targets)
    for stored in peer.log.at_numbers([number for (number,) in rows if isinstance(number, int)]):
        opened = peer.private.get(stored.key)
        # A contact that was sent to other people or to a group is no private relation.
        if opened is not None and opened.recps == (peer.id,) and opened.group is None:
            contacts += [
                contact
                for contact in _parse_contact(stored, opened.content, is_private=True)
                if contact.target in targets
            ]
    return sorted(contacts, key=lambda contact: contact.sequence)


async def block_contents(
    peer: Peer, feed: FeedId, reason: str, *, is_private: bool
) -> list[Content]:
    """Return the contents to publish for a block; an empty list if that block is in force.

    An empty ``reason`` keeps that of a block in force, and a different one repeats the block.
    """
    contacts = await _contacts_about(peer, feed)
    is_same = contacts and (contacts[-1].value, contacts[-1].is_private) == (BLOCKS, is_private)
    if is_same and reason in {"", contacts[-1].reason}:
        return []
    content = _encode_block(feed, reason)
    if not is_private:
        return [content]
    # Other peers cannot read the private block, and would go on acting on an earlier public one.
    return [*_ending_public_block(contacts), {**content, "recps": [peer.id]}]


async def unblock_contents(peer: Peer, feed: FeedId) -> list[Content]:
    """Return the contents to publish to end a block; an empty list if there is none.

    A public block ends in public. A private one ends in private, and restores an earlier follow.
    """
    if peer.relation(feed) != BLOCKS:
        return []
    contacts = await _contacts_about(peer, feed)
    content = encode_follow(feed) if _has_follow(contacts) else encode_unfollow(feed)
    return _ending_public_block(contacts) or [{**content, "recps": [peer.id]}]


async def unfollow_contents(peer: Peer, feed: FeedId) -> list[Content]:
    """Return the contents that end a follow or, if there is none, a block; empty if neither exists.

    What others can see ends in public, and anything else in private.
    """
    contacts = await _contacts_about(peer, feed)
    public_relation = next((contact.value for contact in contacts if not contact.is_private), None)
    relation = peer.relation(feed)
    unfollow = encode_unfollow(feed)
    if not {public_relation, relation} & {FOLLOWS, BLOCKS}:
        return []
    # While the views are being built, a follow can be missing from them.
    is_public = public_relation in {FOLLOWS, BLOCKS} or (relation == FOLLOWS and not contacts)
    contents: list[Content] = [unfollow if is_public else {**unfollow, "recps": [peer.id]}]
    # The follow is covered by a private block, which the unfollow would end too.
    if relation == BLOCKS and (public_relation == FOLLOWS or _has_follow(contacts)):
        contents.append({**_encode_block(feed, contacts[-1].reason), "recps": [peer.id]})
    return contents


def cut_off_by_block(peer: Peer, feed: FeedId) -> list[FeedId]:
    """Return who else would be cut off if the owner blocked ``feed`` in public. Thread-safe.

    These are the people whom the owner hosts and who exchange messages with ``feed``, and the
    members of the owner's circles whom ``feed`` hosts. A block of the owner's own host cuts off no
    such member, since their peers make an exception for it.
    """
    if feed == peer.host:
        return []
    hosted_there = (member for member, host in peer.hosts().items() if host == feed)
    return sorted({*peer.replication.hosted_contacts(feed), *hosted_there} - {peer.id})


def withheld_from(peer: Peer, feeds: Iterable[FeedId]) -> list[FeedId]:
    """Return those of ``feeds`` from whom the owner's public block keeps new messages.

    Thread-safe.
    """
    blocked = [feed for feed in feeds if peer.replication.blocks_publicly(peer.id, feed)]
    return except_hosting(peer, peer.id, [feed for feed in blocked if feed != peer.host])


def except_hosting(peer: Peer, person: FeedId, others: list[FeedId]) -> list[FeedId]:
    """Return ``others`` without the host of ``person``, and the members whom ``person`` hosts.

    A host and its members share a computer, so no block separates them.
    """
    hosts = peer.hosts() if others else {}
    return [other for other in others if hosts.get(other) != person and hosts.get(person) != other]


def _has_follow(contacts: Sequence[ContactMessage]) -> bool:
    """Return whether a follow is in force, or is only covered by a private block."""
    without_private_blocks = [
        contact for contact in contacts if not (contact.is_private and contact.value == BLOCKS)
    ]
    return bool(without_private_blocks) and without_private_blocks[-1].value == FOLLOWS


def _encode_block(feed: FeedId, reason: str) -> Content:
    return encode_block(feed) | ({"reason": reason} if reason else {})


async def _contacts_about(peer: Peer, feed: FeedId) -> list[ContactMessage]:
    """Return ``own_contacts`` about one person, after waiting for the newest to be indexed."""
    await peer.folded("contacts")
    await peer.private.folded(PrivateView.name)
    return await asyncio.to_thread(own_contacts, peer, {feed})


def _ending_public_block(contacts: Collection[ContactMessage]) -> list[Content]:
    """Return the public unfollow that ends a public block among the contacts; else nothing."""
    blocks = (contact for contact in contacts if contact.value == BLOCKS and not contact.is_private)
    return [encode_unfollow(contact.target) for contact in blocks]


def _parse_contact(
    stored: Stored, content: JsonValue, *, is_private: bool
) -> Iterator[ContactMessage]:
    """Yield the contact that a message states, or nothing if its content is no contact."""
    if isinstance(content, dict) and (
        contact := contact_of(stored.author, stored.sequence, content)
    ):
        yield ContactMessage(
            contact.source,
            contact.target,
            contact.sequence,
            contact.value,
            reason_in(content),
            is_private,
        )
