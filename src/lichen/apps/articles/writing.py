"""Publishing an article: first its blob, durably, then its message."""

import hashlib

from lichen.apps.articles.content import LINES, TEXT_BYTES_MAX, TYPE, line_of
from lichen.feed.canonical import JsonValue, encode_compact
from lichen.feed.formats.classic import draft_units
from lichen.feed.formats.classic_rules import TEXT_UNITS_MAX
from lichen.feed.refs import blob_id_from_bytes, is_blob_id
from lichen.node.errors import ApiError
from lichen.node.net.blobs import ADDED, SENT
from lichen.node.peer import Peer
from lichen.sdk.entries import published, read_entry
from lichen.sdk.mentions import LinkedText, Options, link_text
from lichen.store.views.queries import Page
from lichen.text.beginning import first_words
from lichen.words import N_

MENTIONS_MAX = 100
"""Mentions that are tried in the message; fewer fit. The others stay links in the text."""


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


def _offer_files(peer: Peer, linked: LinkedText) -> None:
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
