"""The lines on a long sync, and the rate behind their estimates."""

from types import SimpleNamespace
from typing import Any

from lichen.node.runtime.progress import Backlog, RateMeter
from lichen.program.commands.peer.progress import describe_progress
from lichen.store.views.queries import Behind

RECEIVING = Backlog(200_000, 800_000, 20_000.0, 40.0)
INDEXING = Behind(900_000, 1_000_000, 30_000.0, 30.0)
CHECKING = Backlog(400_000, 600_000, 25_000.0, 24.0)


def describe(receiving: Any = None, indexing: Any = None, checking: Any = None) -> str:
    store = SimpleNamespace(views=SimpleNamespace(behind=lambda: indexing))
    service: Any = SimpleNamespace(
        catching_up=lambda: receiving, auditing=lambda: checking, store=store
    )
    return describe_progress(service)


def test_each_step_is_reported_in_turn_with_its_time() -> None:
    assert describe(RECEIVING, INDEXING, CHECKING).startswith(
        "Receiving: 200,000 of 1,000,000 messages, 20,000 per second, 40 s"
    )
    assert describe(None, INDEXING, CHECKING).startswith("Still indexing: 100,000 of 1,000,000")
    assert describe(None, None, CHECKING).startswith("Checking signatures: 400,000 of 1,000,000")


def test_a_small_backlog_is_not_reported() -> None:
    assert describe(Backlog(9, 90, 0.0, None), Behind(90, 99, 0.0, None)) == ""


def test_the_first_question_gets_the_rate_of_earlier_samples() -> None:
    now = [0.0]
    meter = RateMeter(lambda: now[0])
    for second in range(4):
        now[0] = second
        meter.sample(1000 * second)
    assert meter.measure(3000, 5000) == Backlog(3000, 5000, 1000.0, 5.0)
    now[0] = 600
    assert meter.measure(3000, 5000) == Backlog(3000, 5000, 0.0, None), "that was another sync"
