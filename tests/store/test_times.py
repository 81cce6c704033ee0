"""Receive times after the clock was ahead or behind: corrected, and still in order."""

from collections.abc import Callable
from typing import Any

import pytest

from lichen.feed.formats.classic import ClassicFormat
from lichen.store.log.skew import ahead_ms, is_behind
from lichen.store.log.times import Ahead, encode_ahead, parse_ahead, received_ms, with_ahead
from lichen.store.store import Store
from lichen.store.views import FoldRow

MakeAuthor = Callable[[int], Any]
NOW_MS = 1_800_000_000_000.0
HOUR_MS = 3_600_000.0


class Clock:
    """The clock of this machine, as a test sets it."""

    def __init__(self) -> None:
        self.ms = NOW_MS

    def __call__(self) -> float:
        return self.ms


class Times:
    """A view that keeps when each message was received."""

    name = "times"
    version = 1
    schema = "CREATE TABLE times(received_no INTEGER PRIMARY KEY, received_ms REAL)"

    def fold(self, db: Any, rows: list[FoldRow]) -> None:
        db.executemany(
            "INSERT OR REPLACE INTO times VALUES(?,?)",
            [(row.received_no, row.received_ms) for row in rows],
        )


@pytest.fixture
def clock() -> Clock:
    return Clock()


def write(somebody: Any, claimed_ms: float) -> Any:
    """Write one message that claims a time."""
    message = ClassicFormat().create(
        b'{"type":"post","text":"x"}', somebody.identity, somebody.state, claimed_ms
    )
    somebody.messages.append(message)
    return somebody.sent[-1]


def times(store: Store) -> list[float]:
    return [stored.received_ms - NOW_MS for stored in store.log.since(0, 100)]


def test_once_the_clock_is_right_nothing_was_received_in_the_future(
    open_store: Callable[..., Store], author: MakeAuthor, clock: Clock
) -> None:
    store = open_store(clock_ms=clock)
    somebody = author(1)
    for ahead_hours in (0, 5, 6):
        clock.ms = NOW_MS + ahead_hours * HOUR_MS
        store.ingest(somebody.posts(1)).result(10)
    original_times = [stored.received_ms for stored in store.log.since(0, 100)]
    clock.ms = NOW_MS + HOUR_MS
    store.ingest(somebody.posts(2)).result(10)
    right = [0, HOUR_MS - 0.002, HOUR_MS - 0.001, HOUR_MS, HOUR_MS + 0.001]
    assert times(store) == pytest.approx(right, abs=1e-3)
    assert [m.received_ms for m in store.log.run(somebody.id, 1, 9, 10**6)] == [
        m.received_ms for m in store.log.since(0, 100)
    ]
    store.close()
    store = open_store(clock_ms=clock)
    assert times(store) == pytest.approx(right, abs=1e-3)
    # Resuming from an original or a corrected time misses nothing and repeats nothing.
    corrected_times = [stored.received_ms for stored in store.log.since(0, 100)]
    for number, ms in [*enumerate(original_times, 1), *enumerate(corrected_times, 1)]:
        assert store.log.last_no_at(ms) == number
    assert store.log.last_no_at(NOW_MS + 9 * HOUR_MS) == 5
    assert store.log.last_no_at(NOW_MS - 1) == 0


def test_log_of_a_version_that_went_on_from_the_future_is_right_when_it_opens(
    open_store: Callable[..., Store], author: MakeAuthor, clock: Clock
) -> None:
    store = open_store(clock_ms=clock)
    store.ingest(author(1).posts(1)).result(10)
    clock.ms = NOW_MS + 1000 * HOUR_MS
    store.ingest(author(2).posts(3)).result(10)
    store.close()
    clock.ms = NOW_MS + HOUR_MS
    store = open_store(clock_ms=clock)
    assert max(times(store)) <= HOUR_MS
    assert times(store) == sorted(set(times(store)))


