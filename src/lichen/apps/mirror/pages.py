"""The mirror's pages: what is mirrored here, and one person's copies and list."""

import asyncio
from collections.abc import Iterable, Mapping, Sequence

from lichen.appkit.forms import form_page, shown_form
from lichen.apps.mirror import api, lists, service, texts
from lichen.apps.mirror.replicator import Replicator
from lichen.feed.message import FeedId
from lichen.feed.pasted import clean_pasted, feed_in
from lichen.feed.refs import is_feed_id
from lichen.people.rules import NAME_TYPED_MAX
from lichen.people.view import NamesView, PrivateNamesView
from lichen.sdk import ApiError, people_named, to_json
from lichen.sdk.web import Answer, Moved, Page, Shown, Visit, feed_at, number_in, query_number
from lichen.words import N_

PAGE_FEEDS = 40
_UNITS = {"total": 10**6, "perFeed": 10**6, "feeds": 1}


async def show_mirror(visit: Visit, error: ApiError | None) -> Answer:
    """Show what is mirrored, and the forms that change it."""
    peer = visit.peer
    entries, status = await service.own_entries(peer, _part(visit)), await service.status(peer)
    news = await asyncio.to_thread(lists.unpublished, peer, peer.shared(Replicator).kept)
    data = {
        "status": to_json(status),
        "status_lines": texts.status_lines(visit.words, status),
        "has_news": bool(news),
        "is_saved": "saved" in visit.query,
        **await _listing(visit, entries, status.lists),
    }
    return shown_form(visit, "mirror/mirror.html", data, error)


async def show_feed(visit: Visit) -> Answer:
    """Show who holds somebody's feed, and the list that they have published."""
    peer = visit.peer
    feed = feed_at(visit)
    entries = await service.published_entries(peer, feed, _part(visit))
    copies, choices = (await service.copies_of(peer, [feed]))[feed], lists.choices_of(peer)
    data = {
        "feed": feed,
        "copies": copies,
        "is_listed": feed in choices.feeds,
        "is_followed": feed in choices.lists,
        **await _listing(visit, entries, [feed, *(holder.id for holder in copies.holders)]),
    }
    return Shown("mirror/feed.html", data)


async def decide(visit: Visit) -> Answer:
    """Apply a submitted form. Raises ApiError."""
    peer = visit.peer
    form = visit.form
    act, _, variant = form.get("act", "").partition("-")
    if act == "add":
        await service.add(peer, api.Add([await _chosen_feed(visit)], variant == "list"))
    elif act == "remove":
        await service.remove(peer, api.Remove([await _chosen_feed(visit)], variant == "list"))
    elif act == "quota":
        await service.set_quota(peer, api.SetQuota(*(_amount(form, name) for name in _UNITS)))
    elif act == "publish":
        await service.publish(peer, api.Publish({"daily": True, "never": False}.get(variant)))
    else:
        raise ApiError("usage", N_("This form could not be read."))
    return Moved("/mirror?saved")


def _amount(form: Mapping[str, str], name: str) -> int | None:
    """Return a quota from a form: None if it is absent, and out of range if it is not a number."""
    if name not in form:
        return None
    number = number_in(form, name)
    return -1 if number is None else number * _UNITS[name]


async def _chosen_feed(visit: Visit) -> str:
    peer = visit.peer
    typed = clean_pasted(visit.form.get("who", "")[:NAME_TYPED_MAX])
    if feed := (typed if is_feed_id(typed) else feed_in(typed)):
        return feed
    await peer.folded(NamesView.name)
    named = await asyncio.to_thread(people_named, peer, peer.id, typed.removeprefix("@"))
    if len(named) != 1 or not named[0].is_exact:
        raise ApiError("usage", N_("Nobody has this name, or several people do. Give the id."))
    return named[0].feed


def _part(visit: Visit) -> slice:
    """Return the slice of a page's entries plus one, which shows whether a next page exists."""
    first = query_number(visit, "after") or 0
    return slice(first, first + PAGE_FEEDS + 1)


async def _listing(
    visit: Visit, entries: Sequence[api.Entry], people: Iterable[FeedId]
) -> dict[str, object]:
    # This also refuses a public token: the pages reveal unpublished lists and private blocks.
    await visit.peer.private.folded(PrivateNamesView.name)
    return {
        "entries": to_json(entries[:PAGE_FEEDS]),
        "entry_lines": {each.id: texts.entry_lines(visit.words, each) for each in entries},
        "copies_texts": {each.id: texts.copies_text(visit.words, each.copies) for each in entries},
        "next_first": _part(visit).stop - 1 if len(entries) > PAGE_FEEDS else None,
        "faces": await visit.peer.faces([*people, *(entry.id for entry in entries)]),
        "telling": texts,
    }


PAGES: tuple[Page, ...] = (
    *form_page("/mirror", show_mirror, decide),
    Page("/mirror/{feed}", show_feed),
)
