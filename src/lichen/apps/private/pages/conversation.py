"""The chat page of one conversation, and its drafts.

A conversation is the set of people who can read its messages. The page's path names the *others* in
it: everybody but the owner, or the owner alone for notes to oneself. ``appkit.chat.Chat`` renders
the chat, saves drafts and carries out forms. This module tells it which messages to show and how to
prepare a new one, and adds warnings about people whom a message may not reach.

A ``_no`` is a ``received_no``, a position in this peer's log, and a *read mark* is the one up to
which the owner has read. The query ``before`` asks for an earlier page.
"""

import asyncio
from collections.abc import Awaitable, Collection
from typing import cast

import msgspec
from msgspec.structs import asdict, replace

from lichen.appkit.chat import Chat, Form, FormDraft, Window, saved_drafts, version_of
from lichen.appkit.own_circles import own_circles
from lichen.appkit.private_posts import Prepared
from lichen.appkit.private_requests import PrivatePostRequest, WritePrivately
from lichen.appkit.successors import unreached_new_keys
from lichen.apps.private import queries
from lichen.apps.private.pages.paths import path_of, people_at
from lichen.apps.private.rules import OTHERS_MAX
from lichen.apps.private.service import prepare
from lichen.apps.private.view import ConversationsView
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.sdk import Circle, Peer
from lichen.sdk.web import Answer, Sent, Visit, query_number


class Draft(msgspec.Struct, frozen=True):
    """An unsent text, as the list of chats shows it."""

    others: tuple[FeedId, ...]
    """The people whom it is for."""
    excerpt: str
    saved_ms: float


def drafts_of(peer: Peer) -> list[Draft]:
    """Return all drafts, the most recently saved first."""
    drafts = (
        Draft((*_people_of(saved),), saved.excerpt, saved.saved_ms)
        for saved in saved_drafts(peer, "private")
    )
    return [draft for draft in drafts if draft.others]


def _people_of(draft: FormDraft) -> list[FeedId]:
    people = draft.place.get("people")
    return [feed for feed in people if is_feed_id(feed)] if isinstance(people, list) else []


async def _chat(visit: Visit) -> Chat:
    """Return the chat of the conversation in the path. Raises ApiError for a malformed path."""
    others = people_at(visit)
    await queries.folded(visit.peer)
    readers = frozenset({visit.peer.id, *others})
    return Chat(
        visit=visit,
        path=path_of(others),
        view=ConversationsView.name,
        place={"people": [*others]},
        readers=readers,
    )


async def show_one(visit: Visit) -> Answer:
    """Show a conversation, which may be empty, with the draft in the query or else its latest."""
    chat = await _chat(visit)
    return await _show(chat, await chat.resume())


async def _show(chat: Chat, form: Form) -> Answer:
    peer = chat.visit.peer
    others = people_at(chat.visit)
    before = query_number(chat.visit, "before")
    # ``read`` replaces this empty conversation, and the code below uses what it read last.
    conversation = queries.Conversation(others)

    def read(size: int) -> Window:
        nonlocal conversation
        # Unread messages that belong on an earlier page are added to the newest one. An open page
        # passes the mark that it began with as ``read``, so that they stay once they are read.
        late = 0 if before else query_number(chat.visit, "read") or queries.read_to(peer, others)
        conversation = queries.read_conversation(
            peer, others, before=before, limit=size, late_after=late
        )
        return Window(
            posts=conversation.messages,
            read_to_no=conversation.read_to_no,
            newest_no=conversation.newest_no,
            hidden_count=conversation.hidden_count,
            earlier=conversation.earlier_before,
        )

    page = await chat.show(form, read, lambda _newest_no: queries.mark_read(peer, conversation))
    # Both map old keys to new ones. ``moved``: the owner has accepted the move, and cannot write to
    # the old key. ``replaced``: a circle's steward says so, which only causes a warning.
    moved = cast("dict[FeedId, FeedId]", page.data["moved"])
    replaced = await asyncio.to_thread(unreached_new_keys, peer, others)
    circles = await own_circles(peer)
    data = {
        **page.data,
        "conversation": conversation,
        "others_max": OTHERS_MAX,
        "replaced": replaced,
        "departed": await asyncio.to_thread(_departed_among, peer, circles, conversation),
        # The same conversation with the new keys.
        "new_path": path_of({(moved or replaced).get(feed, feed) for feed in others}),
        # The forms that other apps offer here; none for notes to oneself.
        "composers": peer.composers("conversation") if len(chat.readers) > 1 else [],
    }
    return replace(page, template="private/one.html", data=data)


def _departed_among(
    peer: Peer, circles: Collection[Circle], conversation: queries.Conversation
) -> list[FeedId]:
    """Return who has left the owner's private circles and their chats, and not written since.

    Their peer may have stopped, or may no longer fetch the owner's messages. A ``Community`` is a
    circle with those that continue it, which are its ``line``.
    """
    communities = [peer.circles.community(circle) for circle in circles]
    departed = []
    for feed in conversation.others:
        if any(community.is_here(feed) for community in communities):
            continue
        former_circles = [
            circle
            for community in communities
            # A replaced key has a warning of its own.
            if feed not in community.replaced
            for circle in community.line
            if feed in circle.ever_members
        ]
        chats = (peer.groups.get(circle.readers) for circle in former_circles)
        # Skip somebody who was never in these circles, or is still in the group of one.
        if not former_circles or any(chat and feed in chat.members for chat in chats):
            continue
        leave_sequences = [
            notice.sequence for circle in former_circles if (notice := circle.notice_of(feed))
        ]
        written_sequences = (
            message.stored.sequence for message in conversation.messages if message.feed == feed
        )
        # Somebody who was removed has written no notice of leaving with which to compare.
        if not leave_sequences or max(written_sequences, default=0) < max(leave_sequences):
            departed.append(feed)
    return departed


async def write(visit: Visit) -> Answer:
    """Carry out a form of the chat for the people in the path."""

    def prepare_here(request: PrivatePostRequest) -> Awaitable[Prepared]:
        # A message that quotes another one replies in that one's thread.
        fields = asdict(replace(request, root=request.quote))
        return prepare(visit.peer, WritePrivately([*people_at(visit)], **fields))

    chat = await _chat(visit)
    outcome = await chat.submit(prepare_here)
    # ``submit`` returns the form if it is to be shown again, as for a preview or an error.
    return await _show(chat, outcome) if isinstance(outcome, Form) else outcome


async def save_draft(visit: Visit) -> Answer:
    """Save the draft, or delete it if it has been sent meanwhile. Raises StoreError."""
    return await (await _chat(visit)).autosave()


async def send_browser_key(visit: Visit) -> Answer:
    """Send the key with which the browser encrypts its drafts and its outbox.

    Only signed-in browsers get it, and they delete it when they are signed out.
    """
    key = visit.peer.private.drafts.browser_key()
    return Sent(key, "application/octet-stream", {"cache-control": "no-store"})


async def watch_conversation(visit: Visit) -> JsonValue:
    """Return a version that changes with the messages of conversations."""
    return {"version": await version_of(visit.peer, ConversationsView.name)}
