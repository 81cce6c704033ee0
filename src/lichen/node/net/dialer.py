"""Dials all endpoints of an address concurrently, and keeps one link.

An address can have several *parts*, such as a TCP and a WebSocket one, and each part can resolve to
several *endpoints*, such as an IPv4 and an IPv6 address. A *link* is the connection to one
endpoint. The core chooses whom to dial and when to try again; the shell then calls
``Dialer.begin``.

The attempts start a fraction of a second apart (RFC 8305, "happy eyeballs"). The first endpoint
that answers our hello, the anonymous first message of the secret handshake, continues the
handshake. The others are closed before they reveal our identity, so the peer never sees two
connections from us. If that handshake fails because something else answered there, the others are
retried.

A failure is reported as a *reason*: a slug that ``failures.py`` describes, or the system's message.
"""

import asyncio
from collections import deque
from collections.abc import Callable, Sequence
from typing import Any

from lichen.feed.message import FeedId
from lichen.gossip.connections.schedule import MAYBE_DENIED, NO_ANSWER, NO_WAY
from lichen.node.net.endpoints import dial_reason, find_parts
from lichen.node.net.links import Handshakes, Link, LinkOwner
from lichen.node.net.listening import peer_timeout
from lichen.node.net.transports.route import Endpoint
from lichen.node.net.transports.transport import AnyAddress, Transport
from lichen.node.runtime import limits
from lichen.node.runtime.keyring import Keyring

_OVERTAKEN = "overtaken"
"""The close reason of a link when another endpoint answered first. It is never reported."""
_VAGUE = (MAYBE_DENIED, NO_ANSWER, "unknown-host", NO_WAY)
"""Vague reasons, reported only if no endpoint has a better one; the vaguest is last."""


class _Candidate(Link):
    """A link to one endpoint, which notifies its dial when the first data arrives."""

    def __init__(self, dial: Dial, address: str, peer: FeedId, keyring: Keyring) -> None:
        super().__init__(dial, keyring.open_connection(peer), is_client=True)
        self.address = address
        self.peer = peer
        self.outcome: asyncio.Future[str] = asyncio.get_running_loop().create_future()
        """The failure reason, or "" once the link is ready."""
        self._dial: Dial | None = dial
        """The dial to notify; None once it has been notified."""

    def data_received(self, data: bytes) -> None:
        if self._dial is not None:
            self._dial.answered(self)
            self._dial = None
        super().data_received(data)


