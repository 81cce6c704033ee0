"""When a running peer beeps, on loopback. ``tests/namespaces`` has real broadcasts."""

import asyncio
import os
import socket
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

import pytest
from commanding import run_command
from ports import reserve_udp_port

from lichen.api.client import OfflineClient
from lichen.features.recovery.handover import hand_over
from lichen.feed.identity import generate_identity
from lichen.feed.message import FeedId
from lichen.gossip import events
from lichen.node.net import lan
from lichen.node.net.own_addresses import Network
from lichen.node.net.transports.proxy import set_proxy
from lichen.node.runtime import limits
from lichen.node.runtime.home import network_key_default
from lichen.node.runtime.keyring import Keyring
from lichen.node.runtime.service import Service
from lichen.system.sockets import share_port
from lichen.wire.beeps import BEEP_BYTES, DATAGRAM_BYTES, Beeper

HERE = "127.0.0.1"
THERE = "127.0.0.2"
BEN = Keyring(generate_identity(b"b" * 32), network_key_default())
NO_KEY = FeedId("@" + "A" * 43 + "=.ed25519")


class Wifi(NamedTuple):
    """A network whose broadcasts all arrive at Ben's socket."""

    port: int
    socket: socket.socket

    def hear(self) -> bytes | None:
        try:
            return self.socket.recv(9000)
        except BlockingIOError:
            return None

    async def join(self, service: Service, computers: set[FeedId]) -> None:
        """Let a peer use this network, as if its circles had these computers."""
        assert service.listeners is not None
        service.circle_feeds.computers = lambda: computers
        service.local_network = lan.Lan(
            service.context,
            service.listeners,
            service._computers_to_beep_for,
            host=HERE,
            plain_port=0,
            signed_port=0,
            circle_port=self.port,
        )
        service._close_later(service.local_network.close)
        await service.local_network.apply(lan.saved_choice(service.context))


@pytest.fixture
def wifi(monkeypatch: pytest.MonkeyPatch) -> Iterator[Wifi]:
    monkeypatch.setattr(limits, "BEEP_CHECK_S", 0.01)
    monkeypatch.setattr(Beeper, "_next_pause_s", lambda _self: 0.01)
    monkeypatch.setattr(lan, "own_networks", lambda: [Network(HERE, THERE, prefix_bits=30)])
    with reserve_udp_port() as port, socket.socket(type=socket.SOCK_DGRAM) as bens:
        share_port(bens)
        bens.bind((THERE, port))
        bens.setblocking(False)
        yield Wifi(port, bens)


async def is_silent(wifi: Wifi, service: Service, until: Any) -> bool:
    """Return whether the peer sends nothing while its loop of beeps, if any, goes round twice."""
    assert service.local_network is not None
    beeps = service.local_network.beeps
    computers = beeps._computers
    rounds: list[None] = []
    beeps._computers = lambda: rounds.append(None) or computers()
    is_running = service.local_network._loops.is_running
    await until(lambda: not is_running or len(rounds) >= 2)
    while wifi.hear():
        pass
    rounds.clear()
    await until(lambda: not is_running or len(rounds) >= 3)
    beeps._computers = computers
    return wifi.hear() is None


def test_a_new_identity_beeps_only_while_it_has_a_fellow_and_may_send(
    open_peer: Any, wifi: Wifi, until: Any
) -> None:
    async def run() -> None:
        async with open_peer() as service:
            client = OfflineClient(service)
            computers = {NO_KEY}
            await wifi.join(service, computers)
            assert await is_silent(wifi, service, until)
            computers.add(BEN.id)
            assert len(await until(wifi.hear)) == DATAGRAM_BYTES

            for choice in (lan.LISTEN, lan.OFF):
                await client.call("lichen.lan", choice)
                assert await is_silent(wifi, service, until), choice
                await client.call("lichen.lan", lan.CIRCLES)
                await until(wifi.hear)

            await set_proxy(service.context, "127.0.0.1:1")
            assert await is_silent(wifi, service, until)
            assert service.lan.mode == lan.LISTEN
            await set_proxy(service.context, "off")
            await until(wifi.hear)

            await service.publish([{"type": "contact", "contact": BEN.id, "blocking": True}])
            assert await is_silent(wifi, service, until)

    asyncio.run(run())


