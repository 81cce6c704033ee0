"""HTTP requests from plain git, as for ``git clone http://…``.

``web/application.py`` sends the pages with ``is_fetch`` here, and the git app's pages speak the
protocol. Sessions are ignored. The URL's password is a token, which stays out of the path so that
git never writes it into a merge commit. It is one of two kinds:

- The token in the clone address of a public repository opens the paths below its ``….git``.
- A token for scripts with the scope ``read`` opens all public repositories, and with
  ``read-private`` also the private ones.

The page then runs with a restricted peer from ``readonly.py``. ``read_body`` also serves
``api.py``.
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
    """The peer for a repository's own token.

    It reads nothing private, except that it applies the owner's private blocks. So a clone has the
    branches that the owner sees, without the pushes of a blocked person.
    """

    __slots__ = ()

    def relation(self, feed: FeedId) -> int | None:
        return self.real_relation(feed)


async def answer_fetch(
    page: Page, app: App, visit: OwnVisit, request: Request
) -> Answer | Response:
    """Check the token, and run a page for git. Errors are plain text, which git prints."""
    local = visit.service.store.local
    password = _password(request)
    if (token := find_token(local, password, visit.now)) and token.allows(READ):
        peer_class = ScriptPeer if token.allows(READ_PRIVATE) else PublicScriptPeer
        peer: Peer = peer_class(visit.service, app)
    # A repository's token is made like that of an Atom feed, for the path that ends in ".git".
    elif opens_feed(local, f"{request.scope['path'].rpartition('.git/')[0]}.git", password):
        peer = _Cloner(visit.service, app)
    else:
        refusal = visit.words.gettext("The token is missing, wrong or revoked.")
        # Git sends the password in answer to this challenge.
        headers = {"www-authenticate": 'Basic realm="Lichen"'}
        return PlainTextResponse(f"{refusal}\n", HTTPStatus.UNAUTHORIZED, headers)
    try:
        uploads = {"body": Upload("", await read_body(request))}
        git_visit = msgspec.structs.replace(visit.for_app(app.name), peer=peer, uploads=uploads)
        return await page.function(git_visit)
    except ApiError as error:
        text = " ".join(filter(None, error.translate(visit.words)))
        return PlainTextResponse(f"{text}\n", STATUSES.get(error.slug, 500))


def _password(request: Request) -> str:
    """Return the password of Basic authentication; "" if it is missing or malformed."""
    try:
        pair = base64.b64decode(request.headers.get("authorization", "").partition(" ")[2])
        return pair.decode().partition(":")[2]
    except ValueError:
        return ""


async def read_body(request: Request) -> bytes:
    """Return a request's body, unpacked if it is gzipped.

    Raises ApiError if it is damaged, or larger than ``REQUEST_BYTES_MAX`` before or after
    unpacking.
    """
    invalid = ApiError("usage", N_("This request is damaged or too large."))
    body = bytearray()
    async for piece in request.stream():
        body += piece
        if len(body) > REQUEST_BYTES_MAX:
            raise invalid
    if request.headers.get("content-encoding") != "gzip":
        return bytes(body)
    unpacker = zlib.decompressobj(16 + zlib.MAX_WBITS)  # 16 selects the gzip format
    try:
        data = unpacker.decompress(body, REQUEST_BYTES_MAX)
    except zlib.error as error:
        raise invalid from error
    # The data is cut off, or unpacking has stopped at the limit.
    if not unpacker.eof:
        raise invalid
    return data
