"""What the browsers of members and paired devices may keep: static files, and pictures.

A picture has an ETag, and the browser asks before it shows its copy again. That request passes the
same checks as the first, so a browser whose session has ended does not show the picture.
"""

from hashlib import sha256

from starlette.datastructures import MutableHeaders
from starlette.requests import Request

from lichen.node.interface.page import Sent

REVALIDATED = "private, no-cache"


def etag_of(body: bytes) -> str:
    """Return the ETag of a response."""
    return f'"{sha256(body).hexdigest()[:32]}"'


def is_unchanged(answer: Sent, request: Request | None) -> bool:
    """Return whether the browser already has an answer. A proxy may have marked its ETag weak."""
    if request is None or "etag" not in answer.headers:
        return False
    held = request.headers.get("if-none-match", "").split(",")
    return answer.headers["etag"] in (each.strip().removeprefix("W/") for each in held)


def restrict_caching(sent: MutableHeaders) -> None:
    """Forbid storing a response, unless it is a static file or has an ETag."""
    if "etag" not in sent and not sent.get("cache-control", "").startswith("public"):
        sent["cache-control"] = "no-store"
