"""Dialling: every part of an address is tried, and one link remains."""

import asyncio
import errno
import socket
import time
from collections.abc import AsyncIterator, Callable, Coroutine, Iterator
from contextlib import asynccontextmanager
from typing import Any

import pytest
from ports import reserve_port

from lichen.feed.addresses import parse_addresses
from lichen.feed.identity import generate_identity
from lichen.gossip import events
from lichen.node.errors import ApiError
from lichen.node.net import endpoints
from lichen.node.net.endpoints import NEEDS_TOR, NOT_SUPPORTED, dial_reason, find_parts
from lichen.node.runtime import limits

pytestmark = pytest.mark.slow


OpenPeer = Callable[..., Any]
OpenCalls = Callable[..., Any]
Until = Callable[..., Any]
WAIT_S_MAX = 60.0
STRANGER = generate_identity(b"\7" * 32).id
ONION = "juhanurmihxlp77nkq76byazcldy2hlmovfu2epvl5ankdibsot4csyd.onion"


def live(story: Coroutine[Any, Any, None]) -> None:
    """Run a coroutine with a timeout."""
    asyncio.run(asyncio.wait_for(story, WAIT_S_MAX))


def part(host: str, port: int, key: str) -> str:
    return f"net:{host}:{port}~shs:{key[1:45]}"


