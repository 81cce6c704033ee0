"""The ``mirror.*`` methods of the local API, which ``api.py`` documents, and their queries."""

import asyncio
import time
from collections.abc import AsyncIterator, Collection, Iterable
from typing import Any

from msgspec.structs import asdict, replace

from lichen.apps.mirror import api, lists
from lichen.apps.mirror.replicator import Replicator
from lichen.apps.mirror.rules import BYTES_MAX, FEEDS_MAX, LISTS_MAX
from lichen.apps.mirror.texts import STATES
from lichen.apps.mirror.view import ListsView
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.sdk import ApiError, Peer, method_table
from lichen.words import N_


async def add(peer: Peer, request: api.Add) -> api.Changed:
    """Add feeds or lists to the owner's choices."""
    feeds = _feeds(peer, request)
    choices = lists.choices_of(peer)
    for feed in feeds:
        if lists.is_blocked(peer, feed):
            words = N_("No copy of {id} can be kept: one of you blocks the other.", id=feed)
            raise ApiError("refused", words)
    chosen = tuple(dict.fromkeys([*(choices.lists if request.is_list else choices.feeds), *feeds]))
    if request.is_list and len(chosen) > LISTS_MAX:
        raise ApiError("limit", N_("You can follow at most {most} lists.", most=LISTS_MAX))
    before = {*choices.feeds, *choices.lists}
    if len(before.union(feeds)) > max(choices.quota.feeds, len(before)):
        raise ApiError("limit", STATES["no-place"], N_("Remove somebody, or raise the quota."))
    return await _choose(peer, request, chosen)


async def remove(peer: Peer, request: api.Remove) -> api.Changed:
    """Remove feeds or lists from the owner's choices."""
    feeds = set(_feeds(peer, request))
    replicator = peer.shared(Replicator)
    await replicator.refresh()
    choices = lists.choices_of(peer)
    before = choices.lists if request.is_list else choices.feeds
    if not request.is_list and feeds.difference(before) & replicator.kept.keys():
        raise ApiError(
            "refused",
            N_("This copy is kept for a list that you follow."),
            N_("Remove that list, or block the person."),
        )
    return await _choose(peer, request, tuple(feed for feed in before if feed not in feeds))


async def _list(peer: Peer, request: api.List) -> AsyncIterator[api.Entry]:
    if request.id is None:
        found = await own_entries(peer, slice(None))
    else:
        found = await published_entries(peer, _feed(request.id), slice(None))
    for entry in found:
        yield entry


async def _get_copies(peer: Peer, request: api.GetCopies) -> api.Copies:
    feed = _feed(request.id or peer.id)
    return (await copies_of(peer, [feed]))[feed]


async def set_quota(peer: Peer, request: api.SetQuota) -> api.Status:
    """Save the quotas that a request sets."""
    given = {name: value for name, value in asdict(request).items() if value is not None}
    for name, value in given.items():
        if not 0 <= value <= (FEEDS_MAX if name == "feeds" else BYTES_MAX):
            text = N_("A quota is a whole number, up to 10 TB or {most} people.", most=FEEDS_MAX)
            raise ApiError("usage", text)
    if given:
        lists.choose(peer, quota=replace(lists.choices_of(peer).quota, **given))
    return await status(peer)


async def publish(peer: Peer, request: api.Publish) -> api.Published:
    """Publish the list's changes, and save whether to repeat that daily."""
    if request.daily:
        peer.public_network.require_consent()
    replicator = peer.shared(Replicator)
    contents, messages = (
        ([], []) if request.daily is False else await replicator.publish(is_dry_run=request.dry_run)
    )
    if request.daily is not None and not request.dry_run:
        lists.choose(peer, is_daily=request.daily)
    return api.Published(contents, [each.key for each in messages], lists.choices_of(peer).is_daily)


async def _choose(peer: Peer, request: api.ChangeRequest, feeds: tuple[FeedId, ...]) -> api.Changed:
    if request.is_list:
        is_changed = lists.choose(peer, lists=feeds)
    else:
        is_changed = lists.choose(peer, feeds=feeds)
    await peer.shared(Replicator).refresh()
    return api.Changed(is_changed)


def _feed(text: str) -> FeedId:
    if not is_feed_id(text):
        raise ApiError(
            "usage", N_("This is not a person's id. Copy all of it, from @ to .ed25519.")
        )
    return text


def _feeds(peer: Peer, request: api.ChangeRequest) -> list[FeedId]:
    """Return the feeds of a request without the owner's, which a team's list of ids can include."""
    if {*request.ids} == {peer.id}:
        raise ApiError("usage", N_("Give the id of somebody else."))
    return [_feed(each) for each in request.ids if each != peer.id]


async def status(peer: Peer) -> api.Status:
    """Return the mirror's usage and settings."""
    replicator = peer.shared(Replicator)
    await replicator.refresh()
    chosen = lists.choices_of(peer)
    used = replicator.used_bytes()
    former = replicator.former_bytes()
    return api.Status(
        len(replicator.kept), used, former, chosen.quota, chosen.lists, chosen.is_daily
    )


async def own_entries(peer: Peer, part: slice) -> list[api.Entry]:
    """Return a slice of the feeds on the owner's list and on followed lists."""
    replicator = peer.shared(Replicator)
    await replicator.refresh()
    listed = dict([*replicator.listed.items()][part])
    copies = await copies_of(peer, listed)
    return [
        api.Entry(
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


async def published_entries(peer: Peer, owner: FeedId, part: slice) -> list[api.Entry]:
    """Return a slice of somebody's published list."""
    await peer.folded(ListsView.name)
    claims = await asyncio.to_thread(lists.claims_by, peer, owner)
    held = dict([(claim.feed, claim.held) for claim in claims if claim.is_listed][part])
    copies = await copies_of(peer, held)
    return [api.Entry(feed, owner, count, copies[feed]) for feed, count in held.items()]


async def copies_of(peer: Peer, feeds: Iterable[FeedId]) -> dict[FeedId, api.Copies]:
    """Return the known copies of each feed."""
    await peer.folded(ListsView.name)
    choices = lists.choices_of(peer)
    kept = peer.shared(Replicator).kept
    chosen = {*choices.feeds, *choices.lists}
    return await asyncio.to_thread(
        lambda: {feed: _copies(peer, feed, chosen, is_mirrored=feed in kept) for feed in feeds}
    )


def _copies(
    peer: Peer, feed: FeedId, chosen: Collection[FeedId], *, is_mirrored: bool
) -> api.Copies:
    claims = lists.claims_on(peer, feed, chosen)
    here = peer.log.received(feed)
    holders = [api.Holder(claim.owner, claim.held, claim.claimed_ms) for claim in claims]
    if here and feed != peer.id and (is_mirrored or peer.replicates(feed)):
        holders.insert(0, api.Holder(peer.id, here, round(time.time() * 1000)))
    newest = here if feed == peer.id else max([here, *(claim.held for claim in claims)])
    return api.Copies(len(holders), sum(holder.messages >= newest for holder in holders), holders)


METHODS: dict[str, Any] = method_table(add, remove, _list, _get_copies, set_quota, publish)
