"""The chat of one conversation, and its drafts."""

import asyncio
from collections.abc import Awaitable, Collection, Iterable
from typing import Self, cast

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
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_feed_id
from lichen.sdk import Circle, Peer
from lichen.sdk.web import Answer, Sent, Visit, query_number
from lichen.text.chat import chat_words


class Draft(msgspec.Struct, frozen=True):
    """An unsent text. ``since`` is the owner's last sequence when its form was first shown."""

    word: str
    others: tuple[FeedId, ...]
    text: str
    answers: MsgId | None = None
    since: int = 0
    saved_ms: float = 0.0

    @classmethod
    def of(cls, typed: FormDraft, others: Iterable[FeedId]) -> Self:
        """Return the draft of a form for these people."""
        return cls(typed.word, (*others,), typed.text, typed.answers, typed.since, typed.saved_ms)

    @property
    def words(self) -> str:
        """Return its first words, for a list."""
        return chat_words(self.text)


def drafts_of(peer: Peer) -> list[Draft]:
    """Return all drafts, the most recently saved first."""
    found = (Draft.of(each, _people_of(each)) for each in saved_drafts(peer, "private"))
    return [each for each in found if each.others]


def _people_of(typed: FormDraft) -> list[FeedId]:
    people = typed.place.get("people")
    return [each for each in people if is_feed_id(each)] if isinstance(people, list) else []


async def _chat(visit: Visit) -> Chat:
    """Return the chat of the conversation in the path. Raises ApiError for a malformed path."""
    others = people_at(visit)
    await queries.folded(visit.peer)
    readers = frozenset({visit.peer.id, *others})
    return Chat(visit, path_of(others), ConversationsView.name, {"people": [*others]}, readers)


async def show_one(visit: Visit) -> Answer:
    """Show a conversation, which may be empty, with the draft in the query or else its latest."""
    chat = await _chat(visit)
    return await _show(chat, await chat.resume())


async def _show(chat: Chat, form: Form) -> Answer:
    peer = chat.visit.peer
    others = people_at(chat.visit)
    before = query_number(chat.visit, "before")
    found = queries.Conversation(others)

    def read(size: int) -> Window:
        nonlocal found
        # An open page passes the mark that it began with, so that late messages stay on it.
        late = 0 if before else query_number(chat.visit, "read") or queries.read_to(peer, others)
        found = queries.read_conversation(peer, others, before=before, limit=size, late_after=late)
        numbers = found.read_to_no, found.newest_no, found.hidden_count
        return Window(found.messages, *numbers, found.earlier_before)

    shown = await chat.show(form, read, lambda _newest_no: queries.mark_read(peer, found))
    moved = cast("dict[FeedId, FeedId]", shown.data["moved"])
    replaced = await asyncio.to_thread(unreached_new_keys, peer, others)
    circles = await own_circles(peer)
    data = {
        **asdict(form),
        **shown.data,
        "conversation": found,
        "others_max": OTHERS_MAX,
        "replaced": replaced,
        "departed": await asyncio.to_thread(_departed_among, peer, circles, found),
        "new_path": path_of({(moved or replaced).get(feed, feed) for feed in others}),
        "draft": Draft.of(form.draft, others),
        "composers": peer.composers("conversation") if len(chat.readers) > 1 else [],
    }
    return replace(shown, template="private/one.html", data=data)


def _departed_among(
    peer: Peer, circles: Collection[Circle], conversation: queries.Conversation
) -> list[FeedId]:
    """Return who has left the owner's private circles and their chats, and not written since.

    Their peer may have stopped, or may no longer fetch the owner's messages.
    """
    communities = [peer.circles.community(circle) for circle in circles]
    departed = []
    for feed in conversation.others:
        if any(community.is_here(feed) for community in communities):
            continue
        left = [
            circle
            for community in communities
            if feed not in community.replaced
            for circle in community.line
            if feed in circle.ever_members
        ]
        chats = (peer.groups.get(each.readers) for each in left)
        if not left or any(chat and feed in chat.members for chat in chats):
            continue
        notices = [notice.sequence for each in left if (notice := each.notice_of(feed))]
        written = (each.stored.sequence for each in conversation.messages if each.feed == feed)
        if not notices or max(written, default=0) < max(notices):
            departed.append(feed)
    return departed


async def write(visit: Visit) -> Answer:
    """Carry out a form of the chat for the people in the path."""

    def prepare_here(request: PrivatePostRequest) -> Awaitable[Prepared]:
        placed = asdict(replace(request, root=request.quote))
        return prepare(visit.peer, WritePrivately([*people_at(visit)], **placed))

    chat = await _chat(visit)
    done = await chat.submit(prepare_here)
    return await _show(chat, done) if isinstance(done, Form) else done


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
