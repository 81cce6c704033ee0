"""Listing, reading and publishing articles, for the ``articles.`` methods and for ``pages.py``.

An article is a public text that is too long for a message. Its ``blog`` message has the title and
the summary, and names a *blob* with the Markdown: a file that peers fetch separately, by its hash.
So an article can be listed while its text is missing.

The app has no tables of its own, and reads the peer's index of messages by type. An article is
*hidden* if the owner hides its author, such as by a mute or a block, or mutes a word in it.
"""

import asyncio
import hashlib
from collections.abc import AsyncIterator

from lichen.apps.articles import api
from lichen.apps.articles.content import LINES, TEXT_BYTES_MAX, TYPE, blob_of, line_of
from lichen.feed.canonical import JsonValue, encode_compact
from lichen.feed.formats.classic import draft_units
from lichen.feed.formats.classic_rules import TEXT_UNITS_MAX
from lichen.feed.refs import blob_id_from_bytes, is_blob_id
from lichen.feed.texts import TextError, decode_text
from lichen.node.net.blobs import ADDED, SENT
from lichen.people.mentions import describe_names
from lichen.people.revealing import circle_names_in
from lichen.sdk import (
    EVERYTHING,
    ApiError,
    Cause,
    LinkedText,
    LogPage,
    Peer,
    SocialNetwork,
    link_text,
    message_json,
    method_table,
    network_of,
)
from lichen.sdk.web import Entry, find_entry, read_entry
from lichen.text.excerpts import first_words
from lichen.text.lines import clean_line
from lichen.words import N_

PAGE_ARTICLES = 20
SCANNED_MAX = 200
"""The most articles read for one page, in case most are deleted or hidden."""
MENTIONS_MAX = 100
"""The most mentions in the message, if that many fit. The others remain links in the text."""


async def find_article(peer: Peer, key: str | None) -> api.Article:
    """Return an article. Raises ApiError."""
    entry = await find_entry(peer, key)
    if entry.type != TYPE:
        raise ApiError("not-found", N_("The message {id} is not an article.", id=entry.key))
    return _article(peer, entry)


def list_articles(
    peer: Peer, before: int | None, *, shows_hidden: bool = False
) -> tuple[list[api.Article], int | None]:
    """Return a page of articles, last received first, and the cursor of the next page.

    A cursor is a position in this peer's log. ``before`` is None or 0 for the first page, and the
    returned cursor is None after the last. A page may be short or empty and still have a next one.
    """
    network = network_of(peer, peer.id)
    messages = peer.views.by_type(TYPE, LogPage(SCANNED_MAX, before=before or EVERYTHING))
    articles: list[api.Article] = []
    for entry in map(read_entry, messages):
        is_shown = shows_hidden or not network.cause_of(entry.author, entry.content)
        if is_shown and entry.change != "deleted":
            if len(articles) == PAGE_ARTICLES:
                # ``before`` excludes its own position, and this entry begins the next page.
                return articles, entry.received_no + 1
            articles.append(_article(peer, entry))
    may_have_more = len(messages) == SCANNED_MAX
    return articles, messages[-1].received_no if may_have_more else None


def cause_of(network: SocialNetwork, article: api.Article) -> Cause | None:
    """Return why an article is hidden; None if it is not. Its blob is not searched for words."""
    text = f"{article.title}\n{article.summary}\n{article.content_warning}"
    return network.cause_of(article.author, {"text": text})


async def read_text(
    peer: Peer, article: api.Article, *, asks: bool = False
) -> tuple[api.State, str]:
    """Return the state of an article's text, and the text, which is empty unless it is ``here``.

    A missing text is requested from peers, without waiting for it. If this peer does not replicate
    the author, that needs ``asks``: the user has asked for this text.
    """
    if article.blob is None:
        return ("deleted" if article.is_deleted else "unreadable"), ""
    if (peer.blobs.size(article.blob) or 0) > TEXT_BYTES_MAX:
        return "large", ""
    data = await peer.blobs.read(article.blob, 0, TEXT_BYTES_MAX)
    if data is None:
        if not (asks or peer.replicates(article.author)):
            return "unasked", ""
        peer.blobs.want(article.blob)
        return "asked", ""
    try:
        return "here", decode_text(data).replace("\r\n", "\n")
    except TextError:
        return "unreadable", ""


def _article(peer: Peer, entry: Entry) -> api.Article:
    return api.Article(
        id=entry.key,
        author=entry.author,
        timestamp=entry.shown_ms,
        title=line_of(entry.content, "title"),
        summary=line_of(entry.content, "summary"),
        content_warning=line_of(entry.content, "contentWarning"),
        blob=blob_of(entry.content, "blog"),
        thumbnail=blob_of(entry.content, "thumbnail"),
        is_deleted=entry.change == "deleted",
        is_checked=peer.log.is_checked(entry.stored),
    )


