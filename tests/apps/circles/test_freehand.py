"""Dates, shifts and names as people type them."""

import datetime as dt

import pytest
from msgspec.structs import replace

from lichen.appkit.dated_text import with_readable_dates
from lichen.apps.circles import api
from lichen.apps.circles.freehand.lists import Reader
from lichen.apps.circles.input import parse_guest, parse_new_poll, typed_options
from lichen.apps.circles.pages.picker import order_in
from lichen.people.rules import name_skeleton, named_as
from lichen.sdk import ApiError, parse_zone
from lichen.words import words_for

NOW_MS = dt.datetime(2027, 7, 8, 10, tzinfo=dt.UTC).timestamp() * 1000
BRITISH = Reader(parse_zone("Europe/Berlin"), NOW_MS, order_in("en_GB"))
TIMES = {
    "": ["• 9 Jul", "* **9 Jul**", "1.\t9 Jul", "2) 9 Jul.", "9-Jul-27", "9 Jul all day", "9.7"],
    "03:30": ["9 Jul 03:30", "3:30 am 9 Jul", "morgen früh um halb 4", "9 juillet 3h30 du matin"],
    "12:00": ["9 Jul noon", "al mediodía, 9 de julio", "dia 9/7 ao meio-dia", "غداً ظهراً"],
    "15:30": ["9 Jul at 3:30", "9 Jul 3.30", "9 Jul 2:30 Lisbon", "mañana a las 3 y media"],
    "19:00": [
        "7pm 9 Jul",
        "7 p.m. on Friday, July 9th",
        "19 Uhr am 9.7.",
        "demain soir à 7h",
        "sexta-feira, 9 de julho às 7 da noite",
        "الساعة \u0667 مساءً ٩ تموز",
    ],
    "10:00-12:00": ["10-12 Jul 9", "next Friday 10 till noon", "das 10 às 12, 9 de julho"],
}


@pytest.mark.parametrize("time", TIMES)
def test_the_parts_of_a_date_come_in_any_order_and_language(time: str) -> None:
    for typed in TIMES[time]:
        assert BRITISH.read_dates([typed]).options == [f"2027-07-09 {time}".strip()], typed


def test_a_refusal_names_all_words_that_are_not_understood() -> None:
    with pytest.raises(ApiError, match="not understood: “nachmittags; after tea”"):
        BRITISH.read_dates(["16.1. nachmittags", "17 Jan", "18 Jan after tea"])


@pytest.mark.parametrize(
    ("typed", "hint"),
    [
        ("16 Jan 8", "a time like 15:00"),
        ("9 or 10 Jan", "one date in each line"),
        ("next Tuesday 7", "If 7 is the time, write 7:00."),
    ],
)
def test_a_refusal_says_how_to_mend_the_line(typed: str, hint: str) -> None:
    with pytest.raises(ApiError) as caught:
        BRITISH.read_dates([typed])
    assert hint in caught.value.hint


def test_a_list_of_jobs_loses_its_heading() -> None:
    assert BRITISH.read_slots(["Bring:", "- Cake x2", "- Grill"]).options == [
        "Cake = 2",
        "Grill = 1",
    ]
    assert len(BRITISH.read_slots(["Cake:", "Salad:"]).options) == 2


def test_zu_zweit_counts_two() -> None:
    assert BRITISH.read_slots(["Grill zu zweit", "Abwasch (zu fünft)"]).options == [
        "Grill = 2",
        "Abwasch = 5",
    ]
    for typed in "Bar 9.7. 10-12 Uhr zu zweit", "Bar zu zweit, 9.7. 10-12 Uhr":
        assert BRITISH.read_slots([typed]).options == ["Bar, 2027-07-09 10:00-12:00 = 2"]


def test_a_list_has_one_order() -> None:
    reading = BRITISH.read_dates(["3/4", "3/15, 4/2"])
    assert reading.options == ["2028-03-04", "2028-03-15", "2028-04-02"]
    assert "month first" in reading.notices[0]
    assert BRITISH.read_slots(["Bar 3/4", "Bar 3/15"]).options[0] == "Bar, 2028-03-04 = 1"
    assert BRITISH.read_dates(["3/4"]).options == ["2028-04-03"]
    assert replace(BRITISH, order=order_in("en_US")).read_dates(["3/4"]).options == ["2028-03-04"]
    with pytest.raises(ApiError, match="has the day first, but"):
        BRITISH.read_dates(["3/4", "13/4", "4/15"])
    for locale in "en", "en_ZA":
        with pytest.raises(ApiError, match="not clear which"):
            replace(BRITISH, order=order_in(locale)).read_dates(["3/4"])


