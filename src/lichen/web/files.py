"""Files in a rendered text: a picture, a player, a download or a placeholder.

A message only links its files (*blobs*), which are fetched from other peers separately. The link of
an encrypted file carries its key, which is called ``unbox``, and is empty for a public file.

A text is rendered once and cached, but its files may arrive later. So ``rendering.py`` passes the
HTML to ``show_files`` each time that it is shown. An open page asks ``watch_files`` about its
placeholders, and ``static/live.js`` replaces one when its file arrives.

Showing a message requests its missing files from peers, but strangers must not be able to cause
downloads. So only the messages of feeds that this peer replicates (fetches and stores) do so, and
each for at most a few files, however many it links. A private message that is listed under
Requests, where unasked messages of strangers go, causes none.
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
    """The peer's files as its templates see them, as ``frame.files``.

    Create it in the event loop. Its methods are thread-safe, for pages are rendered in threads.
    """

    split = staticmethod(split_text)
    """Separates a composer's text from the file links at its end."""

    def __init__(self, service: Service) -> None:
        self._service = service
        self._loop = asyncio.get_running_loop()
        self._known: OrderedDict[tuple[BlobId, str], FileInfo] = OrderedDict()
        """What ``find`` has learnt, by blob and key, the oldest first."""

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
        """Return the size of the largest upload, which is a picture before it is scaled.

        It is smaller for a hosted member, whose peer shares a host's memory with others.
        """
        is_hosted = self._service.settings.hosted
        return limits.MEMBER_UPLOAD_BYTES_MAX if is_hosted else limits.UPLOAD_BYTES_MAX

    def file_bytes_max(self, *, is_private: bool) -> int:
        """Return the size of the largest file that is stored as it is."""
        return file_bytes_max(self._service.blobs, is_private=is_private)

    def find(self, blob: BlobId, unbox: str) -> FileInfo | None:
        """Return a file's type and size, or None if it is not stored."""
        blobs = self._service.blobs
        # This comes before the cache, since a file can be deleted after it was cached.
        if blobs.size(blob) is None:
            return None
        info = self._known.get((blob, unbox)) or file_info(blobs, blob, unbox)
        if info is not None:
            self._known[blob, unbox] = info
            if len(self._known) > limits.FILES_KNOWN_MAX:
                self._known.popitem(last=False)
        return info

    def ask(self, key: MsgId | None, blobs: Collection[BlobId]) -> Collection[BlobId]:
        """Request the files of the message with the id ``key``, and return those requested.

        The result is empty if the message may cause no requests. ``key`` is None for the owner's
        own draft, which needs no check.
        """
        if key is not None:
            peer = self._service.peer_for("")
            stored = self._service.store.log.get(key)
            opened = peer.private.get(key)  # None unless the message is private and decrypted
            if stored is None or (opened and is_request(peer, opened)):
                return ()
            # ``own_ids`` includes the owner's earlier identities.
            is_own = opened and stored.author in peer.private.own_ids
            if not is_own and not peer.replicates(stored.author):
                return ()
        requested = list(dict.fromkeys(blobs))[: limits.FILES_ASKED_MAX]
        self._loop.call_soon_threadsafe(self._want, requested)
        return requested

    def _want(self, blobs: Collection[BlobId]) -> None:
        for blob in blobs:
            self._service.blobs.want(blob)


async def watch_files(visit: OwnVisit) -> JsonValue:
    """Return ``{type}`` for each of the files in ``of`` that has arrived, by its ``mark_of``.

    A picture that is too tall to be shown at once also has ``isTall``.
    """
    arrived: dict[str, JsonValue] = {}
    for file_id in visit.query.get("of", "").split(",")[: limits.FILES_WATCHED_MAX]:
        try:
            info = await asyncio.to_thread(file_info, visit.service.blobs, *read_mark(file_id))
        except ValueError:
            continue
        if info is not None:
            arrived[file_id] = {"type": info.type} | ({"isTall": True} if info.is_tall else {})
    return arrived


