"""Lists of articles, and the text of one."""

from typing import Literal

import msgspec

from lichen.apps.articles.content import TEXT_BYTES_MAX, TYPE, blob_of, line_of
from lichen.feed.canonical import JsonValue
from lichen.feed.message import BlobId, FeedId, MsgId
from lichen.feed.texts import TextError, decode_text
from lichen.node.errors import ApiError
from lichen.node.peer import Peer
from lichen.people.circle import Circle, circle_of
from lichen.people.hiding.rules import Cause
from lichen.sdk.entries import Entry, find_entry, read_entry
from lichen.store.views.queries import EVERYTHING, Page
from lichen.words import N_

PAGE_ARTICLES = 20
LOOKED_AT_MAX = 200
"""Articles that are read for one page, where most are deleted or hidden."""

State = Literal["here", "asked", "unasked", "large", "unreadable", "deleted"]
"""Whether the text can be shown, or why not."""


class Article(msgspec.Struct, frozen=True, rename="camel"):
    """What the message of an article says."""

    id: MsgId
    author: FeedId
    timestamp: float
    title: str
    summary: str
    content_warning: str
    blob: BlobId | None
    thumbnail: BlobId | None
    is_deleted: bool
    is_checked: bool


async def find_article(peer: Peer, key: JsonValue) -> Article:
    """Return an article. Raises ApiError."""
    entry = await find_entry(peer, key)
    if entry.type != TYPE:
        raise ApiError("not-found", N_("The message {id} is not an article.", id=entry.key))
    return _article(peer, entry)


def list_articles(
    peer: Peer, before: int | None, *, shows_hidden: bool = False
) -> tuple[list[Article], int | None]:
    """Return a page of articles, last received first, and where the next one begins."""
    circle = circle_of(peer, peer.id)
    messages = peer.views.by_type(TYPE, Page(LOOKED_AT_MAX, before=before or EVERYTHING))
    found: list[Article] = []
    for entry in map(read_entry, messages):
        is_shown = shows_hidden or not circle.cause_of(entry.feed, entry.content)
        if is_shown and entry.change != "deleted":
            if len(found) == PAGE_ARTICLES:
                return found, entry.received_no + 1
            found.append(_article(peer, entry))
    return found, messages[-1].received_no if len(messages) == LOOKED_AT_MAX else None


def cause_of(circle: Circle, article: Article) -> Cause | None:
    """Return why lists leave an article out."""
    said = f"{article.title}\n{article.summary}\n{article.content_warning}"
    return circle.cause_of(article.author, {"text": said})


async def read_text(peer: Peer, article: Article, *, asks: bool = False) -> tuple[State, str]:
    """Return the text. Peers are asked for it if its author's feed is kept, or with ``asks``."""
    if article.blob is None:
        return "deleted" if article.is_deleted else "unreadable", ""
    if (peer.blobs.size(article.blob) or 0) > TEXT_BYTES_MAX:
        return "large", ""
    data = await peer.blobs.read(article.blob, 0, TEXT_BYTES_MAX)
    if data is None:
        if not (asks or peer.is_kept(article.author)):
            return "unasked", ""
        peer.blobs.want(article.blob)
        return "asked", ""
    try:
        return "here", decode_text(data).replace("\r\n", "\n")
    except TextError:
        return "unreadable", ""


def _article(peer: Peer, entry: Entry) -> Article:
    return Article(
        entry.key,
        entry.feed,
        entry.shown_ms,
        line_of(entry.content, "title"),
        line_of(entry.content, "summary"),
        line_of(entry.content, "contentWarning"),
        blob_of(entry.content, "blog"),
        blob_of(entry.content, "thumbnail"),
        is_deleted=entry.change == "deleted",
        is_checked=peer.log.is_checked(entry.stored),
    )
