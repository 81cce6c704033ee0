"""The mirror in a browser: what is kept here, and the copies and the list of one person."""

import asyncio
from collections.abc import Iterable, Mapping, Sequence

from lichen.apps.mirror import lists, reading, service, telling
from lichen.apps.mirror.keeper import Keeper
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.feed.pasted import clean_pasted, feed_in
from lichen.feed.refs import is_feed_id
from lichen.node.app import Call
from lichen.node.errors import ApiError
from lichen.node.page import Answer, Moved, Page, Shown, Visit
from lichen.node.values import to_json
from lichen.people.names import feeds_named
from lichen.people.view import NamesView, PrivateNamesView
from lichen.sdk.forms import NAME_TYPED_MAX, feed_at, number_in
from lichen.words import N_

PAGE_FEEDS = 40
"""Feeds on one page."""
_UNITS = {"total": 10**6, "perFeed": 10**6, "feeds": 1}


async def show_mirror(visit: Visit, fault: ApiError | None = None) -> Answer:
    """Show what is mirrored, and the forms that change it."""
    peer = visit.peer
    entries, status = await reading.own_entries(peer, _part(visit)), await reading.status(peer)
    data = {
        "status": to_json(status),
        "has_news": bool(
            await asyncio.to_thread(lists.unpublished, peer, peer.shared(Keeper).kept)
        ),
        "fault": fault,
        "typed": visit.form,
        "is_saved": "saved" in visit.query,
        **await _listing(visit, entries, status.lists),
    }
    return Shown("mirror/mirror.html", data, 400 if fault else 200)


async def show_feed(visit: Visit) -> Answer:
    """Show who holds somebody's feed, and the list that they have published."""
    peer, feed = visit.peer, feed_at(visit)
    entries = await reading.published_entries(peer, feed, _part(visit))
    copies, choices = (await reading.copies_of(peer, [feed]))[feed], lists.choices_of(peer)
    data = {
        "feed": feed,
        "copies": to_json(copies),
        "is_listed": feed in choices.feeds,
        "is_followed": feed in choices.lists,
        **await _listing(visit, entries, [feed, *(holder.id for holder in copies.holders)]),
    }
    return Shown("mirror/feed.html", data)


async def decide(visit: Visit) -> Answer:
    """Do what a form asks; if that fails, show the page with what was typed."""
    try:
        await _act(visit)
    except ApiError as fault:
        return await show_mirror(visit, fault)
    return Moved("/mirror?saved")


async def _act(visit: Visit) -> None:
    peer, form = visit.peer, visit.form
    act, _, variant = form.get("act", "").partition("-")
    if act in {"add", "remove"}:
        call = Call(peer, [{"ids": [await _meant(visit)], "list": variant == "list"}])
        await (service.add if act == "add" else service.remove)(call)
    elif act == "quota":
        await service.quota(Call(peer, [{name: _amount(form, name) for name in _UNITS}]))
    elif act == "publish":
        await service.publish(Call(peer, [{"daily": {"daily": True, "never": False}.get(variant)}]))
    else:
        raise ApiError("usage", N_("This form could not be read."))


def _amount(form: Mapping[str, str], name: str) -> JsonValue:
    number = number_in(form, name)
    return form.get(name) if number is None else number * _UNITS[name]


async def _meant(visit: Visit) -> str:
    peer, typed = visit.peer, clean_pasted(visit.form.get("who", "")[:NAME_TYPED_MAX])
    if feed := (typed if is_feed_id(typed) else feed_in(typed)):
        return feed
    await peer.folded(NamesView.name)
    named = await asyncio.to_thread(feeds_named, peer, peer.id, typed.removeprefix("@"), limit=2)
    if len(named) != 1:
        raise ApiError("usage", N_("Nobody has this name, or several people do. Give the id."))
    return next(iter(named))


def _part(visit: Visit) -> slice:
    """Return the entries of a page and one more, which tells whether there is a next page."""
    first = number_in(visit.query, "after") or 0
    return slice(first, first + PAGE_FEEDS + 1)


async def _listing(
    visit: Visit, entries: Sequence[reading.Entry], people: Iterable[FeedId]
) -> dict[str, object]:
    # This also refuses a public token: the pages tell of unpublished lists and private blocks.
    await visit.peer.private.folded(PrivateNamesView.name)
    return {
        "entries": to_json(entries[:PAGE_FEEDS]),
        "next_first": _part(visit).stop - 1 if len(entries) > PAGE_FEEDS else None,
        "faces": await visit.peer.faces([*people, *(entry.id for entry in entries)]),
        "telling": telling,
    }


PAGES = (
    Page("/mirror", show_mirror),
    Page("/mirror", decide, "POST"),
    Page("/mirror/{feed}", show_feed),
)
