"""Streamed downloads: the owner's feed as a ZIP file, and the log as JSON lines.

Memory holds one batch of messages or one blob, and the names in the ZIP file. Nothing private is
decrypted. Posts have their current text; the JSON has the signed messages, so that it can be
verified.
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
"""The endings that differ from the subtype. ``mimetypes`` has other answers on each computer."""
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
_DESTINATION = re.compile(r"(\]\(\s*<?|\]:[ \t]*<?)((?:[&@%]|ssb:)[^\s)>]+)")
"""The destination of a Markdown link, inline or in a reference definition."""
_MEDIA = re.compile(r'<img src="([^"]+)" alt="([^"]*)"[^>]*>')


def log_pieces(log: Log) -> Iterator[bytes]:
    """Yield the log as ``lichen export FILE.gz`` writes it."""
    packer = zlib.compressobj(wbits=GZIP)
    after = 0
    end = log.last_no
    while after < end and (run := log.since(after, RUN_MESSAGES)):
        yield packer.compress(b"".join(encode_key_value(stored.signed) + b"\n" for stored in run))
        after = run[-1].received_no
    yield packer.flush()


def feed_pieces(visit: OwnVisit) -> Iterator[bytes]:
    """Yield the owner's feed as a ZIP file: HTML, Markdown, JSON and the linked files."""
    written = _Written()
    with zipfile.ZipFile(written, "w") as archive:
        for name, parts in _Archive(visit).members():
            info = zipfile.ZipInfo(
                name, max(moment_at(visit.now).timetuple()[:6], (1980, 1, 1, 0, 0, 0))
            )
            info.compress_type = zipfile.ZIP_DEFLATED
            with archive.open(info, "w") as member:
                for part in parts:
                    member.write(part if isinstance(part, bytes) else part.encode())
                    if len(written.data) >= PIECE_BYTES_MIN:
                        yield bytes(written.data)
                        written.data.clear()
    yield bytes(written.data)


def _is_shown(entry: Entry) -> bool:
    return entry.type in {"post", "blog"} and entry.change != "deleted"


class _Written(io.RawIOBase):
    """Buffers bytes that are written but not yet sent."""

    def __init__(self) -> None:
        self.data = bytearray()

    def write(self, data: bytes) -> int:  # type: ignore[override]
        self.data += data
        return len(data)


class _Links:
    """Maps links to paths in the archive, and records the files to include."""

    def __init__(self, blobs: Blobs) -> None:
        self._blobs = blobs
        self.files: dict[tuple[BlobId, str], str] = {}
        self.pictures: set[str] = set()

    def feed(self, feed: FeedId, /) -> str:
        return to_uri(feed)

    def message(self, key: MsgId, /) -> str:
        return to_uri(key)

    def channel(self, name: str, /) -> str:
        return "ssb:"  # like the two above, the sanitiser reduces this to text

    def blob(self, blob: BlobId, unbox: str = "", /) -> str:
        if (blob, unbox) not in self.files:
            data = self.read(blob, unbox) if unbox else self._blobs.beginning(blob, FIRST_BYTES)
            kind = media_type(data or b"")
            ending = ENDINGS.get(kind) or kind.partition("/")[2]
            name = f"files/{len(self.files) + 1}-{blob_key_bytes(blob)[:8].hex()}.{ending}"
            self.files[blob, unbox] = name
            if kind.startswith("image/"):
                self.pictures.add(name)
        return self.files[blob, unbox]

    def read(self, blob: BlobId, unbox: str) -> bytes | None:
        with suppress(BlobMissing):
            data = self._blobs.read(blob)
            return open_file(data, blob, unbox) if unbox else data
        return None


