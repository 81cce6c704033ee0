"""Atom (RFC 4287) for a person, a channel or a thread, and the page that gives its address.

Readers store what they fetch, so a post is withheld until its signature is checked. For a post with
a content warning, only the warning is sent, since readers cannot collapse a text.
"""

import asyncio
import re
from collections.abc import Iterable
from html import escape
from uuid import NAMESPACE_URL, uuid5

import msgspec

from lichen.feed.message import BlobId, FeedId, MsgId
from lichen.feed.uris import to_uri
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, OwnVisit, Sent, Shown, Visit
from lichen.people.faces import faces
from lichen.people.network import network_of
from lichen.sdk.entries import Entry, read_entry, title_of
from lichen.sdk.forms import feed_at, message_at
from lichen.store.log import Stored
from lichen.store.log.reader import Revised
from lichen.text.lines import clean_line
from lichen.text.references import channel_meant
from lichen.web.rendering import short_id
from lichen.web.text.markdown import PATHS, plain, render
from lichen.words import N_

ENTRIES_MAX = 50
"""Posts in a feed: usually more than arrive between two polls."""
TITLE_CHARACTERS_MAX = 200
"""More than a reader shows in its list."""

_NOT_XML = re.compile("[\0-\x08\x0b\x0c\x0e-\x1f\ud800-\udfff\ufffe\uffff]")


class _Subject(msgspec.Struct, frozen=True):
    """What a feed is about: the path of its page, its title, its posts."""

    path: str
    title: str
    posts: list[Stored]


class _ReaderLinks(msgspec.Struct, frozen=True):
    """Absolute addresses for the text of one author."""

    visit: Visit
    is_kept: bool

    def feed(self, feed: FeedId, /) -> str:
        return self.visit.origin + PATHS.feed(feed)

    def message(self, key: MsgId, /) -> str:
        return self.visit.origin + PATHS.message(key)

    def channel(self, name: str, /) -> str:
        return self.visit.origin + PATHS.channel(name)

    def blob(self, blob: BlobId, unbox: str = "", /) -> str:
        # Opening a missing file requests it from peers, which a stranger must not trigger.
        if unbox or not (self.is_kept or self.visit.peer.blobs.size(blob) is not None):
            return self.visit.origin + PATHS.blob(blob, unbox)
        return self.visit.feed_url(f"/atom{PATHS.blob(blob)}")


async def show_subscription(visit: OwnVisit) -> Answer:
    """Show the address for a feed reader."""
    subject = await _find_subject(visit)
    address = visit.feed_url(f"/atom{subject.path}")
    data = {"title": subject.title, "back": subject.path, "address": address, "most": ENTRIES_MAX}
    return Shown("web/subscribe.html", data)


async def send_atom(visit: OwnVisit) -> Answer:
    """Send the newest posts."""
    subject = await _find_subject(visit)
    kept = set(filter(visit.peer.is_kept, {stored.author for stored in subject.posts}))
    body = await asyncio.to_thread(_encode_feed, visit, subject, kept)
    return Sent(body, "application/atom+xml; charset=utf-8")


async def _find_subject(visit: OwnVisit) -> _Subject:
    await visit.peer.folded()
    return await asyncio.to_thread(_read_subject, visit)


def _read_subject(visit: OwnVisit) -> _Subject:
    peer = visit.peer
    network = network_of(peer, peer.id)
    if "feed" in visit.path:
        feed = feed_at(visit)
        posts = _newest(visit, feed)
        return _Subject(PATHS.feed(feed), _names(visit, [feed])[feed], posts)
    if "message" in visit.path:
        key = message_at(visit)
        root = peer.log.get(key)
        title = title_of(read_entry(root)) if root and root.author not in network.hidden else ""
        posts = _newest(visit, key)
        return _Subject(PATHS.message(key), title or short_id(key), posts)
    name = channel_meant(visit.path["channel"])
    if name is None:
        raise ApiError("not-found", N_("This address is incomplete or mistyped."))
    posts = _newest(visit, f"#{name}")
    return _Subject(PATHS.channel(name), f"#{name}", posts)


def _newest(visit: OwnVisit, subject: str) -> list[Stored]:
    return [
        stored
        for app in visit.service.apps
        if app.newest_posts is not None
        for stored in app.newest_posts(visit.service.peer_for(app.name), subject, ENTRIES_MAX)
    ]


def _last_change(entry: Entry) -> Entry:
    return read_entry(entry.stored.by) if isinstance(entry.stored, Revised) else entry


def _names(visit: Visit, feeds: Iterable[FeedId]) -> dict[FeedId, str]:
    found = faces(visit.peer, visit.peer.id, set(feeds), is_public=True)
    return {feed: face.name or short_id(feed) for feed, face in found.items()}


def _encode_feed(visit: Visit, subject: _Subject, kept: set[FeedId]) -> bytes:
    entries = [read_entry(each) for each in subject.posts if visit.peer.log.is_checked(each)]
    entries.sort(key=lambda entry: entry.shown_ms, reverse=True)
    names = _names(visit, (entry.author for entry in entries))
    updated_ms = max((_last_change(entry).received_ms for entry in entries), default=0)
    lines = [
        '<?xml version="1.0" encoding="utf-8"?>',
        '<feed xmlns="http://www.w3.org/2005/Atom">',
        f"<id>{uuid5(NAMESPACE_URL, visit.peer.id + subject.path).urn}</id>",
        f"<title>{_line(subject.title)}</title>",
        f"<updated>{visit.words.iso(updated_ms / 1000)}</updated>",
        f'<link href="{visit.origin}{subject.path}"/>',
        f'<link rel="self" href="{visit.feed_url(f"/atom{subject.path}")}"/>',
        "<generator>Lichen</generator>",
        *(
            _encode_entry(entry, names[entry.author], _ReaderLinks(visit, entry.feed in kept))
            for entry in entries
        ),
        "</feed>\n",
    ]
    return _NOT_XML.sub("\ufffd", "\n".join(lines)).encode()


def _encode_entry(entry: Entry, author: str, links: _ReaderLinks) -> str:
    words = links.visit.words
    warning = entry.content.get("contentWarning")
    if entry.change == "deleted":  # if omitted, readers would keep the old text
        content = plain(words.gettext("Deleted by its author."))
    elif isinstance(warning, str) and warning:
        hint = words.gettext("This post has a content warning. Open it in Lichen to read it.")
        content = plain(warning) + plain(hint)
    else:
        content = render(entry.text, links)
    time = words.iso(entry.shown_ms / 1000)
    updated = words.iso(max(entry.shown_ms, _last_change(entry).shown_ms) / 1000)
    category = f'<category term="{_line(entry.channel)}"/>' if entry.channel else ""
    return (
        f"<entry><id>{to_uri(entry.key)}</id><title>{_line(title_of(entry) or author)}</title>"
        f"<author><name>{_line(author)}</name><uri>{links.feed(entry.author)}</uri></author>"
        f"<published>{time}</published><updated>{updated}</updated>"
        f'<link href="{links.message(entry.key)}"/>{category}'
        f'<content type="html">{escape(content, quote=False)}</content></entry>'
    )


def _line(text: str) -> str:
    return escape(clean_line(text, TITLE_CHARACTERS_MAX))
