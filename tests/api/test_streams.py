"""Live streams of local programs, and programs that are slow, or vanish in mid-stream."""

import asyncio
import socket
from collections.abc import AsyncIterator, Callable
from typing import Any

import pytest
from programs import Program

from lichen.api.sessions import OUTBOUND_BYTES
from lichen.node.errors import ApiError
from lichen.node.runtime import limits
from lichen.wire.events import CallKind, EndCall, ItemsReceived, OpenCall

pytestmark = pytest.mark.slow


OpenPeer = Callable[..., Any]
OpenCalls = Callable[..., Any]
Until = Callable[..., Any]
WAIT_S_MAX = 30.0
ROOT = "%" + "R" * 42 + "A=.sha256"


def posts(first: int, last: int, size: int = 0) -> list[dict[str, Any]]:
    filler = "x" * size
    return [{"type": "post", "text": f"{n} {filler}"} for n in range(first, last + 1)]


async def take(stream: AsyncIterator[Any], count: int) -> list[Any]:
    async with asyncio.timeout(WAIT_S_MAX):
        return [await anext(stream) for _ in range(count)]


def sequences(items: list[Any]) -> list[int]:
    return [item["value"]["sequence"] for item in items]


@pytest.mark.parametrize("name", ["lichen.createLogStream", "createHistoryStream"])
def test_live_stream_goes_on_where_the_old_part_ends(
    name: str, open_peer: OpenPeer, open_calls: OpenCalls
) -> None:
    async def run() -> None:
        async with open_peer() as peer, open_calls() as calls:
            await peer.publish(posts(1, 150))
            stream = calls.source(name, {"id": peer.keyring.id, "live": True})
            assert sequences(await take(stream, 150)) == list(range(1, 151))
            for first in (151, 152, 153):
                await peer.publish(posts(first, first))
                assert sequences(await take(stream, 1)) == [first]
            await calls.call("lichen.publishMany", posts(154, 400))
            assert sequences(await take(stream, 247)) == list(range(154, 401))
            await stream.aclose()

    asyncio.run(run())


@pytest.mark.usefixtures("paused_audit")
def test_programs_learn_which_signatures_are_not_checked_yet(
    open_peer: OpenPeer, open_calls: OpenCalls, author: Callable[[int], Any]
) -> None:
    async def run() -> None:
        async with open_peer() as peer, open_calls() as calls:
            anna = author(1)
            batch = anna.write(3, {"type": "post", "text": "x", "root": ROOT})
            await asyncio.wrap_future(peer.store.ingest(batch, verifies_all=False))
            whole = {"id": anna.id, "author": anna.id, "dest": ROOT, "type": "post"}

            async def received() -> list[Any]:
                streams = ("createLogStream", "createHistoryStream", "messagesByType", "links")
                messages = [item for name in streams async for item in calls.source(name, whole)]
                key = anna.messages[0].key
                return [*messages, await calls.call("get", {"id": key, "meta": True})]

            items = await received()
            assert len(items) == 13
            assert [item.get("audited") for item in items] == [False, False, None] * 4 + [False]
            await asyncio.wrap_future(peer.store.wait_audited())
            assert all("audited" not in item for item in await received())

    asyncio.run(run())


def test_nothing_is_lost_or_doubled_between_old_and_live(
    open_peer: OpenPeer, open_calls: OpenCalls
) -> None:
    async def run() -> None:
        async with open_peer() as peer, open_calls() as calls:
            streams = [
                calls.source(name, {"id": peer.keyring.id, "live": True, "sync": False, **more})
                for name, more in (
                    ("createLogStream", {}),
                    ("createHistoryStream", {}),
                    ("lichen.createLogStream", {"author": peer.keyring.id}),
                    ("lichen.createLogStream", {"type": "post"}),
                )
            ]
            readers = [asyncio.create_task(take(stream, 400)) for stream in streams]
            for first in range(1, 401, 8):
                await peer.publish(posts(first, first + 7))
                await asyncio.sleep(0)
            for reader in readers:
                assert sequences(await reader) == list(range(1, 401))
            for stream in streams:
                await stream.aclose()

    asyncio.run(run())


def test_live_without_old_and_with_a_limit(open_peer: OpenPeer, open_calls: OpenCalls) -> None:
    async def run() -> None:
        async with open_peer() as peer, open_calls() as calls:
            await peer.publish(posts(1, 10))
            options = {"live": True, "old": False, "limit": 2}
            stream = calls.source("lichen.createLogStream", options)
            reader = asyncio.create_task(anext(stream))
            await calls.call("whoami")
            await peer.publish(posts(11, 13))
            assert sequences([await reader]) == [11]
            assert sequences([item async for item in stream]) == [12]

    asyncio.run(run())


def test_listening_to_notices(open_peer: OpenPeer, open_calls: OpenCalls) -> None:
    async def run() -> None:
        async with open_peer() as peer, open_calls() as calls:
            stream = calls.source("lichen.hear")
            hearing = asyncio.create_task(anext(stream))
            await calls.call("whoami")
            (message,) = await peer.publish(posts(1, 1))
            notice = await asyncio.wait_for(hearing, WAIT_S_MAX)
            assert (notice["topic"], notice["key"]) == ("message", message.key)
            await stream.aclose()

    asyncio.run(run())