async def publish_article(peer: Peer, request: api.PublishArticle) -> api.PublishedArticle:
    """Store the text as a blob, then publish its message. Raises ApiError.

    An article that equals the owner's last one is not published again, so a repeated request is
    harmless. A dry run stores nothing, and returns the content with what to confirm first.
    """
    # Turns the @names in the text into links, and collects what the text links as ``mentions``.
    linked = await link_text(peer, _checked_text(request), request)
    data = _encode_within_limit(linked.text)
    blob = blob_id_from_bytes(hashlib.sha256(data).digest())
    mentions = linked.mentions[:MENTIONS_MAX]
    content: dict[str, JsonValue] = {
        "type": TYPE,
        "title": clean_line(request.title, LINES["title"]),
        "summary": clean_line(request.summary, LINES["summary"]) or first_words(linked.text),
        "blog": blob,
        "mentions": mentions,
    }
    # Drop mentions until the message fits. The digits of its sequence count too, so a large one is
    # assumed. ``content`` holds this same list.
    while mentions and draft_units(encode_compact(content).encode(), 10**9) > TEXT_UNITS_MAX:
        mentions.pop()
    # The guard refuses to publish the key of a private file or message unless the owner has allowed
    # that once. ``peer.publish`` would check only the message, and not the blob.
    has_key = peer.key_guard.check([content, linked.text])
    if request.dry_run:
        people, unknown = describe_names(linked.resolved)
        all_text = f"{request.title}\n\n{request.summary}\n\n{linked.text}"
        # The names in the text that only the owner's circles know, and that it would make public.
        revealed = await asyncio.to_thread(circle_names_in, peer, peer.id, all_text)
        return api.PublishedArticle(
            content=content, people=people, unknown=unknown, circle_names=revealed
        )
    async with peer.lock("articles"):
        # The blob is on the disk before a message names it, and is shared only afterwards.
        await peer.blobs.add(data, is_shared=False)
        await peer.folded("index")
        last_articles = peer.views.by_author(peer.id, LogPage(1), kind=TYPE)
        is_new = not last_articles or read_entry(last_articles[0]).content != content
        (stored,) = await peer.publish([content]) if is_new else last_articles
    peer.blobs.share(blob)
    linked.share(peer)
    _offer_files(peer, linked)
    if has_key:
        peer.key_guard.allow(is_allowed=False)  # the permission is used up
    return api.PublishedArticle(
        message_json(peer, stored) if is_new else None, already=not is_new, id=stored.key
    )


def _offer_files(peer: Peer, linked: LinkedText) -> None:
    """Let any peer fetch the files that the owner has attached to the text.

    A blob marked ``SENT`` is for the readers of a message that names it, but the article's message
    may not have room to name them all. One marked ``ADDED`` is for everybody.
    """
    for mention in linked.mentions:
        blob = mention.get("link") if isinstance(mention, dict) else None
        if is_blob_id(blob) and peer.blobs.mark(blob) == SENT:
            peer.blobs.set_mark(blob, ADDED)


def _checked_text(request: api.PublishArticle) -> str:
    """Return the text of a request, with Unix line ends. Raises ApiError for an invalid request."""
    if request.recps:
        raise ApiError("usage", N_("An article is public; it has no recipients."))
    if not (clean_line(request.title, LINES["title"]) and request.text.strip()):
        raise ApiError("usage", N_("An article needs a title and text."))
    if len(request.title) > LINES["title"] or len(request.summary) > LINES["summary"]:
        message = N_(
            "The title can have {title} characters, and the summary {summary}.",
            title=LINES["title"],
            summary=LINES["summary"],
        )
        raise ApiError("usage", message)
    return _encode_within_limit(request.text.replace("\r\n", "\n")).decode()


def _encode_within_limit(text: str) -> bytes:
    """Return a text as UTF-8, with "?" for a lone surrogate. Raises ApiError if it is too long."""
    data = text.encode("utf-8", "replace")
    if len(data) > TEXT_BYTES_MAX:
        most = TEXT_BYTES_MAX
        message = N_("The text has {size} bytes; the limit is {most}.", size=len(data), most=most)
        raise ApiError("limit", message, N_("Shorten it, or publish it in several parts."))
    return data


async def _get_article(peer: Peer, request: api.GetArticle) -> api.ArticleText:
    article = await find_article(peer, request.id)
    return api.ArticleText(article, *await read_text(peer, article, asks=True))


async def _stream_articles(peer: Peer, _request: api.ListArticles) -> AsyncIterator[api.Article]:
    await peer.folded()
    before: int | None = 0
    while before is not None:
        articles, before = await asyncio.to_thread(list_articles, peer, before)
        for article in articles:
            yield article


METHODS = method_table(publish_article, _get_article, _stream_articles)
