"""Secure Scuttlebutt over WebSocket at the site, for the members of the host's circles.

The handshake proves who calls. A caller who is refused learns why before it ends, and so never
counts as connected. A restored host cannot be sure who is a stranger: see ``unknown_callers``.
"""

import asyncio
import re
from contextlib import ExitStack

from starlette.requests import Request

from lichen.features.hosting import limits
from lichen.features.hosting.host import Host
from lichen.features.hosting.site.unknown_callers import UnknownCaller
from lichen.features.invites.friend_links import FriendLinks
from lichen.feed.message import FeedId
from lichen.feed.sites import MOVED_OUT, SiteRefusal
from lichen.gossip.events import AT_OWN_SITE
from lichen.node.net.links import Link, LinkOwner
from lichen.node.net.listening import listening_time
from lichen.node.net.transports.frames import ServerFrames
from lichen.node.tasks import wait_at_most
from lichen.web.connections import parse_visitor
from lichen.web.listeners import mark_known, switched_protocol
from lichen.wire.events import MuxrpcEvent

NOT_ADMITTED = "not-admitted"
"""The reason under which the host counts the connections that its site refuses."""
_KEY = "sec-websocket-key"
_is_key = re.compile(r"[A-Za-z0-9+/]{22}==").fullmatch


def is_peer_request(request: Request) -> bool:
    """Return whether a program asks for a WebSocket. A web page always names its origin.

    The key decides, since nginx does not pass ``Upgrade`` on unless it is told to.
    """
    has_key = _is_key(request.headers.get(_KEY, "")) is not None
    return request.method == "GET" and has_key and "origin" not in request.headers


def why_refused(host: Host, peer: FeedId, request: Request) -> SiteRefusal | None:
    """Return why the site does not accept the computer with a key, or None if it does."""
    service = host.service
    needs = service.circle_feeds.needs
    own = service.keyring.id
    if peer == own:  # it would get the local API
        return "site-stranger"
    is_invited = any(each.used_by == peer for each in FriendLinks.of(service).awaiting())
    is_fellow = peer in needs.fellows or peer in service.circle_feeds.computers()
    is_inside = is_fellow or peer in needs.applicants or is_invited
    if not is_inside and peer in needs.ever_members:
        return "site-removed"
    member = host.roster.with_feed(peer)
    if member is not None and member.record.state != "left":
        return "site-hosted-here"
    if needs.hosts.get(peer, own) != own and MOVED_OUT not in request.headers:
        return "site-hosted-elsewhere"
    return None if is_inside else "site-stranger"


class Caller(Link, LinkOwner):
    """A peer's connection through the site. It is its own owner until the peer is admitted."""

    def __init__(self, host: Host, request: Request) -> None:
        super().__init__(self, host.service.keyring.open_connection(None), is_client=False)
        self.address = AT_OWN_SITE
        self._site = host
        self._request = request
        self._shell = host.service.shell
        self._frames = ServerFrames(self)
        self._changed = asyncio.Event()
        self._unknown: UnknownCaller | None = None
        """Set if the caller may only give, because the host's list of members may be outdated."""
        self._place = ExitStack()

    async def serve(self) -> None:
        """Accept the WebSocket, and return when it has ended."""
        with switched_protocol(self._request.scope, self._frames), self._place:
            self._shell.handshakes.begin(self)
            self._frames.accept(self._request.headers[_KEY].encode())
            await self._changed.wait()
            if self._unknown and self.peer:
                await self._stay_while_unknown(self._unknown, self.peer)
                self._place.close()
            if self.owner is self._shell and self.peer:  # not the key of a link
                mark_known(self._request.scope, self.peer)
                await self._stay_while_member(self.peer)
            await self._wait_for_end(None)

    async def _stay_while_unknown(self, unknown: UnknownCaller, peer: FeedId) -> None:
        """Take what the caller has, and then either admit them or close the connection."""
        ends_at = listening_time() + limits.UNKNOWN_CALLER_S_MAX
        while self.is_open and self._may_only_give(peer) and listening_time() < ends_at:
            self._changed.clear()
            await unknown.advance()
            await wait_at_most(limits.UNKNOWN_CALLER_CHECK_S, self._changed.wait())
        is_member = self.is_open and why_refused(self._site, peer, self._request) is None
        if not (is_member and self._shell.identified(self, peer)):
            self.close(NOT_ADMITTED)
            return
        self.owner = self._shell
        self._shell.ready(self, calls_made=unknown.calls_made)
        for event in unknown.held_events():
            self._shell.received(self, event)

    def _may_only_give(self, peer: FeedId) -> bool:
        """Return whether a caller is refused only by minutes that a restore may have cut short."""
        shell = self._shell
        if not shell.is_guarded or peer == shell.keyring.id or shell.core.is_shut_out(peer):
            return False
        return why_refused(self._site, peer, self._request) in ("site-stranger", "site-removed")

    async def _stay_while_member(self, peer: FeedId) -> None:
        """Close the connection of somebody who was removed, once they could fetch that news."""
        refusal = None
        while refusal is None and not self.is_lost:
            await self._wait_for_end(limits.CALLER_CHECK_S)
            self._frames.keep_alive()
            if why_refused(self._site, peer, self._request):
                await self._wait_for_end(limits.CALLER_GRACE_S)
                refusal = why_refused(self._site, peer, self._request)
        self.close(NOT_ADMITTED)

    async def _wait_for_end(self, seconds: float | None) -> None:
        if not self.is_lost:
            self._changed.clear()
            await wait_at_most(seconds, self._changed.wait())

    def connection_lost(self, exc: Exception | None) -> None:
        """End ``serve``."""
        self._changed.set()
        super().connection_lost(exc)

    def identified(self, link: Link, peer: FeedId) -> bool:
        """Accept a member, the key of a link that the host has made, or an unknown caller."""
        is_link = FriendLinks.of(self._site.service).expects(peer)
        if not is_link and self._may_only_give(peer) and self._take_place():
            self._unknown = UnknownCaller(self._site.service, self, self._changed.set)
            self.allow_calls(self._shell.core.calls_max(peer))
            return True
        if refusal := None if is_link else why_refused(self._site, peer, self._request):
            self._frames.refuse(refusal)
            self.abort(NOT_ADMITTED)
            return False
        return self._shell.identified(link, peer)

    def _take_place(self) -> bool:
        """Count this connection among the unknown callers; return False if there are too many."""
        client = self._request.client
        _, network = parse_visitor(client.host if client else "")
        places = self._site.unknown_callers
        if not places.is_free(network):
            return False
        self._place.enter_context(places.taken(network))
        return True

    def ready(self, link: Link) -> None:
        """Hand the connection to the host's peer, unless the caller is unknown."""
        if self._unknown:
            self._shell.handshakes.complete(link)
        else:
            self.owner = self._shell
            self._shell.ready(link)
        self._changed.set()

    def received(self, link: Link, event: MuxrpcEvent) -> None:
        """Pass on an event of an unknown caller. All others go to the host's peer."""
        if self._unknown:
            self._unknown.receive(event)

    def lost(self, link: Link, reason: str) -> None:
        """Count a failed handshake."""
        self._shell.lost(link, reason)
