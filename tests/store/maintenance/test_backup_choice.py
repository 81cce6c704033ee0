"""Which backup is restored when a clock is wrong."""

import time
from pathlib import Path

import pytest

from lichen.features.recovery.wording import last_backup
from lichen.store.maintenance.choice import Candidate, rank

DAY_S = 86400


def backup(days: int, own: int | None, messages: int) -> Candidate:
    return Candidate(Path(str(days)), (time.time() + days * DAY_S) * 1000, own, messages)


@pytest.mark.parametrize(
    ("best", "other"),
    [
        pytest.param((-1, 5, 20), (32, 5, 19), id="made with a clock that was ahead"),
        pytest.param((-1, 5, 20), (32, 5, 20), id="nothing has arrived since"),
        pytest.param((2, 5, 20), (-1, 5, 19), id="this clock is behind"),
        pytest.param((9, 5, 20), (8, 5, 20), id="this clock is behind all backups"),
        pytest.param((32, 6, 10), (-1, 5, 20), id="own messages come first"),
        pytest.param((-1, 5, 10), (-2, 5, 20), id="feeds were deleted, and the clocks are right"),
    ],
)
def test_the_best_backup(best: tuple[int, int, int], other: tuple[int, int, int]) -> None:
    expected = [backup(*best), backup(*other)]
    assert rank(expected) == rank(expected[::-1]) == expected


def test_a_wrong_date_does_not_hide_that_the_newest_backup_is_unreadable() -> None:
    unreadable = backup(-1, None, 0)
    assert rank([backup(32, 5, 20), backup(-2, 5, 20), unreadable])[0] == unreadable


def test_a_last_backup_in_the_future_names_the_clock() -> None:
    assert "clock" in last_backup(2 * DAY_S, DAY_S, str)
    assert "clock" not in last_backup(0, DAY_S, str)
