"""The list of conversations and drafts, and the form that starts a conversation."""

import asyncio

from lichen.apps.private import queries
from lichen.apps.private.pages.conversation import drafts_of
from lichen.apps.private.pages.paths import path_of
from lichen.apps.private.queries import partners
from lichen.apps.private.rules import OTHERS_MAX
from lichen.apps.private.view import ConversationsView
from lichen.feed.canonical import JsonValue
from lichen.people.rules import NAME_TYPED_MAX
from lichen.people.suggestions import people_called
from lichen.sdk.web import CHOSEN_PREFIX, Answer, Moved, Shown, Visit, chosen_in, number_in

DRAFTS_LISTED_MAX = 20


async def show_all(visit: Visit) -> Answer:
    """Show all conversations, unread ones first."""
    await queries.folded(visit.peer)
    first = number_in(visit.query, "after") or 0
    found = await asyncio.to_thread(queries.summaries, visit.peer)
    shown = found[first : first + queries.LISTED_MAX]
    page = await asyncio.to_thread(queries.with_last, visit.peer, shown)
    drafts = [] if first else drafts_of(visit.peer)[:DRAFTS_LISTED_MAX]
    people = {feed for each in page for feed in each.others}
    people |= {feed for each in drafts for feed in each.others}
    people |= {each.last.feed for each in page if each.last is not None}
    next_first = first + len(shown)
    return Shown(
        "private/all.html",
        {
            "conversations": page,
            "drafts": drafts,
            "path_of": path_of,
            "newest_no": max((each.last_no for each in found), default=0),
            "has_unread": any(each.unread for each in found),
            "next_first": next_first if next_first < len(found) else None,
            "faces": await visit.peer.faces(people),
        },
    )


async def mark_all_read(visit: Visit) -> Answer:
    """Mark all as read up to the newest message that the page showed."""
    newest_no = number_in(visit.form, "newest")
    await asyncio.to_thread(queries.mark_all_read, visit.peer, newest_no or 0)
    return Moved("/private")


async def watch_unread(visit: Visit) -> JsonValue:
    """Return the number of unread conversations."""
    await visit.peer.private.folded(ConversationsView.name)
    return await asyncio.to_thread(queries.count_unread, visit.peer)


async def choose(visit: Visit) -> Answer:
    """Show the form for selecting people, or redirect to the conversation with them."""
    await queries.folded(visit.peer)
    query = visit.query
    name = query.get("name", "").strip()[:NAME_TYPED_MAX]
    chosen = [feed for feed in chosen_in(query) if feed not in visit.peer.private.own_ids]
    if query.get("act") == "write" and chosen and len(chosen) <= OTHERS_MAX:
        return Moved(path_of(chosen))
    peer = visit.peer
    first = await asyncio.to_thread(partners, peer)
    offered = await asyncio.to_thread(
        people_called,
        peer,
        peer.id,
        name,
        first=first,
        besides=[*chosen, *peer.private.own_ids[1:]],
    )
    return Shown(
        "private/choose.html",
        {
            "called": name,
            "chosen": chosen,
            "offered": offered,
            "field": CHOSEN_PREFIX,
            "is_asked": query.get("act") == "write",
            "others_max": OTHERS_MAX,
            "path_of": path_of,
            "faces": await visit.peer.faces([*chosen, *offered]),
        },
    )
