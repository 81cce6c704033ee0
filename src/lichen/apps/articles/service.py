"""Listing, reading and publishing articles: the ``articles.`` methods."""

import asyncio
import hashlib
from collections.abc import AsyncIterator
from typing import Literal

import msgspec

from lichen.apps.articles.content import LINES, TEXT_BYTES_MAX, TYPE, blob_of, line_of
from lichen.feed.canonical import JsonValue, encode_compact
from lichen.feed.formats.classic import draft_units
from lichen.feed.formats.classic_rules import TEXT_UNITS_MAX
from lichen.feed.message import BlobId, FeedId, MsgId
from lichen.feed.refs import blob_id_from_bytes, is_blob_id
from lichen.feed.texts import TextError, decode_text
from lichen.node.app import Call, Method, answer, source, to_json
from lichen.node.errors import ApiError
from lichen.node.net.blobs import ADDED, SENT
from lichen.node.peer import Peer
from lichen.node.posts.answers import published
from lichen.node.posts.asking import Options, find_entry
from lichen.node.posts.entries import Entry, read_entry
from lichen.node.posts.linking import Linked, link_text
from lichen.people.circle import Circle, circle_of
from lichen.people.hiding.rules import Cause
from lichen.store.views.queries import EVERYTHING, Page
from lichen.text.beginning import first_words
from lichen.words import N_
PAGE_ARTICLES = 20
LOOKED_AT_MAX = 200
"""Articles that are read for one page, where most are deleted or hidden."""
State = Literal["here", "asked", "unasked", "large", "unreadable", "deleted"]
"""Whether the text can be shown, or why not."""
MENTIONS_MAX = 100
"""Mentions that are tried in the message; fewer fit. The others stay links in the text."""


async def publish(call: Call) -> JsonValue:
    """Publish an article: ``{title, text, summary, people, dryRun}``."""
    return await publish_article(call.peer, call.options())


async def get(call: Call) -> JsonValue:
    """Return ``{article, state, text}`` for ``{id}``; peers are asked for a missing text."""
    article = await find_article(call.peer, call.options().get("id"))
    state, text = await read_text(call.peer, article, asks=True)
    return {"article": to_json(article), "state": state, "text": text}


async def stream(call: Call) -> AsyncIterator[JsonValue]:
    """Stream all articles without their texts, last received first."""
    await call.peer.folded()
    before: int | None = 0
    while before is not None:
        articles, before = await asyncio.to_thread(list_articles, call.peer, before)
        for article in articles:
            yield to_json(article)


METHODS: dict[str, Method] = {
    "articles.publish": answer(publish),
    "articles.get": answer(get, reads="always"),
    "articles.list": source(stream, reads="always"),
}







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






async def publish_article(peer: Peer, options: Options) -> dict[str, JsonValue]:
    """Publish ``{title, text, summary, people, dryRun}``; answer as a post does, and its ``id``.

    The same as the last own article is not published again. Raises ApiError.
    """
    text = _checked_text(options)
    linked = await link_text(peer, text, options)
    data = _encode(linked.said.text)
    blob = blob_id_from_bytes(hashlib.sha256(data).digest())
    mentions = linked.mentions[:MENTIONS_MAX]
    content: dict[str, JsonValue] = {
        "type": TYPE,
        "title": line_of(options, "title"),
        "summary": line_of(options, "summary") or first_words(linked.said.text),
        "blog": blob,
        "mentions": mentions,
    }
    while mentions and draft_units(encode_compact(content).encode(), 10**9) > TEXT_UNITS_MAX:
        mentions.pop()
    has_key = peer.key_guard.check([content, linked.said.text])
    if options.get("dryRun"):
        return {"content": content, **linked.describe()}
    async with peer.lock("articles"):
        await peer.blobs.add(data, is_shared=False)
        await peer.folded("index")
        last = peer.views.by_author(peer.id, Page(1), kind=TYPE)
        is_new = not last or read_entry(last[0]).content != content
        (stored,) = await peer.publish([content]) if is_new else last
    peer.blobs.share(blob)
    linked.share(peer)
    _offer_files(peer, linked)
    if has_key:
        peer.key_guard.allow(False)
    return {"id": stored.key, **published(stored if is_new else None)}


def _offer_files(peer: Peer, linked: Linked) -> None:
    """Give anybody the own files in the text: the message may have had no room to name them."""
    for mention in linked.mentions:
        blob = mention.get("link") if isinstance(mention, dict) else None
        if is_blob_id(blob) and peer.blobs.mark(blob) == SENT:
            peer.blobs.set_mark(blob, ADDED)


def _checked_text(options: Options) -> str:
    text = options.get("text")
    if options.get("recps"):
        raise ApiError("usage", N_("An article is public; it has no recipients."))
    if not (line_of(options, "title") and isinstance(text, str) and text.strip()):
        raise ApiError("usage", N_("An article needs a title and text."))
    if any(len(str(options.get(name))) > LINES[name] for name in ("title", "summary")):
        words = N_(
            "The title can have {title} characters, and the summary {summary}.",
            title=LINES["title"],
            summary=LINES["summary"],
        )
        raise ApiError("usage", words)
    return _encode(text.replace("\r\n", "\n")).decode()


def _encode(text: str) -> bytes:
    data = text.encode("utf-8", "replace")
    if len(data) > TEXT_BYTES_MAX:
        raise ApiError(
            "limit",
            N_(
                "The text has {size} bytes; the limit is {most}.",
                size=len(data),
                most=TEXT_BYTES_MAX,
            ),
            N_("Shorten it, or publish it in several parts."),
        )
    return data
