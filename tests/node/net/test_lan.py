"""Discovery on the local network, tested on loopback: listening, announcing, and neither."""

import asyncio
import socket
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager
from types import SimpleNamespace
from typing import Any, NamedTuple

import psutil
import pytest
from ports import reserve_udp_port

from lichen.api.client import OfflineClient
from lichen.feed.addresses import NetAddress, encode_address
from lichen.feed.identity import generate_identity
from lichen.node.errors import ApiError
from lichen.node.net import lan
from lichen.node.net.lan import ANNOUNCE, CIRCLES, LISTEN, OFF, Lan
from lichen.node.net.own_addresses import Network, find_networks
from lichen.node.net.transports.proxy import set_proxy
from lichen.node.net.udp import Throttle
from lichen.node.runtime import limits
from lichen.node.runtime.home import network_key_default
from lichen.node.runtime.service import Service
from lichen.system.interfaces import ipv4_addresses
from lichen.system.sockets import share_port
from lichen.wire.discovery import encode_plain, encode_signed, parse_plain, parse_signed

ANNA = generate_identity(b"a" * 32)
PLACE = encode_address(NetAddress("10.9.8.7", 8008, ANNA.id))
HERE = "127.0.0.1"
THERE = "127.0.0.2"


class Ports(NamedTuple):
    plain: int
    signed: int
    circle: int


@pytest.fixture
def ports() -> Iterator[Ports]:
    with reserve_udp_port() as plain, reserve_udp_port() as signed, reserve_udp_port() as circle:
        yield Ports(plain, signed, circle)


@pytest.fixture
def open_lan(ports: Ports) -> Callable[..., Any]:
    """Give a service its sockets, on loopback and ports of their own."""

    @asynccontextmanager
    async def open_it(service: Service, mode: str) -> AsyncIterator[Lan]:
        service.local_network = Lan(
            service.context,
            service.listeners,
            list,
            host=HERE,
            plain_port=ports.plain,
            signed_port=ports.signed,
            circle_port=ports.circle,
        )
        service._close_later(service.local_network.close)
        await service.set_lan(mode)
        yield service.local_network

    return open_it


def say(port: int, data: bytes) -> None:
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as sock:
        sock.sendto(data, (HERE, port))


@pytest.fixture
def listeners(ports: Ports) -> Iterator[tuple[socket.socket, socket.socket]]:
    """Sockets of another machine of the network, on both ports."""
    with (
        socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as plain,
        socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as signed,
    ):
        for sock, port in ((plain, ports.plain), (signed, ports.signed)):
            share_port(sock)
            sock.bind((THERE, port))
            sock.setblocking(False)
        yield plain, signed


@pytest.mark.parametrize("is_signed", [True, False])
def test_an_announcing_peer_is_reported_and_not_connected(
    open_peer: Any, open_lan: Any, ports: Ports, until: Any, is_signed: bool
) -> None:
    async def run() -> None:
        async with open_peer() as service, open_lan(service, LISTEN):
            notices: list[Any] = []
            service.hub.listen(notices.append)
            client = OfflineClient(service)
            for junk in (b"", b"x" * 5000, b"\xff" * 200, PLACE.encode()[:-3]):
                say(ports.signed, junk)
                say(ports.plain, junk)
            if is_signed:
                say(ports.signed, encode_signed(PLACE, ANNA, network_key_default()))
            else:
                say(ports.plain, encode_plain(PLACE))
            await until(lambda: service.shell.core.snapshot().staged)
            (neighbour,) = await client.call("lichen.nearby")
            assert (neighbour["peer"], neighbour["address"]) == (ANNA.id, PLACE)
            assert neighbour["is_verified"] is is_signed
            assert 0 <= neighbour["seen_s_ago"] < 30
            assert [(notice.topic, notice.peer) for notice in notices] == [("nearby", ANNA.id)]
            assert await client.call("conn.addresses") == []
            assert service.shell._dialer._dials == {}

    asyncio.run(run())


def test_a_port_that_is_in_use_is_explained(
    open_peer: Any, open_lan: Any, ports: Ports, until: Any
) -> None:
    async def run() -> None:
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as taken:
            taken.bind((HERE, ports.plain))
            async with open_peer() as service:
                notices: list[Any] = []
                service.hub.listen(notices.append)
                async with open_lan(service, LISTEN):
                    (problem,) = service.lan.problems
                    assert f"UDP port {ports.plain}" in problem
                    assert [(notice.topic, notice.detail) for notice in notices] == [
                        ("lan-failed", problem)
                    ]
                    findings = await OfflineClient(service).call("lichen.doctor")
                    assert ("lan", "warn", problem) in {
                        (finding["check"], finding["verdict"], finding["words"])
                        for finding in findings
                    }
                    say(ports.signed, encode_signed(PLACE, ANNA, network_key_default()))
                    await until(lambda: service.shell.core.snapshot().staged)

    asyncio.run(run())


