"""Secure Scuttlebutt over WebSocket at the site, for the members of the host's circles.

The handshake proves who calls. A caller who is refused learns why before it ends, and so never
counts as connected.
"""

import asyncio
import re

from starlette.requests import Request

from lichen.features.hosting import limits
from lichen.features.hosting.host import Host
from lichen.features.invites.friend_links import FriendLinks
from lichen.feed.message import FeedId
from lichen.feed.sites import MOVED_OUT, SiteRefusal
from lichen.gossip.events import AT_OWN_SITE
from lichen.node.net.links import Link, LinkOwner
from lichen.node.net.transports.frames import ServerFrames
from lichen.node.tasks import wait_at_most
from lichen.web.listeners import mark_known, switched_protocol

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
    """A peer's connection through the site. It is its own owner until the handshake has ended."""

    def __init__(self, host: Host, request: Request) -> None:
        super().__init__(self, host.service.keyring.open_connection(None), is_client=False)
        self.address = AT_OWN_SITE
        self._site = host
        self._request = request
        self._shell = host.service.shell
        self._frames = ServerFrames(self)
        self._changed = asyncio.Event()

    async def serve(self) -> None:
        """Accept the WebSocket, and return when it has ended."""
        with switched_protocol(self._request.scope, self._frames):
            self._shell.handshakes.begin(self)
            self._frames.accept(self._request.headers[_KEY].encode())
            await self._changed.wait()
            if self.owner is self._shell and self.peer:  # not the key of a link
                mark_known(self._request.scope, self.peer)
                await self._stay_while_member(self.peer)
            await self._wait_for_end(None)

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
        """Accept a member, or the key of a link that the host has made."""
        is_link = FriendLinks.of(self._site.service).expects(peer)
        if refusal := None if is_link else why_refused(self._site, peer, self._request):
            self._frames.refuse(refusal)
            self.abort(NOT_ADMITTED)
            return False
        return self._shell.identified(link, peer)

    def ready(self, link: Link) -> None:
        """Hand the connection to the host's peer."""
        self.owner = self._shell
        self._shell.ready(link)
        self._changed.set()

    def lost(self, link: Link, reason: str) -> None:
        """Count a failed handshake."""
        self._shell.lost(link, reason)
