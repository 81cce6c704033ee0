"""Discovery on the local network: what this peer sends there, by its owner's choice.

An *announcement* is a UDP broadcast of a peer's id and address, which names its sender to
everybody. Scuttlebutt programs use two kinds, each on its own port: a plain one that proves
nothing, and a signed one (``wire.discovery``). A *beep* (``beeps.py``), on a third port, names its
sender only to the computers of its private circles.

Unless the choice is ``OFF``, the peer listens to the announcements of others and passes them to the
core (``gossip.Node``), which decides whom to dial. ``Service`` calls ``Lan.apply`` when it begins
to listen, and when the choice changes.

If a port cannot be opened, that is reported and the peer runs without it. Nothing is sent while a
proxy is set, since the peer then hides its address.
"""

import asyncio
from collections.abc import Callable, Collection
from functools import partial

import msgspec

from lichen.feed.addresses import NetAddress, encode_address
from lichen.feed.message import FeedId
from lichen.gossip import events
from lichen.node.net.beeps import Beeps
from lichen.node.net.failures import DENIAL
from lichen.node.net.listeners import Listeners
from lichen.node.net.own_addresses import Network, own_networks
from lichen.node.net.udp import UdpPort
from lichen.node.runtime import limits
from lichen.node.runtime.context import Context
from lichen.node.runtime.declared_settings import LAN
from lichen.node.runtime.loops import Loops
from lichen.store.local import BEEPS_BY_DEFAULT
from lichen.system import local_network
from lichen.wire import beeps
from lichen.wire.discovery import PLAIN_PORT, SIGNED_PORT, Announcement, encode_plain, parse_plain
from lichen.words import N_

ANNOUNCE = "announce"
"""Listen, beep, and announce our id and address."""
CIRCLES = "circles"
"""Listen and beep. This is the default of an identity that was created in its data folder."""
LISTEN = "listen"
"""Only listen. This is the default of all other identities, such as imported and restored ones."""
OFF = "off"
"""Neither listen nor send."""
CHOICES = (ANNOUNCE, CIRCLES, LISTEN, OFF)


class LanStatus(msgspec.Struct, frozen=True):
    """The state of discovery on the local network."""

    mode: str
    """The one of ``CHOICES`` that is in force."""
    is_chosen: bool
    """Whether the user made the choice, as opposed to a default."""
    is_open: bool
    """Whether at least one of the two ports for announcements is open."""
    problems: tuple[str, ...]
    """Descriptions of what does not work."""

    @property
    def allows_beeps(self) -> bool:
        """Whether the computers of the owner's private circles can find this one."""
        return self.mode in (ANNOUNCE, CIRCLES)


