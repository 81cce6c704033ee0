"""``lichen circle`` and ``lichen poll`` on real data folders, which exchange messages by file."""

import json
import re
from collections.abc import Callable
from pathlib import Path
from typing import Any

import click
import pytest
from commanding import run_command

from lichen.apps.circles.commands import lines
from lichen.cli.exits import Exit
from lichen.sdk.cli import Output, short_id

pytestmark = pytest.mark.slow


HOSTILE = "a\x1b[2J\u202eb\nPassed"


class Person:
    """A data folder on which commands run."""

    def __init__(self, folder: Path, name: str) -> None:
        self.home = folder / name
        self.said = ""
        self.id = self("whoami").strip()
        self("name", self.id, name)

    def __call__(self, *args: str, code: Exit = Exit.DONE, stdin: str = "") -> str:
        """Return the output of a command, and keep its messages in ``said``."""
        ended = run_command(self.home, *args, stdin=stdin)
        assert ended.returncode == code, ended.stderr
        self.said = ended.stderr
        return ended.stdout.rstrip("\n")

    def json(self, *args: str) -> list[Any]:
        return [json.loads(line) for line in self(*args, "--json").splitlines()]

    def hears(self, other: Person) -> None:
        self("import", "--wait-audit", "-", stdin=other("export"))


@pytest.fixture
def ana(tmp_path: Path) -> Person:
    return Person(tmp_path, "Ana")


@pytest.mark.main_path("circles")
def test_two_people_found_a_circle_and_meet_a_pledge(ana: Person, tmp_path: Path) -> None:
    ben = Person(tmp_path, "Ben")
    mill = ana("circle", "new", "Mill Lane", "--pass", "Consent", "--quorum", "50%")
    assert "public" in ana.said
    ben.hears(ana)
    ben("circle", "join", mill[:9])
    assert "You have asked to join." in ben.said
    ana.hears(ben)
    assert "Requests to join\n  Ben (" in ana("circle", "show", "MILL")
    ana("circle", "admit", "mill", code=Exit.USAGE)
    ana("circle", "admit", "mill", "ben")
    assert "Admitted: Ben" in ana.said
    ana("circle", "admit", "mill", "--all")
    assert "Nothing to change" in ana.said

    new = ("poll", "new", "pledge", "Roof", "--circle", "mill", "--unit", "EUR")
    key = ana(*new, "--steps", "20, 1.000")
    assert "This is public" in ana.said
    ana("poll", "answer", key[:8], "20", "--amount", "12,50", "--with", "ben")
    ben.hears(ana)
    assert "Waits for your answer" in ben("poll", "list", "waiting")
    assert "No answer has arrived from\n  Ben (" in ben("poll", "show", key)
    assert f"lichen poll answer {key[:9]} STEP" in ben.said
    ben("poll", "answer", key, "20 eur", "--amount", "€10")
    assert "Enough so far for 20 EUR." in ben.said
    ben("poll", "close", key, "--anyway", code=Exit.REFUSED)
    ana.hears(ben)
    ana("poll", "close", key, code=Exit.REFUSED)
    assert "No news from 1 of 2." in ana.said
    assert "closed it early" in ana.said
    ana("poll", "close", key, "--anyway")
    ana("poll", "answer", key, "--done")
    (details,) = ana.json("poll", "show", key)
    assert details["verdict"] == {"name": "met", "choices": [0]}
    assert [answer["amount"] for answer in details["answers"] if answer["isDone"]] == [1250]

    ana("name", "--private", "ben", "Grumpy")
    ana("circle", "hand-over", "mill", "grumpy")
    assert "Grumpy" in ana("circle", "minutes", "mill")
    table = ana("circle", "minutes", "mill", "--csv")
    assert "Ben became the steward." in table
    assert "Grumpy" not in table
    ana("circle", "remove", "mill", ben.id, code=Exit.REFUSED)
    ana("circle", "leave", "mill")
    assert ana.json("circle", "list") == []
    log = ana("log")
    for phrase in ("founds a circle", "asks to join", "leaves the circle", "closes the question"):
        assert phrase in log


def test_dates_are_typed_in_a_zone_and_a_tie_is_settled(ana: Person) -> None:
    ana("group", "new", "Family")
    dates = ("--date", "17.5.2099 14:00", "--date", "18 May 2099", "--date", "2099-05-19")
    key = ana("poll", "new", "Date", "Picnic", "--group", "family", "--zone", "tokyo", *dates)
    assert "public" not in ana.said
    ana("poll", "answer", key, code=Exit.USAGE)
    ana("poll", "answer", key, "--none")
    assert "None of these" in ana.said
    ana("poll", "answer", key, "1", "Tuesday, May 19, 2099", "--maybe", "2")
    ana("poll", "close", key, "--anyway")
    assert "A tie" in ana.said
    ana("poll", "outcome", key, "-", "--option", "3", stdin="At the bridge")
    output = ana("poll", "show", key)
    assert "  2. Monday, May 18, 2099: 0 yes, 1 if need be\n" in output
    assert output.endswith("Tuesday, May 19, 2099\n    > At the bridge")
    (copy,) = ana.json("poll", "show", ana("poll", "again", key, "--until", "2w"))
    assert (copy["isPrivate"], copy["options"][0]["label"]) == (True, "2099-05-17T05:00:00.000Z")


