"""The methods ``social.home``, ``social.channels`` and ``social.subscribe``.

Home lists threads by their latest activity, each as a *card*: the first message and some replies.
It is read for the owner's *network*, which says whom they follow and what they hide. The queries
are in ``queries/``; the web pages for the same data are in ``pages/threads.py``.

A number that ends in ``_no``, and the cursor ``before``, is a position in this peer's log, which is
in order of receipt. ``folded`` waits briefly until the views, the tables built from the log, have
the newest messages.
"""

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
"""How many threads a page has if the request has no limit, or the limit 0."""


async def _home(peer: Peer, request: api.Home) -> api.HomePage:
    show = request.show or api.ALL
    if show not in api.FILTERS:
        raise ApiError("usage", N_("The kind is one of: {kinds}.", kinds=", ".join(api.FILTERS)))
    await folded(peer, "contacts")
    network = await asyncio.to_thread(network_of, peer, peer.id)
    before = check_number("before", request.before)
    limit = check_number("limit", request.limit) or LIMIT_DEFAULT
    query_network = network.showing_all() if request.hidden else network
    read_page = partial(timeline.home_page, peer, peer.id, network=query_network, show=show)
    if request.since is not None:
        page = await _page_since(peer, read_page, request.since, before=before, limit=limit)
    else:
        page = await asyncio.to_thread(read_page, before=before, limit=limit)
    # The real network says why each thread would be hidden; ``showing_all`` hides nothing.
    causes = cards.causes_on(network, page)
    threads = [
        api.HomeThread(
            thread=card.thread,
            root=message_json(peer, card.root.stored) if isinstance(card.root, Entry) else None,
            reason=card.reason,
            replies=card.reply_count,
            hidden=causes.get(card.thread),
        )
        for card in page.cards
    ]
    return api.HomePage(threads, page.older_before)


async def _page_since(
    peer: Peer,
    read_page: Callable[..., cards.Timeline],
    since_ms: float,
    *,
    before: int | None,
    limit: int,
) -> cards.Timeline:
    """Return a page of the threads that have a post from ``since_ms`` on.

    A post's shown time is never after its receipt, so reading stops at messages received earlier.
    """
    # ``last_no_at`` includes the given time, and a message received at ``since_ms`` is not old.
    last_old_no = peer.log.last_no_at(since_ms - 1)
    recent: list[cards.Card] = []
    while True:
        page = await asyncio.to_thread(read_page, before=before, limit=max(limit, LIMIT_DEFAULT))
        for card in page.cards:
            posts = card.entries
            # An old post may have arrived just now, so the time of receipt is not enough.
            if card.newest_no > last_old_no and any(post.shown_ms >= since_ms for post in posts):
                recent.append(card)
        before = page.older_before
        # One card more than the limit proves that there is a next page.
        has_more = len(recent) > limit
        if has_more or before is None or before <= last_old_no:
            cursor = recent[limit - 1].newest_no if has_more else None
            return msgspec.structs.replace(page, cards=tuple(recent[:limit]), older_before=cursor)


async def _list_channels(peer: Peer, request: api.ListChannels) -> api.Channels:
    before = check_number("before", request.before)
    await folded(peer)
    network = await asyncio.to_thread(network_of, peer, peer.id)
    return await asyncio.to_thread(channels.list_channels, peer, network, before)


async def subscribe(peer: Peer, request: api.Subscribe) -> Published:
    """Subscribe to a channel, or unsubscribe. Nothing is published if that is so already."""
    name = channel_meant(request.channel)
    is_wanted = request.subscribed
    if name is None:
        raise ApiError("usage", N_("This cannot be the name of a channel."))
    content: dict[str, JsonValue] = {"type": "channel", "channel": name, "subscribed": is_wanted}
    # Without the lock, two calls at once could both find that they have something to publish.
    async with peer.lock("social.channel"):
        await folded(peer)
        is_already = (name in channels.subscriptions_of(peer, peer.id)) == is_wanted
        return await publish(peer, content, request, is_already=is_already)


METHODS = method_table(_home, _list_channels, subscribe)
