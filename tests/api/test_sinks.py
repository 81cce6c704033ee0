"""Sink methods: every item arrives, with back-pressure."""

import asyncio
from collections.abc import AsyncIterator, Callable
from typing import Any

import pytest
from programs import Program

from lichen.api.sessions import INBOUND_BYTES_HIGH
from lichen.node.interface.app import Binary, Call, Item, answer, duplex, sink
from lichen.wire.events import BodyType, CallEnded, CallKind, EndCall, OpenCall, SendItems

OpenPeer = Callable[..., Any]
Until = Callable[..., Any]


@pytest.mark.parametrize("kind", ["sink", "duplex"])
def test_a_slow_method_gets_every_item_and_its_program_has_to_wait(
    kind: str, open_peer: OpenPeer, until: Until
) -> None:
    taken: list[Any] = []
    may_go_on = asyncio.Event()

    async def take(call: Call) -> None:
        async for item in call.items:
            taken.append(item)
            await may_go_on.wait()

    async def take_and_say_nothing(call: Call) -> AsyncIterator[Item]:
        await take(call)
        for item in taken[:0]:
            yield item

    async def run() -> None:
        async with open_peer() as peer:
            peer.methods["take"] = sink(take) if kind == "sink" else duplex(take_and_say_nothing)
            program = await Program.connect(peer.home)
            await program.send(OpenCall(1, ("take",), b"[]", CallKind(kind)))
            items = [bytes([number % 256]) * 1000 for number in range(10_000)]

            async def send_all() -> None:
                for first in range(0, len(items), 100):
                    part = items[first : first + 100]
                    await program.send(SendItems(1, BodyType.BINARY, part))
                await program.send(EndCall(1))

            sending = asyncio.create_task(send_all())
            await until(lambda: taken)
            (link,) = peer.listeners._programs
            await until(lambda: link.owner._is_paused)
            (inbound,) = link.owner._inbound.values()
            assert inbound.waiting_bytes < 2 * INBOUND_BYTES_HIGH
            assert not sending.done()
            may_go_on.set()
            await sending
            assert await program.receive() == [CallEnded(1, None)], "answered once all is taken"
            assert taken == items
            assert all(isinstance(item, Binary) for item in taken)
            program.socket.close()

    asyncio.run(run())


def test_a_program_may_call_while_another_call_of_it_takes(
    open_peer: OpenPeer, until: Until
) -> None:
    async def echo(call: Call) -> AsyncIterator[Item]:
        async for item in call.items:
            yield {"echo": item}  # type: ignore[dict-item]

    async def run() -> None:
        async with open_peer() as peer:
            peer.methods["echo"] = duplex(echo)
            program = await Program.connect(peer.home)
            await program.send(
                OpenCall(1, ("echo",), b"[]", CallKind.DUPLEX),
                SendItems(1, BodyType.JSON, [b"1", b'"two"']),
                OpenCall(2, ("whoami",), b"[]", CallKind.ASYNC),
            )
            answers: dict[int, list[bytes]] = {1: [], 2: []}
            while len(answers[1]) < 2 or not answers[2]:
                for event in await program.receive():
                    answers[event.call] += getattr(event, "items", None) or [event.body]
            assert answers[1] == [b'{"echo":1}', b'{"echo":"two"}']
            assert answers[2][0].startswith(b'{"id"')
            await program.send(EndCall(1))
            assert await program.receive() == [CallEnded(1, None)]
            program.socket.close()

    asyncio.run(run())


def test_a_method_that_stops_taking_frees_the_program(open_peer: OpenPeer, until: Until) -> None:
    async def take_one(call: Call) -> None:
        await anext(call.items)

    async def run() -> None:
        async with open_peer() as peer:
            peer.methods["takeOne"] = sink(take_one)
            program = await Program.connect(peer.home)
            await program.send(OpenCall(1, ("takeOne",), b"[]", CallKind.SINK))
            for _ in range(40):
                await program.send(SendItems(1, BodyType.BINARY, [b"x" * 100_000]))
            assert await program.receive() == [CallEnded(1, None)]
            await program.send(OpenCall(2, ("whoami",), b"[]", CallKind.ASYNC))
            assert await program.receive()
            program.socket.close()

    asyncio.run(run())


@pytest.mark.parametrize("then", ["hangs up", "calls"])
def test_an_ended_sink_is_finished_before_anything_else(
    then: str, open_peer: OpenPeer, until: Until
) -> None:
    done: list[str] = []
    may_go_on = asyncio.Event()

    async def store(call: Call) -> None:
        await may_go_on.wait()
        done.append("stored")

    async def look(call: Call) -> None:
        done.append("looked")

    async def run() -> None:
        async with open_peer() as peer:
            peer.methods["store"], peer.methods["look"] = sink(store), answer(look)
            program = await Program.connect(peer.home)
            (link,) = await until(lambda: list(peer.listeners._programs))
            await program.send(OpenCall(1, ("store",), b"[]", CallKind.SINK), EndCall(1))
            if then == "calls":
                await program.send(OpenCall(2, ("look",), b"[]", CallKind.ASYNC))
            else:
                program.socket.close()
            await until(lambda: link.is_lost or len(link.owner._tasks) == 2)
            may_go_on.set()
            await until(lambda: not link.owner._tasks)
            program.socket.close()

    asyncio.run(run())
    assert done == (["stored", "looked"] if then == "calls" else ["stored"])


def test_a_source_that_is_aborted_at_once_is_ended(open_peer: OpenPeer) -> None:
    async def run() -> None:
        async with open_peer() as peer:
            program = await Program.connect(peer.home)
            await program.send(OpenCall(1, ("lichen.hear",), b"[]", CallKind.SOURCE), EndCall(1))
            assert await asyncio.wait_for(program.receive(), 30) == [CallEnded(1, None)]
            program.socket.close()

    asyncio.run(run())