_FILE = re.compile(
    r'<img src="(?P<picture>/blob/[^"]+)" alt="(?P<alt>[^"]*)" loading="lazy">'
    r'|<a href="(?P<link>/blob/[^"]+)"[^>]*>(?P<label>[^<]*)</a>'
)
"""Matches a file as the Markdown sanitiser writes it: embedded (``![…]``), or linked.

Whatever is embedded comes as an ``img``, even audio. A link around anything but plain text does not
match, and is left unchanged.
"""
_FILE_OR_LINK = re.compile(rf"{_FILE.pattern}|<(?P<edge>/?a)[ >]")
"""Also matches, as ``edge``, the start ("a") and the end ("/a") of any other link."""
_PICTURE = re.compile(r'<img src="/blob/[^"]+" alt="(?!audio:|video:)[^"]*" loading="lazy">')
"""Matches an embedded file, unless its description marks it as audio or video."""
_PICTURES = re.compile(rf"(?:<p>(?:{_PICTURE.pattern}\s*(?:<br>\s*)?)+</p>\n?)+")
"""Consecutive paragraphs of nothing but pictures."""
_GRID = re.compile(r'<div class="photos">.*?</div>', re.DOTALL)
_TILES_MIN = 5
"""With this many pictures, ``static/app.css`` gives a grid three columns."""
_KINDS = ("audio", "video")
"""The media types that get a player."""


def show_files(
    markup: str, key: MsgId | None, files: PageFiles, words: Words, *, fetches: bool = True
) -> str:
    """Replace the file links in a message's HTML according to their current state.

    ``key`` is the message's id, or None for a draft. Without ``fetches``, a missing file is
    requested only when the user asks for it.
    """
    if '"/blob/' not in markup:
        return markup
    paths = [match["picture"] or match["link"] for match in _FILE.finditer(markup)]
    lacking = [
        blob for blob, unbox in map(parse_blob_path, paths) if files.find(blob, unbox) is None
    ]
    requested = files.ask(key, lacking) if lacking and fetches else ()
    is_in_link = False

    def show(match: re.Match[str]) -> str:
        nonlocal is_in_link
        if match["edge"]:
            is_in_link = match["edge"] == "a"
            return match[0]
        path = match["picture"] or match["link"]
        is_embedded = match["picture"] is not None
        label = html.unescape(match["alt"] if is_embedded else match["label"])
        blob, unbox = parse_blob_path(path)
        info = files.find(blob, unbox)
        if info is None:
            return _placeholder(
                path, label, words, is_embedded=is_embedded, is_requested=blob in requested
            )
        if not is_embedded:
            return _file_link(path, label, info, words)
        # The file's own bytes decide how it is shown, whatever the text says about it.
        if info.type.startswith("image/"):
            return _picture(path, _without_kind(label), info, words, is_in_link=is_in_link)
        return _player(path, label, info, words)

    # Grids come first, because they are recognised by the sanitiser's unchanged output.
    with_grids = _PICTURES.sub(_grid, markup)
    with_files = _FILE_OR_LINK.sub(show, with_grids)
    return _GRID.sub(_with_tiles, with_files)


def _with_tiles(grid: re.Match[str]) -> str:
    """Give a grid of many pictures smaller previews."""
    tiled, count = re.subn(r'(<img src="[^"]+preview=)1"', r'\1tile"', grid[0])
    return tiled if count >= _TILES_MIN else grid[0]


def _grid(paragraphs: re.Match[str]) -> str:
    """Put consecutive pictures into a grid. A single one stays as it is."""
    pictures = _PICTURE.findall(paragraphs[0])
    return f'<div class="photos">{"".join(pictures)}</div>\n' if pictures[1:] else paragraphs[0]


def located_in(text: str, files: PageFiles) -> list[str]:
    """Return a text's links to recordings that contain a location, to warn its writer."""
    return [
        link.href
        for piece in readable_pieces(text)
        for link in file_links(piece)
        if (info := files.find(BlobId(link.target.to), link.target.unbox)) and info.has_location
    ]


def file_path(link: str) -> str:
    """Return the path of a file that a text links; empty if the link cannot be parsed."""
    target = parse_target(link)
    return "" if target is None else target.path(PATHS)


def preview_path(link: str) -> str:
    """Return the path of the preview of a linked picture; empty if the link cannot be parsed."""
    path = file_path(link)
    return path and as_preview(path)


def as_preview(path: str, *, is_face: bool = False) -> str:
    """Return the path of a picture's preview. With ``is_face``, it is as small as an avatar."""
    return f"{path}{'&' if '?' in path else '?'}preview={'face' if is_face else 1}"


