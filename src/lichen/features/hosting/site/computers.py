"""Answers the Lichen on a neighbour's computer, which has its own key and needs no page.

GET /ssb              a WebSocket to the host's peer, or else the sign that there is one
POST /ssb             whether the caller is a member, and then the host's id
POST /join/SECRET     the same, the poster, and the state of the caller's request
"""

import asyncio
import time
from http import HTTPStatus

import msgspec
from msgspec.structs import replace
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import PlainTextResponse, Response

from lichen.features.hosting import limits
from lichen.features.hosting.host import Host
from lichen.features.hosting.site.attempts import Attempts
from lichen.features.hosting.site.peers import Caller, is_peer_request, why_refused
from lichen.features.invites.circle_links import CircleLinks
from lichen.features.invites.posters.helper import Helper, HelperReply
from lichen.features.invites.site_calls import GREETING, SCHEME, SiteCall, SitePoster, SiteReply
from lichen.feed import sites
from lichen.feed.circles import Circle, Poster
from lichen.feed.message import FeedId
from lichen.feed.posters import parse_request
from lichen.feed.refs import is_feed_id
from lichen.feed.rooms import is_signed
from lichen.node.errors import ApiError, store_errors
from lichen.node.runtime.automatic import automatic
from lichen.web.forms import limit_body

_JOIN = "/join/"


def is_from_computer(request: Request) -> bool:
    """Return whether a request is one for ``Computers``."""
    path: str = request.scope["path"]
    is_call = request.method == "POST" and request.headers.get("authorization") == SCHEME
    return path == sites.PATH or (is_call and path.startswith(_JOIN))


class Computers:
    """The part of a site for computers. Their wrong links count as ``attempts``, like a phone's."""

    def __init__(self, host: Host, attempts: Attempts) -> None:
        self._host = host
        self._service = host.service
        self._attempts = attempts
        self._calls = Attempts(limits.CALLS_MAX)
        self._requests = Attempts(limits.REQUESTS_PER_ADDRESS_MAX)

    async def answer(self, origin: str, request: Request) -> Response | None:
        """Return the response; None after a WebSocket, which leaves no connection for one."""
        if is_peer_request(request):
            if self._service.shell.is_crowded:
                return Response(status_code=HTTPStatus.SERVICE_UNAVAILABLE)
            await Caller(self._host, request).serve()
            return None
        if request.method != "POST":
            return PlainTextResponse(GREETING, HTTPStatus.UPGRADE_REQUIRED)
        try:
            call = await self._read_call(origin, request)
            with store_errors(), automatic():
                reply = await self._reply(call, request)
        except HTTPException as error:
            return Response(status_code=error.status_code)
        except ApiError:  # its text is only for the host
            return Response(status_code=HTTPStatus.SERVICE_UNAVAILABLE)
        return Response(msgspec.json.encode(reply), media_type="application/json")

    async def _read_call(self, origin: str, request: Request) -> SiteCall:
        _spend(self._calls, request)
        body = await limit_body(request, limits.FORM_BYTES_MAX).body()
        try:
            call = msgspec.json.decode(body, type=SiteCall)
        except ValueError, RecursionError:
            raise HTTPException(HTTPStatus.BAD_REQUEST) from None
        feed = call.feed
        if not (is_feed_id(feed) and is_signed(sites.caller_claim(origin, feed), feed, call.proof)):
            raise HTTPException(HTTPStatus.BAD_REQUEST)
        return call

    async def _reply(self, call: SiteCall, request: Request) -> SiteReply:
        own = self._service.keyring.id
        refusal = why_refused(self._host, call.feed, request)
        reply = SiteReply(refusal, None if refusal else own)
        is_hosted = refusal in ("site-hosted-here", "site-hosted-elsewhere")
        if is_hosted or (found := await self._find_poster(request)) is None:
            return reply
        circle, poster = found
        if call.request is not None:
            return replace(reply, request=await self._take(call, circle, poster, request))
        if await asyncio.to_thread(self._is_member, circle, call.feed):
            return reply
        closed = await self._host.admission.closed_as(circle, poster)
        if closed and call.feed not in circle.remaining():
            return replace(reply, closed=closed)
        linked = await CircleLinks.of(self._service).linked(circle)
        return replace(reply, host=own, poster=SitePoster(poster.id, poster.until_ms, linked))

    def _is_member(self, circle: Circle, feed: FeedId) -> bool:
        """Return whether somebody has joined a circle, or will follow a deputy into it. Blocks."""
        peer = self._service.peer_for("")
        for each in (circle, *circle.predecessors(peer.circles.get, peer.id)):
            if feed in each.ever_members or feed in each.refused:
                return feed in each.remaining() and each.has_joined(feed)
        return False

    async def _find_poster(self, request: Request) -> tuple[Circle, Poster] | None:
        path: str = request.scope["path"]
        if path == sites.PATH:
            return None
        _require(self._attempts, request)
        found = await self._host.admission.poster_for(path.removeprefix(_JOIN))
        if found is None:
            _spend(self._attempts, request)
        return found

    async def _take(
        self, call: SiteCall, circle: Circle, poster: Poster, request: Request
    ) -> HelperReply:
        signed = parse_request(poster.id, {**(call.request or {}), "feed": call.feed})
        if signed is None:  # a standby's link leads to another poster after a take-over
            return HelperReply("moved")
        helper = Helper.of(self._service)
        if await helper.is_new(circle, signed):
            _spend(self._requests, request)
        return await helper.reply(circle, signed, "news" if call.waits else "", is_at_site=True)


def _require(attempts: Attempts, request: Request) -> None:
    if not attempts.allows(_address_of(request), time.monotonic()):
        raise HTTPException(HTTPStatus.TOO_MANY_REQUESTS)


def _spend(attempts: Attempts, request: Request) -> None:
    _require(attempts, request)
    attempts.count(_address_of(request))


def _address_of(request: Request) -> str:
    return request.client.host if request.client else ""
