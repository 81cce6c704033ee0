"""Prepares pictures for publishing: scaled down, rotated upright and without metadata.

A photograph records its location and camera, and publishing cannot be undone, so only the pixels
are kept. The work runs in a separate process.
"""

import sys

from lichen.node.attachments.kinds import PDF, TOO_LARGE, media_type, unsupported_format
from lichen.node.errors import ApiError
from lichen.node.processes import run_limited
from lichen.words import N_

COMMAND = (sys.executable, "-m", "lichen.node.attachments.scaler")


async def prepare_face(data: bytes) -> bytes:
    """Return a picture as a small square. Raises ApiError if it cannot be read."""
    return await _prepare(data, "face")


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


async def prepare_pages(data: bytes) -> bytes:
    """Like ``prepare_picture``, but return a scan of several pages as a PDF."""
    return await _prepare(data, "picture")


async def _prepare(data: bytes, kind: str) -> bytes:
    refuse_unsupported(data)
    result = await run_limited((*COMMAND, kind), data=data)
    # A process that hit a limit had a picture that takes too much memory or time.
    if result.code in {None, TOO_LARGE}:
        raise ApiError("usage", N_("This picture is too large."), N_("Make it smaller first."))
    if result.code != 0:
        raise ApiError(
            "usage",
            N_("This file is not a readable picture."),
            N_("Use a JPEG, PNG, WebP or GIF."),
        )
    return result.output


def refuse_unsupported(data: bytes) -> None:
    """Raise ApiError for a picture in a format that browsers do not show.

    Attaching it as an ordinary file would publish its location and time.
    """
    name = unsupported_format(data)
    if name == "HEIC":
        raise ApiError(
            "usage",
            N_("This picture is in the format HEIC, which cannot be read here."),
            N_(
                "Export it as JPEG, and choose that. An iPhone takes JPEG from the start if you set"
                " Settings, Camera, Formats to Most Compatible."
            ),
        )
    if name:
        raise ApiError(
            "usage",
            N_("This picture is in the format {name}, which browsers do not show.", name=name),
            N_("Export it as JPEG or PNG, and choose that."),
        )
