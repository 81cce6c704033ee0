"""The pages that list the photos of a chat, and its other files, newest first.

A chat is a private group or conversation, which the page's path names. The private search index
records each message's chat, and whether it has a photo or another file. So a page is an empty
search within that *scope*, and needs no scan of a long chat. ``?after`` is the search's cursor.
"""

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
"""How many messages a page covers. Each may have several files."""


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
    file_facets = (HAS_PHOTO if wants_photos else HAS_OTHER_FILE,)
    # A match must have one facet, an indexed property, from each tuple in ``all_of``.
    scope = replace(chat.scope, all_of=(*chat.scope.all_of, file_facets))
    result = await search_messages(peer, "", after=after, limit=PAGE_MESSAGES, scope=scope)
    assert isinstance(result, SearchResult), "an empty query is valid"
    answer = result.answer
    sent = await asyncio.to_thread(_files_of, peer, answer.found, wants_photos=wants_photos)
    people = {*chat.people, *(sent_files.post.feed for sent_files in sent)}
    data = {
        "tab": "photos" if wants_photos else "files",
        "after": after,
        "older": answer.after,
        "is_behind": answer.folded < answer.total,  # the index lacks some messages as yet
    }
    # A script can read a page's ``data`` as JSON, but not these values.
    template_only = {
        "chat": chat,
        "sent": sent,
        "faces": await peer.faces(people, circle=chat.circle),
    }
    return Shown("social/chat_files.html", data, is_private=True, template_only=template_only)


def _files_of(peer: Peer, matches: Iterable[Found], *, wants_photos: bool) -> list[SentFiles]:
    """Return the photos, or else the other files, of each match that is a post and has any."""
    messages = filter(None, (peer.private.get(match.entry.key) for match in matches))
    sent = []
    for post in filter(None, (PrivatePost.read(peer, opened) for opened in messages)):
        files = linked_files(post.said.text)
        if links := [file.markdown for file in files if file.is_photo == wants_photos]:
            sent.append(SentFiles(post, links))
    return sent
