"""Addresses in ``pub`` messages. Resolver and sockets are those of ``conftest.World``."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.api.sessions import LOCAL_API
from lichen.feed.addresses import NetAddress, parse_net_address
from lichen.gossip import events
from lichen.node.neighbours import candidates
from lichen.node.neighbours import candidates as pubs
from lichen.node.neighbours.public import PublicRoute
from lichen.node.net.transports.route import Route
from lichen.node.net.transports.socks import parse_proxy
from lichen.node.runtime.home import Home, Settings
from lichen.node.runtime.service import Service
from lichen.people.abouts import encode_follow

PUBLIC = "11.0.0.1"
NAME = "pub.lichen.alt"


def announce(host: str, key: str, port: int = 8008) -> Any:
    return {"type": "pub", "address": {"host": host, "port": port, "key": key}}


@asynccontextmanager
async def dialling(folder: Path, **settings: Any) -> AsyncIterator[Service]:
    """Open a peer that dials like a user's, and does not listen."""
    service = Service(Home(folder), Settings(**{"has_pubs": True} | settings), (), LOCAL_API)
    await service.open(is_online=True)
    try:
        yield service
    finally:
        await service.close()


async def offered(service: Service, *authors: Any) -> list[str]:
    """Ingest the authors' messages, and return the hosts that are offered then."""
    for writer in authors:
        stored = service.store.ingest(writer.after(0), verifies_all=True)
        service.shell.ingested(await asyncio.wrap_future(stored), None)
    await asyncio.wrap_future(service.store.wait_folded())
    service.set_hops(2)  # brings the follow graph up to date
    assert await service.candidates.scan()
    return [address.split(":")[1] for address in service.candidates.offered]


def test_hosts_as_they_are_written(author: Any, world: Any) -> None:
    route = Route()
    key = author(1).id
    public = PublicRoute(route, Settings(allows_loopback=False))
    hosts = f"""{PUBLIC} {NAME} a.onion 127.0.0.1 ::1 LocalHost a.localhost 0.0.0.0 10.0.0.1 fe80::1
        ::ffff:127.0.0.1 router nas.local pub3.invalid a.test Example.COM. a.example.org""".split()

    def reached(port: int) -> list[str]:
        return [host for host in hosts if public.reaches(NetAddress(host, port, key))]

    assert reached(8008) == reached(443) == [PUBLIC, NAME]
    assert reached(25) == reached(0) == []
    route.change(parse_proxy("127.0.0.1:1"))
    assert reached(8008) == [PUBLIC, "a.onion"]
    assert world.looked_up == world.dialled == []


@pytest.mark.parametrize("scheme", ["", "ws://"])
def test_a_name_is_checked_at_every_dial(
    scheme: str, tmp_path: Path, author: Any, world: Any, until: Any, open_peer: Any
) -> None:
    async def scene() -> None:
        async with open_peer(ws_port=0) as pub, dialling(tmp_path / "own") as own:
            port = parse_net_address(pub.listeners.addresses()[bool(scheme)]).port
            friend = author(1)
            friend.write(1, announce(scheme + NAME, pub.keyring.id, port))
            world.names[NAME] = [PUBLIC]
            await own.publish([encode_follow(friend.id)])
            await offered(own, friend)

            def errors() -> list[str | None]:
                return [candidate.last_error for candidate in own.shell.core.choices(0).candidates]

            await until(lambda: errors() == ["connection-refused"])
            assert set(world.dialled) == {(PUBLIC, port)}
            world.names[NAME] = ["127.0.0.1", PUBLIC]
            own.shell.deliver(events.Resumed())
            await until(lambda: errors() == ["not-public"])
            assert set(world.dialled) == {(PUBLIC, port)}
            assert own.store.local.addresses() == []

            # A person may still ask for the very same address.
            (address,) = own.candidates.offered
            own.shell.deliver(events.AddressAdded(events.Address(address, pub.keyring.id)))
            await until(lambda: own.shell.core.is_reached(pub.keyring.id))

    asyncio.run(scene())


@pytest.mark.parametrize(
    "settings",
    [
        {"has_pubs": False},
        {"uses_pubs": False},
        {"host": "127.0.0.1"},
        {"host": "127.0.0.1", "allows_loopback": True},
    ],
)
def test_peers_that_use_no_outside_pub(
    settings: Any, tmp_path: Path, author: Any, world: Any
) -> None:
    async def scene() -> None:
        async with dialling(tmp_path, **settings) as own:
            await own.publish([announce(NAME, author(1).id), announce(PUBLIC, author(2).id)])
            assert await offered(own) == []

    asyncio.run(scene())
    assert world.looked_up == world.dialled == []


def test_whose_messages_count(tmp_path: Path, author: Any) -> None:
    friend = author(1)
    stranger = author(2)
    pub = author(3).id
    stranger.write(1, announce("11.0.2.1", pub))
    for number in range(20):
        friend.write(1, announce(f"11.0.1.{number}", author(10 + number).id))
    for address in (None, "nonsense", {"host": 7}, f"{NAME}:8008:{pub}~{pub[1:45]}"):
        friend.write(1, {"type": "pub", "address": address})

    async def scene() -> None:
        async with dialling(tmp_path) as own:
            moved = [announce(NAME, pub), announce(PUBLIC, pub)]
            await own.publish([encode_follow(friend.id), *moved, announce(NAME, own.keyring.id)])
            latest = [f"11.0.1.{19 - back}" for back in range(pubs.PER_AUTHOR_MAX)]
            assert await offered(own, friend, stranger) == [PUBLIC, *latest]
            await own.publish([{"type": "contact", "contact": friend.id, "blocking": True}])
            assert await offered(own) == [PUBLIC]
            assert own.shell.core.choices(0).addresses == 1
            own.store.local.save_guard(is_guarded=True)
        async with dialling(tmp_path) as own:
            assert await offered(own) == []
            own.shell.lift_guard()
            assert await offered(own) == [PUBLIC]
            await OfflineClient(own).call("conn.forget", *own.candidates.offered)
        async with dialling(tmp_path) as own:
            assert await offered(own) == []

    asyncio.run(scene())


def test_an_announced_pub_brings_messages(
    open_peer: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(candidates, "CALM_S", 0.01)

    async def scene() -> None:
        async with open_peer("pub") as pub, open_peer(has_pubs=True, allows_loopback=True) as own:
            key = pub.keyring.id
            await pub.publish([{"type": "post", "text": "hello"}])
            await own.publish([encode_follow(key), announce("127.0.0.1", key, pub.listeners.port)])
            await until(lambda: [link.brought for link in own.shell.core.choices(0).links] == [1])
            assert own.shell.core.choices(0).links[0].source == "pub"
            own.candidates.set_pubs(uses_pubs=False)
            await until(lambda: not own.shell.core.choices(0).links)
            assert own.shell.core.choices(0).addresses == 0
            assert own.store.local.addresses() == []

    asyncio.run(scene())
