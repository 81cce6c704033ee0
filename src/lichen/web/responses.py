"""The HTTP responses that need no template: static files, redirects, bytes and downloads.

If a page answers with ``Moved`` (a redirect), ``Sent`` (bytes) or ``Download``, ``respond`` turns
that into a response. Nothing here checks who asks, so the caller must have done that where needed.
"""

import asyncio
import re
from http import HTTPStatus
from pathlib import Path
from urllib.parse import quote

from starlette.requests import Request
from starlette.responses import RedirectResponse, Response, StreamingResponse

from lichen.node.interface.page import Download, Moved, Sent
from lichen.text.file_names import portable_name
from lichen.web.assets import TEXT_SUFFIXES, compressed
from lichen.web.caching import is_unchanged

FOREVER = "max-age=31536000, immutable"
WORKER = "worker.js"
"""The service worker. It is in the static folder, but is allowed to control all pages."""
_match_part = re.compile(r"bytes=([0-9]{0,15})-([0-9]{0,15})").fullmatch
_accepts_gzip = re.compile(r"\bgzip\b(?!\s*;\s*q=0[.0]*\s*(,|$))", re.IGNORECASE).search
"""Finds gzip in ``Accept-Encoding``, unless it is refused with ``q=0``."""
MEDIA_TYPES = {
    ".css": "text/css; charset=utf-8",
    ".js": "text/javascript; charset=utf-8",
    ".png": "image/png",
    ".svg": "image/svg+xml",
    ".webmanifest": "application/manifest+json",
    ".webp": "image/webp",
    ".woff2": "font/woff2",
}


async def send_static(file: Path, request: Request) -> Response:
    """Send a static file. Its path contains a digest, so it may be cached forever."""
    headers = {"cache-control": f"public, {FOREVER}", "vary": "accept-encoding"}
    if request.path_params["file"] == WORKER:
        headers["service-worker-allowed"] = "/"
    accepted = request.headers.get("accept-encoding", "")
    if file.suffix in TEXT_SUFFIXES and _accepts_gzip(accepted):
        headers["content-encoding"] = "gzip"
        body = await asyncio.to_thread(compressed, file, request.path_params["digest"])
    else:
        body = await asyncio.to_thread(file.read_bytes)
    media_type = MEDIA_TYPES.get(file.suffix, "application/octet-stream")
    return Response(body, media_type=media_type, headers=headers)


def respond(answer: Moved | Sent | Download, request: Request | None) -> Response:
    """Return the response for an answer that needs no template."""
    if isinstance(answer, Moved):
        return RedirectResponse(answer.to, HTTPStatus.SEE_OTHER)
    return (
        _bytes_response(answer, request) if isinstance(answer, Sent) else _download(answer, request)
    )


def _bytes_response(answer: Sent, request: Request | None) -> Response:
    """Return bytes, or the requested range of them, which media players need for seeking."""
    headers = {**answer.headers, "accept-ranges": "bytes"}
    if answer.is_immutable:
        headers["cache-control"] = f"private, {FOREVER}"
    if is_unchanged(answer, request):
        return Response(status_code=HTTPStatus.NOT_MODIFIED, headers=headers)
    body = answer.body
    status = HTTPStatus.OK
    part = find_part(request.headers.get("range", "") if request else "", len(body))
    if part is not None:
        headers["content-range"] = f"bytes {part.start}-{part.stop - 1}/{len(body)}"
        body = body[part.start : part.stop]
        status = HTTPStatus.PARTIAL_CONTENT
    return Response(body, status, headers, answer.media_type)


def find_part(header: str, size: int) -> range | None:
    """Return the bytes that a ``Range`` header (RFC 9110) asks for, of a body of this size.

    None means the whole body. That is also the result for several ranges, and for an invalid or
    empty one.
    """
    match = _match_part(header)
    if match is None or match[1] == match[2] == "":
        return None
    if not match[1]:  # "bytes=-N" asks for the last N
        part = range(max(0, size - int(match[2])), size)
    else:
        first = int(match[1])
        stop = int(match[2]) + 1 if match[2] else size
        part = range(first, min(stop, size))
    return part or None


def _download(answer: Download, request: Request | None) -> Response:
    name = quote(portable_name(answer.name), safe="")
    headers = {
        "content-disposition": f"attachment; filename*=UTF-8''{name}",
        "cache-control": "no-store",
    }
    pieces = () if request is not None and request.method == "HEAD" else answer.pieces
    return StreamingResponse(pieces, headers=headers, media_type=answer.media_type)
