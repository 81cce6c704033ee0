"""Streamed downloads: the owner's feed as a ZIP file, and the log as JSON lines.

``program/pages/data.py`` offers both. The *log* has all stored messages, also those of other
people. The ZIP file has only the owner's, and can be read without Lichen:

    index.html          the profile, posts and articles
    messages.json       every message of the feed
    posts/*.md          each post and article as Markdown
    files/              the *blobs*: the pictures and other files that the messages link
    missing-files.txt   the linked blobs that could not be read, if there are any

No private message is decrypted. An encrypted blob is decrypted if a public text links it together
with its key, which is called ``unbox``. Posts have their current text, and deleted ones are left
out. The JSON has the messages as they were signed, so that it can be verified.

Memory holds one batch of messages or one blob, and the names in the ZIP file.
"""

import io
import json
import re
import zipfile
import zlib
from collections.abc import Iterable, Iterator
from contextlib import suppress
from html import escape

from msgspec.structs import replace

from lichen.feed.media_types import FIRST_BYTES, media_type
from lichen.feed.message import BlobId, FeedId, MsgId
from lichen.feed.refs import blob_key_bytes, is_blob_id
from lichen.feed.texts import TextError, decode_text
from lichen.feed.uris import to_uri
from lichen.node.attachments.files import open_file
from lichen.node.interface.page import OwnVisit
from lichen.node.net.runs import encode_key_value
from lichen.people.names import own_fields_for
from lichen.sdk.entries import Entry, read_entry
from lichen.store.blobs import Blobs
from lichen.store.errors import BlobMissing
from lichen.store.log import Log, Stored
from lichen.text.pieces import readable_pieces
from lichen.text.references import parse_target
from lichen.web.text.markdown import render
from lichen.words import moment_at

RUN_MESSAGES = 200
"""Messages read at once: a few megabytes at most."""
PIECE_BYTES_MIN = 1 << 16
"""The least that is sent at once, since each piece costs two thread switches."""
GZIP = 16 + zlib.MAX_WBITS
"""The ``wbits`` with which zlib writes the gzip format."""
ENDINGS = {
    "application/octet-stream": "bin",
    "audio/3gpp": "3gp",
    "audio/mp4": "m4a",
    "audio/mpeg": "mp3",
    "audio/ogg": "oga",
    "audio/x-caf": "caf",
    "image/jpeg": "jpg",
    "video/ogg": "ogv",
    "video/quicktime": "mov",
}
"""The file endings that differ from the subtype of their media type.

``mimetypes`` is not used, because it has other answers on each computer.
"""
STYLE = """:root { color-scheme: light dark; font: 1.1rem/1.5 system-ui, sans-serif; }
body { max-width: 42rem; margin: auto; padding: 1rem; overflow-wrap: anywhere; }
article { border-top: 1px solid gray; padding-block: 0.5rem; }
h2 { font-size: 0.9rem; }
img { max-width: 100%; }
pre, table { display: block; overflow: auto; }
summary { cursor: pointer; list-style: none; }
summary::-webkit-details-marker { display: none; }
summary::after { content: ""; display: inline-block; padding: 0.2rem; margin-inline: 0.55rem;
  border: solid; border-width: 0 1.5px 1.5px 0; transform: translateY(-35%) rotate(45deg); }
[open] > summary::after { transform: rotate(225deg); }
"""

_BLOB = re.compile(r"&[A-Za-z0-9+/]{43}=\.sha256(?!\?unbox)")
"""A blob id in a message's JSON, unless a key for decrypting it follows."""
_DESTINATION = re.compile(r"(\]\(\s*<?|\]:[ \t]*<?)((?:[&@%]|ssb:)[^\s)>]+)")
"""The opening of a Markdown link's destination, and the SSB reference that follows it.

It matches inline links and reference definitions.
"""
_MEDIA = re.compile(r'<img src="([^"]+)" alt="([^"]*)"[^>]*>')
"""An embedded file in rendered HTML, with its path and its description."""


def log_pieces(log: Log) -> Iterator[bytes]:
    """Yield the log as gzipped JSON lines, as ``lichen export FILE.gz`` writes it."""
    packer = zlib.compressobj(wbits=GZIP)
    after_no = 0
    # Fixed now, so that the download ends even while messages keep arriving.
    last_no = log.last_no
    while after_no < last_no and (run := log.since(after_no, RUN_MESSAGES)):
        yield packer.compress(b"".join(encode_key_value(stored.signed) + b"\n" for stored in run))
        after_no = run[-1].received_no
    yield packer.flush()


