"""The list under Chats, and the form that starts a conversation.

The list merges the owner's conversations with the rows that other apps add through ``App.chats``,
such as groups. Those apps may also add sections above it, such as invitations. Rows are first made
without their last message, which is decrypted only for the page that is shown.

A ``_no`` is a ``received_no``, a position in this peer's log. A *watch* is a query that an open
page repeats.
"""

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
    """Show conversations and the chats of other apps in one list, the newest first.

    The query ``after`` is the number of rows on the pages before this one.
    """
    peer = visit.peer
    first = number_in(visit.query, "after") or 0
    # "Mark all as read" sends this back. It is taken before reading, so that a message that arrives
    # meanwhile stays unread.
    newest_no = peer.log.last_no
    end = first + queries.LISTED_MAX
    await queries.folded(peer)
    app_rows = await chat_items(visit)
    sections = await chat_parts(visit)
    version = await _version(visit, app_rows, sections)
    summaries = await asyncio.to_thread(queries.summaries, peer)
    # Rows of equal time keep this order in the sort below, so reading a chat does not move it.
    summaries.sort(key=lambda summary: -summary.last_no)
    drafts = await asyncio.to_thread(drafts_of, peer)
    rows = await asyncio.to_thread(_conversation_rows, visit, summaries, drafts)
    rows = sorted([*rows, *app_rows], key=lambda row: -row.at_ms)
    page = await asyncio.to_thread(_with_last_messages, visit, rows[first:end], summaries)
    people = people_in(page).union(faces_in(sections))
    data = {
        "chats": page,
        "muted": await asyncio.to_thread(muted_among, visit, page),
        "menu": chat_menu(visit),
        "links": chat_links(visit),
        "sections": [] if first else sections,
        "version": version,
        "newest_no": newest_no,
        "has_unread": any(row.unread for row in rows),
        "next_first": end if end < len(rows) else None,
        "faces": await peer.faces(people, is_private=True),
    }
    old_ids = await asyncio.to_thread(old_identities, peer, people)
    return Shown("private/all.html", data, template_only={"old_identities": old_ids})


def _conversation_rows(
    visit: Visit, summaries: Sequence[Summary], drafts: Sequence[Draft]
) -> list[ChatItem]:
    """Return a row, without its last line, for each conversation that has messages or a draft."""
    times = queries.last_times(visit.peer, summaries)
    rows = {
        summary.others: ChatItem(
            path_of(summary.others), "", summary.others, times[summary.others], summary.unread
        )
        for summary in summaries
    }
    # Oldest first, so that a conversation ends up with its latest draft.
    for draft in reversed(drafts):
        row = rows.get(draft.others) or ChatItem(path_of(draft.others), "", draft.others, 0)
        excerpt = draft.excerpt or visit.words.gettext("Attachment")
        rows[draft.others] = replace(row, draft=excerpt, at_ms=max(row.at_ms, draft.saved_ms))
    return [*rows.values()]


def _with_last_messages(
    visit: Visit, page: Sequence[ChatItem], summaries: Sequence[Summary]
) -> list[ChatItem]:
    """Return a page's rows with the last message of each conversation, which is decrypted.

    The rows of other apps stay as they are.
    """
    people = {row.people for row in page}
    listed = queries.with_last(
        visit.peer, [summary for summary in summaries if summary.others in people]
    )
    last = {path_of(summary.others): summary.last for summary in listed}
    return [with_line(visit, row, last.get(row.path)) for row in page]


async def watch_list(visit: Visit) -> JsonValue:
    """Return a version that changes with the list of chats."""
    return {"version": await _version(visit, await chat_items(visit), await chat_parts(visit))}


async def _version(visit: Visit, app_rows: Sequence[ChatItem], sections: Sequence[Shown]) -> str:
    """Return a digest that changes with the conversations, their unread count, and apps' parts."""
    own_state = await version_of(visit.peer, ConversationsView.name), await watch_unread(visit)
    return digest_of([own_state, app_rows, [section.data.get("version") for section in sections]])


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
    """Show the form for selecting people, or redirect to the conversation with them.

    The form is sent by GET. ``name`` is a search, and ``act=write`` says that the selection is
    complete. If that has nobody or more than ``OTHERS_MAX`` people, the form is shown again and
    says so.
    """
    await queries.folded(visit.peer)
    query = visit.query
    name = query.get("name", "").strip()[:NAME_TYPED_MAX]
    chosen = [feed for feed in chosen_in(query) if feed not in visit.peer.private.own_ids]
    if query.get("act") == "write" and chosen and len(chosen) <= OTHERS_MAX:
        return Moved(path_of(chosen))
    peer = visit.peer
    # People with whom the owner has conversations are offered first, and the owner's earlier
    # identities not at all.
    first = await asyncio.to_thread(partners, peer)
    offered = await asyncio.to_thread(
        people_called,
        peer,
        peer.id,
        name,
        first=first,
        besides=[*chosen, *peer.private.own_ids[1:]],
    )
    # While the public network is switched off, strangers are offered only by their id.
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