def test_reader_of_a_stream_may_call_while_it_lags(
    open_peer: OpenPeer, open_calls: OpenCalls
) -> None:
    async def run() -> None:
        async with open_peer() as peer, open_calls() as calls:
            await peer.publish(posts(1, 2000, 500))
            seen = 0
            async with asyncio.timeout(WAIT_S_MAX):
                async for item in calls.source("createLogStream"):
                    seen += 1
                    assert item["value"]["sequence"] == seen
                    if seen % 50 == 1:
                        await calls.call("whoami")
            assert seen == 2000

    asyncio.run(run())


def test_slow_reader_stops_the_link_and_not_the_memory(
    open_peer: OpenPeer, open_calls: OpenCalls, until: Until
) -> None:
    async def run() -> None:
        async with open_peer() as peer, open_calls() as calls:
            await peer.publish(posts(1, 600, 4000))
            stream = calls.source("createLogStream")
            await take(stream, 1)
            (queue,) = calls._waiting.values()
            await until(lambda: queue.qsize() > limits.LOCAL_STREAM_ITEMS)
            async with open_calls() as later:
                assert len([message async for message in later.source("createLogStream")]) == 600
            assert queue.qsize() < 500, "a reader that waits is sent no more"
            assert sequences(await take(stream, 599))[-1] == 600

    asyncio.run(run())


async def connect(peer: Any, until: Until) -> tuple[Program, Any]:
    """Return a program and the peer's link to it, with small buffers in the kernel."""
    program = await Program.connect(peer.home)
    (link,) = await until(lambda: list(peer.listeners._programs))
    program.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 16)
    link.transport.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 1 << 16)
    return program, link


OPEN = OpenCall(1, ("createLogStream",), b'[{"keys":false}]', CallKind.SOURCE)


def test_program_that_does_not_read_costs_a_bounded_queue(
    open_peer: OpenPeer, until: Until
) -> None:
    async def run() -> None:
        async with open_peer() as peer:
            await peer.publish(posts(1, 600, 4000))
            program, link = await connect(peer, until)
            await program.send(OPEN)
            await until(lambda: link.is_full)
            held = []
            for _ in range(20):
                held.append(link.queued_bytes)
                await asyncio.sleep(0.005)
            assert max(held) <= limits.WRITE_BYTES_HIGH + OUTBOUND_BYTES + 10_000
            assert link.owner._tasks, "it waits for the program"
            count = 0
            while count < 600:
                for event in await program.receive():
                    if isinstance(event, ItemsReceived):
                        count += len(event.items)
            program.socket.close()
            await until(lambda: link.is_lost)

    asyncio.run(run())


@pytest.mark.parametrize("how", ["ends the call", "hangs up"])
def test_program_that_loses_interest_in_mid_stream(
    how: str, open_peer: OpenPeer, until: Until, capfd: pytest.CaptureFixture[str]
) -> None:
    async def run() -> None:
        async with open_peer() as peer:
            await peer.publish(posts(1, 600, 4000))
            program, link = await connect(peer, until)
            live = b'[{"live":true}]'
            await program.send(OPEN, OpenCall(2, ("createLogStream",), live, CallKind.SOURCE))
            await until(lambda: link.is_full)
            session = link.owner
            assert len(session._tasks) == 2
            if how == "hangs up":
                program.socket.close()
            else:
                await program.send(EndCall(1), EndCall(2))
            await until(lambda: not session._tasks)
            assert session._inbound == {}
            assert link.is_lost == (how == "hangs up")
            assert len(await peer.publish(posts(1, 1))) == 1
            program.socket.close()

    asyncio.run(run())
    assert capfd.readouterr().err == ""


def test_program_that_asks_without_end_and_never_reads_is_cut_off(
    open_peer: OpenPeer, until: Until, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(limits, "QUEUED_BYTES_MAX", 1 << 20)

    async def run() -> None:
        async with open_peer() as peer:
            program, link = await connect(peer, until)
            most = 0
            for number in range(1, 20_000):
                try:
                    await program.send(OpenCall(number, ("nonsense",), b"[]", CallKind.ASYNC))
                except ConnectionError:
                    break
                most = max(most, link.queued_bytes)
            await until(lambda: link.is_lost)
            assert link._reason == "never-reads"
            assert most < 2 << 20
            program.socket.close()

    asyncio.run(run())


def test_arguments_that_are_no_list_are_refused(open_peer: OpenPeer, open_calls: OpenCalls) -> None:
    async def run() -> None:
        async with open_peer(), open_calls() as calls:
            wrong = [{"limit": "many"}, {"limit": True}, {"gt": "x"}]
            for name, options in [
                *(("createLogStream", options) for options in wrong),
                *(("lichen.createLogStream", options) for options in [*wrong, {"type": 7}]),
            ]:
                with pytest.raises(ApiError, match="must be a") as refused:
                    await anext(calls.source(name, options))
                assert refused.value.slug == "usage"

    asyncio.run(run())
