"""Methods for Home, channels and subscriptions."""

import asyncio
from collections.abc import Callable
from functools import partial

import msgspec

from lichen.apps.social.api import (
    ALL,
    FILTERS,
    Channels,
    Home,
    HomePage,
    HomeThread,
    ListChannels,
    Published,
    Subscribe,
)
from lichen.apps.social.publish import folded, lossless_method, message_json, publish
from lichen.apps.social.queries import cards, channels, timeline
from lichen.feed.canonical import JsonValue
from lichen.sdk import ApiError, Peer, method_table, network_of
from lichen.sdk.web import Entry
from lichen.text.references import channel_meant
from lichen.words import N_

LIMIT_DEFAULT = 12


async def home(peer: Peer, request: Home) -> HomePage:
    """Return a page of Home."""
    show = request.show or ALL
    if show not in FILTERS:
        raise ApiError("usage", N_("The kind is one of: {kinds}.", kinds=", ".join(FILTERS)))
    await folded(peer, "contacts")
    network = await asyncio.to_thread(network_of, peer, peer.id)
    before, limit = (
        _checked("before", request.before),
        _checked("limit", request.limit) or LIMIT_DEFAULT,
    )
    read = partial(
        timeline.home_page,
        peer,
        peer.id,
        network=network.showing_all() if request.hidden else network,
        show=show,
    )
    if request.since is not None:
        page = await _page_since(peer, read, request.since, before, limit)
    else:
        page = await asyncio.to_thread(read, before=before, limit=limit)
    causes = cards.causes_on(network, page)
    threads = [
        HomeThread(
            card.thread,
            message_json(peer, card.root.stored) if isinstance(card.root, Entry) else None,
            card.reason,
            card.reply_count,
            causes.get(card.thread),
        )
        for card in page.cards
    ]
    return HomePage(threads, page.older_before)


async def _page_since(
    peer: Peer, read: Callable[..., cards.Timeline], since_ms: float, before: int | None, limit: int
) -> cards.Timeline:
    """Return the threads with a post since a time. Messages received earlier are not read."""
    last_old_no = peer.log.last_no_at(since_ms - 1)
    found: list[cards.Card] = []
    while True:
        page = await asyncio.to_thread(read, before=before, limit=max(limit, LIMIT_DEFAULT))
        for card in page.cards:
            posts = (each for each in (card.root, *card.replies) if isinstance(each, Entry))
            if card.newest_no > last_old_no and any(each.shown_ms >= since_ms for each in posts):
                found.append(card)
        before = page.older_before
        if len(found) > limit or before is None or before <= last_old_no:
            older = found[limit - 1].newest_no if len(found) > limit else None
            return msgspec.structs.replace(page, cards=tuple(found[:limit]), older_before=older)


async def list_channels(peer: Peer, request: ListChannels) -> Channels:
    """Return a page of channels."""
    before = _checked("before", request.before)
    await folded(peer)
    network = await asyncio.to_thread(network_of, peer, peer.id)
    return await asyncio.to_thread(channels.list_channels, peer, network, before)


async def subscribe(peer: Peer, request: Subscribe) -> Published:
    """Subscribe to a channel, or unsubscribe."""
    name, is_wanted = channel_meant(request.channel), request.subscribed
    if name is None:
        raise ApiError("usage", N_("This cannot be the name of a channel."))
    content: dict[str, JsonValue] = {"type": "channel", "channel": name, "subscribed": is_wanted}
    async with peer.lock("social.channel"):
        await folded(peer)
        is_already = (name in channels.subscriptions_of(peer, peer.id)) == is_wanted
        return await publish(peer, content, request, is_already=is_already)


def _checked(name: str, number: int | None) -> int | None:
    if number is None or 0 <= number < 2**53:
        return number
    raise ApiError("usage", N_("{name} is a whole number, 0 or more.", name=name))


METHODS = lossless_method(Home, home) | method_table(list_channels, subscribe)
