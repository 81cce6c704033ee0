"""Broadcasts this computer's beeps on each local network, and reports answers to the core.

A *beep* is a UDP broadcast that only the computers of the sender's private circles, its *fellows*,
can recognise. It has a fixed number of slots, each for one fellow and under keys that only those
two computers share. A beep *answers* this computer if it covers the nonce of one of our last beeps.
That proves that its sender is on this network now, so the core (``gossip.Node``) may dial it.

``wire.beeps`` has the protocol, and ``lan.py`` runs this module if the owner's choice allows beeps.
Nothing is sent while there is no other computer to beep for, so a peer that has no private circle
and waits for none is silent.
"""

import asyncio
import os
import time
from collections import Counter
from collections.abc import Callable, Collection
from contextlib import suppress

from lichen.feed.addresses import NetAddress, encode_address
from lichen.feed.message import FeedId
from lichen.gossip.events import FellowHeard
from lichen.node.net.newcomers import Newcomers
from lichen.node.net.own_addresses import Network
from lichen.node.net.udp import UdpPort
from lichen.node.runtime import limits
from lichen.node.runtime.context import Context
from lichen.wire.beeps import BEEP_BYTES, DATAGRAM_BYTES, Beeper, PairKeys


class Beeps:
    """The beeps of one peer. It sends and hears them only while ``run`` is running."""

    def __init__(
        self,
        context: Context,
        port: UdpPort,
        networks: Callable[[], list[Network]],
        computers: Callable[[], Collection[FeedId]],
    ) -> None:
        """``networks`` returns where to beep, and ``computers`` who may recognise this one."""
        self._context = context
        self._port = port
        self._networks = networks
        self._computers = computers
        self.stewards: Callable[[], Collection[FeedId]] = tuple
        """Returns the stewards whom the owner has asked for admission by open invitation.

        A steward admits a circle's members, and an open invitation is their broadcast that lets the
        computers on a Wi-Fi ask to join. These stewards may recognise this computer too, so that a
        newcomer finds them at a new address.
        """
        self.newcomers = Newcomers(context)
        self._turns: Counter[Network] = Counter()
        """How many knocks were sent on each network."""
        self._fellows: set[FeedId] = set()
        """The last result of ``computers``."""
        self._answers: dict[FeedId, tuple[str, float]] = {}
        """The address from which each computer last answered, and until when that counts."""
        self._keys: dict[FeedId, PairKeys] = {}
        """The keys shared with each fellow, steward and newcomer for whom this computer beeps."""
        self._unusable: set[FeedId] = set()
        """Ids that are no valid keys, so they are not tried again. A steward can admit any id."""
        self._beepers: dict[Network, Beeper] = {}
        """The protocol's state on each network, such as the nonces of our last beeps there."""
        port.receivers.append(self._hear)

    async def run(self, tcp_port: int) -> None:
        """Beep until cancelled, naming the port at which this peer accepts others."""
        try:
            while True:
                await self._update_keys()
                self._update_networks()
                await asyncio.sleep(self._send_due(tcp_port))
        finally:
            self._keys = {}
            self.newcomers.clear()
            self.start_anew()

    def start_anew(self) -> None:
        """Void all answers to earlier beeps. Call it when the network may be another one.

        A recorded answer could otherwise make this computer dial there, which shows whom it knows.
        """
        self._beepers = {}
        self._answers = {}
        self._turns.clear()

    def address_of(self, computer: FeedId) -> str | None:
        """Return the address at which a computer answers beeps; None if it does not now."""
        address, until_s = self._answers.get(computer, (None, 0.0))
        return address if time.monotonic() < until_s else None

    async def _update_keys(self) -> None:
        """Derive the keys for everybody to beep for, and drop those that are no longer needed."""
        self._fellows = set(self._computers())
        computers = self._fellows.union(self.stewards(), self.newcomers.review())
        self._unusable &= computers
        self._keys = {peer: keys for peer, keys in self._keys.items() if peer in computers}
        new_computers = computers - self._keys.keys() - self._unusable
        if not new_computers:
            return
        derive = self._context.keyring.beep_keys
        derived = await asyncio.to_thread(lambda: {peer: derive(peer) for peer in new_computers})
        self._keys |= {peer: keys for peer, keys in derived.items() if keys is not None}
        self._unusable |= new_computers - self._keys.keys()

    def _update_networks(self) -> None:
        """Keep one ``Beeper`` for each present network, or none if there is nobody to beep for."""
        networks = self._networks() if self._keys else []
        self._beepers = {
            network: self._beepers.get(network) or Beeper(network.host, os.urandom)
            for network in networks
        }

    def _send_due(self, tcp_port: int) -> float:
        """Send the beeps that are due; return how long to wait before looking again."""
        now = time.monotonic()
        wait_s = limits.BEEP_CHECK_S
        for network, beeper in self._beepers.items():
            if beeper.due_at <= now:
                beep = beeper.next_beep(self._keys, tcp_port, now)
                beep += self.newcomers.knock(self._turns[network], self._fellows)
                self._turns[network] += 1
                self._port.broadcast(beep, network)
                # Many phones send broadcasts on a Wi-Fi but receive none, so recent senders of
                # beeps also get a copy directly.
                for host in beeper.take_copy_receivers():
                    with suppress(OSError):  # a sender may have left, or never have existed
                        self._port.send(beep, host)
            wait_s = min(wait_s, beeper.due_at - now)
        return wait_s

    def _hear(self, data: bytes, sender: str) -> None:
        """Read a datagram from the IP address ``sender``, and record it if it is an answer."""
        if len(data) != DATAGRAM_BYTES:
            return
        if any(network.contains(sender) for network in self._beepers):
            self.newcomers.hear(data[BEEP_BYTES:])
        # Wi-Fi and a cable may both lead to the sender's network, and the answer may cover a nonce
        # that was sent on either. So every matching beeper gets the datagram.
        for network, beeper in self._beepers.items():
            if not network.contains(sender):
                continue
            answer = beeper.hear(data[:BEEP_BYTES], sender, self._keys, time.monotonic())
            if answer is None:
                continue
            address = encode_address(NetAddress(sender, answer.port, answer.peer))
            self._answers[answer.peer] = address, time.monotonic() + answer.lasts_s
            # The core would replicate with a steward, who is a stranger until the owner has joined.
            # A newcomer is left to dial, since the core does not yet know what their feed is for.
            if answer.peer in self._fellows:
                self._context.shell.deliver(FellowHeard(address, answer.peer, answer.lasts_s))
