"""The times of gatherings are read like the dates of polls."""

import datetime as dt
import html
import re
from collections.abc import Callable
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.apps.gatherings import times
from lichen.apps.gatherings.form_times import read_times
from lichen.sdk import ApiError
from lichen.sdk.web import segment_of
from lichen.words import words_for

NOW_MS = dt.datetime(2027, 1, 4, 10, tzinfo=dt.UTC).timestamp() * 1000


def read(start: str, end: str = "", language: str = "en") -> list[str]:
    form = {"start": start, "end": end, "zone": "UTC", "seen": ""}
    details, question = read_times(form, words_for(language), NOW_MS)
    assert question is not None
    return [details[name][5:16] for name in ("start", "end")]


@pytest.mark.parametrize(
    ("language", "start", "end", "meant"),
    [
        ("en", "9 Jan noon", "", ["01-09 12:00", ""]),
        ("en", "9 Jan", "", ["01-09 00:00", "01-10 00:00"]),
        ("en", "Saturday 10-12", "", ["01-09 10:00", "01-09 12:00"]),
        ("en", "7pm 9 Jan", "9", ["01-09 19:00", "01-09 21:00"]),
        ("en", "7pm 9 Jan", "midnight", ["01-09 19:00", "01-10 00:00"]),
        ("en", "16 Jan 10am", "Sunday", ["01-16 10:00", "01-18 00:00"]),
        ("en", "2027-01-09 3:30", "", ["01-09 15:30", ""]),
        ("de", "16.1. 5:30-7:00 Uhr", "", ["01-16 05:30", "01-16 07:00"]),
        ("de", "morgen halb 8 abends", "2 Uhr", ["01-05 19:30", "01-06 02:00"]),
        ("de", "16.1. 5 Uhr", "18 Uhr", ["01-16 05:00", "01-16 18:00"]),
        ("fr", "samedi 16 à 18h", "23h30", ["01-16 18:00", "01-16 23:30"]),
        ("es", "6/2 a las 5", "7/2 al mediodía", ["02-06 17:00", "02-07 12:00"]),
        ("pt", "sábado dia 16 das 9h às 12h", "", ["01-16 09:00", "01-16 12:00"]),
        ("ar", "السبت 16 الساعة 6 مساءً", "", ["01-16 18:00", ""]),
    ],
)
def test_the_form_takes_what_a_poll_takes(
    language: str, start: str, end: str, meant: list[str]
) -> None:
    assert read(start, end, language) == meant


@pytest.mark.parametrize(
    ("start", "end", "said"),
    [
        ("Sunday 16 Jan 7pm", "", "weekday"),
        ("9 Jan after tea", "", "not understood: “after tea”"),
        ("9 Jan 10-12", "14:00", "a start and an end"),
        ("9 Jan 10:00", "9 Jan 11-12", "a start and an end"),
        ("9 Jan 10:00", "9 Jan 9:00", "after the start"),
        ("9 Jan 10:00", "8 Jan 11:00", "after the start"),
        ("3/4 10:00", "", "not clear which"),
    ],
)
def test_a_refusal_names_its_cause(start: str, end: str, said: str) -> None:
    with pytest.raises(ApiError, match=said):
        read(start, end)


def test_a_method_takes_these_spellings_and_keeps_its_own() -> None:
    def moment(typed: str, start_ms: int | None = None) -> str:
        return times.encode_time(times.parse_time(typed, "UTC", start_ms), "UTC")

    assert moment("9 Jan 2131 noon") == "2131-01-09T12:00"
    assert moment("9 Jan 2131 3:30") == "2131-01-09T03:30"
    start_ms = times.parse_time("7pm 9 Jan 2131", "UTC")
    assert moment("midnight", start_ms) == "2131-01-10T00:00"
    for typed in "9 Jan 2131", "9 Jan 2131 10-12":
        with pytest.raises(ApiError):
            moment(typed)


def test_a_program_that_posts_the_form_is_not_asked() -> None:
    form = {"start": "9 Jan 3:30", "end": "noon"}
    assert read_times({**form, "zone": "UTC"}, words_for("en"), NOW_MS) == (form, None)


