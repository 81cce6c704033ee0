"""The client against a server that does what each test tells it, over a real socket."""

import asyncio
import math
import socket
from collections.abc import AsyncIterator
from typing import Any

import pytest

from lichen import library
from lichen.feed.refs import blob_id_from_bytes
from lichen.library import Client, channel
from lichen.node.net.links import Link, LinkOwner
from lichen.wire.connection import Connection
from lichen.wire.events import Answer, BodyType, CallEnded, CallKind, EndCall, OpenCall, SendItems

pytestmark = pytest.mark.anyio
PART = bytes(1 << 16)


class Server(LinkOwner):
    def __init__(self) -> None:
        self.link = Link(self, Connection.plain(), is_client=False)
        self.channel = channel.Channel(Connection.plain())
        self.client = Client(self.channel, 60)
        self.heard: asyncio.Queue[Any] = asyncio.Queue()

    def received(self, link: Link, event: Any) -> None:
        self.heard.put_nowait(event)

    def say(self, *commands: Any) -> None:
        for command in commands:
            self.link.perform(command)
        self.link.flush()

    async def asked(self, work: Any) -> tuple[asyncio.Future[Any], int]:
        return asyncio.ensure_future(work), (await self.heard.get()).call

    async def ended(self) -> CallEnded:
        while not isinstance(event := await self.heard.get(), CallEnded):
            pass
        return event


@pytest.fixture
async def server() -> AsyncIterator[Server]:
    fake_server = Server()
    near, far = socket.socketpair()
    await asyncio.get_running_loop().create_connection(lambda: fake_server.link, sock=far)
    await asyncio.get_running_loop().create_connection(lambda: fake_server.channel.link, sock=near)
    yield fake_server
    fake_server.link.abort("done")
    await fake_server.channel.close()


async def test_late_answer_does_not_reach_the_next_call(server: Server) -> None:
    slow, first = await server.asked(server.client.call("slow", timeout_s=0.01))
    with pytest.raises(library.CallTimeoutError, match="slow"):
        await slow
    quick, second = await server.asked(server.client.call("quick", timeout_s=math.inf))
    server.say(Answer(first, BodyType.JSON, b"1"), Answer(second, BodyType.JSON, b"2"))
    assert await quick == 2


@pytest.mark.parametrize("is_cancelled", [True, False])
async def test_leaving_a_loop_ends_the_call(server: Server, is_cancelled: bool) -> None:
    async def read() -> None:
        async for _ in server.client.source("endless"):
            break

    task, call = await server.asked(read())
    if is_cancelled:
        task.cancel()
    else:
        server.say(SendItems(call, BodyType.JSON, [b"1"]))
    assert await server.ended() == CallEnded(call, None)


async def test_lost_connection_is_reported_after_the_items(server: Server) -> None:
    async with server.client.source("cut") as stream:
        server.say(SendItems((await server.heard.get()).call, BodyType.JSON, [b"null"]))
        server.link.close("gone")
        assert await anext(stream) is None
        with pytest.raises(library.DisconnectedError):
            await anext(stream)
    with pytest.raises(library.DisconnectedError):
        await server.client.whoami()


@pytest.mark.parametrize("is_too_much", [False, True])
async def test_unread_stream_pauses_reading_but_blocks_no_answer(
    server: Server, monkeypatch: pytest.MonkeyPatch, is_too_much: bool
) -> None:
    monkeypatch.setattr(channel, "UNREAD_BYTES_MAX", (2 if is_too_much else 8) << 20)
    async with server.client.source("flood") as stream:
        flood = (await server.heard.get()).call
        server.say(SendItems(flood, BodyType.BINARY, [PART] * 64), EndCall(flood))
        while server.channel.link.transport.is_reading():  # noqa: ASYNC110
            await asyncio.sleep(0.001)
        answer, call = await server.asked(server.client.call("between"))
        server.say(Answer(call, BodyType.TEXT, b"here"))
        assert await answer == "here"
        if is_too_much:
            with pytest.raises(library.OverrunError):
                await stream.collect()
        else:
            assert await stream.collect() == [PART] * 64


async def test_upload_waits_for_the_server_and_is_aborted(server: Server) -> None:
    server.link.pause_reading()
    parts = iter([b"", *[PART] * 200])
    with pytest.raises(library.CallTimeoutError):
        await server.client.sink("upload", items=parts, timeout_s=0.01)
    assert len(list(parts)) > 100
    server.link.resume_reading()
    assert (await server.ended()).error == "aborted"


async def test_duplex_goes_both_ways_until_an_error(server: Server) -> None:
    async with server.client.duplex("echo") as echo:
        call = (await server.heard.get()).call
        for item in ("", b"\xff", {"half": "\ud800"}):
            await echo.send(item)
            sent = await server.heard.get()
            server.say(SendItems(call, sent.body_type, sent.items))
            assert await anext(echo) == item
        server.say(EndCall(call, "enough", "limit"))
        for step in (anext(echo), echo.send(1)):
            with pytest.raises(library.CallError, match="enough") as caught:
                await step
            assert caught.value.name == "limit"


@pytest.mark.parametrize("body", [b"{", b"7", b'{"key":"%","value":{"author":1}}'])
async def test_what_is_no_message_is_an_error(server: Server, body: bytes) -> None:
    task, call = await server.asked(server.client.messages().collect())
    server.say(SendItems(call, BodyType.JSON, [body]))
    with pytest.raises(library.AnswerError):
        await task


async def test_odd_timestamp_does_not_end_a_stream(server: Server) -> None:
    task, call = await server.asked(anext(server.client.messages()))
    value = b'{"author":"@","sequence":2,"previous":"%","timestamp":"noon","content":{}}'
    server.say(SendItems(call, BodyType.JSON, [b'{"key":"","value":%b}' % value]))
    assert (await task).claimed_ms == 0


@pytest.mark.parametrize(("most", "words"), [(3, "larger"), (9, "other bytes")])
async def test_wrong_blob_is_refused(server: Server, most: int, words: str) -> None:
    blob = blob_id_from_bytes(bytes(32))
    task, call = await server.asked(server.client.get_blob(blob, bytes_max=most))
    server.say(SendItems(call, BodyType.BINARY, [b"wrong"]), EndCall(call))
    with pytest.raises(library.AnswerError, match=words):
        await task


async def test_wrong_arguments_are_not_sent(server: Server) -> None:
    for value in (math.nan, b"bytes", {1}, 2**53 + 1, [-(2**53) - 1], "x" * (1 << 20)):
        with pytest.raises((TypeError, ValueError)):
            await server.client.publish({"type": "post", "value": value})
    for recps in (None, "", ()):
        content = {"type": "post", "recps": recps}
        for publishing in (server.client.publish(content), server.client.publish_many([content])):
            with pytest.raises(ValueError, match="recps"):
                await publishing
    closed = server.client.source("never")
    closed.close()
    assert await closed.collect() == []
    server.say(OpenCall(1, ("blobs", "createWants"), b"[]", CallKind.SOURCE))
    assert "not in list of allowed methods" in (await server.heard.get()).error


async def test_heartbeat_repeats(server: Server, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(channel, "HEARTBEAT_S", 0.001)
    server.channel.keep_alive()
    assert [(await server.heard.get()).name for _ in range(3)] == [("whoami",)] * 3
