"""What a mirror holds, and how many copies of a feed are known."""

import asyncio
import time
from collections.abc import Collection, Iterable

import msgspec

from lichen.apps.mirror import lists
from lichen.apps.mirror.keeper import Keeper
from lichen.apps.mirror.rules import Quota
from lichen.apps.mirror.view import ListsView
from lichen.feed.message import FeedId
from lichen.node.peer import Peer


class Holder(msgspec.Struct, frozen=True):
    """Somebody who had so many messages of a feed at a time, in milliseconds."""

    id: FeedId
    messages: int
    time: float


class Copies(msgspec.Struct, frozen=True):
    """Who holds a feed, apart from its author.

    ``current`` of them are as long as the longest known copy, or as the own feed.
    """

    count: int
    current: int
    holders: list[Holder]


class Entry(msgspec.Struct, frozen=True, rename="camel"):
    """A feed on the list of ``listed_by``. Of another peer's list, state and blobs are unknown."""

    id: FeedId
    listed_by: FeedId
    messages: int
    copies: Copies
    state: str | None = None
    size: int | None = None
    blobs: int | None = None
    blobs_missing: int | None = None


class Status(msgspec.Struct, frozen=True):
    """The mirror as a whole. ``former``: the part of ``used`` for feeds that are on no list now."""

    feeds: int
    used: int
    former: int
    quota: Quota
    lists: tuple[FeedId, ...]
    daily: bool


async def status(peer: Peer) -> Status:
    """Return how the mirror stands."""
    keeper = peer.shared(Keeper)
    await keeper.look()
    chosen, used, former = lists.choices_of(peer), keeper.used_bytes(), keeper.former_bytes()
    return Status(len(keeper.kept), used, former, chosen.quota, chosen.lists, chosen.is_daily)


async def own_entries(peer: Peer, part: slice) -> list[Entry]:
    """Return a part of what is on the own list and on followed ones."""
    whole, keeper = await status(peer), peer.shared(Keeper)
    listed = dict([*keeper.listed.items()][part])
    copies = await copies_of(peer, listed)
    return [
        Entry(
            feed,
            owner,
            peer.log.received(feed),
            copies[feed],
            _state(peer, feed, whole),
            keeper.size(feed) if feed in keeper.kept else 0,
            keeper.share(feed).count,
            len(keeper.share(feed).missing),
        )
        for feed, owner in listed.items()
    ]


def _state(peer: Peer, feed: FeedId, whole: Status) -> str:
    keeper = peer.shared(Keeper)
    if feed not in keeper.kept:
        return "blocked" if lists.is_blocked(peer, feed) else "no-place"
    if (
        whole.used >= whole.quota.total
        or keeper.size(feed) >= whole.quota.per_feed
        or keeper.share(feed).is_full
        or keeper.tallies[feed].has_more_blobs
    ):
        return "full"
    return "kept" if peer.log.received(feed) else "waiting"


async def published_entries(peer: Peer, owner: FeedId, part: slice) -> list[Entry]:
    """Return a part of the list that somebody has published."""
    await peer.folded(ListsView.name)
    claims = await asyncio.to_thread(lists.claims_by, peer, owner)
    held = dict([(claim.feed, claim.held) for claim in claims if claim.is_listed][part])
    copies = await copies_of(peer, held)
    return [Entry(feed, owner, count, copies[feed]) for feed, count in held.items()]


async def copies_of(peer: Peer, feeds: Iterable[FeedId]) -> dict[FeedId, Copies]:
    """Return the known copies of each feed."""
    await peer.folded(ListsView.name)
    choices, kept = lists.choices_of(peer), peer.shared(Keeper).kept
    chosen = {*choices.feeds, *choices.lists}
    return await asyncio.to_thread(
        lambda: {feed: _copies(peer, feed, chosen, is_mirrored=feed in kept) for feed in feeds}
    )


def _copies(peer: Peer, feed: FeedId, chosen: Collection[FeedId], *, is_mirrored: bool) -> Copies:
    claims, here = lists.claims_on(peer, feed, chosen), peer.log.received(feed)
    holders = [Holder(claim.owner, claim.held, claim.said_ms) for claim in claims]
    if here and feed != peer.id and (is_mirrored or peer.is_kept(feed)):
        holders.insert(0, Holder(peer.id, here, round(time.time() * 1000)))
    newest = here if feed == peer.id else max([here, *(claim.held for claim in claims)])
    return Copies(len(holders), sum(holder.messages >= newest for holder in holders), holders)