def test_only_the_reading_that_was_shown_is_signed(visit: Callable[[Any], None]) -> None:
    async def scene(site: Any) -> None:
        form = {"title": "Swap", "start": "9 Jan 2031 3:30", "zone": "UTC", "seen": ""}
        page = await site.post("/gatherings/new", form)
        assert "Is this the right time?" in page.text
        assert 'value="9 Jan 2031 3:30"' in page.text
        seen = html.unescape(re.findall(r'name="seen" value="([^"]*)"', page.text)[0])
        page = await site.post("/gatherings/new", {**form, "seen": seen, "end": "5"})
        assert (page.status_code, site.own_messages()) == (200, [])
        page = await site.post("/gatherings/new", {**form, "seen": seen})
        assert page.status_code == 303
        start = site.own_messages()[1]["startDateTime"]
        assert times.encode_time(start["epoch"], "UTC") == "2031-01-09T15:30"

    visit(scene)


def test_methods_warn_of_a_second_reading(visit: Callable[[Any], None]) -> None:
    async def scene(site: Any) -> None:
        call = OfflineClient(site.service).call
        doubtful = "9 Jan 2071 3:30"
        created = await call(
            "gatherings.create", {"title": "Swap", "zone": "UTC", "start": doubtful}
        )
        edited = await call("gatherings.edit", {"id": created["id"], "start": "2071-01-09 15:30"})
        question = {"kind": "proposal", "title": "Bins?", "zone": "UTC"}
        poll = await call("polls.ask", {**question, "until": "8 Jan 2071"})
        changed = await call("polls.change", {"id": poll["id"], "until": doubtful, "zone": "UTC"})
        late = await call("polls.ask", {**question, "until": doubtful})
        assert edited["notices"] == poll["notices"] == []
        for response in created, changed, late:
            (notice,) = response["notices"]
            assert "read as “2071-01-09 03:30”. If you mean “2071-01-09 15:30”" in notice

    visit(scene)


@pytest.mark.parametrize(
    ("start", "is_said"), [("16 Jan 6-8", True), ("16 Jan 6-8pm", False), ("16 Jan", False)]
)
def test_the_question_says_that_a_start_is_in_the_morning(start: str, is_said: bool) -> None:
    words = words_for("en")
    _details, question = read_times({"start": start, "zone": "UTC", "seen": ""}, words, NOW_MS)
    assert question is not None
    assert ("(in the morning)" in "".join(map(words.translate, question.notices))) == is_said


def fields_of(page: Any) -> dict[str, str]:
    fields = re.findall(r'name="([^"]+)" value="([^"]*)"', page.text.partition('id="gathering"')[2])
    return {name: html.unescape(value) for name, value in fields}


@pytest.mark.parametrize(
    ("start", "meant"),
    [
        ("17 Jan 2071 18:00", ["2071-01-17 18:00", "2071-01-17 20:00"]),
        ("2071-01-17 19:00", ["2071-01-17 19:00", "2071-01-17 21:00"]),
        ("17 Jan 2071 5-9pm", ["2071-01-17 17:00", "2071-01-17 21:00"]),
        ("16 Jan 2071 5pm", ["2071-01-16 17:00", "2071-01-16 20:00"]),
        ("17 Jan 2071", ["2071-01-17", ""]),
    ],
)
def test_an_end_that_no_longer_fits_moves_along(
    visit: Callable[[Any], None], start: str, meant: list[str]
) -> None:
    async def scene(site: Any) -> None:
        bbq = {"title": "BBQ", "start": "2071-01-16 18:00", "end": "20:00", "zone": "UTC"}
        created = await OfflineClient(site.service).call("gatherings.create", bbq)
        path = f"/gatherings/{segment_of(created['id'])}/edit"
        question = await site.post(path, {**fields_of(await site.get(path)), "start": start})
        assert "Is this the right time?" in question.text
        assert (await site.post(path, fields_of(question))).status_code == 303
        form = fields_of(await site.get(path))
        assert [form["start"], form["end"]] == meant

        # What the form shows is read back as the same times, without a question.
        count = len(site.own_messages())
        assert (await site.post(path, form)).status_code == 303
        assert len(site.own_messages()) == count

    visit(scene)
