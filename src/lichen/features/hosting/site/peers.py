"""Secure Scuttlebutt over WebSocket at a host's site, for the computers of the host's circles.

A host runs the peers of members who have only a phone. Members with their own computer connect to
the host's peer through the same web address; ``computers.py`` passes their requests here.

The secret handshake proves which key calls. A caller who is refused learns why before the handshake
ends, and so never counts as connected. Anybody else is handed to the ``shell``, the networking part
of the host's peer, and is checked again from time to time, since they can be removed.

A restored host may lack the newest minutes (the steward's record of a circle's members), so it
cannot be sure who is a stranger. While its publishing *guard* is up, a stranger may therefore stay
to give it lost messages, and gets nothing; see ``unknown_callers``.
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
    """Return whether a program asks for a WebSocket. A web page, which names its origin, may not.

    The header with the key decides, since nginx does not pass ``Upgrade`` on unless it is told to.
    """
    has_key = _is_key(request.headers.get(_KEY, "")) is not None
    return request.method == "GET" and has_key and "origin" not in request.headers


def why_refused(host: Host, peer: FeedId, request: Request) -> SiteRefusal | None:
    """Return why the site does not accept the computer with the key ``peer``, or None if it does.

    It accepts the members of the host's circles and their hosts, applicants who wait to be
    admitted, and people who are joining with a link that this host has made. It refuses a key that
    a host runs, since two peers with one key fork its feed.
    """
    service = host.service
    needs = service.circle_feeds.needs
    own_id = service.keyring.id
    if peer == own_id:  # the shell would give this key the local API
        return "site-stranger"
    has_used_link = any(link.used_by == peer for link in FriendLinks.of(service).awaiting())
    is_fellow = peer in needs.fellows or peer in service.circle_feeds.computers()
    is_inside = is_fellow or peer in needs.applicants or has_used_link
    if not is_inside and peer in needs.ever_members:
        return "site-removed"
    member = host.roster.with_feed(peer)
    if member is not None and member.record.state != "left":
        return "site-hosted-here"
    # A circle lists the key at another host. Only the caller can know that they have moved out of
    # that one, which they say with the header.
    if needs.hosts.get(peer, own_id) != own_id and MOVED_OUT not in request.headers:
        return "site-hosted-elsewhere"
    return None if is_inside else "site-stranger"


class Caller(Link, LinkOwner):
    """A peer's connection through the site.

    A ``Link`` reports its events to its ``owner``. This one is its own owner at first, so that
    ``identified``, ``ready``, ``received`` and ``lost`` get them. Once the peer is admitted, the
    shell becomes the owner.
    """

    def __init__(self, host: Host, request: Request) -> None:
        super().__init__(self, host.service.keyring.open_connection(None), is_client=False)
        self.address = AT_OWN_SITE
        self._host = host
        self._request = request
        self._shell = host.service.shell
        self._frames = ServerFrames(self)
        self._changed = asyncio.Event()
        """Wakes ``serve``: the handshake or the connection has ended, or an unknown caller has
        answered.
        """
        self._unknown: UnknownCaller | None = None
        """Set if the caller may only give, because the host's list of members may be outdated."""
        self._unknown_slot = ExitStack()
        """Holds one of the host's limited slots for unknown callers, while this is one."""

    async def serve(self) -> None:
        """Accept the WebSocket, and return when it has ended."""
        with switched_protocol(self._request.scope, self._frames), self._unknown_slot:
            self._shell.handshakes.begin(self)
            self._frames.accept(self._request.headers[_KEY].encode())
            await self._changed.wait()  # for the end of the handshake
            if self._unknown and self.peer:
                await self._stay_while_unknown(self._unknown, self.peer)
                self._unknown_slot.close()
            # The holder of a friend link is handed on again, and so has another owner.
            if self.owner is self._shell and self.peer:
                # The HTTPS server then lets no stranger displace this connection.
                mark_known(self._request.scope, self.peer)
                await self._stay_while_member(self.peer)
            await self._wait_for_end(None)

    async def _stay_while_unknown(self, unknown: UnknownCaller, peer: FeedId) -> None:
        """Take what an unknown caller has, and then either admit them or close the connection.

        The messages may include the minutes that make the caller a member. The time is limited, so
        that others get the slot.
        """
        ends_at = listening_time() + limits.UNKNOWN_CALLER_S_MAX
        while self.is_open and self._may_only_give(peer) and listening_time() < ends_at:
            self._changed.clear()
            await unknown.advance()
            await wait_at_most(limits.UNKNOWN_CALLER_CHECK_S, self._changed.wait())
        is_member = self.is_open and why_refused(self._host, peer, self._request) is None
        if not (is_member and self._shell.identified(self, peer)):
            self.close(NOT_ADMITTED)
            return
        self.owner = self._shell
        # Replication begins on the same connection, with the calls that the caller has made
        # meanwhile.
        self._shell.ready(self, calls_made=unknown.calls_made)
        for event in unknown.held_events():
            self._shell.received(self, event)

    def _may_only_give(self, peer: FeedId) -> bool:
        """Return whether a caller is refused only by minutes that a restore may have cut short.

        Somebody whom the owner blocks is not.
        """
        shell = self._shell
        if not shell.is_guarded or peer == shell.keyring.id or shell.core.is_shut_out(peer):
            return False
        return why_refused(self._host, peer, self._request) in ("site-stranger", "site-removed")

    async def _stay_while_member(self, peer: FeedId) -> None:
        """Return when the connection has ended, or close it once the caller is refused.

        Somebody who was removed gets a short grace, in which their peer can fetch that news.
        """
        refusal = None
        while refusal is None and not self.is_lost:
            await self._wait_for_end(limits.CALLER_CHECK_S)
            self._frames.keep_alive()  # proxies close idle connections
            if why_refused(self._host, peer, self._request):
                await self._wait_for_end(limits.CALLER_GRACE_S)
                refusal = why_refused(self._host, peer, self._request)
        self.close(NOT_ADMITTED)

    async def _wait_for_end(self, seconds: float | None) -> None:
        """Wait until the connection is lost, for at most ``seconds`` unless that is None."""
        if not self.is_lost:
            self._changed.clear()
            await wait_at_most(seconds, self._changed.wait())

    def connection_lost(self, exc: Exception | None) -> None:
        """Wake ``serve``, so that it returns."""
        self._changed.set()
        super().connection_lost(exc)

    def identified(self, link: Link, peer: FeedId) -> bool:
        """Return whether the handshake may go on with a key, and tell a refused caller why not.

        Besides members and unknown callers, it accepts the key of a friend link that the host has
        made. The link's holder connects with that key to use it.
        """
        is_link_key = FriendLinks.of(self._host.service).expects(peer)
        if not is_link_key and self._may_only_give(peer) and self._take_unknown_slot():
            self._unknown = UnknownCaller(self._host.service, self, self._changed.set)
            self.allow_calls(self._shell.core.calls_max(peer))
            return True
        if refusal := None if is_link_key else why_refused(self._host, peer, self._request):
            self._frames.refuse(refusal)
            self.abort(NOT_ADMITTED)
            return False
        return self._shell.identified(link, peer)

    def _take_unknown_slot(self) -> bool:
        """Count this connection among the unknown callers; return False if there are too many."""
        client = self._request.client
        _, network = parse_visitor(client.host if client else "")
        slots = self._host.unknown_callers
        if not slots.is_free(network):
            return False
        self._unknown_slot.enter_context(slots.taken(network))
        return True

    def ready(self, link: Link) -> None:
        """After the handshake, hand the connection to the shell, unless the caller is unknown."""
        if self._unknown:
            self._shell.handshakes.complete(link)
        else:
            self.owner = self._shell
            self._shell.ready(link)
        self._changed.set()

    def received(self, link: Link, event: MuxrpcEvent) -> None:
        """Pass an event to the ``UnknownCaller``.

        Those of an admitted peer go to the shell instead.
        """
        if self._unknown:
            self._unknown.receive(event)

    def lost(self, link: Link, reason: str) -> None:
        """Tell the shell of a connection that has ended before it was admitted."""
        self._shell.lost(link, reason)