class Lan:
    """The UDP ports of a peer, and the tasks that send its announcements and beeps."""

    def __init__(
        self,
        context: Context,
        listeners: Listeners,
        computers: Callable[[], Collection[FeedId]],
        *,
        host: str = "",
        plain_port: int = PLAIN_PORT,
        signed_port: int = SIGNED_PORT,
        circle_port: int = beeps.PORT,
    ) -> None:
        """Open nothing yet. ``computers`` returns who may recognise this peer by its beeps."""
        self._context = context
        self._listeners = listeners
        self._host = host
        self._plain = UdpPort(plain_port)
        self._plain.receivers.append(partial(self._hear, parse_plain))
        self._signed = UdpPort(signed_port)
        self._signed.receivers.append(partial(self._hear, context.keyring.read_announcement))
        self.circle_port = UdpPort(circle_port)
        """The port of beeps, and of open invitations, by which newcomers ask to join a circle.

        It is closed if the choice is ``OFF``.
        """
        self._ports = (self._plain, self._signed, self.circle_port)
        self.beeps = Beeps(context, self.circle_port, self.networks, computers)
        self._loops = Loops(context.loops)
        self._is_announcing = False
        """Whether the applied choice is ``ANNOUNCE``."""
        self._is_announced = False
        """Whether the last announcement went out on some network.

        The core then dials nearby peers more freely, since everybody there knows our id anyway.
        """
        self._lock = asyncio.Lock()
        self._is_closed = False

    @property
    def is_open(self) -> bool:
        """Return whether either port for announcements is open."""
        return self._plain.is_open or self._signed.is_open

    @property
    def problems(self) -> tuple[str, ...]:
        """Return descriptions of what does not work."""
        problems: list[str] = [port.problem for port in self._ports if port.problem]
        errors = {
            network.broadcast: error
            for port in self._ports
            for network, error in port.send_errors.items()
        }
        if errors:  # a network that is gone keeps its last error
            present = {network.broadcast for network in self.networks()}
            errors = {address: errors[address] for address in errors if address in present}
        problems += [
            N_("Cannot send to {address}: {words}.", address=broadcast, words=error)
            for broadcast, error in errors.items()
            if error != DENIAL
        ]
        # ``DENIAL`` says that macOS may be denying the local network. It is listed only once.
        if DENIAL in errors.values() or self._seems_denied():
            problems.append(DENIAL)
        if self._is_announcing and not self._is_hidden and not self.networks():
            problems.append(N_("Your computer has no address on a private network to announce."))
        return tuple(problems)

    async def apply(self, choice: str) -> None:
        """Open or close the ports, and start or stop sending, for one of ``CHOICES``."""
        async with self._lock:
            await self._loops.close()
            # A call that comes after ``close`` must not open the ports again.
            if self._is_closed:
                choice = OFF
            self._is_announcing = choice == ANNOUNCE
            self._is_announced = False
            for port in self._ports:
                port.send_errors.clear()
                if choice == OFF:
                    port.close()
                elif not port.is_open:
                    await port.open(self._host)
                    if port.problem:
                        self._context.hub.notify("lan-failed", detail=port.problem)
            if self._seems_denied():
                self._context.hub.notify("lan-failed", detail=DENIAL)
            title = N_("On this Wi-Fi")
            if choice == ANNOUNCE:
                self._loops.start("lan", title, self._announce)
            if choice in (ANNOUNCE, CIRCLES):
                self._loops.start("beeps", title, partial(self.beeps.run, self._listeners.port))

    async def close(self) -> None:
        """Close the sockets permanently."""
        self._is_closed = True
        await self.apply(OFF)

    def networks(self) -> list[Network]:
        """Return the own networks on which this peer can be reached; none behind a proxy."""
        if self._is_hidden:
            return []
        return [
            network for network in own_networks() if self._listeners.is_reached_at(network.host)
        ]

    def _seems_denied(self) -> bool:
        """Return whether macOS seems to deny the local network, by trying the permission.

        Without the permission, a socket that only listens gets no data and no error.
        """
        if not (local_network.NEEDS_PERMISSION and self.is_open):
            return False
        return any(local_network.seems_denied(network.broadcast) for network in own_networks())

    def _hear(
        self, parse: Callable[[bytes], Announcement | None], data: bytes, _sender: str
    ) -> None:
        """Pass each address of an announcement to the core; ignore any other datagram."""
        announcement = parse(data)
        if announcement is None:
            return
        for address in map(encode_address, announcement.addresses):
            seen = events.PeerSeen(
                address, announcement.peer, announcement.is_verified, is_mutual=self._is_announced
            )
            self._context.shell.deliver(seen)

    async def _announce(self) -> None:
        while True:
            # Interfaces come and go, so they are looked up each time.
            were_sent = [self._announce_on(network) for network in self.networks()]
            self._is_announced = any(were_sent)
            await asyncio.sleep(limits.LAN_ANNOUNCE_S)

    @property
    def _is_hidden(self) -> bool:
        """Whether a proxy is set, so that nothing may be sent on the local network."""
        return self._context.route.proxy is not None

    def _announce_on(self, network: Network) -> bool:
        """Announce this peer once; return whether both kinds went out."""
        keyring = self._context.keyring
        address = encode_address(NetAddress(network.host, self._listeners.port, keyring.id))
        is_plain_sent = self._plain.broadcast(encode_plain(address), network)
        is_signed_sent = self._signed.broadcast(keyring.sign_announcement(address), network)
        return is_plain_sent and is_signed_sent


def saved_choice(context: Context) -> str:
    """Return the one of ``CHOICES`` that the owner has made, or else their default."""
    local = context.store.local
    if not LAN.is_saved(local) and local.setting(BEEPS_BY_DEFAULT):
        return CIRCLES
    return LAN.read(local)


def status_of(context: Context, lan: Lan | None) -> LanStatus:
    """Return the effective state: a peer with a proxy at most listens, whatever was chosen.

    ``lan`` is None for a peer that runs without discovery, such as a hosted member's.
    """
    choice = saved_choice(context)
    return LanStatus(
        mode=LISTEN if choice != OFF and context.route.proxy is not None else choice,
        is_chosen=LAN.is_saved(context.store.local),
        is_open=lan is not None and lan.is_open,
        problems=lan.problems if lan is not None else (),
    )
