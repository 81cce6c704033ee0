"""The errors for files that are too large.

``web/static/upload_checks.js`` says the same before an upload. A file's size is rounded up and the
limit down, so that the two never look equal.
"""

import math

from lichen.node.errors import ApiError
from lichen.node.net.blobs import RAISE_LIMIT
from lichen.node.runtime.turns import is_for_member
from lichen.words import N_

_TENTH_OF_MB = 100_000
_ADVICE = {
    "video": N_("Cut the video to a few seconds, or send a link to it."),
    "audio": N_("Send the recording in shorter parts, or send a link to it."),
}
"""Hints by the first part of a media type, which replace the general one."""


def file_too_large(name: str, kind: str, size: int, bytes_max: int) -> ApiError:
    """Return the error for a file of the media type ``kind`` that does not fit into a blob."""
    message = N_(
        "{name} is too large: it has {size} MB, and the limit is {most} MB.",
        name=name,
        size=math.ceil(size / _TENTH_OF_MB) / 10,
        most=bytes_max // _TENTH_OF_MB / 10,
    )
    # A hosted member, whose peer runs on somebody else's computer, cannot raise the limit.
    general = N_("Make it smaller, or send a link to it.") if is_for_member() else RAISE_LIMIT
    return ApiError("limit", message, _ADVICE.get(kind.partition("/")[0], general))


def form_too_large(size: int, form_bytes_max: int, file_bytes_max: int) -> ApiError:
    """Return the error for a form that is refused unread, so that its files are unknown.

    The hint therefore names both limits. Photos are scaled down after the upload, so only the
    form's limit applies to them.
    """
    message = N_(
        "These files are too large: they have {size} MB.", size=math.ceil(size / _TENTH_OF_MB) / 10
    )
    hint = N_(
        "The limit is {most} MB for a video or other file, and {all} MB for all photos together."
        " Go back, and choose fewer photos, cut the video or send a link to it.",
        most=file_bytes_max // _TENTH_OF_MB / 10,
        all=form_bytes_max // _TENTH_OF_MB / 10,
    )
    return ApiError("limit", message, hint)
