"""Discovery on the local network: receives announcements, and sends ours if the user allows it.

By default a peer only listens. There are two kinds of announcement (``wire.discovery``), each on a
UDP port that the peers of one machine share. Received ones go to the core. If a port cannot be
opened, that is reported and the peer runs without it. Nothing is announced while a proxy is set.
"""

import asyncio
import socket
import time
from collections.abc import Callable

import msgspec

from lichen.feed.addresses import NetAddress, encode_address
from lichen.gossip import events
from lichen.node.logs import log
from lichen.node.net.failures import DENIAL
from lichen.node.net.listeners import Listeners
from lichen.node.net.monitor import Network, own_networks
from lichen.node.runtime import limits
from lichen.node.runtime.context import Context
from lichen.node.runtime.loops import Loops
from lichen.system import local_network
from lichen.system.sockets import share_port, survive_resets
from lichen.wire.discovery import PLAIN_PORT, SIGNED_PORT, Announcement, encode_plain, parse_plain
from lichen.words import N_

ANNOUNCE = "announce"
"""Listen, and announce our id and address."""
LISTEN = "listen"
"""Listen only, and stay invisible. This is the default."""
OFF = "off"
"""Neither."""
MODES = (ANNOUNCE, LISTEN, OFF)

SETTING = "lan"


class LanStatus(msgspec.Struct, frozen=True):
    """The state of discovery on the local network."""

    mode: str
    is_chosen: bool
    """Whether the user chose the mode."""
    is_open: bool
    """Whether at least one of the two ports is open."""
    problems: tuple[str, ...]
    """Descriptions of what does not work."""


class Lan:
    """The two UDP sockets of a peer, and the task that sends its announcements."""

    def __init__(
        self,
        context: Context,
        listeners: Listeners,
        *,
        host: str = "",
        plain_port: int = PLAIN_PORT,
        signed_port: int = SIGNED_PORT,
    ) -> None:
        self._context = context
        self._listeners = listeners
        self._host = host
        self._plain = _Port(plain_port, parse_plain, self._on_announcement)
        self._signed = _Port(signed_port, context.keyring.read_announcement, self._on_announcement)
        self._loops = Loops(context.loops)
        self._failures: dict[str, str] = {}
        self._lock = asyncio.Lock()
        self._is_closed = False

    @property
    def is_open(self) -> bool:
        """Return whether either port is open."""
        return self._plain.is_open or self._signed.is_open

    @property
    def problems(self) -> tuple[str, ...]:
        """Return descriptions of what does not work."""
        words: list[str] = [port.problem for port in (self._plain, self._signed) if port.problem]
        words += [
            N_("Cannot send to {address}: {words}.", address=broadcast, words=why)
            for broadcast, why in self._failures.items()
            if why and why != DENIAL
        ]
        if DENIAL in self._failures.values() or self._seems_denied():
            words.append(DENIAL)
        if self._loops.is_running and not self._is_hidden and not self._networks():
            words.append(N_("Your computer has no address on a private network to announce."))
        return tuple(words)

    async def set_mode(self, mode: str) -> None:
        """Open or close the sockets, and start or stop announcing."""
        async with self._lock:
            await self._loops.close()
            self._failures = {}
            for port in (self._plain, self._signed):
                if mode == OFF or self._is_closed:
                    port.close()
                elif not port.is_open:
                    await port.open(self._host)
                    if port.problem:
                        self._context.hub.notify("lan-failed", detail=port.problem)
            if self._seems_denied():
                self._context.hub.notify("lan-failed", detail=DENIAL)
            if mode == ANNOUNCE and not self._is_closed:
                self._loops.start("lan", N_("On this Wi-Fi"), self._announce)

    async def close(self) -> None:
        """Close the sockets permanently."""
        self._is_closed = True
        await self.set_mode(OFF)

    def _seems_denied(self) -> bool:
        """Try the permission. Without it, a socket that only listens gets no data and no error."""
        if not (local_network.NEEDS_PERMISSION and self.is_open):
            return False
        return any(local_network.seems_denied(each.broadcast) for each in own_networks())

    def _on_announcement(self, announcement: Announcement) -> None:
        is_mutual = "" in self._failures.values()  # our own last announcement went out
        for address in map(encode_address, announcement.addresses):
            seen = events.PeerSeen(address, announcement.peer, announcement.is_verified, is_mutual)
            self._context.shell.deliver(seen)

    async def _announce(self) -> None:
        while True:
            # Interfaces come and go, so they are looked up each time.
            self._failures = dict(self._announce_on(each) for each in self._networks())
            await asyncio.sleep(limits.LAN_ANNOUNCE_S)

    @property
    def _is_hidden(self) -> bool:
        return self._context.route.proxy is not None

    def _networks(self) -> list[Network]:
        if self._is_hidden:
            return []
        return [each for each in own_networks() if self._listeners.is_reached_at(each.host)]

    def _announce_on(self, network: Network) -> tuple[str, str]:
        """Announce this peer once; return the broadcast address and the error, "" for none."""
        keyring = self._context.keyring
        address = encode_address(NetAddress(network.host, self._listeners.port, keyring.id))
        try:
            self._plain.send(encode_plain(address), network.broadcast)
            self._signed.send(keyring.sign_announcement(address), network.broadcast)
        except OSError as error:
            if local_network.may_be_denial(error, network.broadcast):
                return network.broadcast, DENIAL
            return network.broadcast, error.strerror or str(error)
        return network.broadcast, ""


