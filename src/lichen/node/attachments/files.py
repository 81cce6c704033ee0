"""Attachments: stores files as blobs, links them in Markdown, and finds the links again.

A *blob* is a file that is named by its hash, and transferred separately from messages. The text of
a message alone describes its attachments, as in other clients: ``![description](&ID.sha256)`` is a
picture, ``![audio:name](…)`` and ``![video:name](…)`` are played, and ``[name](…)`` is a download.
In a private message the blob is encrypted, and the link contains its key after ``?unbox=``. The key
is random, because one derived from the file would reveal who else has it.

Pages and commands first ``attach`` a file, and put its link into the text. Whoever publishes that
text adds its ``file_mentions`` to the message. Other peers learn of a file only when
``share_files`` is called after publishing, so a draft's files stay on this computer.
"""

import asyncio
import os
import re
import sys
from collections.abc import Iterator, Mapping
from functools import cache
from importlib.util import find_spec
from pathlib import Path, PurePath

import msgspec

from lichen.feed.boxes.blobs import (
    FIRST_BOX_BYTES,
    box_blob,
    plain_size,
    unbox_beginning,
    unbox_blob,
)
from lichen.feed.boxes.links import UnboxLink, encode_unbox_link, parse_unbox_link
from lichen.feed.canonical import JsonValue
from lichen.feed.media_types import (
    FIRST_BYTES,
    OTHER,
    PDF,
    TOO_LARGE,
    has_location,
    is_container,
    is_picture,
    is_tall,
    media_type,
    unsupported_format,
)
from lichen.feed.message import BlobId
from lichen.feed.refs import KEY_PATTERN, is_blob_id
from lichen.node.attachments.refusals import file_too_large
from lichen.node.errors import ApiError
from lichen.node.interface.page import Upload, Visit
from lichen.node.interface.peer import Peer
from lichen.node.interface.processes import MEMORY_BYTES_MAX, run_limited
from lichen.node.net.blobs import PeerBlobs, read_file
from lichen.node.runtime.limits import MEMBER_PICTURE_BYTES_MAX
from lichen.node.runtime.turns import is_for_member, turn_at
from lichen.text.chat import chat_links
from lichen.text.emoji import with_emoji
from lichen.text.file_names import escape_label, label_of, shown_name, with_links
from lichen.text.lines import clean_line
from lichen.text.markdown import Link, links_in
from lichen.words import N_

FIELD = "files"
"""The name of a form's file field. More files are ``files 2``, ``files 3``, …"""
DESCRIBES = "describe "
"""The prefix of the form field with a picture's description; the picture's link follows."""
FILE_BYTES_MAX = 128 << 20
"""The most that is read of a file: enough for a photograph of 200 megapixels."""
DESCRIPTION_CHARACTERS_MAX = 500
COMMAND = (sys.executable, "-m", "lichen.node.attachments.scaler")
"""Starts the scaler. It is a separate process, so that a malicious picture cannot end the peer."""
_PLAYED = ("audio", "video")
_UNDESCRIBED = re.compile(rf"!\[\]\((&{KEY_PATTERN}\.sha256(?:\?unbox=[^)\s]+)?)\)")
"""A picture with an empty description. The group is its link."""


class FileInfo(msgspec.Struct, frozen=True):
    """The media type of a stored file, detected from its bytes, and its size."""

    type: str
    size: int
    is_tall: bool = False
    """The file is a picture that is too tall to be shown at once, such as a long screenshot."""
    has_location: bool = False
    """The file is a recording with location data."""


class Attachment(msgspec.Struct, frozen=True):
    """A stored attachment. The ``link`` of a private one contains its key."""

    link: str
    name: str
    type: str
    size: int
    has_location: bool = False
    """Whether it is a recording with location data. Warn the sender if so."""

    def markdown(self, description: str = "") -> str:
        """Return the Markdown that links the file.

        A picture's label is its description. Other labels end with the file name, because browsers
        save the file under its label.
        """
        kind = self.type.partition("/")[0]
        if kind == "image":
            return f"![{label_of(description, DESCRIPTION_CHARACTERS_MAX)}]({self.link})"
        typed = clean_line(description, DESCRIPTION_CHARACTERS_MAX).removesuffix(self.name).rstrip()
        label = escape_label(f"{typed} - {self.name}" if typed else self.name)
        return f"![{kind}:{label}]({self.link})" if kind in _PLAYED else f"[{label}]({self.link})"


class FormText(msgspec.Struct, frozen=True):
    """The text of a form, with links to the files that were uploaded with it."""

    text: str
    has_new: bool
    """Whether files were uploaded, which the user has not previewed or described yet."""
    located: tuple[str, ...] = ()
    """The links of the uploaded recordings that contain location data."""