def test_a_date_with_two_readings_is_named(ana: Person) -> None:
    new = ("poll", "new", "date", "Call", "--zone", "UTC", "--date", "2071-01-08 10:00-12:00")
    (done,) = ana.json(*new, "--date", "2071-01-09 14:00-05:00")
    warning = json.loads(ana.said)["warning"]
    assert re.search(r"with an offset: Friday, January 9, 2071, 7:00\sPM", warning)
    assert warning.endswith("For a start and an end, write “2071-01-09 14:00 - 05:00”.")
    ana("poll", "change", done["id"], "--add-date", "2071-01-10 14:00-05:00")
    assert "an end. For a time with an offset, write “2071-01-10 14:00 UTC-05:00”" in ana.said
    (poll,) = ana.json("poll", "show", done["id"])
    starts = [option["label"][8:16] for option in poll["options"]]
    assert starts == ["08T10:00", "09T19:00", "10T14:00"]


def test_a_question_is_passed_down_to_a_seat(ana: Person) -> None:
    ana("circle", "new", "Village")
    ana("circle", "new", "Mill Lane")
    ana("circle", "join", "village", "--seat", "mill")
    assert "Seats\n  Mill Lane (" in ana("circle", "show", "village")
    key = ana("poll", "new", "proposal", "A bus", "--circle", "village", "--count-people")
    assert "Next: lichen poll pass-down" in ana.said
    ana("poll", "pass-down", key)
    assert "will be reported in public" in ana.said
    assert [listed["origin"] for listed in ana.json("poll", "list", "--circle", "mill")] == [key]
    ana("circle", "unseat", "village", "ana")
    assert "No longer a delegate" in ana.said
    assert ana("completion", "bash", "--line", "lichen poll list --circle v") == "Village"


def test_a_terminal_previews_dates(ana: Person, monkeypatch: pytest.MonkeyPatch) -> None:
    prompts = []

    def agree(prompt: str, **_options: object) -> bool:
        prompts.append(prompt)
        return True

    monkeypatch.setattr("commanding.IS_FULL", False)  # another process would lack the patches
    monkeypatch.setattr(Output, "can_ask", lambda _out: True)
    monkeypatch.setattr(click, "confirm", agree)
    private = ("--circle", ana("circle", "new", "Lane", "--private"))
    other = ana("poll", "new", "date", "Other", "--date", "3.1.2071", *private)
    ana("poll", "change", other, "--add-date", "4.1.2071")  # the output is captured
    monkeypatch.setattr("lichen.apps.circles.commands.preview.is_attended", lambda _out: True)
    ana("poll", "change", other, "--add-date", "2071-01-05 07:30")
    ana("poll", "new", "date", "Private", "--date", "3.1.2071 7:30", *private)
    assert prompts == []
    key = ana("poll", "new", "date", "Walk", "--date", "3.1.2071 7:30")
    ana("poll", "change", key, "--add-date", "4.1.2071 at 3")
    ana("poll", "change", key, "--add-date", "5.1.2071", "--yes")
    new, added = prompts
    assert "in the morning" in new
    assert re.search(r"15:00|3:00\sPM", added)
    assert ana("poll", "show", key).count(" 2071") == 3
    night = ana("poll", "new", "date", "Owls", "--date", "3.1.2071 01:00-05:00")
    assert ana.json("poll", "show", night)[0]["options"][0]["endMs"]


def test_a_terminal_is_asked_who_reads_a_new_circle(
    ana: Person, monkeypatch: pytest.MonkeyPatch
) -> None:
    def readers(*flags: str, typed: str = "") -> str:
        """Found a circle. A question that finds nothing typed would end the command."""
        circle_id = ana("circle", "create", "Lane", *flags, stdin=typed)
        return "private" if ana.json("circle", "show", circle_id)[0]["group"] else "public"

    assert readers() == "public", "a script is not asked"
    house = ana("circle", "create", "House", "--private")
    square = ana("circle", "create", "Square")
    monkeypatch.setattr("commanding.IS_FULL", False)  # another process would lack the patch
    monkeypatch.setattr(Output, "can_ask", lambda out: not out.is_json)
    assert readers(typed="\n") == "private"
    assert readers(typed="y\n") == "public"
    assert readers("--continues", square, typed="n\n") == "private"
    assert readers("--public") == "public"
    assert readers("--private") == "private"
    assert readers("--group", "House") == "private"
    assert readers("--continues", house) == "private"
    (founded,) = ana.json("circle", "create", "Lane")
    assert not ana.json("circle", "show", founded["id"])[0]["group"]


