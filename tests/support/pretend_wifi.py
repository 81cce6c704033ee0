"""A Wi-Fi in memory for peers in this process. They open no UDP socket, and dial on loopback."""

from typing import Any
from unittest.mock import Mock

import pytest

from lichen.node.net.lan import Lan
from lichen.node.net.own_addresses import Network
from lichen.node.net.udp import UdpPort
from lichen.wire.invitations import PREFIX

HERE = "127.0.0.1"


class PretendWifi:
    """Carries the datagrams of open invitations to every peer, and drops all others."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.networks = [Network(HERE, "127.0.0.255")]
        """What all peers believe to be on. A test can change the list."""
        self.sent: list[bytes] = []
        self._ports: list[UdpPort] = []

        async def open_port(port: Any, _host: str) -> None:
            port._transport = Mock()
            self._ports.append(port)

        def networks(lan: Any) -> list[Network]:
            return [] if lan._is_hidden else [*self.networks]

        monkeypatch.setattr(UdpPort, "open", open_port)
        monkeypatch.setattr(UdpPort, "send", lambda _port, data, _host: self._on_sent(data))
        monkeypatch.setattr(Lan, "networks", networks)
        # On a slow machine, an invitation must not leave the list between two steps of a test.
        monkeypatch.setattr("lichen.node.invites.nearby.HEARD_S_MAX", 3_600)

    def _on_sent(self, data: bytes) -> None:
        if data.startswith(PREFIX):
            self.sent.append(data)
            self.deliver(data)

    def deliver(self, data: bytes, sender: str = HERE) -> None:
        """Give a datagram to all open ports, past their rate limit."""
        for port in dict.fromkeys(self._ports):
            for receive in port.receivers if port.is_open else ():
                receive(data, sender)
