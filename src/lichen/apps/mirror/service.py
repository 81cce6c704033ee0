"""The ``mirror.*`` methods of the local API, which ``api.py`` documents, and their queries.

A mirror stores and serves feeds without following them. The owner lists feeds, and can *follow*
other people's published lists. These *choices* are stored on this machine, and making one publishes
nothing. A published list *claims* how many messages of each feed its author holds, which
``copies_of`` adds up.

The functions here change the choices, and ``Replicator`` acts on them. Its ``listed`` has the feeds
of all these lists, and its ``kept`` those that are mirrored: not blocked, and within the quota of
feeds. A command may call a method while no background task runs, so the replicator is refreshed
before its sizes are reported. ``pages`` calls the public functions too.
"""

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
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.sdk import ApiError, Peer, Stored, method_table
from lichen.words import N_


async def add(peer: Peer, request: api.Add) -> api.Changed:
    """Add feeds or lists to the owner's choices."""
    feeds = _requested_feeds(peer, request)
    choices = lists.choices_of(peer)
    for feed in feeds:
        if lists.is_blocked(peer, feed):
            message = N_("No copy of {id} can be kept: one of you blocks the other.", id=feed)
            raise ApiError("refused", message)
    current = choices.lists if request.is_list else choices.feeds
    chosen = tuple(dict.fromkeys([*current, *feeds]))
    if request.is_list and len(chosen) > LISTS_MAX:
        raise ApiError("limit", N_("You can follow at most {most} lists.", most=LISTS_MAX))
    # The author of a followed list is mirrored too. A call that adds nobody is accepted even if the
    # quota has been lowered below the present number.
    before = {*choices.feeds, *choices.lists}
    if len(before.union(feeds)) > max(choices.quota.feeds, len(before)):
        raise ApiError("limit", STATES["no-place"], N_("Remove somebody, or raise the quota."))
    return await _save_choice(peer, request, chosen)


async def remove(peer: Peer, request: api.Remove) -> api.Changed:
    """Remove feeds or lists from the owner's choices."""
    feeds = set(_requested_feeds(peer, request))
    replicator = peer.shared(Replicator)
    await replicator.refresh()
    choices = lists.choices_of(peer)
    before = choices.lists if request.is_list else choices.feeds
    # A feed that only a followed list names would stay mirrored, so the call must not seem to work.
    if not request.is_list and feeds.difference(before) & replicator.kept.keys():
        raise ApiError(
            "refused",
            N_("This copy is kept for a list that you follow."),
            N_("Remove that list, or block the person."),
        )
    return await _save_choice(peer, request, tuple(feed for feed in before if feed not in feeds))


async def _list(peer: Peer, request: api.List) -> AsyncIterator[api.Entry]:
    if request.id is None:
        entries = await own_entries(peer, slice(None))
    else:
        entries = await published_entries(peer, _check_feed(request.id), slice(None))
    for entry in entries:
        yield entry


async def _get_copies(peer: Peer, request: api.GetCopies) -> api.Copies:
    feed = _check_feed(request.id or peer.id)
    return (await copies_of(peer, [feed]))[feed]


async def set_quota(peer: Peer, request: api.SetQuota) -> api.Status:
    """Save the quotas that a request sets."""
    new_quotas = {name: value for name, value in asdict(request).items() if value is not None}
    for name, value in new_quotas.items():
        if not 0 <= value <= (FEEDS_MAX if name == "feeds" else BYTES_MAX):
            text = N_("A quota is a whole number, up to 10 TB or {most} people.", most=FEEDS_MAX)
            raise ApiError("usage", text)
    if new_quotas:
        lists.choose(peer, quota=replace(lists.choices_of(peer).quota, **new_quotas))
    return await status(peer)