def test_times_are_right_though_nothing_came_since(
    open_store: Callable[..., Store], author: MakeAuthor, clock: Clock
) -> None:
    store = open_store(clock_ms=clock)
    clock.ms = NOW_MS + 9 * HOUR_MS
    store.ingest(author(1).posts(2)).result(10)
    clock.ms = NOW_MS
    store.wait_newest().result(10)
    store.wait_folded().result(10)
    assert times(store) == pytest.approx([-0.002, -0.001], abs=1e-3)


def test_views_fold_again_what_was_received_at_another_time(
    open_store: Callable[..., Store], author: MakeAuthor, clock: Clock
) -> None:
    store = open_store(clock_ms=clock, views=[Times()])
    for seed, ms in ((1, 0), (2, 9 * HOUR_MS), (3, HOUR_MS)):
        clock.ms = NOW_MS + ms
        store.ingest(author(seed).posts(2)).result(10)
        store.wait_folded().result(10)
    folded = store.views.read("SELECT received_no, received_ms FROM times")
    assert folded == [(m.received_no, m.received_ms) for m in store.log.since(0, 9)]
    store.close()
    store = open_store(clock_ms=clock, views=[Times()])
    store.wait_folded().result(10)
    assert store.views.read("SELECT received_no, received_ms FROM times") == folded


@pytest.mark.parametrize("behind_ms", [HOUR_MS, NOW_MS])
def test_a_clock_that_is_behind_moves_nothing(
    open_store: Callable[..., Store], author: MakeAuthor, clock: Clock, behind_ms: float
) -> None:
    """Others write in real time, and a clock that was never set is not trusted."""
    store = open_store(clock_ms=clock)
    for seed in (1, 2, 3):
        store.ingest([write(author(seed), NOW_MS)]).result(10)
    clock.ms = NOW_MS - behind_ms
    store.ingest(author(4).posts(1)).result(10)
    clock.ms = NOW_MS + 5
    store.ingest(author(5).posts(1)).result(10)
    assert times(store) == pytest.approx([0, 0.001, 0.002, 0.003, 5], abs=1e-3)


def test_notes_stay_apart_where_the_clock_went_back_again() -> None:
    once = with_ahead((), 5, 9, 100.0)
    assert once == (Ahead(5, 9, 100.0),)
    twice = with_ahead(once, 7, 12, 50.0)
    assert twice == (Ahead(5, 6, 100.0), Ahead(7, 9, 50.0), Ahead(10, 12, 50.003))
    assert with_ahead(twice, 3, 12, 1.0) == (
        Ahead(3, 4, 1.0), Ahead(5, 6, 1.002), Ahead(7, 9, 1.004), Ahead(10, 12, 1.007),
    )  # fmt: skip
    assert parse_ahead(encode_ahead(twice)) == twice
    assert parse_ahead(b"[[1]]") == parse_ahead(None) == ()
    assert [received_ms(twice, number, 7.0) for number in (4, 5, 8, 13)] == [7, 100, 50.001, 7]


@pytest.mark.parametrize(
    ("late_ms", "ahead", "behind"),
    [
        ([0, 1e3, 2e3], 0, False),
        ([HOUR_MS, HOUR_MS + 500, HOUR_MS + 9e3], HOUR_MS, False),
        ([HOUR_MS, 3 * HOUR_MS, 4 * HOUR_MS], 0, False),
        ([HOUR_MS, HOUR_MS], 0, False),
        ([-HOUR_MS, -HOUR_MS, -HOUR_MS], 0, True),
        ([-HOUR_MS, -HOUR_MS, 0, 0], 0, False),
    ],
)
def test_clock_skew_is_detected(
    open_store: Callable[..., Store],
    author: MakeAuthor,
    clock: Clock,
    late_ms: list[float],
    ahead: float,
    behind: bool,
) -> None:
    store = open_store(clock_ms=clock)
    for seed, ms in enumerate(late_ms):
        store.ingest([write(author(seed), NOW_MS - ms)]).result(10)
    assert ahead_ms(store.log, None, NOW_MS) == pytest.approx(ahead, abs=1)
    assert is_behind(store.log, None, NOW_MS) == behind
    assert ahead_ms(store.log, None, NOW_MS + 48 * HOUR_MS) == 0
