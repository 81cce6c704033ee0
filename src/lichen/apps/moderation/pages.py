"""The moderation pages: hidden items, one person, a block list, and disk usage."""

import asyncio
from collections.abc import Awaitable, Callable, Mapping
from functools import partial
from typing import Protocol

from lichen.appkit.mutes import terms_of
from lichen.apps.moderation import api, queries, service
from lichen.people.mutes import threshold
from lichen.sdk import ApiError, Peer, finish
from lichen.sdk.web import Answer, Moved, Page, Shown, Visit, everyday, feed_at, query_number
from lichen.words import N_

PAGE_PEOPLE = 40
NAMED_MAX = 8
"""The most people listed to identify a nameless conversation or account."""
MEGABYTE = 1_000_000
EVERYDAY_ACTS = frozenset({"mute", "unmute", "block", "unblock", "list", "shown", "threshold"})
"""What a paired device may do. Every form takes every act, so closing a path is not enough."""


class Show(Protocol):
    """A function that shows a page."""

    async def __call__(self, visit: Visit, error: ApiError | None = None) -> Answer:
        """Show it, perhaps with the error of its form."""


async def show_all(visit: Visit, error: ApiError | None = None) -> Answer:
    """Show who and what is hidden, and whose blocks apply."""
    peer, part = visit.peer, _part(visit)
    network = await queries.own_network(peer)
    chosen, causes = network.choices, await asyncio.to_thread(queries.causes_in, network)
    people = await asyncio.to_thread(queries.explain, peer, network, causes[part])
    named = {feed for each in people for feed in (each.feed, *each.cause.named)}
    data = {
        "people": people,
        "next_first": part.stop if part.stop < len(causes) else None,
        "choices": chosen,
        "threads": await asyncio.to_thread(queries.muted_threads, peer, network),
        "threshold": threshold(len(network.follows)),
        "faces": await peer.faces(named | chosen.lists | chosen.shown),
    }
    return _shown(visit, "moderation/all.html", data, error)


async def show_person(visit: Visit, error: ApiError | None = None) -> Answer:
    """Show by whom and why somebody is hidden, and the forms to mute or block them."""
    peer, feed = visit.peer, feed_at(visit)
    network = await queries.own_network(peer)
    if feed == peer.id:
        return Moved("/moderation")
    cause = network.cause_of(feed)
    people = await asyncio.to_thread(queries.explain, peer, network, [cause] if cause else [])
    data = {
        "feed": feed,
        "hidden": people[0] if people else None,
        "terms": terms_of(network.choices.people.get(feed)),
        "circles": await queries.shared_circles(peer, feed),
        "is_shown": feed in network.choices.shown,
        "faces": await peer.faces([feed, *(cause.by if cause else ())]),
    }
    return _shown(visit, "moderation/person.html", data, error)


async def show_list(visit: Visit, error: ApiError | None = None) -> Answer:
    """Show whom somebody's block list would hide, and the form to subscribe to it."""
    peer, feed, part = visit.peer, feed_at(visit), _part(visit)
    network = await queries.own_network(peer)
    if feed == peer.id:
        return Moved("/moderation")
    effects = await asyncio.to_thread(queries.effects_of, peer, network, feed)
    listed = await asyncio.to_thread(queries.with_reasons, peer, feed, [*effects.items()][part])
    data = {
        "feed": feed,
        "listed": listed,
        "count": [*effects.values()].count(queries.NEW),
        "next_first": part.stop if part.stop < len(effects) else None,
        "is_subscribed": feed in network.choices.lists,
        "is_blocked": feed in network.blocks,
        "is_kept": peer.replicates(feed),
        "faces": await peer.faces([feed, *(each.feed for each in listed)]),
    }
    return _shown(visit, "moderation/list.html", data, error)


