"""Joining imitations of go-ssb, scuttlego and go-ssb-room, which answer as their sources do."""

import asyncio
import base64
import os
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, closing, suppress
from typing import Any

import orjson
import pytest
from go_ssb import GoPeer

from lichen.api.client import OfflineClient
from lichen.feed.identity import generate_identity
from lichen.feed.refs import feed_key_bytes
from lichen.lab.corpus.feed import SignedFeed
from lichen.node.errors import ApiError
from lichen.node.runtime.home import network_key_default
from lichen.wire.connection import Connection
from lichen.wire.events import BodyType, CallKind, CallReceived, Identified
from lichen.wire.muxrpc import Session
from lichen.wire.packets import END, STREAM, pack_header

IDENTITY = generate_identity(b"g" * 32)
Serve = Callable[[CallReceived], tuple[int, object]]
"""Returns the flags and the body of the one frame that answers a call."""


def scuttlego(call: CallReceived) -> tuple[int, object]:
    if call.name in {("ebt", "replicate"), ("blobs", "createWants")}:
        return STREAM, {}
    return STREAM | END, {"error": "handler not found"}


def go_ssb_room(call: CallReceived) -> tuple[int, object]:
    refusal = f"muxrpc: no such command: {'.'.join(call.name)}"
    if call.name == ("room", "metadata"):
        return 0, {"name": "Go", "membership": True, "features": ["tunnel", "alias"]}
    if call.name == ("room", "attendants"):
        return STREAM, {"type": "state", "ids": []}
    if call.name == ("room", "registerAlias"):
        alias = orjson.loads(call.args)[0]
        if not alias.isalnum():
            refusal = "registerAlias: invalid alias"
        elif alias == "taken":
            refusal = 'alias ("taken") is already taken'
        else:
            return 0, f"https://{alias}.room.example"
    flags = END if call.kind is CallKind.ASYNC else STREAM | END
    return flags, {"name": "Error", "message": refusal}


class GoSession(Session):
    """Leaves all frames of a connection to the imitation of go-ssb."""

    def __init__(self, go: GoPeer) -> None:
        super().__init__(0)
        self.go = go

    def receive_data(self, data: bytes) -> list[Any]:
        self.go.receive_data(data)
        self._outgoing.append(self.go.data_to_send())
        return []


@asynccontextmanager
async def listening(serve: Serve | GoPeer) -> AsyncIterator[str]:
    async def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        wire = Connection(
            identity=IDENTITY,
            network_key=network_key_default(),
            ephemeral_seed=os.urandom(32),
            remote=None,
            calls_max=100,
        )
        if isinstance(serve, GoPeer):
            wire._session = GoSession(serve)
        with closing(writer), suppress(ConnectionError):
            while data := await reader.read(65536):
                for event in wire.receive_data(data):
                    if isinstance(event, Identified):
                        wire.accept()
                    elif isinstance(event, CallReceived):
                        flags, value = serve(event)
                        body = orjson.dumps(value)
                        header = pack_header(flags | BodyType.JSON, len(body), event.call)
                        wire._session._outgoing.append(header + body)
                writer.write(wire.data_to_send())

    async with await asyncio.start_server(accept, "127.0.0.1", 0) as server:
        key = base64.b64encode(feed_key_bytes(IDENTITY.id)).decode()
        yield f"net:127.0.0.1:{server.sockets[0].getsockname()[1]}~shs:{key}"


def test_scuttlego_is_joined_and_passes_the_liveness_check(open_peer: Any) -> None:
    methods = []

    def serve(call: CallReceived) -> tuple[int, object]:
        methods.append(".".join(call.name))
        return scuttlego(call)

    async def scene() -> None:
        async with listening(serve) as address, open_peer() as peer:
            for _ in range(2):
                joined: Any = await OfflineClient(peer).call("lichen.join", address)
                assert joined["kind"] == "peer"
            assert {"room.metadata", "tunnel.isRoom", "whoami"} <= set(methods)
            assert methods.count("ebt.replicate") == 1
            assert not peer.shell.close_reasons

    asyncio.run(scene())


def test_the_refusal_of_a_hyphen_by_go_ssb_room_is_explained(open_peer: Any) -> None:
    async def scene() -> None:
        async with listening(go_ssb_room) as address, open_peer() as peer:
            client = OfflineClient(peer)
            await client.call("lichen.join", address)
            with pytest.raises(ApiError, match="only letters from a to z and digits") as raised:
                await client.call("rooms.registerAlias", "", "anna-lena")
            assert "annalena" in str(raised.value.hint)
            with pytest.raises(ApiError, match="already taken"):
                await client.call("rooms.registerAlias", "", "taken")
            alias: Any = await client.call("rooms.registerAlias", "", "annalena")
            assert alias["link"] == "https://annalena.room.example"

    asyncio.run(scene())


def follow(feed: str) -> dict[str, object]:
    return {"type": "contact", "contact": feed, "following": True}


def test_1500_messages_come_from_go_ssb_on_one_connection(open_peer: Any, until: Any) -> None:
    go = GoPeer()
    own = SignedFeed(IDENTITY)
    friends = [SignedFeed(generate_identity(bytes([number]) * 32)) for number in range(5)]
    for friend in friends:
        own.add(follow(friend.id))
    for writer in own, *friends:
        while len(writer.messages) < 250:
            writer.add({"type": "post", "text": "Hello"})
        go.feeds[writer.id] = [message.data for message in writer.messages]
    feeds = [*go.feeds]

    async def scene() -> None:
        async with listening(go) as address, open_peer() as peer:
            await peer.publish([follow(own.id)])
            go.fetch([peer.keyring.id, *feeds])
            await OfflineClient(peer).call("conn.connect", address)

            def counts() -> tuple[int, int]:
                return sum(map(peer.store.log.received, feeds)), go.fetched_count

            await until(lambda: counts() == (1500, 7) or peer.shell.close_reasons)
            assert not peer.shell.close_reasons
            assert len(go.feeds[peer.keyring.id]) == 1
            assert not go.errors

    asyncio.run(scene())


def test_go_ssb_reads_a_feed_up_to_a_raw_empty_object(open_peer: Any, until: Any) -> None:
    async def scene() -> None:
        go = GoPeer()
        async with listening(go) as address, open_peer() as peer:
            client = OfflineClient(peer)
            content = {"type": "test", "object": {}, "list": [], "text": "{}"}
            await peer.peer_for("git").publish([content, follow(IDENTITY.id)])
            await client.call("lichen.publishMany", [content, follow(IDENTITY.id)])
            go.fetch([peer.keyring.id])
            await client.call("conn.connect", address)
            await until(lambda: go.fetched_count)
            assert len(go.feeds[peer.keyring.id]) == 2

    asyncio.run(scene())


@pytest.mark.parametrize("is_connected", [False, True])
def test_go_ssb_fetches_a_pushed_file(open_peer: Any, until: Any, is_connected: bool) -> None:
    async def scene() -> None:
        go = GoPeer()
        data = bytes(range(256)) * 400
        async with listening(go) as address, open_peer() as peer:
            await peer.publish([follow(IDENTITY.id)])
            if not is_connected:
                blob = await peer.blobs.add(data)
            go.fetch([peer.keyring.id])
            await OfflineClient(peer).call("conn.connect", address)
            await until(lambda: go.fetched_count)
            if is_connected:
                blob = await peer.blobs.add(data)
            await until(lambda: go.blobs)
            assert go.blobs == {blob: data}
            assert not peer.shell.close_reasons

    asyncio.run(scene())
