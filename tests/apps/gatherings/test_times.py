"""Typed times and zones."""

import datetime as dt

import pytest

from lichen.apps.gatherings import times
from lichen.node.errors import ApiError
from lichen.words import words_for

BERLIN = "Europe/Berlin"


def utc(text: str) -> int:
    return int(dt.datetime.fromisoformat(f"{text}Z").timestamp()) * 1000


@pytest.mark.parametrize(
    ("typed", "meant"),
    [
        ("2031-05-17 18:30", "2031-05-17T16:30"),
        (" 2031-01-17t9:05\r\n", "2031-01-17T08:05"),
        ("2031-05-17T18:30:00.000Z", "2031-05-17T18:30"),
        ("2031-10-26 02:30", "2031-10-26T00:30"),
        ("2031-10-26 02:30+01:00", "2031-10-26T01:30"),
        ("23:00", "2031-10-25T21:00"),
        ("4:00", "2031-10-26T03:00"),
    ],
)
def test_times_are_read_in_their_zone(typed: str, meant: str) -> None:
    assert times.parse_time(typed, BERLIN, utc("2031-10-25T18:00")) == utc(meant)


@pytest.mark.parametrize(
    "typed",
    ["", "18:30", "2031-05-17", "2031-02-30 10:00", "0001-01-01 00:00", "9999-12-31 23:59"],
)
def test_other_texts_are_refused(typed: str) -> None:
    with pytest.raises(ApiError, match="not a date"):
        times.parse_time(typed, BERLIN)


def test_a_time_that_the_clocks_skip_is_refused() -> None:
    with pytest.raises(ApiError, match="clocks skip"):
        times.parse_time("2031-03-30 02:30", BERLIN)


def test_a_zone_is_found_by_its_city() -> None:
    assert times.parse_zone(" new york") == "America/New_York"


def test_only_a_foreign_zone_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("TZ", BERLIN)
    span = (words_for("de"), utc("2031-05-17T11:00"), utc("2031-05-17T13:00"))
    assert times.format_span(*span, "../no zone") == "Samstag, 17. Mai 2031, 13:00 \u2013 15:00"
    assert times.format_span(*span, "pacific/auckland") == (
        "Samstag, 17. Mai 2031, 23:00 \u2013 Sonntag, 18. Mai 2031, 01:00 (Pacific/Auckland)"
    )
