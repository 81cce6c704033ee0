"""Changing questions and giving up shifts, between real peers."""

import datetime as dt
import html
import json
import re
import time
from collections.abc import Callable
from pathlib import Path

import pytest
from circle_scenes import answer, ask, found_circle, notes, poll, refused, text_of, until, verdict
from commanding import run_command

from lichen.apps.circles import api
from lichen.apps.circles.paths import poll_path
from lichen.apps.circles.wording import Wording
from lichen.sdk.cli import WORDS
from lichen.sdk.testing import RunningPeer

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


Trio = list[RunningPeer]
Skip = Callable[[float], None]


def day(ahead: int) -> str:
    return f"{dt.datetime.now(dt.UTC) + dt.timedelta(ahead):%Y-%m-%d}"


def activity(peer: RunningPeer) -> str:
    return text_of(peer.get("/activity"))


def test_a_date_is_added_and_a_typo_corrected(trio: Trio) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy, is_private=True)
    old = ask(ana, circle, "date", day(21), title="Picnik")
    answer(ben, old, 0)
    with refused("who asked"):
        ben.call(api.ChangePoll(old, title="Mine"))
    with refused("later"):
        ana.call(api.ChangePoll(old, title="Lost", until="1d"))
    assert "Add dates" in text_of(ana.get(f"{poll_path(old)}/change"))
    form = {"title": "Picnic", "dates": f"{day(20)} 10:00-12:00"}
    path = ana.post(f"{poll_path(old)}/change", form).path
    (new,) = ben.call(api.ListPolls())
    assert (poll_path(new.id), new.title, new.duty, new.is_private) == (
        path,
        "Picnic",
        "answer",
        True,
    )
    page = ben.get(poll_path(old))
    assert page.path == path != poll_path(old)
    for phrase in "1 has not answered this date", "Picnik", "before the correction", "12:00":
        assert phrase in text_of(page)
    assert "changed the dates" in activity(ben)
    assert "was corrected" not in activity(ben)
    assert "Question: Picnic" in text_of(ben.get("/private"))
    assert re.search(r"in “\W?Picnic", text_of(ben.get("/search?q=picnic+is:private")))

    # The first date of the old page is the second of the new one.
    assert "dates have changed" in cy.post(poll_path(old), {"date-0": "yes"}).text
    with refused("dates have changed"):
        answer(cy, old, "1")
    cy.post(path, {"date-0": "yes", "date-1": "yes", "saw": ""})
    assert notes(cy, old) == {"corrected"}
    answer(cy, new.id, 0, 1)
    assert not notes(cy, old)
    ana.call(api.ClosePoll(old, anyway=True))
    assert (verdict(ben, old), poll(ben, old).state) == (("chosen", (1,)), "checked")
    assert poll(ana, old).offers_gathering
    group = ana.call(api.GetCircle(circle)).group
    ana.publish({"type": "gathering", "poll": new.id, "recps": [group]})
    assert 'href="/gatherings/' in ben.get(path).text
    assert (len(poll(ben, old).gatherings), poll(ana, old).offers_gathering) == (1, False)


def test_a_shift_is_given_up_and_offered(trio: Trio, skip_days: Skip) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy, is_private=True)
    key = ask(ana, circle, "sign-up", f"{day(2)} 10:00-12:00", weeks=4)
    answer(ben, key, 0, 2, 3)
    skip_days(12)
    with refused("has begun"):
        ben.call(api.GiveUp(key, [0]))
    with refused("has begun"):
        answer(cy, key, 1)
    ben.post(poll_path(key), {"drop": "2"})
    assert [promise.next_shift for promise in ben.call(api.ListPolls("promises"))] == [3]
    assert "A shift is free" in activity(cy)
    cy.post(poll_path(key), {"add": "2"})
    assert "A shift is free" not in activity(ana)
    answer(ben, key, withdraw=True)
    assert [option.total for option in poll(ana, key).options] == [1, 0, 1, 0]
    assert not ben.call(api.ListPolls("promises"))
    assert day(30) in poll(ana, ana.call(api.AskAgain(key)).id).options[0].label
    answer(ben, key, 3)
    ana.call(api.RemoveForGood(circle, [ben.id]))
    rota = poll(cy, key)
    assert [option.total for option in rota.options] == [1, 0, 1, 0]
    assert [reply.choices for reply in rota.answers if reply.author == ben.id] == [[0]]


def test_a_job_without_a_time_is_taken_on_its_day(trio: Trio, skip_days: Skip) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy)
    date = day(3)
    key = ask(ana, circle, "sign-up", f"Bar {date}: 2", until="9d", zone="UTC")
    short = ask(ana, circle, "sign-up", f"Bar {date}", until=f"{date} 0:00", zone="UTC")
    answer(cy, key, 0)
    start_ms = poll(ana, key).options[0].start_ms
    assert start_ms
    skip_days((start_ms / 1000 - time.time()) / 86_400 + 0.4)
    ben.post(poll_path(key), {"add": "0"})
    cy.call(api.GiveUp(key, [0]))
    assert [reply.author for reply in poll(ana, key).answers if reply.choices] == [ben.id]
    assert "A shift is free" in activity(ana)
    ana.call(api.ChangePoll(short, until="1d"))
    answer(cy, short, 0)
    skip_days(0.7)
    with refused("is over"):
        answer(cy, key, 0)
    assert "Is over" in ana.get(poll_path(key)).text
    with refused("already open until its last shift"):
        ana.call(api.ChangePoll(key, until="20d"))


