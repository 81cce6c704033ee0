"""Moderation in a browser: what is hidden, one person, a block list, and what feeds take."""

import asyncio
from collections.abc import Awaitable, Callable, Mapping
from functools import partial

from lichen.apps.moderation import deciding, reading
from lichen.feed.message import FeedId
from lichen.node.errors import ApiError
from lichen.node.page import Answer, Moved, Page, Shown, Visit
from lichen.node.paths import feed_of
from lichen.node.peer import Peer
from lichen.node.values import finish
from lichen.people.hiding.rules import threshold
from lichen.sdk.mutes import terms_of
from lichen.words import N_

PAGE_PEOPLE = 40
"""People on one page."""
NAMED_MAX = 8
"""People by whom something without a name is told."""
MEGABYTE = 1_000_000


async def _set_limit(peer: Peer, form: deciding.Options) -> None:
    typed = str(form.get("megabytes", "")).strip()
    is_number = typed.isdecimal() and len(typed) < 10
    await peer.storage.limit.change(int(typed) * MEGABYTE if is_number else None)


ACTS: dict[str, Callable[[Peer, deciding.Options], Awaitable[object]]] = {
    "mute": deciding.mute,
    "unmute": deciding.unmute,
    "block": deciding.block,
    "unblock": deciding.unblock,
    "remove": deciding.remove,
    "limit": _set_limit,
    "compact": lambda peer, _form: finish(peer.storage.compact()),
    "list": deciding.set_list,
    "shown": deciding.set_shown,
    "threshold": deciding.set_threshold,
}

Show = Callable[[Visit, ApiError | None], Awaitable[Answer]]


async def show_all(visit: Visit, fault: ApiError | None = None) -> Answer:
    """Show who and what is hidden, and whose blocks count."""
    peer, part = visit.peer, _part(visit)
    circle = await reading.own_circle(peer)
    chosen, causes = circle.choices, await asyncio.to_thread(reading.causes_in, circle)
    people = await asyncio.to_thread(reading.explain, peer, circle, causes[part])
    named = {feed for each in people for feed in (each.feed, *each.cause.named)}
    data = {
        "people": people,
        "next_first": part.stop if part.stop < len(causes) else None,
        "choices": chosen,
        "threads": await asyncio.to_thread(reading.muted_threads, peer, circle),
        "threshold": threshold(len(circle.follows)),
        "faces": await peer.faces(named | chosen.lists | chosen.shown),
    }
    return _shown(visit, "moderation/all.html", data, fault)


async def show_person(visit: Visit, fault: ApiError | None = None) -> Answer:
    """Show by whom and why somebody is hidden, and the forms to mute or block them."""
    peer, feed = visit.peer, _feed_at(visit)
    circle = await reading.own_circle(peer)
    if feed == peer.id:
        return Moved("/moderation")
    cause = circle.cause_of(feed)
    people = await asyncio.to_thread(reading.explain, peer, circle, [cause] if cause else [])
    data = {
        "feed": feed,
        "hidden": people[0] if people else None,
        "terms": terms_of(circle.choices.people.get(feed)),
        "is_shown": feed in circle.choices.shown,
        "faces": await peer.faces([feed, *(cause.by if cause else ())]),
    }
    return _shown(visit, "moderation/person.html", data, fault)


async def show_list(visit: Visit, fault: ApiError | None = None) -> Answer:
    """Show whom somebody's block list would hide, and the form to subscribe to it."""
    peer, feed, part = visit.peer, _feed_at(visit), _part(visit)
    circle = await reading.own_circle(peer)
    if feed == peer.id:
        return Moved("/moderation")
    effects = await asyncio.to_thread(reading.effects_of, peer, circle, feed)
    listed = await asyncio.to_thread(reading.with_reasons, peer, feed, [*effects.items()][part])
    data = {
        "feed": feed,
        "listed": listed,
        "count": [*effects.values()].count(reading.NEW),
        "next_first": part.stop if part.stop < len(effects) else None,
        "is_subscribed": feed in circle.choices.lists,
        "is_blocked": feed in circle.blocks,
        "is_kept": peer.is_kept(feed),
        "faces": await peer.faces([feed, *(each.feed for each in listed)]),
    }
    return _shown(visit, "moderation/list.html", data, fault)


async def show_removal(visit: Visit, fault: ApiError | None = None) -> Answer:
    """Show what goes with somebody's feed, and the forms to block and remove it."""
    peer, feed = visit.peer, _feed_at(visit)
    await reading.own_circle(peer)  # refuses a public token
    if feed == peer.id:
        return Moved("/moderation")
    removal = await peer.storage.preview(feed)
    named = (each for tie in removal.affected for each in tie.people[:NAMED_MAX])
    data = {
        "feed": feed,
        "removal": removal,
        "named_max": NAMED_MAX,
        "faces": await peer.faces([feed, *named]),
    }
    return _shown(visit, "moderation/remove.html", data, fault)


async def show_storage(visit: Visit, fault: ApiError | None = None) -> Answer:
    """Show the largest feeds, the limit per feed, and the space that can be given back."""
    peer, part = visit.peer, _part(visit)
    await reading.own_circle(peer)  # refuses a public token
    feeds = await peer.storage.largest(part.stop + 1)
    data = {
        "feeds": feeds[part],
        "next_first": part.stop if part.stop < len(feeds) else None,
        "megabytes": peer.storage.limit.bytes_max // MEGABYTE,
        "disk_bytes": peer.storage.disk_bytes(),
        "unused_bytes": peer.storage.unused_bytes(),
        "faces": await peer.faces(each.id for each in feeds[part]),
    }
    return _shown(visit, "moderation/storage.html", data, fault)


async def decide(path: str, show: Show, visit: Visit) -> Answer:
    """Do what a form of a page asks; if that fails, show the page with what was typed."""
    act = ACTS.get(visit.form.get("act", ""))
    if act is None:
        raise ApiError("usage", N_("This form could not be read."))
    about = {"id": _feed_at(visit)} if "feed" in visit.path else {}
    try:
        await act(visit.peer, {**visit.form, **about})
    except ApiError as fault:
        return await show(visit, fault)
    return Moved(f"{path.format_map(visit.path)}?saved")


def _shown(
    visit: Visit, template: str, data: Mapping[str, object], fault: ApiError | None
) -> Shown:
    state = {"fault": fault, "typed": visit.form, "is_saved": "saved" in visit.query}
    return Shown(template, {**data, **state}, 400 if fault else 200)


def _feed_at(visit: Visit) -> FeedId:
    try:
        return feed_of(visit.path["feed"])
    except ValueError as error:
        raise ApiError("not-found", N_("This page does not exist.")) from error


def _part(visit: Visit) -> slice:
    text = visit.query.get("after", "")[:9]
    first = int(text) if text.isdecimal() else 0
    return slice(first, first + PAGE_PEOPLE)


PAGES = tuple(
    page
    for path, show in (
        ("/moderation", show_all),
        ("/moderation/{feed}", show_person),
        ("/moderation/{feed}/list", show_list),
        ("/moderation/{feed}/remove", show_removal),
        ("/storage", show_storage),
    )
    for page in (Page(path, show), Page(path, partial(decide, path, show), "POST"))
)
PATHS = tuple(page.path for page in PAGES)