@pytest.fixture
def silent() -> Iterator[int]:
    """Return a port that accepts connections and never answers."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        yield server.getsockname()[1]


@pytest.fixture
def refused() -> Iterator[int]:
    """Return a port where nobody listens."""
    with reserve_port() as port:
        yield port


@asynccontextmanager
async def babbler() -> AsyncIterator[int]:
    """Run a server that is not a peer, and answers faster than one."""

    def answer(_reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(b"HTTP/1.1 400 Bad Request\r\n\r\n" * 10)
        writer.close()

    server = await asyncio.start_server(answer, "127.0.0.1", 0)
    async with server:
        yield server.sockets[0].getsockname()[1]


@pytest.fixture
def patient(monkeypatch: pytest.MonkeyPatch) -> None:
    """Raise the timeouts, so that a test cannot pass by timing out."""
    for name in ("DIAL_S_MAX", "HANDSHAKE_S_MAX"):
        monkeypatch.setattr(limits, name, 1000.0)


@pytest.mark.usefixtures("patient")
def test_any_part_of_an_address_may_be_the_one_that_works(
    open_peer: OpenPeer, open_calls: OpenCalls, silent: int, refused: int
) -> None:
    async def run() -> None:
        async with open_peer("ada") as ada, open_peer("bob") as bob, open_calls("ada") as calls:
            key = bob.keyring.id
            async with babbler() as babbling:
                ports = (silent, refused, babbling, silent, bob.listeners.port)
                net = [part("127.0.0.1", port, key) for port in ports]
                ws = f"ws://127.0.0.1:{refused}~shs:{key[1:45]}"
                address = ";".join([ws, part(ONION, 8008, key), *net])
                assert await calls.call("conn.connect", address) == {
                    "peer": key,
                    "address": address,
                }
            (peer,) = ada.shell.core.snapshot().peers
            assert peer.address == address
            assert ada.shell.link_count == 1, "the others are closed"
            assert bob.shell.link_count == 1

    live(run())


@pytest.mark.usefixtures("patient")
def test_both_kinds_of_ip_addresses_of_a_name_are_tried(
    open_peer: OpenPeer, open_calls: OpenCalls, silent: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    looked_up = []

    def look_up(host: str, port: int, **_more: Any) -> list[Any]:
        looked_up.append(host)
        dead = [("::1", silent, 0, 0)] * 6
        ipv6_addresses = [(socket.AF_INET6, address) for address in dead]
        return [
            (family, socket.SOCK_STREAM, 6, "", address)
            for family, address in [*ipv6_addresses, (socket.AF_INET, ("127.0.0.1", port))]
        ]

    async def run() -> None:
        async with open_peer("ada"), open_peer("bob") as bob, open_calls("ada") as calls:
            monkeypatch.setattr(endpoints.socket, "getaddrinfo", look_up)
            address = part("bob.example", bob.listeners.port, bob.keyring.id)
            await calls.call("conn.connect", address)
            assert looked_up == ["bob.example"]

    live(run())


@pytest.mark.usefixtures("patient")
def test_names_that_nobody_answers_for_hold_up_nobody(
    open_peer: OpenPeer, open_calls: OpenCalls, monkeypatch: pytest.MonkeyPatch
) -> None:
    ask_system = socket.getaddrinfo
    is_over = False

    def look_up(host: str, *more: Any, **options: Any) -> Any:
        while host.endswith(".example") and not is_over:
            time.sleep(0.01)
        return ask_system("127.0.0.1", *more, **options)

    async def run() -> None:
        async with open_peer("ada") as ada, open_peer("bob") as bob, open_calls("ada") as calls:
            monkeypatch.setattr(endpoints.socket, "getaddrinfo", look_up)
            for number in range(50):
                key = generate_identity(number.to_bytes(32, "big")).id
                address = events.Address(part(f"pub{number}.example", 8008, key), key)
                ada.shell.deliver(events.AddressAdded(address))
            key = bob.keyring.id
            dead = part("bob.example", 8008, key)
            await calls.call("conn.connect", f"{dead};{part('localhost', bob.listeners.port, key)}")

    try:
        live(run())
    finally:
        is_over = True


@pytest.mark.usefixtures("patient")
@pytest.mark.parametrize("is_asked", [True, False])
def test_what_a_person_asks_for_does_not_wait_behind_dead_pubs(
    open_peer: OpenPeer, open_calls: OpenCalls, silent: int, is_asked: bool
) -> None:
    keys = [generate_identity(number.to_bytes(32, "big")).id for number in range(1, 101)]
    pubs = [events.Address(part("127.0.0.1", silent, key), key) for key in keys]

    async def run() -> None:
        async with open_peer("ada") as ada, open_peer("bob") as bob, open_calls("ada") as calls:
            if is_asked:
                for pub in pubs:
                    ada.shell.deliver(events.AddressAdded(pub))
            else:
                started = events.Started((), tuple(pubs), 2, is_guarded=False)
                ada.shell.deliver(started)
            await calls.call("conn.connect", bob.listeners.addresses()[0])

    live(run())


@pytest.mark.parametrize(
    ("address", "reason"),
    [
        (f"onion:{ONION}:8008~shs:{STRANGER[1:45]}", NEEDS_TOR),
        (part(ONION, 8008, STRANGER), NEEDS_TOR),
        (part(ONION.upper(), 8008, STRANGER), NEEDS_TOR),
        (part(f"{ONION}.", 8008, STRANGER), NEEDS_TOR),
        (f"ws://{ONION}~shs:{STRANGER[1:45]}", NEEDS_TOR),
        (f"bt:0123456789ab~shs:{STRANGER[1:45]}", NOT_SUPPORTED),
    ],
)
def test_what_cannot_be_dialled_is_reported_and_asked_of_no_server(
    open_peer: OpenPeer,
    open_calls: OpenCalls,
    monkeypatch: pytest.MonkeyPatch,
    address: str,
    reason: str,
    until: Callable[..., Any],
) -> None:
    lookups: list[Any] = []

    async def run() -> None:
        async with open_peer("ada") as ada, open_calls("ada") as calls:
            monkeypatch.setattr(
                endpoints.socket, "getaddrinfo", lambda *more, **_: lookups.append(more)
            )
            with pytest.raises(ApiError):
                await calls.call("conn.connect", address)
            assert ada.shell.core.snapshot().addresses == (), "nothing is remembered"
            # An address book may hold such an address all the same.
            peer = parse_addresses(address)[0].key
            ada.shell.deliver(events.AddressAdded(events.Address(address, peer)))
            await until(lambda: ada.shell.core.snapshot().addresses[0].last_error == reason)

    live(run())
    assert lookups == []


def test_parts_of_somebody_else_are_left_out() -> None:
    other = generate_identity(b"\6" * 32).id
    address = f"{part('10.0.0.1', 1, other)};{part('10.0.0.2', 2, STRANGER)}"
    assert [part.host for _, part in find_parts(address, STRANGER)] == ["10.0.0.2"]


def test_a_connected_peer_that_is_asked_for_is_tested_first(
    open_peer: OpenPeer, open_calls: OpenCalls, link_up: Callable[..., Any]
) -> None:
    async def run() -> None:
        async with open_peer("ada") as ada, open_peer("bob") as bob, open_calls("ada") as calls:
            await link_up(ada, bob)
            (before,) = ada.shell.core.snapshot().peers
            await calls.call("conn.connect", bob.listeners.addresses()[0])
            assert ada.shell.core.is_reached(bob.keyring.id)
            (after,) = ada.shell.core.snapshot().peers
            assert after.since_s == before.since_s, "it is the same connection"

    live(run())


@pytest.mark.parametrize(
    ("error", "reason"),
    [
        (TimeoutError(), "no-answer"),
        (ConnectionRefusedError(), "connection-refused"),
        (socket.gaierror(socket.EAI_NONAME, "no such name"), "unknown-host"),
        (socket.gaierror(socket.EAI_AGAIN, "no server of names"), "no-way-there"),
        (OSError(errno.ENETUNREACH, "Network is unreachable"), "no-way-there"),
        (UnicodeError("label too long"), "unknown-host"),
    ],
)
def test_reasons(error: Any, reason: str) -> None:
    assert dial_reason(error) == reason
