"""Methods for Home, channels and subscriptions."""

import asyncio
from collections.abc import Callable
from functools import partial

import msgspec

from lichen.appkit.checks import check_number
from lichen.apps.social import api
from lichen.apps.social.publish import folded, publish
from lichen.apps.social.queries import cards, channels, timeline
from lichen.feed.canonical import JsonValue
from lichen.sdk import ApiError, Peer, Published, message_json, method_table, network_of
from lichen.sdk.web import Entry
from lichen.text.references import channel_meant
from lichen.words import N_

LIMIT_DEFAULT = 12


async def _home(peer: Peer, request: api.Home) -> api.HomePage:
    show = request.show or api.ALL
    if show not in api.FILTERS:
        raise ApiError("usage", N_("The kind is one of: {kinds}.", kinds=", ".join(api.FILTERS)))
    await folded(peer, "contacts")
    network = await asyncio.to_thread(network_of, peer, peer.id)
    before = check_number("before", request.before)
    limit = check_number("limit", request.limit) or LIMIT_DEFAULT
    seen = network.showing_all() if request.hidden else network
    read = partial(timeline.home_page, peer, peer.id, network=seen, show=show)
    if request.since is not None:
        page = await _page_since(peer, read, request.since, before, limit)
    else:
        page = await asyncio.to_thread(read, before=before, limit=limit)
    causes = cards.causes_on(network, page)
    threads = [
        api.HomeThread(
            card.thread,
            message_json(peer, card.root.stored) if isinstance(card.root, Entry) else None,
            card.reason,
            card.reply_count,
            causes.get(card.thread),
        )
        for card in page.cards
    ]
    return api.HomePage(threads, page.older_before)


async def _page_since(
    peer: Peer, read: Callable[..., cards.Timeline], since_ms: float, before: int | None, limit: int
) -> cards.Timeline:
    """Return the threads with a post since a time. Messages received earlier are not read."""
    last_old_no = peer.log.last_no_at(since_ms - 1)
    found: list[cards.Card] = []
    while True:
        page = await asyncio.to_thread(read, before=before, limit=max(limit, LIMIT_DEFAULT))
        for card in page.cards:
            posts = card.entries
            if card.newest_no > last_old_no and any(each.shown_ms >= since_ms for each in posts):
                found.append(card)
        before = page.older_before
        if len(found) > limit or before is None or before <= last_old_no:
            older = found[limit - 1].newest_no if len(found) > limit else None
            return msgspec.structs.replace(page, cards=tuple(found[:limit]), older_before=older)


async def _list_channels(peer: Peer, request: api.ListChannels) -> api.Channels:
    before = check_number("before", request.before)
    await folded(peer)
    network = await asyncio.to_thread(network_of, peer, peer.id)
    return await asyncio.to_thread(channels.list_channels, peer, network, before)


async def subscribe(peer: Peer, request: api.Subscribe) -> Published:
    """Subscribe to a channel, or unsubscribe."""
    name = channel_meant(request.channel)
    is_wanted = request.subscribed
    if name is None:
        raise ApiError("usage", N_("This cannot be the name of a channel."))
    content: dict[str, JsonValue] = {"type": "channel", "channel": name, "subscribed": is_wanted}
    async with peer.lock("social.channel"):
        await folded(peer)
        is_already = (name in channels.subscriptions_of(peer, peer.id)) == is_wanted
        return await publish(peer, content, request, is_already=is_already)


METHODS = method_table(_home, _list_channels, subscribe)