class _Archive:
    """The owner's feed up to its last message at the start of the download."""

    def __init__(self, visit: OwnVisit) -> None:
        self._peer = visit.peer
        self._words = visit.words
        self._last = self._peer.log.received(self._peer.id)
        self._links = _Links(visit.service.store.blobs)

    def members(self) -> Iterator[tuple[str, Iterable[str | bytes]]]:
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
        for sequence in range(1, self._last + 1):
            if stored := self._peer.log.at(self._peer.id, sequence):
                yield stored

    def _posts(self) -> Iterator[Entry]:
        for entry in filter(_is_shown, map(read_entry, self._messages())):
            yield self._with_text(entry) if entry.type == "blog" else entry

    def _with_text(self, article: Entry) -> Entry:
        """Return an article as a post: its title, then its text or else its summary."""
        title, text, blob = map(article.content.get, ("title", "summary", "blog"))
        if is_blob_id(blob) and (data := self._links.read(blob, "")):
            with suppress(TextError):
                text = decode_text(data)
        head = f"# {title}\n\n" if title else ""
        return replace(article, text=f"{head}{text or ''}")

    def _json(self) -> Iterator[bytes]:
        yield b"["
        for number, stored in enumerate(self._messages()):
            # Include the files of other types too: earlier portraits, articles, gatherings.
            for blob in filter(is_blob_id, _BLOB.findall(stored.data.decode())):
                self._links.blob(blob)
            yield (b",\n" if number else b"\n") + encode_key_value(stored.signed)
        yield b"\n]\n"

    def _html(self) -> Iterator[str]:
        own = self._peer.id
        words = self._words
        profile = own_fields_for(self._peer, own, own)
        name = escape(profile.get("name") or own)
        yield (
            f'<!doctype html>\n<html lang="{words.tag}" dir="{words.direction}">'
            '<meta charset="utf-8"><meta name="viewport" content="width=device-width">'
            f"<title>{name}</title><style>{STYLE}</style>\n<header>"
        )
        if is_blob_id(image := profile.get("image")):
            yield f'<img src="{self._links.blob(image)}" alt="" width="96">'
        yield f'<h1 dir="auto">{name}</h1><p>{own}</p>'
        yield f"{self._text(profile.get('description') or '')}</header><main>\n"
        yield from map(self._article, self._posts())
        yield "</main></html>\n"

    def _article(self, post: Entry) -> str:
        head = [escape(self._words.moment(post.shown_ms / 1000))]
        if post.change:
            head.append(escape(self._words.gettext("edited")))
        if post.channel:
            head.append(f"<bdi>#{escape(post.channel)}</bdi>")
        if post.place.root:
            root = self._peer.log.get(post.place.root)
            is_here = root and root.author == post.author and _is_shown(read_entry(root))
            to = f"#post-{root.sequence}" if root and is_here else to_uri(post.place.root)
            head.append(f'<a href="{to}">{escape(self._words.gettext("Reply in a thread"))}</a>')
        text = self._text(post.text)
        warning = post.content.get("contentWarning")
        if isinstance(warning, str) and warning:
            text = f"<details><summary>{escape(warning)}</summary>{text}</details>"
        return f'<article id="post-{post.sequence}"><h2>{" · ".join(head)}</h2>{text}</article>\n'

    def _text(self, text: str) -> str:
        def show(found: re.Match[str]) -> str:
            if found[1] in self._links.pictures:
                return found[0]
            return f'<a href="{found[1]}">{found[2].replace("<", "&lt;") or found[1]}</a>'

        html = "".join(render(piece, self._links) for piece in readable_pieces(text))
        return f'<div dir="auto">{_MEDIA.sub(show, html)}</div>'

    def _markdown(self, post: Entry) -> str:
        def lead(found: re.Match[str]) -> str:
            target = parse_target(found[2])
            if target is None:
                return found[0]
            return found[1] + ("../" if target.kind == "blob" else "") + target.path(self._links)

        facts = {
            "id": post.key,
            "date": self._words.iso(post.shown_ms / 1000),
            "channel": post.channel,
            "root": post.place.root,
            "content_warning": post.content.get("contentWarning"),
        }
        head = "".join(
            f"{name}: {json.dumps(value, ensure_ascii=False)}\n"
            for name, value in facts.items()
            if value
        )
        return f"---\n{head}---\n\n{_DESTINATION.sub(lead, post.text)}\n"
