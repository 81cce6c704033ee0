"""Polls and answers as people type them."""

import datetime as dt
from typing import Any

import pytest

from lichen.apps.circles import api
from lichen.apps.circles.content import Poll
from lichen.apps.circles.input import parse_amount, parse_choices, parse_new_poll
from lichen.sdk import ApiError


def ms(text: str) -> int:
    return int(dt.datetime.fromisoformat(f"{text}Z").timestamp()) * 1000


NOW_MS = ms("2031-05-14 10:00")  # a Wednesday; noon in Berlin


def ask(kind: str, *options: str, **more: Any) -> Poll:
    members = {"title": "Title", "zone": "Berlin", **more}
    return parse_new_poll(api.Ask(kind, options=[*options], **members), NOW_MS)


@pytest.mark.parametrize(
    ("text", "unit", "number"),
    [
        ("12,50", "EUR", 1250),
        ("12.5", "EUR", 1250),
        ("0,05", "EUR", 5),
        ("20,-", "EUR", 2000),
        *((text, "EUR", 100_000) for text in ("1.000", "1,000", "1 000", "1'000", "1\u202f000")),
        *((text, "EUR", 123_450) for text in ("1.234,50", "1,234.50", "1 234,5")),
        *((text, "EUR", 500) for text in ("5 eur", "EUR5", "€5", "5 €", " 5 ", "\u0665")),
        ("R$ 5", "BRL", 500),
        ("$5", "CAD", 500),
        ("5€", "Euro", 500),
        ("5 €", "€", 500),
        ("3 m²", "m²", 300),
        ("1,00,000", "INR", 10_000_000),
        ("5", "", 5),
        ("1,000", "", 1000),
        ("5 People", "", 5),
    ],
)
def test_amounts_are_read(text: str, unit: str, number: int) -> None:
    assert parse_amount(text, unit) == number


@pytest.mark.parametrize(
    ("text", "unit"),
    [
        *((text, "EUR") for text in ("", "0", "-5", "1e3", "0.125", "1.234,567", "1.000.50")),
        ("5€50", "EUR"),
        ("$5", "EUR"),
        ("50¢", "USD"),
        ("5 €", "hours"),
        ("1kg500", "kg"),
        ("9" * 14, "EUR"),
        ("9" * 5000, ""),
        ("2.5", ""),
        ("5 €", ""),
    ],
    ids=lambda text: text[:12],
)
def test_doubtful_amounts_are_refused(text: str, unit: str) -> None:
    with pytest.raises(ApiError, match="is not a"):
        parse_amount(text, unit)


@pytest.mark.parametrize(
    ("text", "unit", "steps"),
    [
        *((text, "", (5, 10)) for text in ("5,10", "5, 10", "5 10", "10;5", "10,5", "5 , 10,")),
        *((text, "", (1000,)) for text in ("1,000", "1.000", "1 000")),
        ("50,100,200", "", (50, 100, 200)),
        ("1,000, 2,500", "", (1000, 2500)),
        *((text, "EUR", (500, 1000)) for text in ("5,10", "EUR 5, EUR 10", "5,10 EUR", "€5,€10")),
        ("10,50", "EUR", (1000, 5000)),
        ("12,50; 25", "EUR", (1250, 2500)),
    ],
)
def test_steps_are_read(text: str, unit: str, steps: tuple[int, ...]) -> None:
    assert ask("pledge", text, unit=unit).numbers == steps


@pytest.mark.parametrize(
    ("text", "unit"),
    [("1,500", ""), ("2 500", "EUR"), ("1,500,2,500", ""), ("12,50", "EUR"), ("7,5", "hours")],
)
def test_steps_that_may_be_one_number_are_refused(text: str, unit: str) -> None:
    with pytest.raises(ApiError, match="where a step ends"):
        ask("pledge", text, unit=unit)


@pytest.mark.parametrize(
    ("text", "label", "needed"),
    [
        *((f"Sat{end}", "Sat", 3) for end in (": 3", ":3", " : 3", " = 3", " x3", " (3)")),
        *((f"Sat{end}", "Sat", 3) for end in (": 3 people", " (3 persons)")),
        ("Sat 10:00: 2", "Sat 10:00", 2),
        *((text, text, 1) for text in ("Sat 10:30", "Shift: 10:30", "Harvest (2031)", "Room 4")),
    ],
)
def test_slots_are_read(text: str, label: str, needed: int) -> None:
    poll = ask("sign-up", text)
    assert (poll.options, poll.numbers) == ((label,), (needed,))