def feed_pieces(visit: OwnVisit) -> Iterator[bytes]:
    """Yield the owner's feed as a ZIP file: HTML, Markdown, JSON and the linked files."""
    unsent = _Buffer()
    with zipfile.ZipFile(unsent, "w") as archive:
        for name, parts in _Archive(visit).members():
            # The ZIP format has no dates before 1980.
            modified = max(moment_at(visit.now).timetuple()[:6], (1980, 1, 1, 0, 0, 0))
            info = zipfile.ZipInfo(name, modified)
            info.compress_type = zipfile.ZIP_DEFLATED
            with archive.open(info, "w") as member:
                for part in parts:
                    member.write(part if isinstance(part, bytes) else part.encode())
                    if len(unsent.data) >= PIECE_BYTES_MIN:
                        yield bytes(unsent.data)
                        unsent.data.clear()
    yield bytes(unsent.data)


def _is_shown(entry: Entry) -> bool:
    """Return whether a message is a post or an article ("blog") that is not deleted."""
    return entry.type in {"post", "blog"} and entry.change != "deleted"


class _Buffer(io.RawIOBase):
    """The file that ``zipfile`` writes to. It holds the bytes that are not yet sent."""

    def __init__(self) -> None:
        self.data = bytearray()

    def write(self, data: bytes) -> int:  # type: ignore[override]
        self.data += data
        return len(data)


class _Links:
    """Gives the renderer the targets of links in the archive, and records the blobs to include.

    People and messages get ``ssb:`` addresses. The Markdown files keep these. In HTML, the
    sanitiser allows no such address, and so leaves only the link's label.
    """

    def __init__(self, blobs: Blobs) -> None:
        self._blobs = blobs
        self.files: dict[tuple[BlobId, str], str] = {}
        """The path in the archive for each blob and its key, which is "" if it is not encrypted."""
        self.pictures: set[str] = set()
        """The paths of the files that are images."""

    def feed(self, feed: FeedId, /) -> str:
        return to_uri(feed)

    def message(self, key: MsgId, /) -> str:
        return to_uri(key)

    def channel(self, name: str, /) -> str:
        return "ssb:"  # a channel has no address outside Lichen

    def blob(self, blob: BlobId, unbox: str = "", /) -> str:
        """Return a blob's path in the archive, and record that the blob is to be included."""
        if (blob, unbox) not in self.files:
            # The first bytes tell the type, but an encrypted blob has to be decrypted first.
            data = self.read(blob, unbox) if unbox else self._blobs.beginning(blob, FIRST_BYTES)
            file_type = media_type(data or b"")
            ending = ENDINGS.get(file_type) or file_type.partition("/")[2]
            path = f"files/{len(self.files) + 1}-{blob_key_bytes(blob)[:8].hex()}.{ending}"
            self.files[blob, unbox] = path
            if file_type.startswith("image/"):
                self.pictures.add(path)
        return self.files[blob, unbox]

    def read(self, blob: BlobId, unbox: str) -> bytes | None:
        """Return a blob's bytes, decrypted if there is a key; None if they are not available."""
        with suppress(BlobMissing):
            data = self._blobs.read(blob)
            return open_file(data, blob, unbox) if unbox else data
        return None


