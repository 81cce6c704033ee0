"""An imitation of erlbutt, which is a person and either a room or a pub."""

import asyncio
import os
from base64 import b64encode
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing, suppress
from itertools import count
from typing import Any

import orjson
import pytest

from lichen.api.client import OfflineClient
from lichen.feed.identity import generate_identity
from lichen.feed.rooms import tunnel_address
from lichen.gossip import events
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of
from lichen.node.runtime.home import network_key_default
from lichen.wire.connection import Connection
from lichen.wire.events import (
    Answer,
    BodyType,
    CallKind,
    CallReceived,
    Command,
    EndCall,
    Identified,
    ItemsReceived,
    OpenCall,
    SendItems,
)

pytestmark = pytest.mark.slow


IDENTITY = generate_identity(b"e" * 32)
ROOM = {"name": "erlbutt room", "membership": True, "features": ["tunnel", "room1", "room2"]}
FOLLOW = {"value": {"content": {"type": "contact", "following": True}}}


class Erlbutt:
    """Passes on the arguments of a tunnel as they are, and hangs up if its target is absent."""

    def __init__(self, metadata: object = ROOM, answer: object = True) -> None:
        self.answers = {"room.metadata": metadata, "invite.use": answer}
        self.links: dict[str, tuple[Connection, asyncio.StreamWriter]] = {}
        self.lists: dict[str, int] = {}
        self.tunnels: dict[tuple[str, int], tuple[str, int]] = {}
        self.numbers = count(1)
        self.notes: dict[str, int] = {}
        self.hangups = 0

    @asynccontextmanager
    async def inviting(self) -> AsyncIterator[str]:
        with closing(await asyncio.start_server(self.accept, "127.0.0.1", 0)) as server:
            port = server.sockets[0].getsockname()[1]
            yield code_for(port)

    async def accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        wire = Connection(
            identity=IDENTITY,
            network_key=network_key_default(),
            ephemeral_seed=os.urandom(32),
            remote=None,
            calls_max=100,
        )
        peer = ""
        with closing(writer), suppress(ConnectionError, asyncio.CancelledError):
            while data := await reader.read(65536):
                for event in wire.receive_data(data):
                    if isinstance(event, Identified):
                        peer = event.peer
                        self.links[peer] = wire, writer
                        wire.accept()
                    elif isinstance(event, CallReceived):
                        self.serve(peer, event)
                    elif isinstance(event, ItemsReceived):
                        self.receive(peer, event)
                writer.write(wire.data_to_send())

    def send(self, peer: str, command: Command) -> None:
        wire, writer = self.links[peer]
        if not writer.is_closing():
            wire.perform(command)
            writer.write(wire.data_to_send())

    def say(self, peer: str, call: int, value: object) -> None:
        self.send(peer, SendItems(call, BodyType.JSON, [orjson.dumps(value)]))

    def serve(self, peer: str, event: CallReceived) -> None:
        name = ".".join(event.name)
        if name in self.answers:
            if self.answers[name] is None:
                raise ConnectionError
            self.send(peer, Answer(event.call, BodyType.JSON, orjson.dumps(self.answers[name])))
        elif name == "room.attendants":
            self.lists[peer] = event.call
            for attendant, call in self.lists.items():
                self.say(attendant, call, {"type": "state", "ids": [*self.lists]})
        elif name == "ebt.replicate":
            self.say(peer, event.call, {IDENTITY.id: 2, peer: 0})
        elif name == "tunnel.connect":
            target = orjson.loads(event.args)[0]["target"]
            call = next(self.numbers)
            if target not in self.lists:
                self.hangups += 1
                raise ConnectionError
            self.tunnels |= {(peer, event.call): (target, call), (target, call): (peer, event.call)}
            self.send(target, OpenCall(call, event.name, event.args, CallKind.DUPLEX))
        elif event.kind is not CallKind.DUPLEX:
            self.send(peer, EndCall(event.call, "unknown"))

    def receive(self, peer: str, event: ItemsReceived) -> None:
        if far := self.tunnels.get((peer, event.call)):
            self.send(far[0], SendItems(far[1], BodyType.JSON, event.items))
        elif event.items[0].startswith(b'{"@'):
            self.notes |= orjson.loads(event.items[0])


def code_for(port: int) -> str:
    return f"127.0.0.1:{port}:{IDENTITY.id}~{b64encode(b's' * 32).decode()}"


async def join(peer: Any, text: str) -> Any:
    return await OfflineClient(peer).call("lichen.join", text)


async def relate(peer: Any, feed: str, relation: str = "following") -> None:
    await peer.publish([{"type": "contact", "contact": feed, relation: True}])


