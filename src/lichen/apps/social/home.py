"""Home and channels for local programs, and subscribing as Patchwork and Manyverse do."""

import asyncio
from collections.abc import Callable
from functools import partial

import msgspec

from lichen.apps.social.api import ALL, FILTERS
from lichen.apps.social.publish import Options, Published, acting, folded, publish
from lichen.apps.social.queries import cards, channels, timeline
from lichen.feed.canonical import JsonValue, parse_json
from lichen.node.app import Call, Method, answer, to_json
from lichen.node.errors import ApiError
from lichen.node.net.runs import encode_for_program
from lichen.node.peer import Peer
from lichen.node.posts.entries import Entry
from lichen.people.circle import circle_of
from lichen.text.references import channel_meant
from lichen.words import N_

LIMIT_DEFAULT = 12


async def home(call: Call) -> JsonValue:
    """Return a page of Home: ``{show, hidden, limit, before, since}``; see docs/using.md."""
    peer, options = call.peer, call.options()
    show = options.get("show") or ALL
    if show not in FILTERS:
        raise ApiError("usage", N_("The kind is one of: {kinds}.", kinds=", ".join(FILTERS)))
    await folded(peer, "contacts")
    circle = await asyncio.to_thread(circle_of, peer, peer.id)
    before, limit = _number(options, "before"), _number(options, "limit") or LIMIT_DEFAULT
    read = partial(
        timeline.home_page,
        peer,
        peer.id,
        circle=circle.showing_all() if options.get("hidden") else circle,
        show=str(show),
    )
    if isinstance(since_ms := options.get("since"), int | float):
        page = await _page_since(peer, read, since_ms, before, limit)
    else:
        page = await asyncio.to_thread(read, before=before, limit=limit)
    causes = cards.causes_on(circle, page)
    threads: list[JsonValue] = [
        {
            "thread": card.thread,
            "root": parse_json(encode_for_program(peer.log, card.root.stored))
            if isinstance(card.root, Entry)
            else None,
            "reason": to_json(card.reason),
            "replies": card.reply_count,
            "hidden": to_json(causes.get(card.thread)),
        }
        for card in page.cards
    ]
    return {"threads": threads, "olderBefore": page.older_before}


async def _page_since(
    peer: Peer, read: Callable[..., cards.Timeline], since_ms: float, before: int | None, limit: int
) -> cards.Timeline:
    """Return the threads with a post from a time on. What was received earlier is not read."""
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


async def list_channels(call: Call) -> JsonValue:
    """Return ``{subscribed, others, olderBefore}``; ``{before}`` continues the list."""
    peer, before = call.peer, _number(call.options(), "before")
    await folded(peer)
    circle = await asyncio.to_thread(circle_of, peer, peer.id)
    return to_json(await asyncio.to_thread(channels.list_channels, peer, circle, before))


async def subscribe(peer: Peer, options: Options) -> Published:
    """Subscribe to a channel in public, or no longer: ``{channel, subscribed, dryRun}``."""
    typed, is_wanted = options.get("channel"), bool(options.get("subscribed", True))
    name = channel_meant(typed) if isinstance(typed, str) else None
    if name is None:
        raise ApiError("usage", N_("This cannot be the name of a channel."))
    content: dict[str, JsonValue] = {"type": "channel", "channel": name, "subscribed": is_wanted}
    async with peer.lock("social.channel"):
        await folded(peer)
        is_already = (name in channels.subscriptions_of(peer, peer.id)) == is_wanted
        return await publish(peer, content, options, is_already=is_already)


def _number(options: Options, name: str) -> int | None:
    number = options.get(name)
    if number is None or (isinstance(number, int) and 0 <= number < 2**53):
        return number
    raise ApiError("usage", N_("{name} is a whole number, 0 or more.", name=name))


HOME_METHODS: dict[str, Method] = {
    "social.home": answer(home),
    "social.channels": answer(list_channels),
    "social.subscribe": acting(subscribe),
}
