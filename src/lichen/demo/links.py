"""The links between the demo's peers: what the peers report of them, cutting and mending."""

import asyncio
from collections.abc import Iterator, Mapping
from contextlib import suppress

from lichen.api.client import OfflineClient
from lichen.api.requests.connections import Connect, Disconnect
from lichen.demo import script
from lichen.demo.computer import Computer
from lichen.demo.jobs import Changes, Job, Jobs
from lichen.demo.relay import LOOPBACK, Relay
from lichen.feed.addresses import encode_address, make_net_address
from lichen.feed.rooms import room_of
from lichen.gossip.events import NetworkChanged
from lichen.node.errors import ApiError
from lichen.node.net.listening import listening_time
from lichen.node.runtime.service import Service

DELAY_S = 0.4
"""The delay of each link. Without it, a post would reach everybody too fast to watch."""
POLL_S = 0.02
"""The pause between two looks at a peer, for changes of which it sends no notice."""

Pair = tuple[str, str]


def pair_of(name: str, other: str) -> Pair:
    """Return two names in a fixed order. For a link of the script, the first one dials."""
    first, second = sorted((name, other), key=script.EVERYBODY.index)
    return (second, first) if (second, first) in script.LINKS else (first, second)


class Links:
    """Each link of the script has a relay. The peers know only its address, not each other's."""

    def __init__(self, computers: Mapping[str, Computer], jobs: Jobs, changes: Changes) -> None:
        self._computers = computers
        self._jobs = jobs
        self._changes = changes
        self._relays: dict[Pair, Relay] = {}
        self._dials: dict[Pair, Job] = {}

    async def open(self) -> None:
        """Start the relays, and connect all links but ``script.CHOSEN_LINK``."""
        for pair in script.LINKS:
            relay = Relay(self._computers[pair[1]].port)
            await relay.open()
            self._relays[pair] = relay
            if pair != script.CHOSEN_LINK:
                self._dial(pair)
        await asyncio.gather(*(dial.result() for dial in self._dials.values()))

    async def close(self) -> None:
        """Stop the relays."""
        for relay in self._relays.values():
            await relay.close()

    def relay_port(self, pair: Pair) -> int:
        """Return the port at which the first peer of a link reaches the second."""
        return self._relays[pair].port

    def slow_down(self) -> None:
        """Delay every link from now on."""
        for relay in self._relays.values():
            relay.delay_s = DELAY_S

    def connections(self) -> dict[Pair, str | None]:
        """Return the pairs of peers in which both report a connection to the other.

        The value is the name of the peer that relays a tunnel, or None for a direct connection.
        """
        names = {computer.feed: computer.name for computer in self._computers.values()}
        reports = {(name, other): address for name, other, address in self._reports()}
        connections: dict[Pair, str | None] = {}
        for (name, other), address in reports.items():
            if (other, name) in reports:
                between = room_of(address) or room_of(reports[other, name])
                connections[pair_of(name, other)] = names.get(between) if between else None
        return connections

    def _reports(self) -> Iterator[tuple[str, str, str]]:
        """Yield each connection of each peer: both names and the address."""
        names = {computer.feed: computer.name for computer in self._computers.values()}
        for name, computer in self._computers.items():
            for link in computer.service.shell.core.snapshot().peers if computer.service else ():
                if link.peer in names:
                    yield name, names[link.peer], link.address

    def is_cut(self, pair: Pair) -> bool:
        """Return whether a link's relay refuses connections."""
        return pair in self._relays and self._relays[pair].is_cut

    def is_dialling(self, pair: Pair) -> bool:
        """Return whether a link is about to be connected."""
        return pair in self._dials and self._dials[pair].is_running and not self.is_cut(pair)

    async def cut(self, pair: Pair) -> None:
        """Cut a link. The peers are asked to end a connection that has no relay."""
        addresses = [address for *ends, address in self._reports() if {*ends} == {*pair}]
        if relay := self._relays.get(pair):
            relay.cut()
        if addresses and not (relay and self._address(pair) in addresses):
            for name, other in (pair, pair[::-1]):
                with suppress(ApiError), self._computers[name].in_use() as service:
                    await Disconnect(self._computers[other].feed).call(OfflineClient(service))
        self._changes.notify()

    def mend(self, pair: Pair) -> None:
        """Undo a cut, and connect at once. By themselves, the peers may wait a minute."""
        if pair in self._relays:
            self._relays[pair].is_cut = False
            self._dial(pair)

    def redial(self, name: str) -> None:
        """Connect a peer's links, except those that are cut."""
        for pair in self._relays:
            if name in pair and not self.is_cut(pair):
                self._dial(pair)

    def _dial(self, pair: Pair) -> None:
        self._dials[pair] = self._jobs.start(self._connect(pair))

    async def _connect(self, pair: Pair) -> None:
        if self._computers[pair[1]].service is None:
            return
        with self._computers[pair[0]].in_use() as service:
            if pair == script.CHOSEN_LINK and await self._dials_by_itself(service, pair):
                return
            await Connect(self._address(pair)).call(OfflineClient(service))

    async def _dials_by_itself(self, service: Service, pair: Pair) -> bool:
        """Tell a peer that its network is back, and return whether it then connects a link.

        It does not if the visitor has disconnected that neighbour or turned public servers off.
        """
        address = self._address(pair)
        service.shell.deliver(NetworkChanged(is_online=True))
        while True:
            choices = service.shell.core.choices(listening_time())
            reasons = {choice.why for choice in choices.candidates if choice.address == address}
            if "dialling" not in reasons:
                return any(link.address == address for link in choices.links)
            await asyncio.sleep(POLL_S)

    def _address(self, pair: Pair) -> str:
        feed = self._computers[pair[1]].feed
        return encode_address(make_net_address(LOOPBACK, self._relays[pair].port, feed))