async def attach(peer: Peer, upload: Upload, *, is_private: bool) -> Attachment:
    """Store an uploaded file for a message that is not published yet. Raises ApiError.

    A picture is scaled down and loses its metadata, such as location and camera. A scan of several
    pages becomes a PDF. Other files are stored unchanged. ``is_private`` encrypts the blob.
    """
    data = upload.data
    name = shown_name(upload.name)
    if not data:
        raise ApiError("usage", N_("The file {name} is empty.", name=name))
    # Formats such as JPEG XL fail ``is_picture``, and would be stored with their metadata.
    refuse_unsupported(data)
    if not is_private:
        # With the setting "Public network" off, a web form needs its sender's consent to store a
        # public file. This raises an error that becomes the question, and so comes before the work
        # of scaling. Outside a form, nobody is asked.
        peer.public_network.require_consent("file")
    if is_picture(data):
        data = await prepare_pages(data)
        name = f"{PurePath(name).stem}.pdf" if media_type(data) == PDF else name
    # The limit applies after scaling, so a photograph may be larger than a blob.
    bytes_max = file_bytes_max(peer.blobs, is_private=is_private)
    if len(data) > bytes_max:
        raise file_too_large(name, media_type(data), len(data), bytes_max)
    if is_private:
        key = os.urandom(32)
        boxed = await asyncio.to_thread(box_blob, data, key, bytes_max)
        blob = await peer.blobs.add(boxed, is_shared=False, is_encrypted=True)
        link = encode_unbox_link(UnboxLink(blob, key))
    else:
        link = await peer.blobs.add(data, is_shared=False)
    return Attachment(link, name, media_type(data), len(data), has_location(data))


def file_bytes_max(blobs: PeerBlobs, *, is_private: bool) -> int:
    """Return the size of the largest file that fits into a blob; encryption takes some room."""
    return plain_size(blobs.bytes_max) if is_private else blobs.bytes_max


async def attach_path(peer: Peer, path: Path, *, is_private: bool) -> Attachment:
    """Like ``attach``, for a local file. Raises ApiError, also if it cannot be read."""
    data = await read_file(path, FILE_BYTES_MAX)
    return await attach(peer, Upload(path.name, data), is_private=is_private)


async def attach_files(visit: Visit, *, is_private: bool) -> FormText:
    """Store the uploads of a form, and return its text with their links and descriptions.

    Raises ApiError if a file is refused.
    """
    text = await form_text(visit)
    files = [upload for name, upload in visit.uploads.items() if name.partition(" ")[0] == FIELD]
    attached = [await attach(visit.peer, upload, is_private=is_private) for upload in files]
    located = tuple(attachment.link for attachment in attached if attachment.has_location)
    return FormText(
        with_links(text, [attachment.markdown() for attachment in attached]),
        bool(attached),
        located,
    )


async def form_text(visit: Visit) -> str:
    """Return a form's text with picture descriptions.

    If the form has a field ``emoji``, codes such as ``:smile:`` are replaced too.
    """
    text = describe(visit.form.get("text", ""), visit.form)
    if "emoji" in visit.form and ":" in text:
        text = await asyncio.to_thread(with_emoji, text)
    # Drop the blank lines that the form adds after the last link.
    return text.rstrip() if text.rstrip().endswith(")") else text


def describe(text: str, form: Mapping[str, str]) -> str:
    """Fill in the missing picture descriptions of a text from the fields of a form."""
    for field, typed in form.items():
        link = field.removeprefix(DESCRIBES)
        label = label_of(typed, DESCRIPTION_CHARACTERS_MAX)
        # Only a field with the prefix, a description and a valid link counts.
        if link != field and label and _blob_in(link) is not None:
            text = text.replace(f"![]({link})", f"![{label}]({link})")
    return text


def undescribed(text: str) -> list[str]:
    """Return the links of the pictures in a text that have no description."""
    return list(dict.fromkeys(_UNDESCRIBED.findall(text)))


def file_links(text: str, *, is_chat: bool = False) -> Iterator[Link]:
    """Yield the links to blobs in a text; with ``is_chat``, those that a chat shows."""
    if "&" in text or "ssb:" in text:  # a link to a blob has one of these, and most texts neither
        links = chat_links(text) if is_chat else links_in(text)
        yield from (link for link in links if link.target.kind == "blob")


def file_mentions(blobs: PeerBlobs, text: str, *, is_chat: bool = False) -> list[JsonValue]:
    """Return the entries of a message's ``mentions`` for the files that its text links."""
    mentions: dict[tuple[str, str], JsonValue] = {}
    for link in file_links(text, is_chat=is_chat):
        blob = BlobId(link.target.to)
        unbox = link.target.unbox
        info = file_info(blobs, blob, unbox)
        mention: dict[str, JsonValue] = {"link": blob}
        if unbox:
            mention["query"] = {"unbox": f"{unbox}.boxs"}
        name = link.label
        for kind in _PLAYED:
            name = name.removeprefix(f"{kind}:")
        mention["name"] = name or (info.type.partition("/")[0] if info else "file")
        if info is not None:
            mention |= {"type": info.type, "size": info.size}
        mentions.setdefault((blob, unbox), mention)
    return list(mentions.values())