@pytest.fixture(autouse=True)
def _allow_loopback(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("LICHEN_ALLOW_LOOPBACK", "1")


@pytest.mark.parametrize(
    ("metadata", "answer"),
    [(False, True), (None, True), (ROOM, FOLLOW)],
    ids=["no room", "hangs up", "a room that follows"],
)
def test_the_code_of_a_pub_makes_us_follow(open_peer: Any, metadata: Any, answer: Any) -> None:
    async def scene() -> None:
        async with Erlbutt(metadata, answer).inviting() as code, open_peer() as peer:
            assert (await join(peer, code))["kind"] == "pub"
            assert peer.store.log.received(peer.keyring.id) == 2

    asyncio.run(scene())


def test_the_code_of_a_room_signs_nothing_and_a_follow_fetches(visit: Any, until: Any) -> None:
    async def scene(site: Any) -> None:
        room = Erlbutt()
        peer = site.service
        await peer.listen()
        async with room.inviting() as code:
            confirmation = await site.post("/network/connect", {"address": code})
            assert "without following it" in confirmation.text
            moved = await site.post("/network/connect", {"address": code, "confirmed": "yes"})
            assert "joined the room erlbutt" in (await site.get(moved.headers["location"])).text
            page = await site.get(f"/network/room/{segment_of(IDENTITY.id)}")
            assert "Follow one to get them" in page.text
            assert not peer.store.log.received(peer.keyring.id)
            assert not room.notes
            assert not peer.peer_for("").neighbours()

            await relate(peer, IDENTITY.id)
            await until(lambda: room.notes.get(IDENTITY.id) == 0)
            assert peer.peer_for("").neighbours() == [IDENTITY.id]
            assert "1 connection" in (await site.get("/network")).text

    visit(scene)


def test_the_command_offers_to_follow_the_room(lichen: Any, client: Any) -> None:
    client.answers["lichen.join"] = {"kind": "room", "peer": IDENTITY.id, "name": "Erl"}
    stderr = lichen("join", code_for(8008)).err
    assert f"lichen follow {IDENTITY.id}" in stderr
    assert "each other" not in stderr


def test_a_guest_becomes_a_member(open_peer: Any) -> None:
    async def scene() -> None:
        room = Erlbutt(ROOM | {"membership": False})
        async with room.inviting() as code, open_peer() as peer:
            await join(peer, code.partition("~")[0])
            room.answers["room.metadata"] = ROOM
            await join(peer, code)
            assert peer.shell.core.room(IDENTITY.id).metadata.membership

    asyncio.run(scene())


def test_a_restored_identity_asks_the_room_for_its_feed(open_peer: Any, until: Any) -> None:
    async def scene() -> None:
        room = Erlbutt()
        identity = generate_identity(b"r" * 32)
        async with room.inviting() as code, open_peer(identity=identity) as peer:
            assert peer.shell.is_guarded
            assert (await join(peer, code))["kind"] == "room"
            await until(lambda: room.notes.get(identity.id) == 0)

    asyncio.run(scene())


@pytest.mark.parametrize("relation", ["following", "blocking", "none"])
def test_the_handshake_decides_who_gets_in(open_peer: Any, until: Any, relation: str) -> None:
    async def scene() -> None:
        async with Erlbutt().inviting() as code, open_peer("a") as ana, open_peer("b") as bea:
            await relate(ana, bea.keyring.id)
            await relate(bea, ana.keyring.id, relation)
            await join(bea, code)
            if relation == "blocking":  # with an alias, only the block keeps her out
                bea.shell.deliver(events.RoomsChanged((IDENTITY.id,), (IDENTITY.id,)))
            await join(ana, code)
            if relation == "following":
                await until(lambda: bea.store.log.received(ana.keyring.id))
            else:
                await until(lambda: bea.shell.handshakes.close_reasons)
                assert not bea.peer_for("").neighbours()
                assert bool(bea.shell.core.room(IDENTITY.id).refused) == (relation != "blocking")

    asyncio.run(scene())


def test_an_absent_friend_costs_the_connection_only_once(open_peer: Any) -> None:
    async def scene() -> None:
        room = Erlbutt()
        absent = tunnel_address(IDENTITY.id, generate_identity(b"a" * 32).id)
        async with room.inviting() as code, open_peer() as peer:
            await join(peer, code)
            with pytest.raises(ApiError):
                await join(peer, absent)
            with pytest.raises(ApiError, match="not in the room"):
                await join(peer, absent)
            assert room.hangups == 1

    asyncio.run(scene())