def test_the_numbers_of_a_list_are_told_from_days() -> None:
    for typed in ["1. Mai", "2. Mai"], ["1. May 1", "2. May 2"], ["Dates:", "1. 1.5.", "2. 2.5."]:
        assert BRITISH.read_dates(typed).options == ["2028-05-01", "2028-05-02"]
    mixed = BRITISH.read_dates(["- 22 Jan", "2. 23 Jan 22-1", "3. Feb"])
    assert mixed == BRITISH.read_dates(["22 Jan", "23 Jan 22-1", "3 Feb"])
    jobs = BRITISH.read_slots(["1. Cake x3", "• Tea", "2. Grill = 1", "4. Bar"])
    assert jobs.options == ["Cake = 3", "Tea = 1", "Grill = 1", "Bar = 1"]
    assert BRITISH.read_slots(["1. Stock", "Keller"]).options == ["1. Stock = 1", "Keller = 1"]


def test_a_slot_loses_only_stars_around_words() -> None:
    assert BRITISH.read_slots(["2*3*4 bowls", "*Tea*"]).options == ["2*3*4 bowls = 1", "Tea = 1"]


def test_a_shift_is_read_from_a_sentence_or_a_table() -> None:
    for typed in (
        "Bar, 9 Jul, 10-12, 2",
        "Job;Date;Time;People\nBar;9.7.;10-12;2",
        "Bar\t9/7\t10:00\t12:00\t2",
        '"Bar","2","9 Jul","10-12"',
        "- 2x Bar 10-12 9 Jul",
        "Bar am 9.7. von 10 bis 12 Uhr, 2 Personen",
        "Bar (9 juil., 10h-12h) (2 pers.)",
    ):
        options = BRITISH.read_slots(typed.splitlines()).options
        assert options == ["Bar, 2027-07-09 10:00-12:00 = 2"], typed


def test_names_stay_names() -> None:
    for name in "Set 1", "1/2 cake", "1.5 l milk", "Table for 2 people", "Midnight mass", "Team A":
        reading = BRITISH.read_slots([name])
        assert (reading.options, reading.notices) == ([f"{name} = 1"], [])
    late = BRITISH.read_slots(["9 Jul 11-1 Morning shift"])
    assert late.options == ["Morning shift, 2027-07-09 11:00-13:00 = 1"]
    for name in "Table 2", "Keys at 12 Mill Lane", "Midnight mass", "Bins out":
        assert BRITISH.read_slots([f"{name} Jul 9"]).options == [f"{name}, 2027-07-09 = 1"]


def test_no_date_is_lost_silently() -> None:
    for typed in ["Cake", "Bar 9 Jul"], ["Bar 9-11 Jul"], ["Bar 9 Jly 10-12"], ["Bar Sat 10-12"]:
        assert f"“{typed[0]}” has no clear date" in BRITISH.read_slots(typed).notices[0]
    with pytest.raises(ApiError, match="no such day"):
        BRITISH.read_slots(["Bar 31 Feb 7pm"])


@pytest.mark.parametrize(
    ("kind", "typed", "read", "other"),
    [
        ("date", "9 Jul at 3:30", "2027-07-09 03:30", "2027-07-09 15:30"),
        ("date", "7pm 9 Jul", "2027-07-09 19:00", ""),
        ("sign-up", "Bar, 9 Jul, 10-12, 2", "Bar, 9 Jul, 10-12, 2", "10:00-12:00 = 2"),
        ("sign-up", "Bar 9 Jul 10-12: 2", "Bar, 2027-07-09 10:00-12:00", ""),
    ],
)
def test_a_method_keeps_its_reading(kind: str, typed: str, read: str, other: str) -> None:
    request = api.Ask(kind, "Fair", options=[typed], zone="Europe/Berlin")
    assert typed_options(parse_new_poll(request, NOW_MS)) == [read]
    notices = BRITISH.doubts(kind, [typed])
    assert other in notices[-1] if other else not notices


def test_names_match_across_typography() -> None:
    pairs = [("O'Neil", f"o{apostrophe}neil") for apostrophe in "\u2019\u2018\u02bc\u00b4`"]
    for name, typed in [*pairs, ("Al-Amin", "Al\u2013Amin"), ("أحمد", "احمـد")]:
        assert parse_guest(typed, [name]) == name
        assert name_skeleton(typed) == name_skeleton(name)
        assert named_as(typed[:3], [(name, 1)], takes_prefix=True) == [1]
        assert named_as(typed, [(name, 1), (typed, 2)]) == [2]


def test_labels_are_shown_in_the_readers_language() -> None:
    text = "2027-13-40: Bar, 2027-07-09 10:00-12:00; 2027-07-10; 2027-0…"
    expected = "2027-13-40: Bar, Fr., 9. Juli, 10:00 \N{EN DASH} 12:00; Sa., 10. Juli; …"
    assert with_readable_dates(text, words_for("de")) == expected