def test_two_peers_of_one_machine_share_the_ports(
    open_peer: Any, open_lan: Any, ports: Ports
) -> None:
    async def run() -> None:
        async with (
            open_peer("one") as first,
            open_peer("two") as second,
            open_lan(first, LISTEN),
            open_lan(second, LISTEN),
        ):
            assert (first.lan.problems, second.lan.problems) == ((), ())
            assert first.lan.is_open
            assert second.lan.is_open

    asyncio.run(run())


def test_a_peer_is_announced_only_with_consent(
    open_peer: Any, open_lan: Any, listeners: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(limits, "LAN_ANNOUNCE_S", 0.01)
    monkeypatch.setattr(
        lan, "own_networks", lambda: [Network(HERE, THERE), Network("10.0.0.1", THERE)]
    )
    plain, signed = listeners

    def hear(sock: socket.socket) -> bytes | None:
        try:
            return sock.recv(9000)
        except BlockingIOError:
            return None

    async def run() -> None:
        async with open_peer() as service, open_lan(service, LISTEN):
            client = OfflineClient(service)
            await asyncio.sleep(0.2)
            assert (hear(plain), hear(signed)) == (None, None)
            state = await client.call("lichen.lan", "announce")
            assert state == {
                "mode": "announce",
                "is_chosen": True,
                "is_open": True,
                "problems": [],
            }
            heard = await until(lambda: hear(signed))
            own = parse_signed(heard, network_key_default())
            assert own is not None
            assert own.is_verified
            assert own.peer == service.keyring.id
            assert service.listeners is not None
            assert own.addresses == (NetAddress(HERE, service.listeners.port, own.peer),)
            for _ in range(4):
                same = parse_plain(await until(lambda: hear(plain)))
                assert same is not None
                assert same.addresses == own.addresses, "it does not listen at any other"
            await set_proxy(service, "127.0.0.1:1")
            while hear(plain) or hear(signed):
                pass
            await asyncio.sleep(0.1)
            assert (hear(plain), hear(signed)) == (None, None), "a proxy is set"
            assert (service.lan.mode, service.lan.problems) == (LISTEN, ())
            with pytest.raises(ApiError, match="proxy"):
                await client.call("lichen.lan", ANNOUNCE)
            await set_proxy(service, "off")
            await until(lambda: hear(plain))
            for mode in (LISTEN, OFF):
                await client.call("lichen.lan", ANNOUNCE)
                await until(lambda: hear(plain))
                await client.call("lichen.lan", mode)
                while hear(plain) or hear(signed):
                    pass
                await asyncio.sleep(0.1)
                assert (hear(plain), hear(signed)) == (None, None), mode
            assert not service.lan.is_open

    asyncio.run(run())


def test_what_cannot_be_announced_is_reported(
    open_peer: Any, open_lan: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(limits, "LAN_ANNOUNCE_S", 0.01)
    networks = [Network(HERE, "::1")]
    monkeypatch.setattr(lan, "own_networks", lambda: networks)

    async def run() -> None:
        async with open_peer() as service, open_lan(service, ANNOUNCE):
            await until(lambda: "Cannot send to" in "".join(service.lan.problems))
            networks.clear()
            await until(lambda: "no address on a private network" in "".join(service.lan.problems))

    asyncio.run(run())


def test_what_was_chosen_is_remembered(open_peer: Any) -> None:
    async def run() -> None:
        async with open_peer(listens=False) as service:
            assert (service.lan.mode, service.lan.is_chosen) == (CIRCLES, False)
        async with open_peer(listens=False, lan=ANNOUNCE):
            pass
        async with open_peer() as service:
            assert (service.lan.mode, service.lan.is_chosen) == (ANNOUNCE, True)
            assert not service.lan.is_open, "only a peer that a person starts opens the sockets"
            await OfflineClient(service).call("lichen.lan", "off")
        async with open_peer(listens=False) as service:
            assert (service.lan.mode, service.lan.is_chosen) == (OFF, True)
            with pytest.raises(ApiError, match="announce, circles, listen, off"):
                await OfflineClient(service).call("lichen.lan", "loud")

    asyncio.run(run())


def test_the_throttle_bounds_everybody_and_each() -> None:
    throttle = Throttle()
    assert sum(throttle.admits("loud", 5.0) for _ in range(1000)) == (
        limits.DATAGRAMS_PER_SENDER_S_MAX
    )
    assert throttle.admits("calm", 5.5)
    everybody = sum(throttle.admits(f"sender {n}", 5.9) for n in range(1000))
    assert everybody == limits.DATAGRAMS_PER_S_MAX - limits.DATAGRAMS_PER_SENDER_S_MAX - 1
    assert not throttle.admits("late", 5.99)
    assert throttle.admits("loud", 6.0)


def test_only_private_networks_that_are_up_are_announced_on(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def entry(host: str, netmask: str | None, family: int = socket.AF_INET) -> SimpleNamespace:
        return SimpleNamespace(family=family, address=host, netmask=netmask)

    entries = {
        "lo": [entry("127.0.0.1", "255.0.0.0")],
        "eth0": [
            entry("192.168.1.7", "255.255.255.0"),
            entry("fd00::1", "ffff:ffff::", socket.AF_INET6),
            entry("10.1.2.3", "255.0.0.0"),
        ],
        "world": [entry("8.8.4.4", "255.255.255.0")],
        "tunnel": [entry("10.5.0.1", "255.255.255.255")],
        "bare": [entry("10.6.0.1", None)],
        "down": [entry("192.168.9.1", "255.255.255.0")],
        "mobile": [entry("10.7.0.1", "255.255.255.0")],
    }
    states = dict.fromkeys([*entries, "gone"], SimpleNamespace(isup=True, flags="up,broadcast"))
    states["down"] = SimpleNamespace(isup=False, flags="broadcast")
    states["mobile"] = SimpleNamespace(isup=True, flags="up,pointopoint")
    monkeypatch.setattr(psutil, "net_if_addrs", lambda: entries)
    monkeypatch.setattr(psutil, "net_if_stats", lambda: states)
    assert find_networks(ipv4_addresses()) == [
        Network("192.168.1.7", "192.168.1.255"),
        Network("10.1.2.3", "10.255.255.255", 8),
    ]


def test_a_user_disconnects_a_peer_and_forgets_an_address(
    open_peer: Any, link_up: Any, until: Any
) -> None:
    async def run() -> None:
        async with open_peer("one") as first, open_peer("two") as second:
            client = OfflineClient(first)
            await link_up(first, second)
            (address,) = second.listeners.addresses()
            (known,) = await client.call("conn.addresses")
            assert (known["address"], known["source"], known["autoconnect"]) == (
                address, "address", True)  # fmt: skip
            assert (known["last_error"], known["next_in_s"]) == (None, None)
            (peer,) = await client.call("conn.peers")
            assert peer["source"] == "address"
            (caller,) = await OfflineClient(second).call("conn.peers")
            assert caller["source"] == "called-us"

            assert await client.call("conn.disconnect", address) == {"peer": second.keyring.id}
            await until(lambda: not second.shell.core.snapshot().peers)
            (known,) = await client.call("conn.addresses")
            assert known["next_in_s"] is None
            assert known["last_error_words"] == "you disconnected it"
            await client.call("conn.connect", address)
            await client.call("conn.disconnect", second.keyring.id)

            assert await client.call("conn.forget", address) == {"address": address}
            assert await client.call("conn.addresses") == []
            assert first.store.local.addresses() == []
            for name in ("conn.forget", "conn.disconnect"):
                with pytest.raises(ApiError) as raised:
                    await client.call(name, address)
                assert raised.value.slug == "not-found"

    asyncio.run(run())


def test_the_address_book_is_shown_without_a_running_peer(open_peer: Any, link_up: Any) -> None:
    async def run() -> None:
        async with open_peer("one") as first, open_peer("two") as second:
            await link_up(first, second)
            (address,) = second.listeners.addresses()
        async with open_peer("one", listens=False) as first:
            client = OfflineClient(first)
            assert [row["address"] for row in await client.call("conn.addresses")] == [address]
            await client.call("conn.forget", address)
            assert await client.call("conn.addresses") == []

    asyncio.run(run())


def test_why_a_dial_failed_is_explained(open_peer: Any) -> None:
    async def run() -> None:
        async with open_peer() as service:
            client = OfflineClient(service)
            nobody = f"net:127.0.0.1:1~shs:{ANNA.id[1:45]}"
            with pytest.raises(ApiError, match="nothing is listening there"):
                await client.call("conn.connect", nobody)
            (known,) = await client.call("conn.addresses")
            assert (known["last_error"], known["failures"]) == ("connection-refused", 1)
            assert known["last_error_words"] == "nothing is listening there"
            assert known["next_in_s"] is not None

    asyncio.run(run())
