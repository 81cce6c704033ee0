"""Dates and times follow the reader's region."""

import datetime as dt

import pytest

from lichen.words import words_for_browser
from lichen.words.regions import region_of_environment

EVENING = dt.datetime(2027, 1, 5, 19, tzinfo=dt.UTC)


@pytest.mark.parametrize(
    ("header", "chosen", "day", "time"),
    [
        ("en-GB,en;q=0.9", "", "5 January", "19:00"),
        ("en-gb", "en", "5 January", "19:00"),
        ("en,en-GB;q=0.9", "", "5 January", "19:00"),
        ("en-US,en-GB;q=0.9", "", "January 5", "7:00 PM"),
        ("en", "", "January 5", "7:00 PM"),
        ("uk-UA,en-US;q=0.5", "", "5 January", "19:00"),
        ("de-DE", "en", "5 January", "19:00"),
        ("de-AT", "", "5. Jänner", "19:00"),
        ("en-US", "de", "5. Januar", "19:00"),
        ("es,en-US;q=0.5", "", "5 de enero", "19:00"),
        ("en-../../x,;", "", "January 5", "7:00 PM"),
    ],
)
def test_a_browser_gets_its_own_formats(header: str, chosen: str, day: str, time: str) -> None:
    text = " ".join(words_for_browser(header, chosen).span(EVENING).split())
    assert day in text
    assert text.endswith(time)


def test_unknown_regions_share_one_instance() -> None:
    assert words_for_browser("en-QM") is words_for_browser("en-QN")


def test_numbers_are_shown_as_the_language_reads_them() -> None:
    assert words_for_browser("de-DE", "en").number(1234.5) == "1,234.5"


def test_a_short_date_has_its_year_if_it_is_far_away() -> None:
    words = words_for_browser("en-GB")
    assert "2027" not in words.date(EVENING.date(), dt.date(2026, 12, 30))
    assert "2027" in words.date(EVENING.date(), dt.date(2026, 1, 1))


def test_a_terminal_takes_its_region_from_the_locale_for_times() -> None:
    assert region_of_environment({"LANG": "en_US.UTF-8", "LC_TIME": "en_GB.UTF-8"}) == "GB"
    assert region_of_environment({"LC_ALL": "C", "LC_TIME": "en_GB.UTF-8"}) == ""