def test_a_freed_shift_is_taken_after_the_deadline(trio: Trio, skip_days: Skip) -> None:
    ana, ben, cy = trio
    key = ask(ana, found_circle(ana, ben, cy), "sign-up", f"{day(5)} 10:00", weeks=2, until="1d")
    answer(ben, key, 0)
    skip_days(2)
    assert poll(cy, key).cannot_answer == "late"
    ben.call(api.GiveUp(key, [0]))
    assert "A shift is free" in activity(cy)
    with refused("deadline has passed"):
        answer(cy, key, 1)
    assert re.findall('aria-disabled="(\\w+)"', cy.get(poll_path(key)).text) == ["false", "true"]
    cy.post(poll_path(key), {"tap": "", "add": "0"})
    assert [option.total for option in poll(ana, key).options] == [1, 0]
    answer(ben, ana.call(api.ChangePoll(key, add_dates=[f"{day(30)} 10:00"])).id, 2)


def test_a_mistyped_shift_is_corrected(trio: Trio) -> None:
    ana, ben, cy = trio
    slots = f"Bar {day(3)} 10:00", f"Bar {day(4)} 10:00", f"Bar {day(5)} 10:00"
    circle = found_circle(cy, ana, ben)
    old = ask(ana, circle, "sign-up", *slots)
    answer(ben, old, 0)
    answer(cy, old, 1)
    with refused("no clear date"):
        ana.call(api.ChangePoll(old, add_dates=["Bar"]))
    form = {"drop-1": "1", "dates": f"Bar {day(30)} 10:00\n{slots[1]} = 2", "act": "preview"}
    page = ana.post(f"{poll_path(old)}/change", form).text
    assert re.findall(r">(Number changed|New|Removed)</span>", page) == [
        "Number changed",
        "New",
        "Removed",
    ]
    fields = re.findall(r'<input type="hidden" name="([\w-]+)" value="([^"]*)"', page)
    ana.post(f"{poll_path(old)}/change", {name: html.unescape(text) for name, text in fields})

    new = poll(ben, old)
    assert [(option.total, option.number) for option in new.options] == [(1, 2), (0, 1), (0, 1)]
    assert new.deadline_ms == new.options[2].start_ms
    assert (notes(ben, old), notes(cy, old)) == ({"slot-lost"}, set())
    assert "a slot that you had taken" in activity(ben)
    assert "changed the slots" in activity(cy)
    with refused("have changed"):
        cy.call(api.GiveUp(old, [1]))
    assert "have changed" in cy.post(poll_path(old), {"drop": "0"}).text
    assert [promise.next_shift for promise in cy.call(api.ListPolls("promises"))] == [0]

    ana.call(api.Leave(circle))
    with refused("take it over first"):
        cy.call(api.ChangePoll(new.id, drop_dates=[1]))
    page = text_of(cy.get(f"{poll_path(new.id)}/change"))
    assert "Take it over" in page
    cy.post(poll_path(new.id), {"act": "take-over"})
    cy.call(api.ChangePoll(new.id, drop_dates=[1]))
    assert [option.total for option in poll(ben, old).options] == [1, 0]


def test_a_job_of_today_is_a_shift_and_a_plain_slot_is_corrected(trio: Trio) -> None:
    ana = trio[0]
    key = ask(ana, None, "sign-up", f"Bar {day(0)}", f"Bar {day(1)}", zone="UTC")
    assert all(option.start_ms for option in poll(ana, key).options)
    key = ask(ana, None, "sign-up", "Cack", "Tea")
    answer(ana, key, "Tea")
    ana.run("poll", "change", key, "--drop-slot", "Cack", "--add-slot", "Cake = 3")
    options = [(option.label, option.total, option.number) for option in poll(ana, key).options]
    assert options == [("Tea", 1, 1), ("Cake", 0, 3)]


@pytest.mark.vital
def test_a_changed_sign_up_gets_no_fallback_and_a_signed_one_corrects_nothing(trio: Trio) -> None:
    ana = trio[0]
    old = ask(ana, None, "sign-up", "Cake", "Tea", title="Fair")
    answer(ana, old, "Tea")
    done = ana.call(api.ChangePoll(old, drop_dates=[0]))
    assert len(done.messages) == 2, "the new version, and the withdrawal of the old one"
    correction = {"type": "poll-change", "root": done.id}
    ana.publish(correction | {"title": "Fête"})
    ana.publish(correction | {"title": "Fair", "body": "Already taken: Tea.", "fallback": True})
    new = poll(ana, done.id)
    assert (new.title, new.body, new.options[0].total) == ("Fête", "", 1)