@pytest.mark.parametrize(
    ("text", "utc"),
    [
        ("", "2031-05-21 21:59"),
        *((text, "2031-05-17 21:59") for text in ("2031-05-17", "17.5.", "17 May", "Saturday")),
        *((text, "2031-05-17 10:00") for text in ("3d", "In 3 Days", "17.5.2031 12:00")),
        ("2031-05-17 6pm UTC-3", "2031-05-17 21:00"),
        ("18:00", "2031-05-14 16:00"),
    ],
)
def test_deadlines_are_read(text: str, utc: str) -> None:
    assert ask("proposal", until=text).deadline_ms == ms(utc)


def test_a_date_poll_ends_before_its_first_date() -> None:
    poll = ask("date", "19 May 14:00", "2031-05-19")
    assert poll.numbers == (ms("2031-05-18 22:00"), ms("2031-05-19 12:00"))
    assert poll.deadline_ms == ms("2031-05-16 21:59")
    assert ask("date", "today").numbers == (ms("2031-05-13 22:00"),)


@pytest.mark.parametrize(
    ("words", "more", "cause"),
    [
        (["proposal"], {"until": "17.05"}, "not a date"),
        (["proposal"], {"until": "01/02/2032"}, "which is the day"),
        (["proposal"], {"until": "yesterday"}, "in the future"),
        (["proposal"], {"until": "0d"}, "in the future"),
        (["proposal"], {"title": " \n"}, "needs a title"),
        (["proposal"], {"title": "x" * 201}, "more than 200"),
        (["proposal"], {"quorum": 101}, "between 0 and 100"),
        (["proposal", "yes"], {}, "no options"),
        (["choice", "Red"], {}, "2 to 30"),
        (["choice", "Red", " red"], {}, "the same"),
        (["date", "today 9:00"], {}, "has passed"),
        (["date", "today 9:00-23:30"], {}, "has already begun"),
        (["date", "2032-03-28 02:30"], {}, "clocks skip"),
        (["sign-up", "Sat: 0"], {}, "number of people"),
        (["vote"], {}, "Choose one of"),
    ],
)
def test_bad_polls_name_the_cause(words: list[str], more: dict[str, Any], cause: str) -> None:
    with pytest.raises(ApiError, match=cause):
        ask(*words, **more)


QUESTIONS = {
    "proposal": ("proposal",),
    "colours": ("choice", "Green", "Grey", "Dark blue"),
    "numbers": ("choice", "2", "1", "30"),
    "dates": ("date", "15 May", "17 May 10:00", "24 May 10:00", "25 May 9:00", "25 May 15:00"),
    "slots": ("sign-up", "Sat: 2", "Sun: 2"),
    "pledge": ("pledge", "2, 10"),
}


@pytest.mark.parametrize(
    ("name", "text", "indexes"),
    [
        ("proposal", "YES", (0,)),
        ("proposal", "Veto", (3,)),
        ("proposal", "dis", (1,)),
        ("colours", "3", (2,)),
        ("colours", " dark  BLUE", (2,)),
        ("colours", "gree", (0,)),
        ("numbers", "2", (0,)),
        ("numbers", "1", (1,)),
        ("pledge", "2", (0,)),
        ("dates", "1,3", (0, 2)),
        ("dates", "tomorrow", (0,)),
        ("dates", "24.5.", (2,)),
        ("dates", "25 May 3pm", (4,)),
        ("dates", "Thursday", (0,)),
        ("slots", "2 1", (0, 1)),
    ],
)
def test_options_are_found(name: str, text: str, indexes: tuple[int, ...]) -> None:
    assert parse_choices(ask(*QUESTIONS[name]), [text], NOW_MS) == indexes


@pytest.mark.parametrize(
    ("name", "text", "cause", "listed"),
    [
        ("colours", "gre", "several", "1 (Green), 2 (Grey)"),
        *(("colours", text, "not one", "3 (Dark blue)") for text in ("0", "4", "", "1,2")),
        ("numbers", "3", "not one", "2, 1, 30"),
        ("pledge", "1", "not one", "2, 10"),
        *(("dates", text, "several", "2 (2031-05-17 10:00)") for text in ("saturday", "25 May")),
        *(("dates", text, "not one", "1 (2031-05-15)") for text in ("today", "soon")),
    ],
)
def test_no_option_is_guessed(name: str, text: str, cause: str, listed: str) -> None:
    with pytest.raises(ApiError, match=cause) as raised:
        parse_choices(ask(*QUESTIONS[name]), [text], NOW_MS)
    assert listed in raised.value.hint


def test_a_number_is_said_to_be_a_position() -> None:
    with pytest.raises(ApiError) as caught:
        parse_choices(ask("choice", "3", "5"), [3], NOW_MS)
    assert caught.value.hint.startswith("A number is a position")
