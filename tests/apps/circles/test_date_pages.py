"""The preview of dates, and the grid of answers."""

import html
import re
from collections.abc import Callable, Iterator

import pytest
from circle_scenes import answer, ask, found_circle, poll
from msgspec.structs import replace

from lichen.apps.circles import api
from lichen.apps.circles.pages.grid import grid_of
from lichen.apps.circles.paths import poll_path
from lichen.sdk.testing import RunningPeer, peers
from lichen.words import words_for

pytestmark = pytest.mark.slow


NEW = "/questions/new"
SkipDays = Callable[[float], None]


@pytest.fixture
def ana() -> Iterator[RunningPeer]:
    with peers(1) as (peer,):
        yield peer


def preview(peer: RunningPeer, path: str, **form: str) -> tuple[str, dict[str, str]]:
    """Return a preview and the fields of its form."""
    page = peer.post(path, {"act": "preview", "title": '"><img src=x>', **form})
    assert page.status == 200
    assert "<img src=x" not in page.text
    fields = re.findall(r'type="hidden" name="([^"]*)" value="([^"]*)"', page.text)
    return page.text, {name: html.unescape(value) for name, value in fields}


def test_what_was_previewed_is_signed_a_day_later(ana: RunningPeer, skip_days: SkipDays) -> None:
    typed = "in 20 days 7:30"
    text, form = preview(ana, NEW, kind="date", options=typed, body="Bring boots")
    assert "in the morning" in text
    back = ana.post(NEW, {**form, "act": "edit"}).text
    assert all(f"{text}</textarea>" in back for text in (typed, "Bring boots"))
    assert ana.call(api.ListPolls()) == []
    expected = poll(ana, ask(ana, None, "date", typed, "in 21 days"))

    skip_days(1)
    path = ana.post(NEW, {**form, "act": "ask"}).path + "/change"
    _text, form = preview(ana, path, dates="in 20 days")
    assert "in 20 days</textarea>" in ana.post(path, {**form, "act": "edit"}).text
    skip_days(1)
    ana.post(path, {**form, "act": "change"})
    (signed,) = (question for question in ana.call(api.ListPolls()) if question.id != expected.id)
    assert (signed.options, signed.deadline_ms) == (expected.options, expected.deadline_ms)


def test_a_rota_is_signed_unless_a_shift_has_begun(ana: RunningPeer, skip_days: SkipDays) -> None:
    text, form = preview(ana, NEW, kind="sign-up", options="Bar Sat 10-12 = 2", weeks="4")
    assert text.count("2 people") == 4
    ana.post(NEW, {**form, "act": "ask"})
    skip_days(8)
    assert "dates have changed" in ana.post(NEW, {**form, "act": "ask", "once": ""}).text
    (rota,) = ana.call(api.ListPolls())
    assert [option.number for option in rota.options if option.start_ms] == [2] * 4


def test_the_form_reads_no_offset(ana: RunningPeer) -> None:
    typed = {"kind": "date", "options": "2071-01-09 01:00-05:00", "zone": "UTC"}
    _text, form = preview(ana, NEW, **typed)
    ana.post(NEW, {**form, "act": "ask"})
    ana.post(NEW, {**typed, "title": "Without a preview", "act": "ask"})
    options = [question.options[0] for question in ana.call(api.ListPolls())]
    assert [option.label for option in options] == ["2071-01-09T01:00:00.000Z"] * 2
    assert all(option.end_ms for option in options)


def test_a_bare_hour_makes_a_shift_in_the_preview(ana: RunningPeer) -> None:
    for typed, exact in {
        "Bar 9 Jan 2071 at 3 = 2": "Bar, 2071-01-09 15:00 = 2",
        "Bar 9.1.2071 de 10 à 12": "Bar, 2071-01-09 10:00-12:00 = 1",
        "Bar 9.1.2071 à 19": "Bar, 2071-01-09 19:00 = 1",
        "Keys at 12 = 2": "Keys at 12 = 2",
        "Keys at 47 = 2": "Keys at 47 = 2",
    }.items():
        assert preview(ana, NEW, kind="sign-up", options=typed)[1]["exact-options"] == exact


def test_my_shifts_go_into_a_calendar(ana: RunningPeer) -> None:
    slots = ["Bins 9.7.2071", "Bar 10.7.2071 3:30", "Gate 11.7.2071"]
    sign_up = ana.call(api.Ask("sign-up", "Fair; big", options=slots, zone="Europe/Berlin"))
    assert "15:30" in sign_up.notices[0]
    path = f"{poll_path(sign_up.id)}/shifts.ics"
    assert ana.get(path).status == 404
    answer(ana, sign_up.id, 0, 1)
    assert path in ana.get(poll_path(sign_up.id)).text
    text = ana.get(path).text
    assert re.findall(r"(?:DTSTART|DTEND|SUMMARY).*(?=\r)", text) == [
        "DTSTART;VALUE=DATE:20710709",
        "DTEND;VALUE=DATE:20710710",
        r"SUMMARY:Fair\; big: Bins",
        "DTSTART:20710710T013000Z",
        r"SUMMARY:Fair\; big: Bar",
    ]
    change = f"{poll_path(sign_up.id)}/change"
    _text, form = preview(ana, change, dates="• Tea, at 3:30, 8 Jul 2071, 2")
    assert form["exact-dates"] == "Tea, 2071-07-08 15:30 = 2"
    ana.post(change, {**form, "act": "change"})
    assert re.findall("UID.*", ana.get(path).text) == re.findall("UID.*", text)


def test_activity_writes_a_free_shift_in_words() -> None:
    with peers(2) as (ana, ben):
        key = ask(ana, found_circle(ana, ben), "sign-up", "Bar 9.7.2071 10-12")
        answer(ben, key, 0)
        ben.call(api.GiveUp(key, choices=[0]))
        assert re.search("Bar, Thu,? (9 Jul|Jul 9)", ana.get("/activity").text)


def test_the_grid_marks_the_date_that_the_close_chooses(trio: list[RunningPeer]) -> None:
    ana, ben, cy = trio
    key = ask(ana, found_circle(ana, ben, cy), "date", "3.1.2071", "4.1.2071 10-12")
    answer(ben, key, 0, maybe=[1], reason="After choir")
    key = ana.call(api.ChangePoll(key, add_dates=["5.1.2071"])).id
    answer(ana, key, maybe=[1])
    details = poll(ana, key)
    grid = grid_of(details, details.answers, ana.id, {"date-2": "yes"}, words_for("de"))
    assert [row.marks for row in grid.rows] == [["no", "maybe", "no"], ["yes", "maybe", "unseen"]]
    assert grid.own_marks == ["no", "maybe", "yes"]
    assert [(column.start, column.end) for column in grid.columns[:2]] == [
        ("", ""),
        ("10:00", "12:00"),
    ]
    assert grid.best == (1,)
    report = replace(details.answers[0], report="unchecked", totals=[5, 0, 2, 1, 3, 0])
    abroad = replace(details, zone="Australia/Lord_Howe")
    grid = grid_of(abroad, [report], ana.id, {}, words_for("en"))
    assert (grid.rows[0].reported, grid.zone) == ([(5, 1), (0, 3), (2, 0)], "Lord Howe")

    closed = ana.post(poll_path(key), {"act": "close"}).text
    assert re.findall(r'id="date-(\d)" class="best"', closed) == ["1"]
    assert 'name="date-0"' not in closed
    assert "After choir" in closed
    assert re.search(r"No answer from:\s*<bdi>Cy", closed)
