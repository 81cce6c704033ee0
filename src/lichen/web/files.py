"""Files in a rendered text: a picture, a player, a download or a placeholder.

A text is rendered once and cached, but its files may arrive later. So they are looked up each time
it is shown, and ``static/live.js`` replaces a placeholder when its file arrives. Only messages of
replicated feeds cause requests to peers, and each for at most a few files, however many it links.
A private message that is listed under Requests causes none.
"""

import asyncio
import html
import re
from collections import OrderedDict
from collections.abc import Collection
from urllib.parse import parse_qs

from lichen.feed.canonical import JsonValue
from lichen.feed.media_types import RARELY_PLAYED, is_shown
from lichen.feed.message import BlobId, MsgId
from lichen.node.attachments.fields import split_text
from lichen.node.attachments.files import (
    FileInfo,
    file_bytes_max,
    file_info,
    file_links,
    reads_heic,
)
from lichen.node.interface.page import OwnVisit
from lichen.node.interface.paths import blob_of, segment_of
from lichen.node.runtime.service import Service
from lichen.sdk.private_senders import is_request
from lichen.text.file_names import portable_name
from lichen.text.pieces import readable_pieces
from lichen.text.references import parse_target
from lichen.web import limits
from lichen.web.text.markdown import PATHS
from lichen.words import Words


class PageFiles:
    """The peer's files as its pages see them. Thread-safe."""

    split = staticmethod(split_text)

    def __init__(self, service: Service) -> None:
        self._service = service
        self._loop = asyncio.get_running_loop()
        self._known: OrderedDict[tuple[BlobId, str], FileInfo] = OrderedDict()

    @property
    def limit(self) -> int:
        """Return the size limit for files, in MiB."""
        return self._service.settings.blob_limit

    @property
    def reads_heic(self) -> bool:
        """Return whether pictures in the format HEIC are converted, and not refused."""
        return reads_heic()

    @property
    def upload_bytes_max(self) -> int:
        """Return the size of the largest upload, which is a picture before it is scaled."""
        is_hosted = self._service.settings.hosted
        return limits.MEMBER_UPLOAD_BYTES_MAX if is_hosted else limits.UPLOAD_BYTES_MAX

    def file_bytes_max(self, *, is_private: bool) -> int:
        """Return the size of the largest file that is stored as it is."""
        return file_bytes_max(self._service.blobs, is_private=is_private)

    def find(self, blob: BlobId, unbox: str) -> FileInfo | None:
        """Return a file's type and size, or None if it is not stored."""
        blobs = self._service.blobs
        if blobs.size(blob) is None:
            return None
        facts = self._known.get((blob, unbox)) or file_info(blobs, blob, unbox)
        if facts is not None:
            self._known[blob, unbox] = facts
            if len(self._known) > limits.FILES_KNOWN_MAX:
                self._known.popitem(last=False)
        return facts

    def ask(self, key: MsgId | None, blobs: Collection[BlobId]) -> Collection[BlobId]:
        """Request a message's files from peers, and return those requested. A draft has no key."""
        if key is not None:
            peer = self._service.peer_for("")
            stored = self._service.store.log.get(key)
            opened = peer.private.get(key)
            if stored is None or (opened and is_request(peer, opened)):
                return ()
            is_own = opened and stored.author in peer.private.own_ids
            if not is_own and not peer.replicates(stored.author):
                return ()
        asked = list(dict.fromkeys(blobs))[: limits.FILES_ASKED_MAX]
        self._loop.call_soon_threadsafe(self._want, asked)
        return asked

    def _want(self, blobs: Collection[BlobId]) -> None:
        for blob in blobs:
            self._service.blobs.want(blob)


async def watch_files(visit: OwnVisit) -> JsonValue:
    """Return ``{type}`` for each of the files in ``of`` that has arrived."""
    arrived: dict[str, JsonValue] = {}
    for mark in visit.query.get("of", "").split(",")[: limits.FILES_WATCHED_MAX]:
        try:
            facts = await asyncio.to_thread(file_info, visit.service.blobs, *read_mark(mark))
        except ValueError:
            continue
        if facts is not None:
            arrived[mark] = {"type": facts.type} | ({"isTall": True} if facts.is_tall else {})
    return arrived