def test_dropping_an_early_date_restores_the_deadline(trio: Trio) -> None:
    ana = trio[0]
    usual = poll(ana, ask(ana, None, "date", day(30))).deadline_ms
    key = ask(ana, None, "date", day(3), day(30))
    assert poll(ana, ana.call(api.ChangePoll(key, drop_dates=[0])).id).deadline_ms == usual

    key = ask(ana, None, "date", day(25), day(30), until="1d")
    typed = poll(ana, key).deadline_ms
    key = ana.call(api.ChangePoll(key, drop_dates=[0])).id
    assert poll(ana, key).deadline_ms == typed
    extended = poll(ana, ana.call(api.ChangePoll(key, until="20d")).id).deadline_ms
    key = ana.call(api.ChangePoll(key, add_dates=[day(3)])).id
    assert poll(ana, ana.call(api.ChangePoll(key, drop_dates=[0])).id).deadline_ms == extended


def test_changes_and_a_take_over_reach_a_street(trio: Trio, skip_days: Skip) -> None:
    ana, ben, cy = trio
    village = found_circle(ana, cy, name="Village")
    ben.call(api.Join(village, seat=found_circle(ben)))
    ana.call(api.Admit(village, everybody=True))
    key, other = (ask(cy, village, "pledge", "2, 9", count_people=True) for _ in range(2))
    copy, other_copy = (ben.call(api.PassDown(original)).id for original in (key, other))
    for peer, question in (ben, copy), (ben, other_copy), (ana, key):
        answer(peer, question, "2")
    with refused("keeps its dates"):
        cy.call(api.ChangePoll(key, until="2w"))
    cy.call(api.ChangePoll(key, title="Clear the stream"))
    until(lambda: poll(ben, copy).correction)
    assert "was corrected" in activity(ana)
    assert "Clear the stream" in text_of(ben.get(poll_path(copy)))

    skip_days(5.1)
    until(lambda: poll(ana, key).answer_count == 2)
    cy.post(f"{poll_path(other)}/change", {"act": "withdraw"})
    until(lambda: poll(ben, other_copy).is_withdrawn)
    assert "was withdrawn" in activity(ben)
    with refused("who has left"):
        ana.call(api.TakeOver(key))
    cy.call(api.Leave(village))
    with refused("no longer a member"):
        cy.call(api.ClosePoll(key, anyway=True))
    assert [question.duty for question in ana.call(api.ListPolls("waiting"))] == ["take-over"]
    assert "Take it over" in text_of(ana.get(poll_path(key)))
    assert "Clear the stream" in text_of(ana.post(poll_path(key), {"act": "take-over"}))
    assert not ana.call(api.TakeOver(key)).messages
    ana.call(api.ClosePoll(key, anyway=True))
    assert verdict(ben, copy) == ("met", (0,))


def test_the_commands(tmp_path: Path) -> None:
    def run(*args: str) -> str:
        ended = run_command(tmp_path / "ana", "poll", *args)
        assert ended.returncode == 0, ended.stderr
        return ended.stdout.strip()

    old = run("new", "date", "Picnik", "--date", day(20))
    new = run("change", old, "--title", "Picnic", "--add-date", day(21), "--drop-date", "1")
    assert run("change", old, "--until", "2w") == new != old
    run("withdraw", old)
    assert {"Picnic", new, "Withdrawn"} <= {*run("show", old).splitlines()}

    key = run("new", "sign-up", "Shop", "--slot", f"{day(2)} 10:00", "--weeks", "2")
    run("answer", key, "1", "2")
    run("give-up", key, "1")
    assert json.loads(run("list", "promises", "--json"))["nextShift"] == 1


@pytest.mark.parametrize(
    ("start", "zone", "is_day", "has_time"),
    [
        ("2031-05-17T00:00+02:00", "Europe/Berlin", False, True),
        ("2031-05-17T00:00+02:00", "Europe/Berlin", None, False),
        ("2024-09-08T01:00-03:00", "America/Santiago", None, False),
    ],
)
def test_only_whole_days_have_no_time(
    start: str, zone: str, is_day: bool | None, has_time: bool
) -> None:
    start_ms = int(dt.datetime.fromisoformat(start).timestamp()) * 1000
    option = api.Option("", start_ms, 0, 0, 0, is_day=is_day)
    assert (":00" in Wording(WORDS, str).date(option, zone)) == has_time


def test_a_question_past_its_deadline_is_last_on_home(trio: Trio, skip_days: Skip) -> None:
    ana, ben, _cy = trio
    circle = found_circle(ana, ben)
    ask(ana, circle, "proposal", title="Expired", until="1h")
    ask(ana, circle, "proposal", title="Current")
    skip_days(0.1)
    home = text_of(ana.get("/"))
    assert home.index("Current") < home.index("Expired")
