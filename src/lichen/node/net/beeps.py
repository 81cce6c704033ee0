"""Broadcasts this computer's beeps on each local network, and reports answers to the core.

``wire.beeps`` has the protocol. Nothing is sent while there is no other computer to beep for, so a
peer that has no private circle and waits for none is silent.
"""

import asyncio
import os
import time
from collections.abc import Callable, Collection
from contextlib import suppress

from lichen.feed.addresses import NetAddress, encode_address
from lichen.feed.message import FeedId
from lichen.gossip.events import FellowHeard
from lichen.node.net.monitor import Network
from lichen.node.net.udp import UdpPort
from lichen.node.runtime import limits
from lichen.node.runtime.context import Context
from lichen.wire.beeps import Beeper, PairKeys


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
        """Returns whom the owner has asked to join. These may recognise this computer too."""
        self._fellows: set[FeedId] = set()
        """The last result of ``computers``."""
        self._answers: dict[FeedId, tuple[str, float]] = {}
        """The address from which each computer last answered, and until when that counts."""
        self._keys: dict[FeedId, PairKeys] = {}
        self._unusable: set[FeedId] = set()
        """Ids that are no valid keys. A steward can admit any id."""
        self._beepers: dict[Network, Beeper] = {}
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
            self.start_anew()

    def start_anew(self) -> None:
        """Void all answers to earlier beeps. Call it when the network may be another one."""
        self._beepers = {}
        self._answers = {}

    def address_of(self, computer: FeedId) -> str | None:
        """Return the address at which a computer answers beeps; None if it does not now."""
        address, until_s = self._answers.get(computer, (None, 0.0))
        return address if time.monotonic() < until_s else None

    async def _update_keys(self) -> None:
        self._fellows = set(self._computers())
        computers = self._fellows.union(self.stewards())
        self._unusable &= computers
        self._keys = {peer: keys for peer, keys in self._keys.items() if peer in computers}
        new = computers - self._keys.keys() - self._unusable
        if not new:
            return
        derive = self._context.keyring.beep_keys
        derived = await asyncio.to_thread(lambda: {peer: derive(peer) for peer in new})
        self._keys |= {peer: keys for peer, keys in derived.items() if keys is not None}
        self._unusable |= new - self._keys.keys()

    def _update_networks(self) -> None:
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
                self._port.broadcast(beep, network)
                for host in beeper.take_copy_receivers():
                    with suppress(OSError):  # a sender may have left, or never have existed
                        self._port.send(beep, host)
            wait_s = min(wait_s, beeper.due_at - now)
        return wait_s

    def _hear(self, data: bytes, sender: str) -> None:
        # Wi-Fi and a cable may both lead to the sender's network. The answer covers a nonce of one.
        for network, beeper in self._beepers.items():
            if not network.contains(sender):
                continue
            answer = beeper.hear(data, sender, self._keys, time.monotonic())
            if answer is None:
                continue
            address = encode_address(NetAddress(sender, answer.port, answer.peer))
            self._answers[answer.peer] = address, time.monotonic() + answer.lasts_s
            # The core would replicate with a steward, who is a stranger until the owner has joined.
            if answer.peer in self._fellows:
                self._context.shell.deliver(FellowHeard(address, answer.peer, answer.lasts_s))