_FILE = re.compile(
    r'<img src="(?P<picture>/blob/[^"]+)" alt="(?P<alt>[^"]*)" loading="lazy">'
    r'|<a href="(?P<link>/blob/[^"]+)"[^>]*>(?P<label>[^<]*)</a>'
)
"""Matches the sanitiser's output. A link around anything but plain text is left unchanged."""
_FILE_OR_LINK = re.compile(rf"{_FILE.pattern}|<(?P<edge>/?a)[ >]")
_PICTURE = re.compile(r'<img src="/blob/[^"]+" alt="(?!audio:|video:)[^"]*" loading="lazy">')
_PICTURES = re.compile(rf"(?:<p>(?:{_PICTURE.pattern}\s*(?:<br>\s*)?)+</p>\n?)+")
"""Consecutive paragraphs of nothing but pictures."""
_GRID = re.compile(r'<div class="photos">.*?</div>', re.DOTALL)
_TILES_MIN = 5
"""With this many pictures, ``static/app.css`` gives a grid three columns."""
_KINDS = ("audio", "video")


def show_files(
    markup: str, key: MsgId | None, files: PageFiles, words: Words, *, fetches: bool = True
) -> str:
    """Replace the file links in a message's HTML according to their current state.

    Without ``fetches``, a missing file is requested only when the user asks for it.
    """
    if '"/blob/' not in markup:
        return markup
    paths = [found["picture"] or found["link"] for found in _FILE.finditer(markup)]
    lacking = [blob for blob, unbox in map(opened_path, paths) if files.find(blob, unbox) is None]
    asked = files.ask(key, lacking) if lacking and fetches else ()
    is_in_link = False

    def show(found: re.Match[str]) -> str:
        nonlocal is_in_link
        if found["edge"]:
            is_in_link = found["edge"] == "a"
            return found[0]
        path = found["picture"] or found["link"]
        is_picture = found["picture"] is not None
        label = html.unescape(found["alt"] if is_picture else found["label"])
        blob, unbox = opened_path(path)
        facts = files.find(blob, unbox)
        if facts is None:
            return _placeholder(path, label, words, is_embedded=is_picture, is_asked=blob in asked)
        if is_picture and facts.type.startswith("image/"):
            return _picture(path, _without_kind(label), facts, words, is_in_link=is_in_link)
        return (_played if is_picture else _saved)(path, label, facts, words)

    return _GRID.sub(_with_tiles, _FILE_OR_LINK.sub(show, _PICTURES.sub(_grid, markup)))


def _with_tiles(grid: re.Match[str]) -> str:
    """Give a grid of many pictures smaller previews."""
    tiled, count = re.subn(r'(<img src="[^"]+preview=)1"', r'\1tile"', grid[0])
    return tiled if count >= _TILES_MIN else grid[0]


def _grid(found: re.Match[str]) -> str:
    pictures = _PICTURE.findall(found[0])
    return f'<div class="photos">{"".join(pictures)}</div>\n' if pictures[1:] else found[0]


def located_in(text: str, files: PageFiles) -> list[str]:
    """Return a text's links to recordings that contain a location."""
    return [
        link.href
        for piece in readable_pieces(text)
        for link in file_links(piece)
        if (facts := files.find(BlobId(link.target.to), link.target.unbox)) and facts.has_location
    ]


def file_path(link: str) -> str:
    """Return the path of a file that a text links."""
    target = parse_target(link)
    return "" if target is None else target.path(PATHS)


def preview_path(link: str) -> str:
    """Return the path of the preview of a picture that a text links."""
    path = file_path(link)
    return path and as_preview(path)


def as_preview(path: str, *, is_face: bool = False) -> str:
    """Return the path of a picture's preview. With ``is_face``, it is as small as an avatar."""
    return f"{path}{'&' if '?' in path else '?'}preview={'face' if is_face else 1}"