class Dial(LinkOwner):
    """One dial of one address. It owns its links until one of them is ready."""

    def __init__(self, address: str, peer: FeedId, dialer: Dialer) -> None:
        self.address = address
        self.peer = peer
        self.task: asyncio.Task[None]
        """The task that runs this dial. ``Dialer.begin`` sets it."""
        self._dialer = dialer
        self._links: dict[_Candidate, None] = {}
        """The links whose handshake is in progress, as an ordered set."""
        self._answered_link: _Candidate | None = None
        """The link that has answered. No further endpoint is tried during its handshake."""

    async def run(self, transports: Sequence[Transport]) -> str:
        """Dial; return the least vague reason of failure, or "" if a link is ready."""
        reasons = []
        try:
            async with peer_timeout(limits.DIAL_S_MAX + limits.HANDSHAKE_S_MAX):
                parts = find_parts(self.address, self.peer, transports)
                reasons = await self._try_all(parts)
        except (OSError, ValueError) as error:
            reasons = [dial_reason(error)]
        finally:
            self.close()
        return min(reasons, key=_vagueness, default="")

    async def _try_all(self, parts: list[tuple[Transport, AnyAddress]]) -> list[str]:
        """Return the failure reason of each endpoint, or an empty list if a link is ready."""
        reasons: list[str] = []
        untried: deque[Endpoint] = deque()
        endpoints_allowed = limits.ENDPOINTS_MAX
        lookups = {
            asyncio.ensure_future(transport.look_up(part)): None
            for transport, part in parts[:endpoints_allowed]
        }
        attempts: dict[asyncio.Future[str], Endpoint] = {}
        try:
            while untried or lookups or attempts:
                if untried and self._answered_link is None:
                    endpoint = untried.popleft()
                    attempts[asyncio.ensure_future(self._try(endpoint))] = endpoint
                can_try_more = bool(untried) and self._answered_link is None
                pending: set[asyncio.Future[Any]] = {*lookups, *attempts}
                # The next endpoint is tried after a short pause, or as soon as something ends.
                timeout = limits.NEXT_ENDPOINT_S if can_try_more else None
                await asyncio.wait(pending, timeout=timeout, return_when=asyncio.FIRST_COMPLETED)
                for lookup in [future for future in lookups if future.done()]:
                    del lookups[lookup]
                    try:
                        endpoints = lookup.result()[:endpoints_allowed]
                    except (OSError, ValueError) as error:
                        reasons.append(dial_reason(error))
                        continue
                    endpoints_allowed -= len(endpoints)
                    untried += endpoints
                for done in [future for future in attempts if future.done()]:
                    endpoint = attempts.pop(done)
                    reason = done.result()
                    if not reason:
                        return []
                    # This endpoint has not failed, and is needed if the one that answered does.
                    if reason == _OVERTAKEN:
                        untried.append(endpoint)
                    else:
                        reasons.append(reason)
            return reasons
        finally:
            for lookup in lookups:
                lookup.cancel()
            for attempt in attempts:
                attempt.cancel()

    async def _try(self, endpoint: Endpoint) -> str:
        """Return the failure reason of an endpoint, or "" if a link to it is ready."""
        try:
            link = await endpoint.connect(self._begin_link)
        except OSError as error:
            return dial_reason(error)
        return _OVERTAKEN if link is None else await link.outcome

    def _begin_link(self) -> _Candidate | None:
        """Return the link for a connected socket, or None if another endpoint has answered."""
        if self._answered_link is not None:
            return None
        link = _Candidate(self, self.address, self.peer, self._dialer.keyring)
        self._links[link] = None
        self._dialer.handshakes.begin(link)
        return link

    def answered(self, link: _Candidate) -> None:
        """Close all links but the one that has answered. They have not revealed our id yet."""
        self._answered_link = link
        self.close(link)

    def close(self, spared: _Candidate | None = None) -> None:
        """Close every link that is not ready, except ``spared``."""
        for link in list(self._links):
            if link is not spared:
                # Stop tracking the link first, so that it is not counted as a failed handshake.
                self._dialer.handshakes.complete(link)
                link.abort(_OVERTAKEN)

    # LinkOwner: the links call these methods.

    def identified(self, link: Link, peer: FeedId) -> bool:
        """Return whether the dialer's owner accepts the peer."""
        return self._dialer.owner.identified(link, peer)

    def ready(self, link: Link) -> None:
        """Hand the link over to the dialer's owner."""
        assert isinstance(link, _Candidate), "a dial has no other links"
        del self._links[link]
        link.outcome.set_result("")
        link.owner = self._dialer.owner
        self._dialer.reached(self.peer)  # also cancels this dial, which no longer has the link
        link.owner.ready(link)

    def lost(self, link: Link, reason: str) -> None:
        """Record the failure. If this link had answered, the other endpoints are retried."""
        assert isinstance(link, _Candidate), "a dial has no other links"
        self._dialer.handshakes.fail(link, reason)
        self._links.pop(link, None)
        if self._answered_link is link:
            self._answered_link = None
        if not link.outcome.done():
            link.outcome.set_result(reason)


class Dialer:
    """The dials of one peer that are in progress."""

    def __init__(
        self,
        keyring: Keyring,
        owner: LinkOwner,
        handshakes: Handshakes,
        failed: Callable[[str, FeedId, str], None],
        transports: Sequence[Transport],
    ) -> None:
        """``owner`` gets each link that is ready; ``failed`` gets address, peer and reason."""
        self.keyring = keyring
        self.owner = owner
        self.handshakes = handshakes
        self.transports = transports
        self._failed = failed
        self._dials: dict[str, Dial] = {}
        """The dials in progress, by address."""
        self._is_stopped = False

    def begin(self, address: str, peer: FeedId, only: Sequence[Transport] | None = None) -> None:
        """Dial an address, silently cancelling a dial of it that is in progress.

        ``only`` replaces the usual transports for this dial. An announced pub, for example, gets
        transports that lead only to public hosts.
        """
        if self._is_stopped:  # the core tries to replace the links that are being closed
            return
        self._cancel(address)
        dial = self._dials[address] = Dial(address, peer, self)
        dial.task = asyncio.get_running_loop().create_task(self._run(dial, only))

    async def _run(self, dial: Dial, only: Sequence[Transport] | None) -> None:
        reason = await dial.run(self.transports if only is None else only)
        if self._dials.get(dial.address) is dial:  # neither cancelled nor replaced meanwhile
            del self._dials[dial.address]
            if reason:
                self._failed(dial.address, dial.peer, reason)

    def is_dialling(self, peer: FeedId) -> bool:
        """Return whether a peer is being dialled at any address."""
        return any(dial.peer == peer for dial in self._dials.values())

    def reached(self, peer: FeedId) -> None:
        """Cancel the remaining dials to a peer."""
        for dial in list(self._dials.values()):
            if dial.peer == peer:
                self._cancel(dial.address)

    def stop(self) -> None:
        """Cancel all dials, and refuse new ones."""
        self._is_stopped = True
        for address in list(self._dials):
            self._cancel(address)

    def _cancel(self, address: str) -> None:
        dial = self._dials.pop(address, None)
        if dial is not None:
            dial.close()
            dial.task.cancel()


def _vagueness(reason: str) -> int:
    """Return 0 for a specific reason, and a higher number for a vaguer one."""
    return _VAGUE.index(reason) + 1 if reason in _VAGUE else 0
