"""Times that the C library of Windows refuses."""

import datetime as dt

import pytest

from lichen.words import moment_at, seconds_at


@pytest.mark.parametrize(
    ("seconds", "local"),
    [
        (-86_400, "1969-12-31 01:00"),
        (0, "1970-01-01 01:00"),
        (1_593_604_800, "2020-07-01 14:00"),
        (95_617_584_000, "5000-01-01 01:00"),
    ],
)
def test_any_year_has_a_local_time(seconds: int, local: str, berlin: None) -> None:
    assert f"{moment_at(seconds):%Y-%m-%d %H:%M}" == local
    assert seconds_at(dt.datetime.fromisoformat(local)) == seconds
    assert seconds_at(moment_at(seconds, dt.UTC)) == seconds
