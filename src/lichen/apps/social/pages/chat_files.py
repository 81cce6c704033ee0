"""The pages that list the photos of a chat, and its other files, newest first."""

import asyncio
from collections.abc import Iterable

import msgspec
from msgspec.structs import replace

from lichen.appkit.private_posts import PrivatePost
from lichen.apps.social.search.chats import chat_at
from lichen.apps.social.search.query import HAS_OTHER_FILE, HAS_PHOTO
from lichen.apps.social.search.results import Found
from lichen.apps.social.search.service import SearchResult, search_messages
from lichen.apps.social.search.words import linked_files
from lichen.sdk import Peer
from lichen.sdk.web import Answer, Shown, Visit

PAGE_MESSAGES = 30
"""The messages whose files are on one page."""


class SentFiles(msgspec.Struct, frozen=True):
    """A post, and the Markdown of those of its files that the page lists."""

    post: PrivatePost
    links: list[str]


async def show_photos(visit: Visit) -> Answer:
    """Show a page of the photos of a chat."""
    return await _show(visit, wants_photos=True)


async def show_files(visit: Visit) -> Answer:
    """Show a page of the documents, recordings and videos of a chat."""
    return await _show(visit, wants_photos=False)


async def _show(visit: Visit, *, wants_photos: bool) -> Answer:
    peer = visit.peer
    chat = await chat_at(visit)
    after = visit.query.get("after", "")
    wanted = (HAS_PHOTO if wants_photos else HAS_OTHER_FILE,)
    scope = replace(chat.scope, all_of=(*chat.scope.all_of, wanted))
    result = await search_messages(peer, "", after=after, limit=PAGE_MESSAGES, scope=scope)
    assert isinstance(result, SearchResult), "an empty query is valid"
    answer = result.answer
    sent = await asyncio.to_thread(_files_of, peer, answer.found, wants_photos)
    people = {*chat.people, *(each.post.feed for each in sent)}
    data = {
        "tab": "photos" if wants_photos else "files",
        "after": after,
        "older": answer.after,
        "is_behind": answer.folded < answer.total,
    }
    private = {
        "chat": chat,
        "sent": sent,
        "faces": await peer.faces(people, circle=chat.circle),
    }
    return Shown("social/chat_files.html", data, is_private=True, template_only=private)


def _files_of(peer: Peer, found: Iterable[Found], wants_photos: bool) -> list[SentFiles]:
    opened = filter(None, (peer.private.get(each.entry.key) for each in found))
    sent = []
    for post in filter(None, (PrivatePost.read(peer, each) for each in opened)):
        files = linked_files(post.said.text)
        if links := [each.markdown for each in files if each.is_photo == wants_photos]:
            sent.append(SentFiles(post, links))
    return sent
