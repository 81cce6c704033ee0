"""Queries for what the mirror holds, and for the known copies of a feed."""

import asyncio
import time
from collections.abc import Collection, Iterable

from lichen.apps.mirror import lists
from lichen.apps.mirror.api import Copies, Entry, Holder, Status
from lichen.apps.mirror.replicator import Replicator
from lichen.apps.mirror.view import ListsView
from lichen.feed.message import FeedId
from lichen.sdk import Peer


async def status(peer: Peer) -> Status:
    """Return the mirror's usage and settings."""
    replicator = peer.shared(Replicator)
    await replicator.refresh()
    chosen = lists.choices_of(peer)
    used, former = replicator.used_bytes(), replicator.former_bytes()
    return Status(len(replicator.kept), used, former, chosen.quota, chosen.lists, chosen.is_daily)


async def own_entries(peer: Peer, part: slice) -> list[Entry]:
    """Return a slice of the feeds on the owner's list and on followed lists."""
    replicator = peer.shared(Replicator)
    await replicator.refresh()
    listed = dict([*replicator.listed.items()][part])
    copies = await copies_of(peer, listed)
    return [
        Entry(
            feed,
            owner,
            peer.log.received(feed),
            copies[feed],
            _state(peer, feed),
            replicator.size(feed) if feed in replicator.kept else 0,
            replicator.usage(feed).count,
            len(replicator.usage(feed).missing),
        )
        for feed, owner in listed.items()
    ]


def _state(peer: Peer, feed: FeedId) -> str:
    replicator = peer.shared(Replicator)
    if feed not in replicator.kept:
        return "blocked" if lists.is_blocked(peer, feed) else "no-place"
    if replicator.is_full(feed):
        return "full"
    return "kept" if peer.log.received(feed) else "waiting"


async def published_entries(peer: Peer, owner: FeedId, part: slice) -> list[Entry]:
    """Return a slice of somebody's published list."""
    await peer.folded(ListsView.name)
    claims = await asyncio.to_thread(lists.claims_by, peer, owner)
    held = dict([(claim.feed, claim.held) for claim in claims if claim.is_listed][part])
    copies = await copies_of(peer, held)
    return [Entry(feed, owner, count, copies[feed]) for feed, count in held.items()]


async def copies_of(peer: Peer, feeds: Iterable[FeedId]) -> dict[FeedId, Copies]:
    """Return the known copies of each feed."""
    await peer.folded(ListsView.name)
    choices, kept = lists.choices_of(peer), peer.shared(Replicator).kept
    chosen = {*choices.feeds, *choices.lists}
    return await asyncio.to_thread(
        lambda: {feed: _copies(peer, feed, chosen, is_mirrored=feed in kept) for feed in feeds}
    )


def _copies(peer: Peer, feed: FeedId, chosen: Collection[FeedId], *, is_mirrored: bool) -> Copies:
    claims, here = lists.claims_on(peer, feed, chosen), peer.log.received(feed)
    holders = [Holder(claim.owner, claim.held, claim.claimed_ms) for claim in claims]
    if here and feed != peer.id and (is_mirrored or peer.is_kept(feed)):
        holders.insert(0, Holder(peer.id, here, round(time.time() * 1000)))
    newest = here if feed == peer.id else max([here, *(claim.held for claim in claims)])
    return Copies(len(holders), sum(holder.messages >= newest for holder in holders), holders)
