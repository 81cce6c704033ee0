"""Joining imitations of scuttlego and go-ssb-room, which answer as their sources do."""

import asyncio
import base64
import os
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, closing
from typing import Any

import orjson
import pytest

from lichen.api.client import OfflineClient
from lichen.feed.identity import generate_identity
from lichen.feed.refs import feed_key_bytes
from lichen.node.errors import ApiError
from lichen.node.runtime.home import network_key_default
from lichen.wire.connection import Connection
from lichen.wire.events import BodyType, CallKind, CallReceived, Identified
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


@asynccontextmanager
async def listening(serve: Serve) -> AsyncIterator[str]:
    async def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        wire = Connection(
            identity=IDENTITY,
            network_key=network_key_default(),
            ephemeral_seed=os.urandom(32),
            remote=None,
            calls_max=100,
        )
        with closing(writer):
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
    asked = []

    def serve(call: CallReceived) -> tuple[int, object]:
        asked.append(".".join(call.name))
        return scuttlego(call)

    async def scene() -> None:
        async with listening(serve) as address, open_peer() as peer:
            for _ in range(2):
                joined: Any = await OfflineClient(peer).call("lichen.join", address)
                assert joined["kind"] == "peer"
            assert {"room.metadata", "tunnel.isRoom", "whoami"} <= set(asked)
            assert asked.count("ebt.replicate") == 1
            assert not peer.shell.close_reasons

    asyncio.run(scene())


def test_the_refusal_of_a_hyphen_by_go_ssb_room_is_explained(open_peer: Any) -> None:
    async def scene() -> None:
        async with listening(go_ssb_room) as address, open_peer() as peer:
            client = OfflineClient(peer)
            await client.call("lichen.join", address)
            with pytest.raises(ApiError, match="only letters from a to z and digits") as fault:
                await client.call("rooms.registerAlias", "", "anna-lena")
            assert "annalena" in str(fault.value.hint)
            with pytest.raises(ApiError, match="already taken"):
                await client.call("rooms.registerAlias", "", "taken")
            made: Any = await client.call("rooms.registerAlias", "", "annalena")
            assert made["link"] == "https://annalena.room.example"

    asyncio.run(scene())
