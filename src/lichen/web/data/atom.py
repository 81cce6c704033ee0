"""Atom (RFC 4287) for a person, a channel or a thread, and the page that gives its address.

``program/web_app.py`` routes ``/atom/PAGE`` and ``/subscribe/PAGE`` here, where ``PAGE`` is the
path of the *subject*: that person, channel or thread. A news reader has no session. Instead,
``visit.feed_url`` adds a token to an address, which opens that one path. So an Atom feed has only
public data. A ``FeedId`` is unrelated to Atom, and names a person.

Readers store what they fetch, so a post is withheld until its signature is checked, which the peer
may do in the background after receiving it. For a post with a content warning, only the warning is
sent, since readers cannot collapse a text.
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
from lichen.people.namesakes import short_id
from lichen.people.network import network_of
from lichen.sdk.entries import Entry, read_entry, title_of
from lichen.sdk.forms import feed_at, message_at
from lichen.store.log import Stored
from lichen.store.log.reader import Revised
from lichen.text.lines import clean_line
from lichen.text.references import channel_meant
from lichen.web.text.markdown import PATHS, plain, render
from lichen.words import N_

ENTRIES_MAX = 50
"""The posts that each app is asked for: usually more than arrive between two polls."""
TITLE_CHARACTERS_MAX = 200
"""The longest title, name or channel: more than a reader shows in its list."""

_NOT_XML = re.compile("[\0-\x08\x0b\x0c\x0e-\x1f\ud800-\udfff\ufffe\uffff]")
"""The characters that XML forbids. One of them in a post would make the whole feed invalid."""


class _Subject(msgspec.Struct, frozen=True):
    """What an Atom feed is about: the path of its page, its title, and its newest posts."""

    path: str
    title: str
    posts: list[Stored]


class _ReaderLinks(msgspec.Struct, frozen=True):
    """Gives the renderer absolute addresses for the links in the text of one author."""

    visit: Visit
    is_kept: bool
    """This peer replicates the author's feed, so their missing files may be requested."""

    def feed(self, feed: FeedId, /) -> str:
        return self.visit.origin + PATHS.feed(feed)

    def message(self, key: MsgId, /) -> str:
        return self.visit.origin + PATHS.message(key)

    def channel(self, name: str, /) -> str:
        return self.visit.origin + PATHS.channel(name)

    def blob(self, blob: BlobId, unbox: str = "", /) -> str:
        """Return a file's address, with a token if the reader may load it without a session."""
        # The address with a token ignores ``unbox``, the key of an encrypted file. And opening a
        # missing file requests it from peers, which a stranger's post must not trigger.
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
    """Send the Atom feed with the subject's newest posts."""
    subject = await _find_subject(visit)
    replicated_authors = set(
        filter(visit.peer.replicates, {stored.author for stored in subject.posts})
    )
    body = await asyncio.to_thread(_encode_feed, visit, subject, replicated_authors)
    return Sent(body, "application/atom+xml; charset=utf-8")


async def _find_subject(visit: OwnVisit) -> _Subject:
    """Wait briefly until the indexes have the newest messages, and read the subject."""
    await visit.peer.folded()
    return await asyncio.to_thread(_read_subject, visit)


def _read_subject(visit: OwnVisit) -> _Subject:
    """Return the subject that the request's path names. Raises ApiError. Blocks."""
    peer = visit.peer
    network = network_of(peer, peer.id)
    if "feed" in visit.path:
        feed = feed_at(visit)
        posts = _newest_posts(visit, feed)
        return _Subject(PATHS.feed(feed), _public_names(visit, [feed])[feed], posts)
    if "message" in visit.path:
        key = message_at(visit)
        root = peer.log.get(key)
        # The words of a blocked or muted author do not become the title.
        title = title_of(read_entry(root)) if root and root.author not in network.hidden else ""
        posts = _newest_posts(visit, key)
        return _Subject(PATHS.message(key), title or short_id(key), posts)
    name = channel_meant(visit.path["channel"])
    if name is None:
        raise ApiError("not-found", N_("This address is incomplete or mistyped."))
    posts = _newest_posts(visit, f"#{name}")
    return _Subject(PATHS.channel(name), f"#{name}", posts)


def _newest_posts(visit: OwnVisit, subject: str) -> list[Stored]:
    """Return the posts that the apps have for a feed id, a message id or a ``#channel``."""
    return [
        stored
        for app in visit.service.apps
        if app.newest_posts is not None
        for stored in app.newest_posts(visit.service.peer_for(app.name), subject, ENTRIES_MAX)
    ]


def _last_change(entry: Entry) -> Entry:
    """Return the message that last edited or deleted a post, or else the post itself."""
    return read_entry(entry.stored.by) if isinstance(entry.stored, Revised) else entry


def _public_names(visit: Visit, feeds: Iterable[FeedId]) -> dict[FeedId, str]:
    """Return each person's name, or a short id. Names that the owner gave in private are unused."""
    public_faces = faces(visit.peer, visit.peer.id, set(feeds), is_public=True)
    return {feed: face.name or short_id(feed) for feed, face in public_faces.items()}


def _encode_feed(visit: Visit, subject: _Subject, replicated_authors: set[FeedId]) -> bytes:
    entries = [read_entry(stored) for stored in subject.posts if visit.peer.log.is_checked(stored)]
    entries.sort(key=lambda entry: entry.shown_ms, reverse=True)
    names = _public_names(visit, (entry.author for entry in entries))
    # By the time of receipt, so that an old post that arrives late also counts as an update.
    updated_ms = max((_last_change(entry).received_ms for entry in entries), default=0)
    lines = [
        '<?xml version="1.0" encoding="utf-8"?>',
        '<feed xmlns="http://www.w3.org/2005/Atom">',
        f"<id>{uuid5(NAMESPACE_URL, visit.peer.id + subject.path).urn}</id>",
        f"<title>{_escaped_line(subject.title)}</title>",
        f"<updated>{visit.words.iso(updated_ms / 1000)}</updated>",
        f'<link href="{visit.origin}{subject.path}"/>',
        f'<link rel="self" href="{visit.feed_url(f"/atom{subject.path}")}"/>',
        "<generator>Lichen</generator>",
        *(
            _encode_entry(
                # ``entry.author`` is another name for ``entry.feed``.
                entry,
                names[entry.author],
                _ReaderLinks(visit, entry.feed in replicated_authors),
            )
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
    published = words.iso(entry.shown_ms / 1000)
    updated = words.iso(max(entry.shown_ms, _last_change(entry).shown_ms) / 1000)
    category = f'<category term="{_escaped_line(entry.channel)}"/>' if entry.channel else ""
    return (
        f"<entry><id>{to_uri(entry.key)}</id>"
        f"<title>{_escaped_line(title_of(entry) or author)}</title>"
        f"<author><name>{_escaped_line(author)}</name><uri>{links.feed(entry.author)}</uri></author>"
        f"<published>{published}</published><updated>{updated}</updated>"
        f'<link href="{links.message(entry.key)}"/>{category}'
        f'<content type="html">{escape(content, quote=False)}</content></entry>'
    )


def _escaped_line(text: str) -> str:
    """Return an untrusted text as one short line, escaped for XML."""
    return escape(clean_line(text, TITLE_CHARACTERS_MAX))