async def publish(peer: Peer, request: api.Publish) -> api.Published:
    """Publish the list's changes, and save whether to repeat that daily."""
    # Daily lists are published later, with nobody to ask. So a form asks for consent now.
    if request.daily:
        peer.public_network.require_consent()
    replicator = peer.shared(Replicator)
    contents: list[JsonValue] = []
    messages: list[Stored] = []
    # False only ends the daily publishing. None leaves that setting as it is.
    if request.daily is not False:
        contents, messages = await replicator.publish(is_dry_run=request.dry_run)
    if request.daily is not None and not request.dry_run:
        lists.choose(peer, is_daily=request.daily)
    return api.Published(
        contents, [message.key for message in messages], lists.choices_of(peer).is_daily
    )


async def _save_choice(
    peer: Peer, request: api.ChangeRequest, feeds: tuple[FeedId, ...]
) -> api.Changed:
    """Make ``feeds`` the followed lists or the owner's list, as the request says, and apply it."""
    if request.is_list:
        is_changed = lists.choose(peer, lists=feeds)
    else:
        is_changed = lists.choose(peer, feeds=feeds)
    await peer.shared(Replicator).refresh()
    return api.Changed(is_changed)


def _check_feed(text: str) -> FeedId:
    if not is_feed_id(text):
        raise ApiError(
            "usage", N_("This is not a person's id. Copy all of it, from @ to .ed25519.")
        )
    return text


def _requested_feeds(peer: Peer, request: api.ChangeRequest) -> list[FeedId]:
    """Return the feeds of a request without the owner's, which a team's list of ids can include."""
    if {*request.ids} == {peer.id}:
        raise ApiError("usage", N_("Give the id of somebody else."))
    return [_check_feed(text) for text in request.ids if text != peer.id]


async def status(peer: Peer) -> api.Status:
    """Return the mirror's usage and settings."""
    replicator = peer.shared(Replicator)
    await replicator.refresh()
    choices = lists.choices_of(peer)
    used = replicator.used_bytes()
    former = replicator.former_bytes()
    return api.Status(
        feeds=len(replicator.kept),
        used=used,
        former=former,
        quota=choices.quota,
        lists=choices.lists,
        daily=choices.is_daily,
    )


async def own_entries(peer: Peer, part: slice) -> list[api.Entry]:
    """Return a slice of the feeds on the owner's list and on followed lists."""
    replicator = peer.shared(Replicator)
    await replicator.refresh()
    listed = dict([*replicator.listed.items()][part])
    copies = await copies_of(peer, listed)
    return [
        api.Entry(
            id=feed,
            listed_by=listed_by,
            messages=peer.log.received(feed),
            copies=copies[feed],
            state=_state(peer, feed),
            size=replicator.size(feed) if feed in replicator.kept else 0,
            blobs=replicator.usage(feed).count,
            blobs_missing=len(replicator.usage(feed).missing),
        )
        for feed, listed_by in listed.items()
    ]


def _state(peer: Peer, feed: FeedId) -> str:
    """Return the state of a listed feed. "no-place": too many feeds; "full": too many bytes."""
    replicator = peer.shared(Replicator)
    if feed not in replicator.kept:
        return "blocked" if lists.is_blocked(peer, feed) else "no-place"
    if replicator.is_full(feed):
        return "full"
    return "kept" if peer.log.received(feed) else "waiting"


async def published_entries(peer: Peer, owner: FeedId, part: slice) -> list[api.Entry]:
    """Return a slice of somebody's published list, without the copies kept for others' lists."""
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
    """Return who holds a feed. ``chosen`` are people whose claims count even beyond the hops."""
    claims = lists.claims_on(peer, feed, chosen)
    stored_count = peer.log.received(feed)
    holders = [api.Holder(claim.owner, claim.held, claim.claimed_ms) for claim in claims]
    # This peer counts as a holder of somebody else's feed only if it still fetches that feed.
    if stored_count and feed != peer.id and (is_mirrored or peer.replicates(feed)):
        holders.insert(0, api.Holder(peer.id, stored_count, round(time.time() * 1000)))
    # The owner's own feed is complete here, so a larger claim does not make other copies outdated.
    longest = (
        stored_count if feed == peer.id else max([stored_count, *(claim.held for claim in claims)])
    )
    return api.Copies(len(holders), sum(holder.messages >= longest for holder in holders), holders)


METHODS: dict[str, Any] = method_table(add, remove, _list, _get_copies, set_quota, publish)
