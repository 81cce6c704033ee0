"""Answers the Lichen on a neighbour's computer, which has its own key and needs no page.

A host's site mainly serves browsers, whose peers the host runs. A neighbour with a computer uses
the same site to ask to join a circle, and then to connect. ``router.py`` sends these requests here,
and ``invites/site_calls.py`` is the caller's side.

    GET /ssb            a WebSocket to the host's peer; or else ``GREETING``, which marks a site
    POST /ssb           whether the site would accept the caller's connection; if so, the host's id
    POST /join/SECRET   the same, and the poster with that secret; or the state of a request to join

A poster is a circle's reusable link for asking to join. A POST is a ``SiteCall``, in which the
caller signs this site's origin, so that nobody can ask about another's key or reuse the call at
another site. A stranger without a valid poster learns no id.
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
    """Return whether a request is one for ``Computers``.

    A browser's form goes to the same ``/join/`` path, but lacks the header ``Authorization``.
    """
    path: str = request.scope["path"]
    is_call = request.method == "POST" and request.headers.get("authorization") == SCHEME
    return path == sites.PATH or (is_call and path.startswith(_JOIN))


class Computers:
    """The part of a site for computers.

    Their wrong links count against ``attempts``, the same rate limit as that of browsers.
    """

    def __init__(self, host: Host, attempts: Attempts) -> None:
        self._host = host
        self._service = host.service
        self._attempts = attempts
        self._calls = Attempts(limits.CALLS_MAX)
        """The rate limit for all POST requests."""
        self._requests = Attempts(limits.REQUESTS_PER_ADDRESS_MAX)
        """A lower limit for new requests to join, since the host signs a message for each."""

    async def answer(self, origin: str, request: Request) -> Response | None:
        """Return the response; None after a WebSocket, which leaves no connection for one."""
        if is_peer_request(request):
            if self._service.shell.is_crowded:  # the host's peer has its most connections
                return Response(status_code=HTTPStatus.SERVICE_UNAVAILABLE)
            await Caller(self._host, request).serve()
            return None
        if request.method != "POST":
            return PlainTextResponse(GREETING, HTTPStatus.UPGRADE_REQUIRED)
        try:
            call = await self._read_call(origin, request)
            # ``automatic`` marks a message that forwards a request as the peer's own work, not the
            # owner's.
            with store_errors(), automatic():
                reply = await self._reply(call, request)
        except HTTPException as error:
            return Response(status_code=error.status_code)
        except ApiError:  # its text is only for the host
            return Response(status_code=HTTPStatus.SERVICE_UNAVAILABLE)
        return Response(msgspec.json.encode(reply), media_type="application/json")

    async def _read_call(self, origin: str, request: Request) -> SiteCall:
        """Return the body of a POST once its signature is verified. Raises ``HTTPException``."""
        _spend_attempt(self._calls, request)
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
        """Answer a verified call.

        The reply always says why a connection would be refused, if so.
        """
        own_id = self._service.keyring.id
        refusal = why_refused(self._host, call.feed, request)
        reply = SiteReply(refusal, None if refusal else own_id)
        # A host runs this key already. A computer must not use it too, so it gets no poster.
        is_hosted = refusal in ("site-hosted-here", "site-hosted-elsewhere")
        if is_hosted or (circle_and_poster := await self._find_poster(request)) is None:
            return reply
        circle, poster = circle_and_poster
        if call.request is not None:
            return replace(reply, request=await self._take_request(call, circle, poster, request))
        # A member who opens the poster needs only the address.
        if await asyncio.to_thread(self._is_joined_member, circle, call.feed):
            return reply
        why_closed = await self._host.admission.refusal_reason(circle, poster)
        # Somebody who is admitted but has not joined yet still gets the poster, even if it has
        # closed.
        if why_closed and call.feed not in circle.remaining():
            return replace(reply, closed=why_closed)
        linked_circle = await CircleLinks.of(self._service).linked(circle)
        return replace(
            reply, host=own_id, poster=SitePoster(poster.id, poster.until_ms, linked_circle)
        )

    def _is_joined_member(self, circle: Circle, feed: FeedId) -> bool:
        """Return whether somebody has joined a circle, or will follow a deputy into it. Blocks.

        A deputy continues a circle as a new one, which the members of the old one join by
        themselves. So the newest of these circles that knows the key decides.
        """
        peer = self._service.peer_for("")
        for candidate in (circle, *circle.predecessors(peer.circles.get, peer.id)):
            if feed in candidate.ever_members or feed in candidate.refused:
                return feed in candidate.remaining() and candidate.has_joined(feed)
        return False

    async def _find_poster(self, request: Request) -> tuple[Circle, Poster] | None:
        """Return the circle and poster of the secret in the path; None without a right one.

        A wrong secret counts as an attempt. Raises ``HTTPException`` after too many.
        """
        path: str = request.scope["path"]
        if path == sites.PATH:
            return None
        _require_allowance(self._attempts, request)
        circle_and_poster = await self._host.admission.poster_for(path.removeprefix(_JOIN))
        if circle_and_poster is None:
            _spend_attempt(self._attempts, request)
        return circle_and_poster

    async def _take_request(
        self, call: SiteCall, circle: Circle, poster: Poster, request: Request
    ) -> HelperReply:
        """Pass a signed request to join on to the circle's steward, and return its state.

        If the call ``waits``, the answer is held back for a while, until the steward has decided.
        """
        join_request = parse_request(poster.id, {**(call.request or {}), "feed": call.feed})
        # The request is not signed for this poster. That happens once a standby has taken the
        # circle over from a lost host: its link then leads to the new circle's poster.
        if join_request is None:
            return HelperReply("moved")
        helper = Helper.of(self._service)
        if await helper.is_new(circle, join_request):
            _spend_attempt(self._requests, request)
        return await helper.reply(
            circle, join_request, "news" if call.waits else "", is_at_site=True
        )


def _require_allowance(attempts: Attempts, request: Request) -> None:
    """Raise ``HTTPException`` if the request's sender has used up their attempts."""
    if not attempts.allows(_address_of(request), time.monotonic()):
        raise HTTPException(HTTPStatus.TOO_MANY_REQUESTS)


def _spend_attempt(attempts: Attempts, request: Request) -> None:
    """Count an attempt of the request's sender. Raises ``HTTPException`` if none is left."""
    _require_allowance(attempts, request)
    attempts.count(_address_of(request))


def _address_of(request: Request) -> str:
    return request.client.host if request.client else ""
