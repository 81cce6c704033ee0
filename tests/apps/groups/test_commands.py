"""The group commands, run by two people on one machine."""

import json
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from commanding import run_command

pytestmark = pytest.mark.slow


Ended = subprocess.CompletedProcess[str]
Lichen = Callable[..., Ended]


@pytest.fixture
def lichen(tmp_path: Path) -> Lichen:
    """Return a function that runs a command on a named person's data folder."""

    def lichen(who: str, *arguments: str, stdin: str = "") -> Ended:
        return run_command(tmp_path / who, *arguments, stdin=stdin)

    return lichen


def lines(ended: Ended) -> list[Any]:
    assert ended.returncode == 0, ended.stderr
    return [json.loads(line) for line in ended.stdout.splitlines()]


def transfer(lichen: Lichen, giver: str, taker: str, tmp_path: Path) -> None:
    """Transfer all messages from one person to another, as a file."""
    file = tmp_path / f"{giver}.jsonl"
    assert lichen(giver, "export", str(file)).returncode == 0
    assert lichen(taker, "import", str(file)).returncode == 0
    file.unlink()


@pytest.mark.main_path("groups")
def test_from_the_first_group_to_leaving_it(lichen: Lichen, tmp_path: Path) -> None:
    empty = lichen("ada", "group", "list")
    assert (empty.returncode, empty.stdout) == (0, "")
    assert "You are in no group yet." in empty.stderr
    bo = lichen("bo", "whoami").stdout.strip()
    begun = lichen("ada", "group", "new", "Kin", "--invite", bo, "--text", "Welcome")
    assert begun.returncode == 0, begun.stderr
    ref = begun.stdout.strip()
    assert ref.endswith(".cloaked")
    assert "did you mean: kin" in lichen("ada", "group", "write", "ki", "Hi").stderr.lower()
    key = lichen("ada", "group", "write", "kin", "Supper at eight").stdout.strip()
    assert "Supper" not in lichen("ada", "log").stdout

    transfer(lichen, "ada", "bo", tmp_path)
    invited = lichen("bo", "group", "list").stdout
    assert "invites you to the group" in invited
    assert "Kin Welcome" in invited
    assert lichen("bo", "group", "show", "kin").returncode == 4
    assert lichen("bo", "group", "decline", "kin").returncode == 0
    assert lines(lichen("bo", "group", "list", "--json")) == []
    assert "declined" in lichen("bo", "group", "list", "--declined").stdout
    assert lichen("bo", "group", "accept", "kin").stdout.strip() == ref
    (group,) = lines(lichen("bo", "group", "list", "--json"))
    assert (group["name"], group["unread"], group["last"]["text"]) == ("Kin", 1, "Supper at eight")
    printed = lichen("bo", "group", "show", ref[:12])
    assert "    Supper at eight" in printed.stdout
    assert "invited by" in printed.stderr
    assert lichen("bo", "group", "write", "kin", "--root", key, "Gladly").returncode == 0
    first, second = lines(lichen("bo", "group", "show", "ki", key, "--json"))
    assert (first["text"], second["text"], second["root"]) == ("Supper at eight", "Gladly", key)

    posted = lichen("bo", "post", "--group", "kin", "Gladly")
    assert posted.returncode == 0, posted.stderr
    assert "To everyone in Kin" in posted.stderr
    assert lichen("bo", "post", "--group", "kin", "--to", "ada", "Both").returncode == 2
    assert "Gladly" not in lichen("bo", "log").stdout

    unsure = lichen("bo", "group", "leave", "kin")
    assert unsure.returncode == 2
    assert "Leaving is final" in unsure.stderr
    assert lichen("bo", "group", "leave", "kin", "--for-good").returncode == 0
    refused = lichen("bo", "group", "write", "kin", "One more thing", "--json")
    assert refused.returncode == 6
    (group,) = lines(lichen("bo", "group", "list", "--json"))
    assert group["left"] is True


def test_refusals_and_their_exit_codes(lichen: Lichen) -> None:
    assert lichen("ada", "group", "write", "kin", "hello").returncode == 4
    assert lichen("ada", "group", "accept", "kin").returncode == 4
    assert lichen("ada", "group", "new", " ").returncode == 2
    assert lichen("ada", "group", "new", "Kin", "--invite", "nobody-so-called").returncode == 4
    assert lichen("ada", "group", "list", "--json").stdout == ""
    lichen("ada", "group", "new", "Kin")
    lichen("ada", "group", "new", "Kin")
    twice = lichen("ada", "group", "write", "kin", "hello")
    assert twice.returncode == 2
    assert "ambiguous" in twice.stderr
    (first, _second) = lines(lichen("ada", "group", "list", "--json"))
    assert lichen("ada", "group", "show", first["id"]).returncode == 4
    look = lichen("ada", "group", "write", first["id"], "-", "--dry-run", stdin="One\n\ntwo\n")
    assert json.loads(look.stdout)["text"] == "One\n\ntwo"
    assert "Nothing was published." in look.stderr
    long = lichen("ada", "group", "write", first["id"], "word " * 2000, "--json")
    assert long.returncode == 8
    assert json.loads(long.stderr)["error"] == "invalid"