def test_public_is_refused_beside_whatever_makes_a_circle_private(ana: Person) -> None:
    house = ana("circle", "create", "House", "--private")
    before = ana("export")
    for flags in ["--private"], ["--group", "House"], ["--continues", house]:
        ana("circle", "create", "Lane", "--public", *flags, code=Exit.USAGE)
    assert ana("export") == before


def test_a_terminal_is_asked_first(ana: Person, monkeypatch: pytest.MonkeyPatch) -> None:
    key = ana("poll", "new", "sign-up", "Water", "--slot", "Saturday: 2")
    proposal = ana("poll", "new", "proposal", "A ladder")
    ana("circle", "new", "House", "--private")
    monkeypatch.setattr("commanding.IS_FULL", False)  # another process would lack the patches
    monkeypatch.setattr(Output, "can_ask", lambda _out: True)
    monkeypatch.setattr(click, "confirm", lambda *_, **__: False)
    before = ana("export")
    for args, warning in {
        ("poll", "new", "task", "Gate"): "This is public",
        ("poll", "new", "date", "Walk", "--date", "3.1.2071"): "This is public",
        ("poll", "again", key): "This is public",
        ("poll", "answer", key, "sat", "--guest", "Tom"): "guest will be public",
        ("poll", "close", proposal): "closed it early",
        ("circle", "invite", "house", "ana"): "for good",
        ("circle", "invite", "house"): "for good",
        ("circle", "continue", "house"): "Nothing was published",
    }.items():
        ana(*args, code=Exit.REFUSED)
        assert warning in ana.said
    ana("circle", "continue", "house", "--yes", code=Exit.REFUSED)  # skips only the question
    assert "deputy" in ana.said.partition("Error")[2]
    assert ana("export") == before
    ana("poll", "new", "task", "Gate", "--circle", "house")
    ana("poll", "answer", key, "sat", "--guest", "Tom", "--yes", "--json")
    assert "guest will be public" in json.loads(ana.said)["warning"]
    monkeypatch.setattr(click, "confirm", lambda *_, **__: True)
    ana("poll", "close", proposal)
    assert "closed this before its deadline" in ana.said


@pytest.mark.parametrize(
    "words",
    [
        ("choice", "Colour"),
        ("choice", "Colour", "--option", "a", "--option", "b", "--quorum", "50"),
        ("proposal", "Ladder", "--quorum", "half"),
        ("task", "Gate", "--until", "3d"),
    ],
)
def test_options_that_do_not_fit_are_refused(words: tuple[str, ...], tmp_path: Path) -> None:
    assert run_command(tmp_path, "poll", "new", *words).returncode == Exit.USAGE


def test_an_empty_place_does_not_mean_public(ana: Person) -> None:
    for flag in ("--circle", "--group", "--to"):
        assert run_command(ana.home, "poll", "new", "task", "Gate", flag, "").returncode
    assert run_command(ana.home, "circle", "new", "House", "--continues", "").returncode
    assert "Gate" not in ana("export")


def test_hostile_text_is_inert(ana: Person) -> None:
    def publish(**content: object) -> str:
        ana("publish", stdin=json.dumps(content))
        return str(json.loads(ana("export").encode().splitlines()[-1])["key"])

    circle = publish(type="circle", name=HOSTILE)
    details = {"type": "signUp", "choices": [HOSTILE], "needed": [1]}
    key = publish(type="poll", title=HOSTILE, body=HOSTILE, details=details, circle=circle)
    details = {"type": "signUp", "choices": [0]}
    publish(type="position", root=key, details=details, reason=HOSTILE, guest=HOSTILE)
    publish(type="poll-resolution", root=key, body=HOSTILE)
    commands = ("circle list", f"circle show {circle}", f"circle minutes {circle}", "poll list")
    for command in (*commands, f"poll show {key}", "log"):
        text = ana(*command.split()) + ana.said
        assert "b Passed" in text
        assert not {"\x1b", "\u202e"} & {*text}
        assert "Passed" not in map(str.strip, text.splitlines())


class ShortNames:
    def name(self, ref: str) -> str:
        return short_id(ref)


def test_lines_survive_malformed_content() -> None:
    members = ("after", "circle", "root", "name", "add", "remove", "steward", "title", "body")
    for name in ("circle", "circle_member", "poll", "position", "poll_close", "poll_resolution"):
        for value in (None, 5, [[5]], {"a": 1}):
            assert getattr(lines, f"{name}_line")(dict.fromkeys(members, value), "", ShortNames())


def test_a_withdrawal_names_the_shifts_that_stay(
    ana: Person, skip_days: Callable[[float], None]
) -> None:
    key = ana("poll", "create", "sign-up", "Bins", "--slot", "Take tomorrow 10-12", "--weeks", "2")
    ana("poll", "answer", key, "1", "2")
    skip_days(2)
    ana("poll", "answer", key, "--withdraw")
    assert ana.said.count("You keep “Take, ") == 1