def test_an_answer_reaches_the_core_unless_the_network_has_changed_since(
    open_peer: Any, wifi: Wifi, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def run() -> None:
        async with open_peer() as service:
            await wifi.join(service, {BEN.id})
            keys = {service.keyring.id: BEN.beep_keys(service.keyring.id)}
            delivered: list[events.Event] = []
            monkeypatch.setattr(service.shell, "deliver", delivered.append)
            (receive,) = service.local_network.circle_port.receivers

            def answer_from(host: str) -> bytes:
                """Answer the latest beep. Nothing is awaited, so its nonce stays the newest."""
                ben = Beeper(host, os.urandom)
                ben.hear(latest[:BEEP_BYTES], HERE, keys, 0.0)
                return ben.next_beep(keys, 8009, 0.0) + BEN.knock(None, ())

            def heard() -> list[str]:
                return [
                    event.address for event in delivered if isinstance(event, events.FellowHeard)
                ]

            latest = await until(wifi.hear)
            while newer := wifi.hear():
                latest = newer
            receive(answer_from("127.0.0.9"), "127.0.0.9")
            assert heard() == [], "that address is on another network"
            recorded = answer_from(THERE)
            receive(recorded, THERE)
            assert heard() == [f"net:{THERE}:8009~shs:{BEN.id[1:45]}"]

            service.on_machine_event(events.NetworkChanged(True))
            await until(wifi.hear)
            receive(recorded, THERE)
            assert len(heard()) == 1
            monkeypatch.delattr(service.shell, "deliver")

    asyncio.run(run())


def choice_in(open_peer: Any, name: str, **settings: Any) -> tuple[str, bool]:
    async def read() -> tuple[str, bool]:
        async with open_peer(name, listens=False, **settings) as service:
            return service.lan.mode, service.lan.is_chosen

    return asyncio.run(read())


def test_a_new_identity_keeps_its_default_and_all_released_values(
    open_peer: Any, tmp_path: Path
) -> None:
    def run(*arguments: str) -> str:
        ended = run_command(tmp_path / "new", *arguments)
        assert ended.returncode == 0, ended.stderr
        return ended.stdout.strip()

    assert choice_in(open_peer, "new") == choice_in(open_peer, "new") == (lan.CIRCLES, False)
    assert '"mode":"circles","is_chosen":false' in run("lan", "--json")
    assert '"value":"circles","origin":"default"' in run("config", "get", "lan", "--json")
    assert run("config", "get", "lan") == "circles"
    run("lan", "quiet")
    assert choice_in(open_peer, "new") == (lan.LISTEN, True)
    run("config", "unset", "lan")
    assert choice_in(open_peer, "new") == (lan.CIRCLES, False)


def test_an_imported_identity_is_silent(open_peer: Any, tmp_path: Path) -> None:
    identity = generate_identity(b"i" * 32)
    assert choice_in(open_peer, "imported", identity=identity) == (lan.LISTEN, False)
    assert run_command(tmp_path / "imported", "config", "get", "lan").stdout.strip() == "quiet"


@pytest.mark.parametrize("replaces_unused", [False, True])
@pytest.mark.parametrize("default", [lan.CIRCLES, lan.LISTEN])
def test_a_restore_brings_back_the_default_of_its_backup(
    open_peer: Any, tmp_path: Path, default: str, replaces_unused: bool
) -> None:
    imported = generate_identity(b"i" * 32) if default == lan.LISTEN else None
    assert choice_in(open_peer, "first", identity=imported) == (default, False)
    if replaces_unused:
        assert choice_in(open_peer, "restored") == (lan.CIRCLES, False)
    backup = str(tmp_path / "backup")
    assert run_command(tmp_path / "first", "backup", backup, "--with-secret").returncode == 0
    assert run_command(tmp_path / "restored", "restore", backup).returncode == 0
    assert choice_in(open_peer, "restored") == (default, False)


@pytest.mark.parametrize(("is_move", "choice"), [(True, lan.CIRCLES), (False, lan.LISTEN)])
def test_an_imported_identity_is_silent_but_a_move_keeps_the_default(
    open_peer: Any, is_move: bool, choice: str
) -> None:
    async def replace() -> None:
        async with open_peer("home") as service:
            assert service.lan.mode == lan.CIRCLES
            await hand_over(service, generate_identity(b"m" * 32), is_new=is_move)

    asyncio.run(replace())
    assert choice_in(open_peer, "home") == (choice, False)


@pytest.mark.parametrize(("answer", "choice"), [("circles", "circles"), ("listen", "listen")])
def test_home_asks_an_older_identity_once_it_has_a_private_circle(
    visit: Any, answer: str, choice: str
) -> None:
    question = "Let your circle find you on any Wi-Fi?"

    async def scene(site: Any) -> None:
        service = site.service
        service.local_network = lan.Lan(
            service.context,
            service.listeners,
            list,
            host=HERE,
            plain_port=0,
            signed_port=0,
            circle_port=0,
        )
        service.local_network.apply = lambda _choice: asyncio.sleep(0)
        service.store.local.set_setting("beeps-by-default", None)
        await site.call("circles.create", "Choir")
        assert question not in (await site.get("/")).text
        await site.call("circles.create", "Mill Lane", {"private": True})
        assert question in (await site.get("/")).text

        service.store.local.set_setting("beeps-by-default", True)
        assert question not in (await site.get("/")).text, "a new identity beeps already"
        service.store.local.set_setting("beeps-by-default", None)

        moved = await site.post("/network/lan", {"lan": answer, "back": "/"})
        assert moved.headers["location"] == "/"
        assert question not in (await site.get("/")).text
        assert (await site.call("lichen.lan"))["mode"] == choice

    visit(scene)
