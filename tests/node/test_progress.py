"""The rate of catching up, with a fake clock."""

from lichen.node.runtime.progress import BEHIND_MIN, RATE_S_MIN, SAMPLE_S, SAMPLES_MAX, RateMeter


class Clock:
    def __init__(self) -> None:
        self.now = 100.0

    def __call__(self) -> float:
        return self.now


def test_a_small_backlog_is_not_reported() -> None:
    pace = RateMeter(Clock())
    assert pace.measure(10, 0) is None
    assert pace.measure(10, BEHIND_MIN - 1) is None
    assert pace.measure(10, BEHIND_MIN) is not None


def test_a_rate_is_reported_once_it_was_measured() -> None:
    clock = Clock()
    pace = RateMeter(clock)
    first = pace.measure(0, 1000)
    assert first is not None
    assert (first.have, first.behind, first.rate, first.left_s) == (0, 1000, 0.0, None)
    clock.now += RATE_S_MIN - 0.1
    early = pace.measure(50, 950)
    assert early is not None
    assert early.left_s is None
    clock.now += 0.1 + RATE_S_MIN
    later = pace.measure(200, 800)
    assert later is not None
    assert later.rate == 200 / (2 * RATE_S_MIN)
    assert later.left_s == 800 / later.rate


def test_a_stalled_sync_has_no_estimate() -> None:
    clock = Clock()
    pace = RateMeter(clock)
    for _ in range(5):
        progress = pace.measure(10, 500)
        clock.now += 1
    assert progress is not None
    assert (progress.rate, progress.left_s) == (0.0, None)


def test_the_rate_is_that_of_the_last_seconds() -> None:
    clock = Clock()
    pace = RateMeter(clock)
    have = 0
    for speed in (1000, 10):
        for _ in range(2 * SAMPLES_MAX):
            progress = pace.measure(have, 100_000)
            clock.now += SAMPLE_S
            have += int(speed * SAMPLE_S)
    assert progress is not None
    assert progress.rate == 10


def test_asking_often_changes_nothing() -> None:
    clock = Clock()
    pace = RateMeter(clock)
    for number in range(1000):
        progress = pace.measure(number, 5000)
        clock.now += 0.01
    assert progress is not None
    assert 99 < progress.rate < 101


def test_a_new_flood_is_measured_afresh() -> None:
    clock = Clock()
    pace = RateMeter(clock)
    pace.measure(0, 1000)
    clock.now += 10
    assert pace.measure(1000, 0) is None
    clock.now += 1000
    progress = pace.measure(1000, 1000)
    assert progress is not None
    assert progress.left_s is None
