"""The hub's notices: who gets them, and what they contain."""

import asyncio
from collections.abc import Callable
from typing import Any

import pytest

from lichen.node.runtime import limits
from lichen.node.runtime.hub import Hub
from lichen.store.errors import StoreReadFailed

OpenPeer = Callable[..., Any]
MakeAuthor = Callable[[int], Any]
POST = {"type": "post", "text": "hello"}


def test_slow_listener_loses_the_oldest_and_slows_nobody() -> None:
    async def run() -> None:
        hub = Hub()
        listening = hub.notices()
        first = asyncio.create_task(anext(listening))
        await asyncio.sleep(0)
        count = limits.NOTICES_WAITING_MAX + 500
        for number in range(count):
            hub.notify("messages", count=number)
        heard = [(await first).count]
        while heard[-1] != count - 1:
            heard.append((await anext(listening)).count)
        assert heard == list(range(500, count))
        await listening.aclose()
        assert not hub.has_listeners
        hub.notify("messages", count=1)

    asyncio.run(run())


async def deliver_notices() -> None:
    """Let the loop deliver the notices that are scheduled after the live streams."""
    await asyncio.sleep(0)


def test_every_listener_has_its_own_queue() -> None:
    async def run() -> None:
        hub = Hub()
        called: list[int] = []
        hub.listen(lambda notice: called.append(notice.count))
        streams = [hub.notices(), hub.notices()]
        waiting = [asyncio.create_task(anext(stream)) for stream in streams]
        await asyncio.sleep(0)
        hub.notify("messages", count=7)
        hub.notify("messages", count=8)
        assert [(await task).count for task in waiting] == [7, 7]
        assert (await anext(streams[1])).count == 8
        await streams[1].aclose()
        assert (await anext(streams[0])).count == 8
        await streams[0].aclose()
        assert called == [7, 8]

    asyncio.run(run())


def test_a_flood_is_reported_as_a_number_and_refusals_one_by_one(
    open_peer: OpenPeer, author: MakeAuthor
) -> None:
    async def run() -> None:
        async with open_peer() as peer:
            heard: list[Any] = []
            peer.hub.listen(heard.append)
            await peer.publish([POST] * limits.NOTICES_PER_BATCH_MAX)
            await deliver_notices()
            assert [notice.topic for notice in heard] == ["message"] * limits.NOTICES_PER_BATCH_MAX
            assert heard[0].text == "hello"
            heard.clear()
            await peer.publish([POST] * (limits.NOTICES_PER_BATCH_MAX + 1))
            await deliver_notices()
            assert [(notice.topic, notice.count) for notice in heard] == [
                ("messages", limits.NOTICES_PER_BATCH_MAX + 1)
            ]
            heard.clear()
            alice = author(1)
            first, second = alice.write(2)
            other = alice.on_another_machine(1).write(1, {"type": "post", "text": "other"})
            for batch in ([first], [second], other):
                result = await asyncio.wrap_future(peer.store.ingest(batch))
                peer.shell.ingested(result, None)
            await deliver_notices()
            assert [notice.topic for notice in heard] == ["message", "message", "fork"]
            assert heard[-1].feed == alice.id
            result = await asyncio.wrap_future(peer.store.ingest(alice.write(1)))
            peer.shell.ingested(result, None)
            await deliver_notices()
            assert heard[-1].topic == "refused"
            assert heard[-1].detail

    asyncio.run(run())


@pytest.mark.usefixtures("paused_audit")
def test_a_message_is_reported_with_whether_its_signature_is_checked(
    open_peer: OpenPeer, author: MakeAuthor
) -> None:
    async def run() -> None:
        async with open_peer() as peer:
            heard: list[Any] = []
            peer.hub.listen(heard.append)
            future = peer.store.ingest(author(1).write(2, POST), verifies_all=False)
            peer.shell.ingested(await asyncio.wrap_future(future), None)
            await deliver_notices()
            assert [(notice.sequence, notice.audited) for notice in heard] == [
                (1, False),
                (2, True),
            ]

    asyncio.run(run())


def test_private_text_is_not_reported(open_peer: OpenPeer) -> None:
    async def run() -> None:
        async with open_peer() as peer:
            heard: list[Any] = []
            peer.hub.listen(heard.append)
            await peer.publish(["c2VjcmV0Cg==.box"])
            await deliver_notices()
            assert (heard[0].type, heard[0].text) == ("private", "")

    asyncio.run(run())


def test_a_log_that_cannot_be_read_is_reported_and_does_no_more_harm(
    open_peer: OpenPeer, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail(*args: object) -> list[object]:
        raise StoreReadFailed("the disk")

    async def run() -> None:
        async with open_peer() as peer:
            heard: list[Any] = []
            peer.hub.listen(heard.append)
            with monkeypatch.context() as patch:
                patch.setattr(type(peer.store.log), "run", fail)
                await peer.publish([POST])
                await deliver_notices()
            assert [notice.topic for notice in heard] == ["store-failed"]
            await peer.publish([POST])
            await deliver_notices()
            assert heard[-1].topic == "message"

    asyncio.run(run())
