"""``lichen gathering`` on a real data folder."""

import json
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from lichen.cli.exits import Exit
from lichen.store.lock import DirectoryLock

pytestmark = [pytest.mark.slow, pytest.mark.main_path("gatherings")]


def test_a_gathering_from_announcement_to_calendar(
    lichen: Callable[..., Any], tmp_path: Path
) -> None:
    def run(*arguments: str, stdin: bytes = b"") -> Any:
        return lichen("--home", str(tmp_path / "home"), "gathering", *arguments, stdin=stdin)

    start = time.strftime("%Y-%m-%d %H:%MZ", time.gmtime(time.time() + 36_000))
    new = ("new", "Seed swap", "--start", start)
    assert run("new", "Seed swap").code == Exit.USAGE
    assert run(*new, "--picture", str(tmp_path / "none.jpg")).code == Exit.NOT_FOUND
    assert len(run(*new, "--dry-run").lines) == 3
    text = "Bring Kürbis\r\n\x1b[2J".encode("utf-16")
    key = run(*new, "--description", "-", stdin=text).out.strip()
    assert run("edit", key[:8], "--place", "Hall").code == Exit.DONE
    assert "Nothing to change" in run("attend", key).out
    output = run("show", key).out
    assert "Where: Hall\n" in output
    assert "Bring Kürbis\n" in output
    assert "\x1b" not in output
    assert [gathering["id"] for gathering in run("list", "newest", "--json").lines] == [key]
    assert "Seed swap" in run("reminders", "--dismiss").out
    assert run("reminders").out == ""
    assert "SUMMARY:Seed swap\r\nLOCATION:Hall\r\n" in run("calendar", key).out
    assert run("decline", key).code == Exit.DONE
    assert run("list", "attending").out == ""


def test_a_calendar_escapes_direction_marks_on_a_terminal(
    lichen: Callable[..., Any], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    gathering = ("--home", str(tmp_path / "home"), "gathering")
    lichen(*gathering, "new", "Swap", "--start", "tomorrow 9am", "--description", "a\u202eb")
    assert "DESCRIPTION:a\u202eb\r\n" in lichen(*gathering, "calendar").out
    monkeypatch.setattr(sys.stdout, "isatty", lambda: True)
    assert "DESCRIPTION:a\\u202eb" in lichen(*gathering, "calendar").out


@pytest.mark.parametrize(
    ("variable", "more", "name"),
    [("UTC", ("--zone", "GMT+2"), "Etc/GMT-2"), ("CET-1CEST,M3.5.0,M10.5.0/3", (), "CET")],
)
def test_six_in_the_evening_is_four_in_utc(
    lichen: Callable[..., Any],
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    variable: str,
    more: tuple[str, ...],
    name: str,
) -> None:
    monkeypatch.setenv("TZ", variable)
    new = ("gathering", "new", "Swap", "--start", "17.05.2031 18:00", *more, "--dry-run")
    ended = lichen("--home", str(tmp_path / "home"), *new)
    start = ended.lines[1]["startDateTime"]
    assert (time.gmtime(start["epoch"] / 1000)[:5], start["tz"]) == ((2031, 5, 17, 16, 0), name)
    assert "May 17, 2031, 6:00" in ended.err


def test_a_locked_folder_answers_with_the_public_gatherings(
    lichen: Callable[..., Any], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def run(*arguments: str, stdin: bytes = b"") -> Any:
        return lichen("--home", str(tmp_path / "home"), *arguments, stdin=stdin)

    (group,) = run("group", "new", "Kin", "--json").lines
    circle = {"type": "circle", "name": "Kin", "recps": [group["id"]]}
    run("publish", stdin=json.dumps(circle).encode())
    new = ("gathering", "new", "--start", "tomorrow 9am")
    run(*new, "Swap")
    assert "encrypted for a group" in run(*new, "Supper", "--circle", "kin", "--dry-run").err
    key = run(*new, "Supper", "--circle", "kin").out.strip()
    listed = run("gathering", "list", "--circle", "KIN").out
    assert ("[Private] Supper" in listed, "Swap" in listed) == (True, False)
    assert "Circle: Kin\n" in run("gathering", "show", key).out
    monkeypatch.setattr("lichen.api.client.HOLDER_S_MAX", 0)
    with DirectoryLock(tmp_path / "home"):
        assert [gathering["title"] for gathering in run("gathering", "list", "--json").lines] == [
            "Swap"
        ]
        assert "is in use" in run("gathering", "show", key).err