def chosen_mode(context: Context) -> str:
    """Return the saved mode, or the default."""
    chosen = context.store.local.setting(SETTING)
    return str(chosen) if chosen in MODES else LISTEN


def status_of(context: Context, lan: Lan | None) -> LanStatus:
    """Return the effective state: a peer with a proxy only listens, whatever was chosen."""
    mode = chosen_mode(context)
    return LanStatus(
        mode=LISTEN if mode == ANNOUNCE and context.route.proxy is not None else mode,
        is_chosen=context.store.local.setting(SETTING) in MODES,
        is_open=lan is not None and lan.is_open,
        problems=lan.problems if lan is not None else (),
    )


class _Port(asyncio.DatagramProtocol):
    """One UDP port, which parses and passes on announcements up to a rate limit."""

    def __init__(
        self,
        number: int,
        parse: Callable[[bytes], Announcement | None],
        deliver: Callable[[Announcement], None],
    ) -> None:
        self._number = number
        self._parse = parse
        self._deliver = deliver
        self._throttle = Throttle()
        self._socket: socket.socket | None = None
        self._transport: asyncio.DatagramTransport | None = None
        self.problem: str = ""

    @property
    def is_open(self) -> bool:
        return self._transport is not None

    async def open(self, host: str) -> None:
        """Bind the port, shared with other peers of this machine; set ``problem`` on failure."""
        self.problem = ""
        sock = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        try:
            share_port(sock)
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
            sock.setblocking(False)
            sock.bind((host, self._number))
        except OSError as error:
            sock.close()
            self.problem = N_(
                "Cannot find nearby peers on UDP port {port}: {words}.",
                port=str(self._number),
                words=error.strerror,
            )
            return
        loop = asyncio.get_running_loop()
        survive_resets()
        transport, _protocol = await loop.create_datagram_endpoint(lambda: self, sock=sock)
        self._socket = sock
        self._transport = transport

    def send(self, data: bytes, host: str) -> None:
        """Send from this port, if it is open. Raises OSError."""
        if self._socket is not None:
            # Bypass the transport, so that an error is raised here.
            self._socket.sendto(data, (host, self._number))

    def close(self) -> None:
        if self._transport is not None:
            self._transport.close()
        self._socket = self._transport = None

    def datagram_received(self, data: bytes, addr: tuple[str | object, int]) -> None:
        if not self.is_open or not self._throttle.admits(str(addr[0]), time.monotonic()):
            return
        announcement = self._parse(data)
        if announcement is not None:
            self._deliver(announcement)

    def error_received(self, exc: Exception) -> None:
        log.debug("lan-error", port=self._number, reason=str(exc))

    def connection_lost(self, exc: Exception | None) -> None:
        """Record a problem if the socket was lost other than by ``close``."""
        if exc is not None and self.is_open:
            self.problem = N_(
                "UDP port {port} was lost: {words}.", port=str(self._number), words=exc
            )
            self._socket = self._transport = None


class Throttle:
    """Limits the datagrams per second, in total and per sender."""

    __slots__ = ("_began", "_by_sender", "_count")

    def __init__(self) -> None:
        self._began = float("-inf")
        self._count = 0
        self._by_sender: dict[str, int] = {}

    def admits(self, sender: str, now: float) -> bool:
        """Count a datagram, and return whether to process it."""
        if now - self._began >= 1.0:
            self._began = now
            self._count = 0
            self._by_sender.clear()
        count = self._by_sender.get(sender, 0)
        if self._count >= limits.DATAGRAMS_PER_S_MAX or count >= limits.DATAGRAMS_PER_SENDER_S_MAX:
            return False
        self._count += 1
        self._by_sender[sender] = count + 1
        return True
