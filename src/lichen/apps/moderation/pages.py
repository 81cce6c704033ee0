"""The moderation pages: hidden items, one person, a block list, and disk usage.

Somebody is *hidden* by the owner's mute or block, by a subscribed *block list* (another person's
public blocks), or by the *threshold*: enough followed people block them. *Removing* a person blocks
them, and also deletes their messages from this peer.

Each page posts to its own path, and the form's field ``act`` names one of ``ACTS``. If that fails,
the page's ``show_*`` function is called again with the ``error``, which is otherwise None. The
owner cannot moderate themselves, so a page about them leads to the overview. A page's data is also
its JSON form, which scripts read.
"""

import asyncio
from collections.abc import Mapping
from functools import partial

from lichen.appkit.forms import Show, by_act, form_page, read_form, shown_form
from lichen.appkit.mutes import terms_of
from lichen.apps.moderation import api, queries, service
from lichen.people.mutes import threshold
from lichen.sdk import ApiError, finish
from lichen.sdk.web import Answer, Moved, Page, Shown, Visit, everyday, feed_at, query_number

PAGE_PEOPLE = 40
NAMED_MAX = 8
"""The most people listed to identify a nameless conversation or account."""
MEGABYTE = 1_000_000


async def show_all(visit: Visit, error: ApiError | None) -> Answer:
    """Show who and what is hidden, and whose blocks apply."""
    peer = visit.peer
    part = _page_slice(visit)
    network = await queries.own_network(peer)
    chosen = network.choices
    causes = await asyncio.to_thread(queries.causes_in, network)
    people = await asyncio.to_thread(queries.explain, peer, network, causes[part])
    named_people = {feed for person in people for feed in (person.feed, *person.cause.named)}
    data = {
        "people": people,
        "next_first": part.stop if part.stop < len(causes) else None,
        "choices": chosen,
        "threads": await asyncio.to_thread(queries.muted_threads, peer, network),
        "threshold": threshold(len(network.follows)),
        "faces": await peer.faces(named_people | chosen.lists | chosen.shown),
    }
    return _show_page(visit, "moderation/all.html", data, error)


async def show_person(visit: Visit, error: ApiError | None) -> Answer:
    """Show by whom and why somebody is hidden, and the forms to mute or block them."""
    peer = visit.peer
    feed = feed_at(visit)
    network = await queries.own_network(peer)
    if feed == peer.id:
        return Moved("/moderation")
    cause = network.cause_of(feed)
    people = await asyncio.to_thread(queries.explain, peer, network, [cause] if cause else [])
    preview = await service.preview_block(peer, api.PreviewBlock(feed))
    data = {
        "feed": feed,
        "hidden": people[0] if people else None,
        "terms": terms_of(network.choices.people.get(feed)),
        "preview": preview,
        "is_shown": feed in network.choices.shown,  # exempt from the blocks of others
        "faces": await peer.faces([feed, *preview.cut_off, *(cause.by if cause else ())]),
    }
    return _show_page(visit, "moderation/person.html", data, error)


async def show_list(visit: Visit, error: ApiError | None) -> Answer:
    """Show whom somebody's block list would hide, and the form to subscribe to it."""
    peer = visit.peer
    feed = feed_at(visit)
    part = _page_slice(visit)
    network = await queries.own_network(peer)
    if feed == peer.id:
        return Moved("/moderation")
    effects = await asyncio.to_thread(queries.effects_of, peer, network, feed)
    listed = await asyncio.to_thread(queries.with_reasons, peer, feed, list(effects.items())[part])
    data = {
        "feed": feed,
        "listed": listed,
        "count": list(effects.values()).count(queries.NEW),
        "next_first": part.stop if part.stop < len(effects) else None,
        "is_subscribed": feed in network.choices.lists,
        "is_blocked": feed in network.blocks,
        "is_kept": peer.replicates(feed),  # otherwise their blocks do not arrive here
        "faces": await peer.faces([feed, *(person.feed for person in listed)]),
    }
    return _show_page(visit, "moderation/list.html", data, error)


async def show_removal(visit: Visit, error: ApiError | None) -> Answer:
    """Show what removing a feed would delete, and the forms to block and remove it."""
    peer = visit.peer
    feed = feed_at(visit)
    await queries.own_network(peer)  # raises for a caller who may not read private data
    if feed == peer.id:
        return Moved("/moderation")
    removal = await peer.storage.preview(feed)
    preview = await service.preview_block(peer, api.PreviewBlock(feed))
    affected_people = (person for tie in removal.affected for person in tie.people[:NAMED_MAX])
    data = {
        "feed": feed,
        "removal": removal,
        "preview": preview,
        "named_max": NAMED_MAX,
        "faces": await peer.faces([feed, *affected_people, *preview.cut_off, *preview.stranded]),
    }
    return _show_page(visit, "moderation/remove.html", data, error)


