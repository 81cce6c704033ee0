"""A burst of the store's results is spread over turns of the loop."""

import asyncio
from collections.abc import Callable
from concurrent.futures import Future
from functools import partial
from typing import Any

import pytest
from stalls import Stalls

from lichen.node.runtime import limits
from lichen.node.runtime.pacing import PacedQueue
from lichen.node.runtime.service import Service
from lichen.node.runtime.shell import ELSEWHERE
from lichen.store.ingest import IngestResult


def test_slow_jobs_run_in_order_and_each_in_a_turn_of_its_own(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    stalls = Stalls(monkeypatch)
    finished: list[int] = []

    def job(number: int) -> None:
        stalls.stall(2 * limits.PACED_S_MAX)
        finished.append(number)

    async def run() -> None:
        queue = PacedQueue()
        for number in range(3):
            queue.add(partial(job, number))
        for count in (1, 2, 3, 3):
            assert finished == list(range(count))
            await asyncio.sleep(0)
        queue.add(partial(job, 3))
        assert finished == [0, 1, 2, 3], "an idle queue adds no delay"

    asyncio.run(run())


def stored(peer: Service, messages: Any) -> Future[IngestResult]:
    """Return the finished ingest of some messages, which the shell has not heard of."""
    future = peer.store.ingest(messages, source=None, verifies_all=True)
    future.result()
    return future


def test_results_wait_for_the_next_turn_unless_they_raise_the_guard(
    open_peer: Callable[..., Any], author: Any
) -> None:
    async def run() -> None:
        owner = author(9)
        async with open_peer(identity=owner.identity) as peer:
            peer.shell.lift_guard()
            reported: list[IngestResult] = []
            peer.shell.ingest_listeners.append(lambda result, _peer: reported.append(result))
            for seed in (1, 2, 3):
                peer.shell._report_ingest(ELSEWHERE, 1, stored(peer, author(seed).write(1)))
            assert len(reported) <= 1
            peer.shell._report_ingest(ELSEWHERE, 1, stored(peer, owner.write(1)))
            assert len(reported) == 4
            assert peer.shell.is_guarded

    asyncio.run(run())