async def show_removal(visit: Visit, error: ApiError | None = None) -> Answer:
    """Show what removing a feed would delete, and the forms to block and remove it."""
    peer, feed = visit.peer, feed_at(visit)
    await queries.own_network(peer)  # refuses a public token
    if feed == peer.id:
        return Moved("/moderation")
    removal = await peer.storage.preview(feed)
    named = (each for tie in removal.affected for each in tie.people[:NAMED_MAX])
    data = {
        "feed": feed,
        "removal": removal,
        "circles": await queries.shared_circles(peer, feed),
        "named_max": NAMED_MAX,
        "faces": await peer.faces([feed, *named]),
    }
    return _shown(visit, "moderation/remove.html", data, error)


async def show_storage(visit: Visit, error: ApiError | None = None) -> Answer:
    """Show the largest feeds, the limit per feed, and the disk space that can be reclaimed."""
    peer, part = visit.peer, _part(visit)
    await queries.own_network(peer)  # refuses a public token
    feeds = await peer.storage.largest(part.stop + 1)
    data = {
        "feeds": feeds[part],
        "next_first": part.stop if part.stop < len(feeds) else None,
        "megabytes": peer.storage.limit.bytes_max // MEGABYTE,
        "disk_bytes": peer.storage.disk_bytes(),
        "unused_bytes": peer.storage.unused_bytes(),
        "faces": await peer.faces(each.id for each in feeds[part]),
    }
    return _shown(visit, "moderation/storage.html", data, error)


async def decide(path: str, show: Show, visit: Visit) -> Answer:
    """Perform the action of a form; on failure, show the page again with the input."""
    act = visit.form.get("act", "")
    feed = feed_at(visit) if "feed" in visit.path else visit.form.get("id", "")
    action = _actions(visit.peer, feed, visit.form).get(act)
    if action is None:
        raise ApiError("usage", N_("This form could not be read."))
    if visit.device and act not in EVERYDAY_ACTS:
        return Shown("web/devices/closed.html", status=403)
    try:
        await action()
    except ApiError as error:
        return await show(visit, error)
    return Moved(f"{path.format_map(visit.path)}?saved")


def _actions(
    peer: Peer, feed: str, form: Mapping[str, str]
) -> dict[str, Callable[[], Awaitable[object]]]:
    """Return the action for each value of a form's ``act``."""
    word, reason, until = form.get("word"), form.get("reason", ""), form.get("until", "")
    is_on, is_private = bool(form.get("on", True)), bool(form.get("private"))
    size = form.get("megabytes", "").strip()
    limit = int(size) * MEGABYTE if size.isdecimal() and len(size) < 10 else None
    return {
        "mute": lambda: service.mute(peer, api.Mute(feed, word, reason, until)),
        "unmute": lambda: service.unmute(peer, api.Unmute(feed, word)),
        "block": lambda: service.block(peer, api.Block(feed, reason, is_private)),
        "unblock": lambda: service.unblock(peer, api.Unblock(feed)),
        "remove": lambda: service.remove(peer, service.Remove(feed, reason, is_private)),
        "list": lambda: service.set_list(peer, api.SetList(feed, is_on)),
        "shown": lambda: service.set_shown(peer, api.SetShown(feed, is_on)),
        "threshold": lambda: service.set_threshold(peer, api.SetThreshold(is_on)),
        "limit": lambda: peer.storage.limit.change(limit),
        "compact": lambda: finish(peer.storage.compact()),
    }


def _shown(
    visit: Visit, template: str, data: Mapping[str, object], error: ApiError | None
) -> Shown:
    state = {"fault": error, "typed": visit.form, "is_saved": "saved" in visit.query}
    return Shown(template, {**data, **state}, 400 if error else 200)


def _part(visit: Visit) -> slice:
    first = query_number(visit, "after") or 0
    return slice(first, first + PAGE_PEOPLE)


def _with_form(path: str, show: Show) -> tuple[Page, Page]:
    return Page(path, show), Page(path, partial(decide, path, show), "POST")


PAGES = (
    *everyday(
        *_with_form("/moderation", show_all),
        *_with_form("/moderation/{feed}", show_person),
        *_with_form("/moderation/{feed}/list", show_list),
    ),
    *_with_form("/moderation/{feed}/remove", show_removal),
    *_with_form("/storage", show_storage),
)
PATHS = tuple(page.path for page in PAGES)
