"""The list of chats, and the form that starts a conversation."""

import asyncio
from collections.abc import Sequence

from msgspec.structs import replace

from lichen.appkit.chat import version_of
from lichen.appkit.chat_list import (
    chat_items,
    chat_links,
    chat_menu,
    chat_parts,
    mark_chats_read,
    muted_among,
    people_in,
    with_line,
    within_reach,
)
from lichen.appkit.successors import old_identities
from lichen.apps.private import queries
from lichen.apps.private.pages.conversation import Draft, drafts_of
from lichen.apps.private.pages.paths import path_of
from lichen.apps.private.queries import Summary, partners
from lichen.apps.private.rules import OTHERS_MAX
from lichen.apps.private.view import ConversationsView
from lichen.feed.canonical import JsonValue
from lichen.people.rules import NAME_TYPED_MAX
from lichen.people.suggestions import people_called
from lichen.sdk import ChatItem
from lichen.sdk.web import (
    CHOSEN_PREFIX,
    Answer,
    Moved,
    Shown,
    Visit,
    chosen_in,
    digest_of,
    faces_in,
    number_in,
)


async def show_all(visit: Visit) -> Answer:
    """Show conversations and the chats of other apps in one list, the newest first."""
    peer = visit.peer
    first = number_in(visit.query, "after") or 0
    newest_no = peer.log.last_no
    end = first + queries.LISTED_MAX
    await queries.folded(peer)
    added, sections = await chat_items(visit), await chat_parts(visit)
    version = await _version(visit, added, sections)
    found = await asyncio.to_thread(queries.summaries, peer)
    if not visit.is_twin:  # among equal times, the last received comes first
        found.sort(key=lambda each: -each.last_no)
    drafts = await asyncio.to_thread(drafts_of, peer)
    items = await asyncio.to_thread(_items, visit, found, drafts)
    if visit.is_twin:  # it has the conversations alone
        newest_no = max((each.last_no for each in found), default=0)
    else:
        items = sorted([*items, *added], key=lambda each: -each.at_ms)
    page, conversations = await asyncio.to_thread(_with_lines, visit, items[first:end], found)
    people = people_in(page).union(faces_in(sections))
    data = {
        "chats": page,
        "muted": await asyncio.to_thread(muted_among, visit, page),
        "menu": [*chat_menu(visit), *chat_links(visit)],  # the released JSON has both here
        "links": chat_links(visit),
        "sections": [] if first else sections,
        "version": version,
        "conversations": conversations,
        "drafts": drafts,
        "newest_no": newest_no,
        "has_unread": any(each.unread for each in items),
        "next_first": end if end < len(items) else None,
        "faces": await peer.faces(people, is_private=True),
    }
    return Shown("private/all.html", data)


def _items(visit: Visit, found: Sequence[Summary], drafts: Sequence[Draft]) -> list[ChatItem]:
    """Return a row, without its last line, for each conversation that has messages or a draft."""
    times = queries.last_times(visit.peer, found)
    items = {
        each.others: ChatItem(
            path_of(each.others), "", each.others, times[each.others], each.unread
        )
        for each in found
    }
    for draft in reversed(drafts):
        item = items.get(draft.others) or ChatItem(path_of(draft.others), "", draft.others, 0)
        words = draft.words or visit.words.gettext("Attachment")
        items[draft.others] = replace(item, draft=words, at_ms=max(item.at_ms, draft.saved_ms))
    return [*items.values()]


def _with_lines(
    visit: Visit, page: Sequence[ChatItem], found: Sequence[Summary]
) -> tuple[list[ChatItem], list[Summary]]:
    """Decrypt the last messages of the conversations on a page."""
    people = {each.people for each in page}
    listed = queries.with_last(visit.peer, [each for each in found if each.others in people])
    last = {path_of(each.others): each.last for each in listed}
    return [with_line(visit, each, last.get(each.path)) for each in page], listed


async def watch_list(visit: Visit) -> JsonValue:
    """Return a version that changes with the list of chats."""
    return {"version": await _version(visit, await chat_items(visit), await chat_parts(visit))}


async def _version(visit: Visit, added: Sequence[ChatItem], sections: Sequence[Shown]) -> str:
    own = await version_of(visit.peer, ConversationsView.name), await watch_unread(visit)
    return digest_of([own, added, [each.data.get("version") for each in sections]])


async def mark_all_read(visit: Visit) -> Answer:
    """Mark all as read up to the newest message that the page showed."""
    newest_no = min(number_in(visit.form, "newest") or 0, visit.peer.log.last_no)
    await asyncio.to_thread(queries.mark_all_read, visit.peer, newest_no)
    await mark_chats_read(visit, newest_no)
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
    offered = await asyncio.to_thread(within_reach, visit, offered, name)
    old = await asyncio.to_thread(old_identities, peer, [*chosen, *offered])
    return Shown(
        "private/choose.html",
        {
            "called": name,
            "chosen": chosen,
            "offered": offered,
            "old_identities": sorted(old),
            "field": CHOSEN_PREFIX,
            "is_asked": query.get("act") == "write",
            "others_max": OTHERS_MAX,
            "path_of": path_of,
            "faces": await visit.peer.faces([*chosen, *offered], is_private=True),
        },
    )
