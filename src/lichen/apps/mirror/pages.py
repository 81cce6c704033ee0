"""The mirror's pages: what is mirrored here, and one person's copies and list.

A mirror stores and serves feeds without following them. The owner lists feeds, or *follows*
somebody's published list to mirror the feeds on it too. The forms call the same functions of
``service`` as the ``mirror.*`` methods do. A ``Visit`` is one request for a page.
"""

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
"""The factor for each field of the quota form, in the order of ``SetQuota``. Sizes are in MB."""


async def show_mirror(visit: Visit, error: ApiError | None) -> Answer:
    """Show what is mirrored, and the forms that change it."""
    peer = visit.peer
    entries = await service.own_entries(peer, _page_slice(visit))
    status = await service.status(peer)
    unpublished = await asyncio.to_thread(lists.unpublished, peer, peer.shared(Replicator).kept)
    data = {
        "status": to_json(status),
        "status_lines": texts.status_lines(visit.words, status),
        "has_news": bool(unpublished),
        "is_saved": "saved" in visit.query,
        **await _entries_data(visit, entries, status.lists),
    }
    return shown_form(visit, "mirror/mirror.html", data, error)


async def show_feed(visit: Visit) -> Answer:
    """Show who holds somebody's feed, and the list that they have published."""
    peer = visit.peer
    feed = feed_at(visit)
    entries = await service.published_entries(peer, feed, _page_slice(visit))
    copies = (await service.copies_of(peer, [feed]))[feed]
    choices = lists.choices_of(peer)
    data = {
        "feed": feed,
        "copies": copies,
        "is_listed": feed in choices.feeds,
        "is_followed": feed in choices.lists,
        **await _entries_data(visit, entries, [feed, *(holder.id for holder in copies.holders)]),
    }
    return Shown("mirror/feed.html", data)


async def submit(visit: Visit) -> Answer:
    """Apply a submitted form. Raises ApiError.

    The field ``act`` names the button. "add-list" and "remove-list" are about somebody's list
    instead of their feed. "publish-daily" also publishes every day from now on, and "publish-never"
    only ends that.
    """
    peer = visit.peer
    form = visit.form
    act, _, variant = form.get("act", "").partition("-")
    if act == "add":
        await service.add(peer, api.Add([await _chosen_feed(visit)], is_list=variant == "list"))
    elif act == "remove":
        feed = await _chosen_feed(visit)
        await service.remove(peer, api.Remove([feed], is_list=variant == "list"))
    elif act == "quota":
        await service.set_quota(peer, api.SetQuota(*(_quota_in(form, name) for name in _UNITS)))
    elif act == "publish":
        await service.publish(peer, api.Publish({"daily": True, "never": False}.get(variant)))
    else:
        raise ApiError("usage", N_("This form could not be read."))
    return Moved("/mirror?saved")


def _quota_in(form: Mapping[str, str], name: str) -> int | None:
    """Return a quota from a form: None if it is absent, which leaves the quota as it is.

    Anything but a number gives -1, which ``set_quota`` refuses with its explanation.
    """
    if name not in form:
        return None
    number = number_in(form, name)
    return -1 if number is None else number * _UNITS[name]


async def _chosen_feed(visit: Visit) -> str:
    """Return the person in the field ``who``: an id, a text with one, or an unambiguous name."""
    peer = visit.peer
    typed = clean_pasted(visit.form.get("who", "")[:NAME_TYPED_MAX])
    if feed := (typed if is_feed_id(typed) else feed_in(typed)):
        return feed
    await peer.folded(NamesView.name)
    named = await asyncio.to_thread(people_named, peer, peer.id, typed.removeprefix("@"))
    if len(named) != 1 or not named[0].is_exact:
        raise ApiError("usage", N_("Nobody has this name, or several people do. Give the id."))
    return named[0].feed


def _page_slice(visit: Visit) -> slice:
    """Return the slice of a page's entries plus one, which shows whether a next page exists."""
    start = query_number(visit, "after") or 0
    return slice(start, start + PAGE_FEEDS + 1)


async def _entries_data(
    visit: Visit, entries: Sequence[api.Entry], people: Iterable[FeedId]
) -> dict[str, object]:
    """Return the data for a page of entries. ``people`` are others whose names the page shows."""
    # This also refuses an API token without access to private data, as it must: the pages reveal
    # unpublished lists and private blocks.
    await visit.peer.private.folded(PrivateNamesView.name)
    return {
        "entries": to_json(entries[:PAGE_FEEDS]),
        "entry_lines": {entry.id: texts.entry_lines(visit.words, entry) for entry in entries},
        "copies_texts": {
            entry.id: texts.copies_text(visit.words, entry.copies) for entry in entries
        },
        "next_first": _page_slice(visit).stop - 1 if len(entries) > PAGE_FEEDS else None,
        "faces": await visit.peer.faces([*people, *(entry.id for entry in entries)]),
        # The template calls functions of this module.
        "telling": texts,
    }


PAGES: tuple[Page, ...] = (
    *form_page("/mirror", show_mirror, submit),
    Page("/mirror/{feed}", show_feed),
)
