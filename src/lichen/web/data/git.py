"""HTTP requests from plain git. The URL's password is a token, and sessions are ignored.

A public repository's token grants the paths below its ``….git``. A token for scripts grants the
same as for JSON twins.
"""

import base64
import zlib
from http import HTTPStatus

import msgspec
from starlette.requests import Request
from starlette.responses import PlainTextResponse, Response

from lichen.api.tokens import READ, READ_PRIVATE, find_token
from lichen.feed.message import FeedId
from lichen.node.errors import ApiError
from lichen.node.interface.app import App
from lichen.node.interface.page import Answer, OwnVisit, Page, Upload
from lichen.node.interface.peer import Peer
from lichen.web.access import opens_feed
from lichen.web.data.readonly import PublicScriptPeer, ScriptPeer
from lichen.web.data.twins import STATUSES
from lichen.words import N_

REQUEST_BYTES_MAX = 10 << 20
"""The limit on git's request, also when unpacked: 200,000 ids, as in git's own server."""


class _Cloner(PublicScriptPeer):
    """The peer for a git client. It applies private blocks, so a clone has the owner's branches."""

    __slots__ = ()

    def relation(self, feed: FeedId) -> int | None:
        return self.real_relation(feed)


async def answer_fetch(
    page: Page, app: App, visit: OwnVisit, request: Request
) -> Answer | Response:
    """Run a page for git. Errors are plain text, which git prints."""
    local = visit.service.store.local
    given = _password(request)
    if (token := find_token(local, given, visit.now)) and token.allows(READ):
        peer: Peer = (ScriptPeer if token.allows(READ_PRIVATE) else PublicScriptPeer)(
            visit.service, app
        )
    elif opens_feed(local, f"{request.scope['path'].rpartition('.git/')[0]}.git", given):
        peer = _Cloner(visit.service, app)
    else:
        refusal = visit.words.gettext("The token is missing, wrong or revoked.")
        headers = {"www-authenticate": 'Basic realm="Lichen"'}
        return PlainTextResponse(f"{refusal}\n", HTTPStatus.UNAUTHORIZED, headers)
    try:
        uploads = {"body": Upload("", await read_body(request))}
        seen = msgspec.structs.replace(visit.for_app(app.name), peer=peer, uploads=uploads)
        return await page.function(seen)
    except ApiError as error:
        text = " ".join(filter(None, error.translate(visit.words)))
        return PlainTextResponse(f"{text}\n", STATUSES.get(error.slug, 500))


def _password(request: Request) -> str:
    try:
        pair = base64.b64decode(request.headers.get("authorization", "").partition(" ")[2])
        return pair.decode().partition(":")[2]
    except ValueError:
        return ""


async def read_body(request: Request) -> bytes:
    """Return the body of a request, unpacked. Raises ApiError."""
    invalid = ApiError("usage", N_("This request is damaged or too large."))
    body = bytearray()
    async for piece in request.stream():
        body += piece
        if len(body) > REQUEST_BYTES_MAX:
            raise invalid
    if request.headers.get("content-encoding") != "gzip":
        return bytes(body)
    unpacker = zlib.decompressobj(16 + zlib.MAX_WBITS)
    try:
        data = unpacker.decompress(body, REQUEST_BYTES_MAX)
    except zlib.error as error:
        raise invalid from error
    if not unpacker.eof:
        raise invalid
    return data
