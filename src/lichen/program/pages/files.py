"""Serve generated avatars and blobs. Others' files are shown, played or saved, never run."""

import asyncio

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.media_types import OTHER, is_shown, media_type
from lichen.feed.message import BlobId
from lichen.feed.refs import feed_key_bytes
from lichen.node.attachments.files import attach_files, not_a_picture, open_file
from lichen.node.attachments.preview_sizes import FACE, PICTURE, TILE
from lichen.node.attachments.previews import preview_of
from lichen.node.consent import NoConsentError
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, OwnVisit, Sent
from lichen.node.interface.paths import blob_of, feed_of
from lichen.web.caching import REVALIDATED, etag_of
from lichen.web.faces import face_svg

HARMLESS = {
    # If a browser treats it as a page anyway, it can do nothing.
    "content-security-policy": "default-src 'none'; sandbox",
}
PREVIEW_SIZES = {"1": PICTURE, "tile": TILE, "face": FACE}
"""The size of a preview, by the value of the query parameter ``preview``."""


async def show_face(visit: OwnVisit) -> Answer:
    """Send the generated avatar of a key."""
    try:
        feed = feed_of(visit.path["feed"])
    except ValueError as error:
        raise _no_such_address(visit) from error
    svg = (
        '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 100 100"'
        f' stroke-linejoin="round">{face_svg(feed_key_bytes(feed))}</svg>'
    ).encode()
    return Sent(svg, "image/svg+xml", {"etag": etag_of(svg)}, is_immutable=True)


async def show_blob(visit: OwnVisit) -> Answer:
    """Send a stored blob, or request a missing one from peers."""
    try:
        blob = blob_of(visit.path["blob"])
    except ValueError as error:
        raise _no_such_address(visit) from error
    data = await visit.service.blobs.read(blob)
    if data is None:
        visit.service.blobs.want(blob)
        raise ApiError(
            "not-found",
            visit.words.gettext(
                "This file has not arrived yet; connected computers are being asked for it."
            ),
            visit.words.gettext("Check again later."),
        )
    unbox = visit.query.get("unbox")
    if unbox is not None:
        data = await asyncio.to_thread(open_file, data, blob, unbox)
    if data is None:
        raise ApiError(
            "not-found",
            visit.words.gettext("This link does not open the file: its key is another one."),
            visit.words.gettext("Copy the whole link, up to .boxs."),
        )
    kind = media_type(data)
    if visit.device and kind.startswith("image/"):
        return await _picture_for_device(visit, blob, data)
    headers = dict(HARMLESS)
    if not is_shown(kind):
        kind = OTHER
        headers["content-disposition"] = "attachment"
    if unbox is not None:
        headers["cache-control"] = "no-store"  # keep decrypted data out of the browser's cache
    return Sent(data, kind, headers, is_immutable=unbox is None)


async def _picture_for_device(visit: OwnVisit, blob: BlobId, picture: bytes) -> Sent:
    """Send a picture or its preview, which the browser may keep.

    The computer's own browser needs neither: its pictures cross no network.
    """
    if size := PREVIEW_SIZES.get(visit.query.get("preview", "")):
        picture = await preview_of(blob, picture, size)
    etag = await asyncio.to_thread(etag_of, picture)
    headers = {**HARMLESS, "etag": etag, "cache-control": REVALIDATED}
    return Sent(picture, media_type(picture), headers)


async def add_files(visit: OwnVisit) -> Answer:
    """Store the files that the user attaches while writing, and return their Markdown.

    The composer's script gets ``{markdown}``, or ``{fault}`` with an error message. ``located``
    lists the recordings that contain a location. With ``picture``, any other file is refused.
    ``consent`` is the label of a button that sends the file again, to be stored unencrypted.
    """
    is_private = bool(visit.form.get("private"))
    result: dict[str, JsonValue]
    try:
        attached = await attach_files(visit, is_private=is_private)
        if "picture" in visit.form and not attached.text.startswith("![]("):
            raise not_a_picture()
        result = {"markdown": attached.text}
        if attached.located:
            result["located"] = list(attached.located)
    except NoConsentError:
        result = {
            "fault": visit.words.gettext("People outside your circles could see this file."),
            "consent": visit.words.gettext("Add it anyway"),
        }
    except ApiError as error:
        result = {"fault": " ".join(filter(None, error.translate(visit.words)))}
    return Sent(msgspec.json.encode(result), "application/json")


def _no_such_address(visit: OwnVisit) -> ApiError:
    return ApiError("not-found", visit.words.gettext("This address is incomplete or mistyped."))