def share_files(blobs: PeerBlobs, text: str, *, is_chat: bool = False) -> None:
    """Push the files that a text links to other peers. Call it after publishing the text."""
    links = file_links(text, is_chat=is_chat)
    for blob in dict.fromkeys(BlobId(link.target.to) for link in links):
        blobs.share(blob)


def file_info(blobs: PeerBlobs, blob: BlobId, unbox: str = "") -> FileInfo | None:
    """Return the type and size of a stored file, or None if it is missing.

    ``unbox`` is the base64 key of an encrypted blob; a wrong one gives a generic type. Thread-safe.
    """
    size = blobs.size(blob)
    if size is None:
        return None
    link = parse_unbox_link(f"{blob}?unbox={unbox}") if unbox else None
    if unbox and link is None:
        return FileInfo(OTHER, size)
    # The first bytes usually tell the type. An encrypted blob needs its whole first box for them.
    data = blobs.beginning(blob, FIRST_BOX_BYTES if link else FIRST_BYTES) or b""
    if link:
        data = unbox_beginning(data, link.key) or b""
    # A container, such as MP4, may describe its tracks and location only at its end.
    if is_container(data):
        data = blobs.beginning(blob, size) or b""
        if link:
            data = unbox_blob(data, link.key) or b""
    size = plain_size(size) if link else size
    return FileInfo(media_type(data), size, is_tall(data), has_location(data))


def open_file(data: bytes, blob: BlobId, unbox: str) -> bytes | None:
    """Decrypt a blob with the key ``unbox``; return None if the key is wrong."""
    link = parse_unbox_link(f"{blob}?unbox={unbox}")
    return None if link is None else unbox_blob(data, link.key)


def _blob_in(link: str) -> BlobId | None:
    """Return the blob that a link names, with or without a key; None if it names none."""
    opened = parse_unbox_link(link)
    ref = link if opened is None else opened.target
    return ref if is_blob_id(ref) else None


async def prepare_face(data: bytes) -> bytes:
    """Return a profile picture: a small square. Raises ApiError if it cannot be read."""
    return await prepare_pages(data, "face")


async def prepare_picture(data: bytes) -> bytes:
    """Return a picture scaled down for a message. Raises ApiError if it cannot be read."""
    result = await prepare_pages(data)
    if media_type(result) == PDF:
        raise ApiError(
            "usage",
            N_("This file has several pages, and only one picture fits here."),
            N_("Export it as JPEG or PNG, and choose that."),
        )
    return result


async def prepare_pages(data: bytes, kind: str = "picture") -> bytes:
    """Scale a picture in a separate process; a scan of several pages becomes a PDF.

    A photograph records its location and camera, and publishing cannot be undone, so only the
    pixels are kept. ``kind`` is "picture", or "face" for a small square. Raises ApiError.
    """
    refuse_unsupported(data)
    # A host runs the peers of many members. Their pictures get a lower memory limit, and they take
    # turns, so that one picture is scaled at a time.
    memory_bytes = MEMBER_PICTURE_BYTES_MAX if is_for_member() else MEMORY_BYTES_MAX
    async with turn_at("picture"):
        result = await run_limited((*COMMAND, kind), data=data, memory_bytes=memory_bytes)
    # A process that was ended at a limit has no code. Its picture takes too much memory or time.
    if result.code in {None, TOO_LARGE}:
        raise ApiError("usage", N_("This picture is too large."), N_("Make it smaller first."))
    if result.code != 0:
        raise not_a_picture()
    return result.output


def not_a_picture() -> ApiError:
    """Return the error for a file that should be a picture."""
    return ApiError(
        "usage", N_("This file is not a readable picture."), N_("Use a JPEG, PNG, WebP or GIF.")
    )


@cache
def reads_heic() -> bool:
    """Return whether the extra ``heic`` is installed. Only the scaler imports it."""
    return find_spec("pillow_heif") is not None


def refuse_unsupported(data: bytes) -> None:
    """Raise ApiError for a picture in a format that is neither shown nor converted.

    Attaching it as an ordinary file would publish its location and time.
    """
    name = unsupported_format(data)
    if name == "HEIC":
        if reads_heic():
            return
        raise ApiError(
            "usage",
            N_("This picture is in the format HEIC, which cannot be read here."),
            N_(
                "Send a screenshot of it, or export it as JPEG. For new photos, turn off HEIF or"
                " High Efficiency in the camera's settings."
            ),
        )
    if name:
        raise ApiError(
            "usage",
            N_("This picture is in the format {name}, which browsers do not show.", name=name),
            N_("Export it as JPEG or PNG, and choose that."),
        )