def parse_blob_path(path: str) -> tuple[BlobId, str]:
    """Parse a path ``/blob/ID?unbox=KEY`` from HTML into the blob id and its key."""
    blob_path, _, query = html.unescape(path).partition("?")
    unbox = parse_qs(query).get("unbox", [""])[0]
    # ``parse_qs`` has read each "+" of the base64 key as a space.
    return blob_of(blob_path.rpartition("/")[2]), unbox.replace(" ", "+").removesuffix(".boxs")


def mark_of(blob: BlobId, unbox: str) -> str:
    """Return the identifier of a file in the query of ``watch_files``.

    It holds the blob id and any key, and has no character that a query would have to escape.
    """
    return segment_of(blob) + (f".{unbox.translate(_URL_SAFE)}" if unbox else "")


def read_mark(mark: str) -> tuple[BlobId, str]:
    """Parse the result of ``mark_of`` into the blob id and its key. Raises ValueError."""
    segment, _, unbox = mark.partition(".")
    return blob_of(segment), unbox.translate(_PLAIN)


_URL_SAFE = str.maketrans("+/=", "-_~")
_PLAIN = str.maketrans("-_~", "+/=")


def _picture(path: str, label: str, info: FileInfo, words: Words, *, is_in_link: bool) -> str:
    """Return a preview. It links to its file, which ``static/viewer.js`` shows large.

    A picture that the text has put into a link keeps that link instead, since links cannot nest.
    """
    preview = html.escape(as_preview(html.unescape(path)))
    markup = f'<img src="{preview}" alt="{html.escape(label)}" loading="lazy">'
    if not is_in_link:
        # Without a description, the link would have no name for a screen reader.
        name = "" if label.strip() else f' aria-label="{html.escape(words.gettext("Picture"))}"'
        markup = f'<a class="photo" href="{path}"{name}>{markup}</a>'
    return f'<span class="tall" tabindex="0">{markup}</span>' if info.is_tall else markup


def _player(path: str, label: str, info: FileInfo, words: Words) -> str:
    """Return a player for an embedded recording, or a link for any other file.

    A recording in a format that only some browsers play gets both.
    """
    kind = info.type.partition("/")[0]
    label = _without_kind(label)
    if kind in _KINDS:
        # A private file is never cached, so each visit would download it again.
        preload = "none" if "unbox=" in path else "metadata"
        player = (
            f'<{kind} src="{path}" controls preload="{preload}" aria-label="{html.escape(label)}">'
            f"</{kind}>"
        )
        return player + (_file_link(path, label, info, words) if info.type in RARELY_PLAYED else "")
    return _file_link(path, label, info, words)


def _file_link(path: str, label: str, info: FileInfo, words: Words) -> str:
    """Return a link to a file. It is a download, with its size, unless browsers show the file."""
    escaped = html.escape(label, quote=False)
    if is_shown(info.type) and info.type not in RARELY_PLAYED:
        return f'<a href="{path}">{escaped}</a>'
    size = html.escape(words.size(info.size))
    name = html.escape(portable_name(label))
    return (
        f'<a class="file" href="{path}" download="{name}">{escaped}</a>'
        f' <span class="hint">{size}</span>'
    )


def _placeholder(
    path: str, label: str, words: Words, *, is_embedded: bool, is_requested: bool
) -> str:
    """Return the placeholder for a missing file, with its description and state.

    A file that was not requested gets a link, and opening that requests it. From the ``data-``
    attributes, ``static/live.js`` builds the real element once the file is here.
    """
    label = _without_kind(label)
    escaped = html.escape(label, quote=False)
    if is_embedded:
        being_asked = words.gettext("Not here yet. Connected computers are being asked for it.")
        state = being_asked if is_requested else words.gettext("This file is not here.")
        markup = f"<b>{escaped}</b> <span>{html.escape(state)}</span>"
    else:
        state = words.gettext("not here yet")
        markup = f'{escaped} <span class="hint">({html.escape(state)})</span>'
    if not is_requested:
        action = words.gettext("Get it")
        markup += f' <a href="{path}">{html.escape(action)}</a>'
    kind, embedded = ("pic", " data-embedded") if is_embedded else ("file", "")
    return (
        f'<span class="{kind} waiting" data-each="web.files"'
        f' data-id="{mark_of(*parse_blob_path(path))}" data-src="{path}"'
        f' data-label="{html.escape(label)}"{embedded}>{markup}</span>'
    )


def _without_kind(label: str) -> str:
    """Strip "audio:" or "video:", with which other Scuttlebutt clients mark a recording."""
    for kind in _KINDS:
        label = label.removeprefix(f"{kind}:")
    return label
