"""A peer with a wrong clock: what it publishes, how its log is read, what the doctor finds."""

import asyncio
import threading
import time
from collections.abc import Callable
from typing import Any

import pytest

from lichen.feed.formats.classic import ClassicFormat
from lichen.feed.message import RawMessage
from lichen.people.rules import believable_ms

OpenPeer = Callable[..., Any]
OpenCalls = Callable[..., Any]
YEAR_S = 365 * 86_400


class Clock:
    """The wall clock, with an adjustable offset in seconds."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.ahead_s = 0.0
        self.real = time.time
        monkeypatch.setattr(time, "time", lambda: self.real() + self.ahead_s)


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> Clock:
    return Clock(monkeypatch)


def post(text: str) -> dict[str, str]:
    return {"type": "post", "text": text}


def written(somebody: Any, claimed_ms: float) -> RawMessage:
    """Return an author's first message, with a claimed time."""
    data = b'{"type":"post","text":"x"}'
    message = ClassicFormat().create(data, somebody.identity, None, claimed_ms)
    return RawMessage(message.author, message.sequence, message.data)


def texts(items: list[Any]) -> list[str]:
    return [item["value"]["content"]["text"] for item in items]


def test_one_post_under_a_wrong_clock_does_not_date_what_follows(
    open_peer: OpenPeer, open_calls: OpenCalls, clock: Clock
) -> None:
    async def run() -> None:
        async with open_peer() as peer, open_calls() as calls:

            async def read(**options: Any) -> list[Any]:
                return [item async for item in calls.source("createLogStream", options)]

            await peer.publish([post("before")])
            clock.ahead_s = YEAR_S
            await peer.publish([post("ahead")])
            (ahead,) = await read(reverse=True, limit=1)
            clock.ahead_s = 0
            began_ms = clock.real() * 1000
            await peer.publish([post("right")])
            await peer.publish([post("and later")])
            items = await read()
            assert texts(items) == ["before", "ahead", "right", "and later"]
            for item in items[2:]:
                assert began_ms - 1 <= item["value"]["timestamp"] <= clock.real() * 1000
            received = [item["timestamp"] for item in items]
            assert received == sorted(set(received))
            assert received[-1] <= clock.real() * 1000 + 1
            # Programs resume from the last time they received, whether corrected or not.
            for last in (ahead, items[1]):
                assert texts(await read(gt=last["timestamp"])) == ["right", "and later"]
                assert texts(await read(lt=last["timestamp"])) == ["before"]
                assert texts(await read(gte=last["timestamp"], lte=received[2])) == [
                    "ahead",
                    "right",
                ]

    asyncio.run(run())


def test_a_claim_from_the_future_is_not_believed_for_a_receipt_from_the_future(
    open_peer: OpenPeer, open_calls: OpenCalls, clock: Clock, author: Callable[[int], Any]
) -> None:
    async def run() -> None:
        async with open_peer() as peer, open_calls() as calls:
            clock.ahead_s = 2 * YEAR_S
            claimed_ms = (clock.real() + YEAR_S) * 1000
            await asyncio.wrap_future(peer.store.ingest([written(author(1), claimed_ms)]))
            clock.ahead_s = 0
            await asyncio.wrap_future(peer.store.wait_newest())
            await asyncio.wrap_future(peer.store.wait_folded())
            (item,) = [item async for item in calls.source("createLogStream")]
            shown_ms = believable_ms(item["value"]["timestamp"], item["timestamp"])
            assert shown_ms <= clock.real() * 1000
            hits = await calls.call("social.search", {"query": "x"})
            assert hits["count"] == 1, "the index has the time that is shown"

    asyncio.run(run())


@pytest.mark.parametrize("method", ["createLogStream", "createFeedStream"])
def test_reading_waits_for_the_correction_while_the_writer_is_busy(
    method: str,
    open_peer: OpenPeer,
    open_calls: OpenCalls,
    clock: Clock,
    author: Callable[[int], Any],
) -> None:
    async def run() -> None:
        async with open_peer() as peer, open_calls() as calls:

            async def is_shown() -> bool:
                (item,) = [item async for item in calls.source(method)]
                return item["timestamp"] <= clock.real() * 1000

            clock.ahead_s = 2 * YEAR_S
            claimed_ms = (clock.real() + YEAR_S) * 1000
            await asyncio.wrap_future(peer.store.ingest([written(author(1), claimed_ms)]))
            await is_shown()
            await asyncio.wrap_future(peer.store.wait_folded())
            is_free = threading.Event()
            peer.store._submit(is_free.wait)
            clock.ahead_s = 0
            asyncio.get_running_loop().call_later(0.1, is_free.set)
            try:
                assert await is_shown()
            finally:
                is_free.set()

    asyncio.run(run())


@pytest.mark.parametrize(("back_s", "waits"), [(3600, True), (30 * YEAR_S, False)])
def test_pages_wait_for_a_correction_unless_the_clock_was_never_set(
    back_s: float, waits: bool, open_peer: OpenPeer, clock: Clock
) -> None:
    async def run() -> None:
        async with open_peer() as peer:
            await peer.publish([post("right")])
            for times in (1, 2):  # the first attempt shows whether the clock is to blame
                await asyncio.wrap_future(peer.store.wait_folded())
                is_free = threading.Event()
                peer.store._submit(is_free.wait)
                clock.ahead_s = -back_s - 60 * times
                newest = peer.store.wait_newest()
                is_waiting = not newest.done()
                is_free.set()
                await asyncio.wrap_future(newest)
                assert is_waiting == (waits or times == 1)

    asyncio.run(run())


def test_doctor_finds_messages_dated_later_than_now(
    open_peer: OpenPeer, open_calls: OpenCalls, clock: Clock
) -> None:
    async def run() -> None:
        async with open_peer() as peer, open_calls() as calls:

            async def look() -> list[tuple[str, str]]:
                findings = await calls.call("lichen.doctor")
                return [(f["verdict"], f["words"]) for f in findings if f["check"] == "clock"]

            await peer.publish([post("right")])
            assert [verdict for verdict, _ in await look()] == ["ok"]
            clock.ahead_s = YEAR_S
            await peer.publish([post("ahead")])
            clock.ahead_s = 0
            ((verdict, explanation),) = await look()
            assert verdict == "warn"
            assert "1 of your newest messages is dated later" in explanation

    asyncio.run(run())


@pytest.mark.parametrize(
    ("others_s", "said"),
    [(-7200, "120 minutes ahead"), (7200, "wrote later than that"), (-1, "UTC."), (1, "UTC.")],
)
def test_doctor_compares_the_clock_with_those_of_others(
    others_s: float,
    said: str,
    open_peer: OpenPeer,
    open_calls: OpenCalls,
    author: Callable[[int], Any],
) -> None:
    async def run() -> None:
        async with open_peer() as peer, open_calls() as calls:
            for seed in range(1, 5):
                claimed_ms = (time.time() + others_s) * 1000
                batch = [written(author(seed), claimed_ms)]
                await asyncio.wrap_future(peer.store.ingest(batch))
            findings = await calls.call("lichen.doctor")
            (finding,) = [entry for entry in findings if entry["check"] == "clock"]
            assert said in finding["words"]
            assert (finding["verdict"] == "ok") == (abs(others_s) == 1)
            assert bool(finding["remedy"]) == (finding["verdict"] == "warn")

    asyncio.run(run())