def opened_path(path: str) -> tuple[BlobId, str]:
    """Parse a blob path into the blob id and its decryption key."""
    way, _, query = html.unescape(path).partition("?")
    unbox = parse_qs(query).get("unbox", [""])[0]
    return blob_of(way.rpartition("/")[2]), unbox.replace(" ", "+").removesuffix(".boxs")


def mark_of(blob: BlobId, unbox: str) -> str:
    """Return the identifier of a file in a watch's query."""
    return segment_of(blob) + (f".{unbox.translate(_URL_SAFE)}" if unbox else "")


def read_mark(mark: str) -> tuple[BlobId, str]:
    """Parse the result of ``mark_of`` into the blob id and its key. Raises ValueError."""
    segment, _, unbox = mark.partition(".")
    return blob_of(segment), unbox.translate(_PLAIN)


_URL_SAFE = str.maketrans("+/=", "-_~")
_PLAIN = str.maketrans("-_~", "+/=")


def _picture(path: str, label: str, facts: FileInfo, words: Words, *, is_in_link: bool) -> str:
    """Return a preview. It links to its file, which ``static/viewer.js`` shows large."""
    preview = html.escape(as_preview(html.unescape(path)))
    shown = f'<img src="{preview}" alt="{html.escape(label)}" loading="lazy">'
    if not is_in_link:
        name = "" if label.strip() else f' aria-label="{html.escape(words.gettext("Picture"))}"'
        shown = f'<a class="photo" href="{path}"{name}>{shown}</a>'
    return f'<span class="tall" tabindex="0">{shown}</span>' if facts.is_tall else shown


def _played(path: str, label: str, facts: FileInfo, words: Words) -> str:
    kind = facts.type.partition("/")[0]
    label = _without_kind(label)
    if kind in _KINDS:
        # A private file is never cached, so each visit would download it again.
        preload = "none" if "unbox=" in path else "metadata"
        player = (
            f'<{kind} src="{path}" controls preload="{preload}" aria-label="{html.escape(label)}">'
            f"</{kind}>"
        )
        return player + (_saved(path, label, facts, words) if facts.type in RARELY_PLAYED else "")
    return _saved(path, label, facts, words)


def _saved(path: str, label: str, facts: FileInfo, words: Words) -> str:
    """Return a link to a file that is not shown inline, with its download name."""
    escaped = html.escape(label, quote=False)
    if is_shown(facts.type) and facts.type not in RARELY_PLAYED:
        return f'<a href="{path}">{escaped}</a>'
    size = html.escape(words.size(facts.size))
    name = html.escape(portable_name(label))
    return (
        f'<a class="file" href="{path}" download="{name}">{escaped}</a>'
        f' <span class="hint">{size}</span>'
    )


def _placeholder(path: str, label: str, words: Words, *, is_embedded: bool, is_asked: bool) -> str:
    """Return the placeholder for a missing file, with its description and state."""
    label = _without_kind(label)
    escaped = html.escape(label, quote=False)
    if is_embedded:
        asked = words.gettext("Not here yet. Connected computers are being asked for it.")
        state = asked if is_asked else words.gettext("This file is not here.")
        shown = f"<b>{escaped}</b> <span>{html.escape(state)}</span>"
    else:
        state = words.gettext("not here yet")
        shown = f'{escaped} <span class="hint">({html.escape(state)})</span>'
    if not is_asked:
        action = words.gettext("Get it")
        shown += f' <a href="{path}">{html.escape(action)}</a>'
    kind, embedded = ("pic", " data-embedded") if is_embedded else ("file", "")
    return (
        f'<span class="{kind} waiting" data-each="web.files"'
        f' data-id="{mark_of(*opened_path(path))}" data-src="{path}"'
        f' data-label="{html.escape(label)}"{embedded}>{shown}</span>'
    )


def _without_kind(label: str) -> str:
    """Strip the prefix with which other clients mark audio and video."""
    for kind in _KINDS:
        label = label.removeprefix(f"{kind}:")
    return label
