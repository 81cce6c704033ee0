"""The writer thread: what goes first, what goes together, what is left when it ends."""

import threading
from collections.abc import Callable, Sequence
from queue import SimpleQueue
from types import SimpleNamespace

import pytest

from lichen.store import writer as writer_module
from lichen.store.errors import StoreClosed
from lichen.store.writer import Lane, Task, Writer


class Harness:
    """A writer with two lanes that notes what was done, in which groups."""

    def __init__(self, fold: Callable[[], float | None] = lambda: None) -> None:
        self.done: list[tuple[str, ...]] = []
        self.urgent: Lane[str, str] = Lane(self._perform, weight_max=3)
        self.other: Lane[str, str] = Lane(self._perform, weight_max=3)
        self.writer = Writer((self.urgent, self.other), fold)

    def _perform(self, tasks: Sequence[Task[str, str]]) -> None:
        self.done.append(tuple(task.asked for task in tasks))
        for task in tasks:
            if task.asked == "fault":
                raise ValueError(task.asked)
            if task.asked != "forgotten":
                task.future.set_result(task.asked)


def test_urgent_work_goes_first_and_together() -> None:
    harness = Harness()
    for number in range(2):
        harness.writer.submit(harness.other, f"other {number}")
    for number in range(5):
        harness.writer.submit(harness.urgent, f"urgent {number}")
    heavy = harness.writer.submit(harness.urgent, "heavy", weight=50)
    harness.writer.start()
    harness.writer.close()
    assert harness.done == [
        ("urgent 0", "urgent 1", "urgent 2"),
        ("urgent 3", "urgent 4"),
        ("heavy",),
        ("other 0", "other 1"),
    ]
    assert heavy.result(0) == "heavy"


def test_folding_waits_little_after_little_work(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(writer_module, "FOLD_CALM_S", 1e6)
    monkeypatch.setattr(writer_module, "FOLD_WAIT_S_MAX", 1e6)
    folded: SimpleQueue[None] = SimpleQueue()
    harness = Harness(lambda: folded.put(None))
    harness.writer.start()
    folded.get(timeout=10)
    for _ in range(3):
        harness.writer.submit(harness.urgent, "a message").result(10)
        folded.get(timeout=10)
    harness.writer.close()


def test_what_waited_too_long_goes_before_more_urgent_work(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(writer_module, "WAIT_S_MAX", -1.0)
    harness = Harness()
    harness.writer.submit(harness.urgent, "urgent")
    harness.writer.submit(harness.other, "old")
    harness.writer.start()
    harness.writer.close()
    assert harness.done == [("old",), ("urgent",)]


def test_a_long_queue_gets_one_turn_before_more_urgent_work(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    clock = SimpleNamespace(monotonic=lambda: 0.0)
    monkeypatch.setattr(writer_module, "time", clock)
    harness = Harness()
    for name in ("first", "second"):
        harness.writer.submit(harness.other, name, weight=3)
    clock.monotonic = lambda: 2 * writer_module.WAIT_S_MAX
    harness.writer.submit(harness.urgent, "urgent")
    harness.writer.start()
    harness.writer.close()
    assert harness.done == [("first",), ("urgent",), ("second",)]


def test_folding_is_not_starved_by_endless_work(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(writer_module, "FOLD_WAIT_S_MAX", 0.0)
    folds: list[int] = []
    harness = Harness(lambda: folds.append(len(harness.done)))
    perform = harness._perform
    is_over = threading.Event()

    def go_on(tasks: Sequence[Task[str, str]]) -> None:
        perform(tasks)
        if len(folds) < 3 and len(harness.done) < 5000:
            harness.writer.submit(harness.urgent, "more")
        else:
            is_over.set()

    harness.urgent._perform = go_on
    harness.writer.submit(harness.urgent, "first")
    harness.writer.start()
    assert is_over.wait(10)
    harness.writer.close()
    assert len(folds) >= 3


def test_work_wakes_folding_up_again() -> None:
    folds: list[int] = []
    again = threading.Semaphore(0)

    def fold() -> None:
        folds.append(1)
        again.release()

    harness = Harness(fold)
    harness.writer.start()
    assert again.acquire(timeout=10)
    harness.writer.submit(harness.urgent, "work").result(10)
    assert again.acquire(timeout=10)
    harness.writer.close()


def test_error_reaches_those_who_wait_and_the_thread_lives() -> None:
    harness = Harness()
    fine = harness.writer.submit(harness.urgent, "fine")
    failing = harness.writer.submit(harness.urgent, "fault")
    after = harness.writer.submit(harness.urgent, "after")
    harness.writer.start()
    assert fine.result(10) == "fine"
    for future in (failing, after):
        with pytest.raises(ValueError, match="fault"):
            future.result(10)
    assert harness.writer.submit(harness.urgent, "next").result(10) == "next"
    harness.writer.close()


def test_cancelled_work_is_not_done() -> None:
    harness = Harness()
    assert harness.writer.submit(harness.urgent, "regretted").cancel()
    uncancelled = harness.writer.submit(harness.urgent, "kept")
    harness.writer.start()
    assert uncancelled.result(10) == "kept"
    harness.writer.close()
    assert harness.done == [("kept",)]


def test_closed_writer_takes_no_work() -> None:
    harness = Harness()
    harness.writer.start()
    harness.writer.close()
    with pytest.raises(StoreClosed):
        harness.writer.submit(harness.urgent, "late")