async def show_storage(visit: Visit, error: ApiError | None) -> Answer:
    """Show the largest feeds, the limit per feed, and the disk space that can be reclaimed."""
    peer = visit.peer
    part = _page_slice(visit)
    await queries.own_network(peer)  # raises for a caller who may not read private data
    feeds = await peer.storage.largest(part.stop + 1)  # one more tells whether a page follows
    data = {
        "feeds": feeds[part],
        "next_first": part.stop if part.stop < len(feeds) else None,
        "megabytes": peer.storage.limit.bytes_max // MEGABYTE,
        "disk_bytes": peer.storage.disk_bytes(),
        "unused_bytes": peer.storage.unused_bytes(),
        "faces": await peer.faces(feed_size.id for feed_size in feeds[part]),
    }
    return _show_page(visit, "moderation/storage.html", data, error)


def _subject_id(visit: Visit) -> str:
    """Return the id that a form is about: the person in the path, or else its field ``id``."""
    return feed_at(visit) if "feed" in visit.path else visit.form.get("id", "")


async def _mute(visit: Visit) -> None:
    request = read_form(visit, api.Mute, "word", "reason", "until", id=_subject_id(visit))
    await service.mute(visit.peer, request)


async def _unmute(visit: Visit) -> None:
    await service.unmute(visit.peer, read_form(visit, api.Unmute, "word", id=_subject_id(visit)))


async def _block(visit: Visit) -> None:
    request = read_form(visit, api.Block, "reason", "private", id=_subject_id(visit))
    await service.block(visit.peer, request)


async def _unblock(visit: Visit) -> None:
    await service.unblock(visit.peer, api.Unblock(_subject_id(visit)))


async def _remove(visit: Visit) -> None:
    request = read_form(visit, service.Remove, "reason", "private", id=_subject_id(visit))
    await service.remove(visit.peer, request)


async def _set_list(visit: Visit) -> None:
    await service.set_list(visit.peer, read_form(visit, api.SetList, "on", id=_subject_id(visit)))


async def _set_shown(visit: Visit) -> None:
    await service.set_shown(visit.peer, read_form(visit, api.SetShown, "on", id=_subject_id(visit)))


async def _set_threshold(visit: Visit) -> None:
    await service.set_threshold(visit.peer, read_form(visit, api.SetThreshold, "on"))


async def _set_limit(visit: Visit) -> None:
    """Set the most that one feed may take on the disk; 0 means no limit."""
    size = visit.form.get("megabytes", "").strip()
    # ``change`` refuses None with an error for the form.
    limit = int(size) * MEGABYTE if size.isdecimal() and len(size) < 10 else None
    await visit.peer.storage.limit.change(limit)


async def _compact(visit: Visit) -> None:
    """Give unused disk space back. ``finish`` lets that go on if the request is cancelled."""
    await finish(visit.peer.storage.compact())


EVERYDAY_ACTS = {
    "mute": _mute,
    "unmute": _unmute,
    "block": _block,
    "unblock": _unblock,
    "list": _set_list,
    "shown": _set_shown,
    "threshold": _set_threshold,
}
"""What a paired device, such as a phone, may do. It is lost more easily than the computer.

Every form takes every act, so keeping devices off the pages for removal and storage is not enough.
"""
ACTS = {**EVERYDAY_ACTS, "remove": _remove, "limit": _set_limit, "compact": _compact}


async def _perform(path: str, act: str, visit: Visit) -> Answer:
    """Perform one of ``ACTS``, and return to the page of the form. Raises ApiError."""
    if visit.device and act not in EVERYDAY_ACTS:
        return Shown("web/devices/closed.html", status=403)
    await ACTS[act](visit)
    return Moved(f"{path.format_map(visit.path)}?saved")


def _show_page(
    visit: Visit, template: str, data: Mapping[str, object], error: ApiError | None
) -> Shown:
    return shown_form(visit, template, {**data, "is_saved": "saved" in visit.query}, error)


def _page_slice(visit: Visit) -> slice:
    """Return which people a page lists: ``?after`` is how many the earlier pages had."""
    first = query_number(visit, "after") or 0
    return slice(first, first + PAGE_PEOPLE)


def _with_form(path: str, show: Show[Visit]) -> tuple[Page, Page]:
    """Return the GET and POST routes of a page."""
    return form_page(path, show, by_act({act: partial(_perform, path, act) for act in ACTS}))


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
"""The pages that browsers must not cache: all, since mutes and some blocks are private."""