class _Archive:
    """The owner's feed up to its last message at the start of the download."""

    def __init__(self, visit: OwnVisit) -> None:
        self._peer = visit.peer
        self._words = visit.words
        self._last_sequence = self._peer.log.received(self._peer.id)
        self._links = _Links(visit.service.store.blobs)

    def members(self) -> Iterator[tuple[str, Iterable[str | bytes]]]:
        """Yield the path and the pieces of each file.

        The caller must use up each file's pieces before it asks for the next file. Producing the
        texts records the linked blobs, which is why those come last.
        """
        yield "index.html", self._html()
        yield "messages.json", self._json()
        for post in self._posts():
            day = self._words.iso(post.shown_ms / 1000)[:10]
            yield f"posts/{day}-{post.sequence}.md", [self._markdown(post)]
        missing = []
        for (blob, unbox), name in self._links.files.items():
            if (data := self._links.read(blob, unbox)) is None:
                missing.append(f"{name} {blob}\n")
            else:
                yield name, [data]
        if missing:
            yield "missing-files.txt", missing

    def _messages(self) -> Iterator[Stored]:
        for sequence in range(1, self._last_sequence + 1):
            if stored := self._peer.log.at(self._peer.id, sequence):
                yield stored

    def _posts(self) -> Iterator[Entry]:
        """Yield the posts and articles that are not deleted, oldest first."""
        for entry in filter(_is_shown, map(read_entry, self._messages())):
            yield self._article_as_post(entry) if entry.type == "blog" else entry

    def _article_as_post(self, article: Entry) -> Entry:
        """Return an article as a post: its title, then its text or else its summary."""
        # The field "blog" names the blob that has the article's text.
        title, text, blob = map(article.content.get, ("title", "summary", "blog"))
        if is_blob_id(blob) and (data := self._links.read(blob, "")):
            with suppress(TextError):
                text = decode_text(data)
        head = f"# {title}\n\n" if title else ""
        return replace(article, text=f"{head}{text or ''}")

    def _json(self) -> Iterator[bytes]:
        yield b"["
        for index, stored in enumerate(self._messages()):
            # Include the files of other types too: earlier portraits, articles, gatherings.
            for blob in filter(is_blob_id, _BLOB.findall(stored.data.decode())):
                self._links.blob(blob)
            yield (b",\n" if index else b"\n") + encode_key_value(stored.signed)
        yield b"\n]\n"

    def _html(self) -> Iterator[str]:
        own_id = self._peer.id
        words = self._words
        profile = own_fields_for(self._peer, own_id, own_id)
        name = escape(profile.get("name") or own_id)
        yield (
            f'<!doctype html>\n<html lang="{words.tag}" dir="{words.direction}">'
            '<meta charset="utf-8"><meta name="viewport" content="width=device-width">'
            f"<title>{name}</title><style>{STYLE}</style>\n<header>"
        )
        if is_blob_id(image := profile.get("image")):
            yield f'<img src="{self._links.blob(image)}" alt="" width="96">'
        yield f'<h1 dir="auto">{name}</h1><p>{own_id}</p>'
        yield f"{self._text_html(profile.get('description') or '')}</header><main>\n"
        yield from map(self._post_html, self._posts())
        yield "</main></html>\n"

    def _post_html(self, post: Entry) -> str:
        """Return a post as HTML, under a heading with its date, channel and thread."""
        heading_parts = [escape(self._words.moment(post.shown_ms / 1000))]
        if post.change:
            heading_parts.append(escape(self._words.gettext("edited")))
        if post.channel:
            heading_parts.append(f"<bdi>#{escape(post.channel)}</bdi>")
        if post.place.root:
            root = self._peer.log.get(post.place.root)
            is_in_archive = root and root.author == post.author and _is_shown(read_entry(root))
            href = f"#post-{root.sequence}" if root and is_in_archive else to_uri(post.place.root)
            heading_parts.append(
                f'<a href="{href}">{escape(self._words.gettext("Reply in a thread"))}</a>'
            )
        text = self._text_html(post.text)
        warning = post.content.get("contentWarning")
        if isinstance(warning, str) and warning:
            text = f"<details><summary>{escape(warning)}</summary>{text}</details>"
        heading = " · ".join(heading_parts)
        return f'<article id="post-{post.sequence}"><h2>{heading}</h2>{text}</article>\n'

    def _text_html(self, text: str) -> str:
        """Render a Markdown text. Embedded files other than images become links."""

        def image_or_link(embedded: re.Match[str]) -> str:
            path, description = embedded.groups()
            if path in self._links.pictures:
                return embedded[0]
            # The description moves from an attribute, where "<" is harmless, into the text.
            return f'<a href="{path}">{description.replace("<", "&lt;") or path}</a>'

        html = "".join(render(piece, self._links) for piece in readable_pieces(text))
        return f'<div dir="auto">{_MEDIA.sub(image_or_link, html)}</div>'

    def _markdown(self, post: Entry) -> str:
        """Return a post as Markdown with front matter, and with links that work outside Lichen."""

        def redirect(link: re.Match[str]) -> str:
            opening, reference = link.groups()
            target = parse_target(reference)
            if target is None:
                return link[0]
            to_root = "../" if target.kind == "blob" else ""  # the post is in posts/
            return f"{opening}{to_root}{target.path(self._links)}"

        facts = {
            "id": post.key,
            "date": self._words.iso(post.shown_ms / 1000),
            "channel": post.channel,
            "root": post.place.root,
            "content_warning": post.content.get("contentWarning"),
        }
        front_matter = "".join(
            f"{name}: {json.dumps(value, ensure_ascii=False)}\n"
            for name, value in facts.items()
            if value
        )
        return f"---\n{front_matter}---\n\n{_DESTINATION.sub(redirect, post.text)}\n"
