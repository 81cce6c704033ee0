"""What browsers on other devices may store: static files, and pictures.

Such a browser is that of a paired phone, or of a member whose peer runs on a host's computer. Other
people may use it later, so the guards of its listeners pass each response to ``restrict_caching``.

A picture has an ETag, and the browser asks before it shows its copy again. That request passes the
same checks as the first, so a browser whose session has ended does not show the picture.
"""

from hashlib import sha256

from starlette.datastructures import MutableHeaders
from starlette.requests import Request

from lichen.node.interface.page import Sent

REVALIDATED = "private, no-cache"
"""A picture's ``Cache-Control``: only the browser may store it, and must ask before each use."""


def etag_of(body: bytes) -> str:
    """Return the ETag of a response."""
    return f'"{sha256(body).hexdigest()[:32]}"'


def is_unchanged(answer: Sent, request: Request | None) -> bool:
    """Return whether the browser already has an answer, so that the status 304 is enough.

    A proxy may have marked the ETag as weak, with ``W/``. That prefix is ignored.
    """
    if request is None or "etag" not in answer.headers:
        return False
    held_tags = request.headers.get("if-none-match", "").split(",")
    return answer.headers["etag"] in (tag.strip().removeprefix("W/") for tag in held_tags)


def restrict_caching(headers: MutableHeaders) -> None:
    """Forbid storing a response, unless it has an ETag or is a static file, which is "public"."""
    if "etag" not in headers and not headers.get("cache-control", "").startswith("public"):
        headers["cache-control"] = "no-store"
