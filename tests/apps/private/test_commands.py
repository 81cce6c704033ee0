"""The commands for private conversations, including the preview of who can read a text."""

import json
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from commanding import run_command

pytestmark = [pytest.mark.slow, pytest.mark.main_path("private")]


Ended = subprocess.CompletedProcess[str]
Lichen = Callable[..., Ended]


@pytest.fixture
def lichen(tmp_path: Path) -> Lichen:
    """Return a function that runs a command on its own data folder."""

    def lichen(*arguments: str) -> Ended:
        return run_command(tmp_path / "home", *arguments)

    return lichen


def test_write_look_and_list(lichen: Lichen, writer: Any) -> None:
    empty = lichen("private")
    assert (empty.returncode, empty.stdout) == (0, "")
    assert "You have no private conversations yet." in empty.stderr
    anna = writer(1).id
    bert = writer(2).id
    lichen("name", anna, "Anna")

    look = lichen("post", "--to", "anna", "--to", bert, "See you at eight", "--dry-run")
    own = lichen("whoami").stdout.strip()
    assert set(json.loads(look.stdout)["recps"]) == {anna, bert, own}
    assert "Anna" in look.stderr
    assert "Nothing was published." in look.stderr
    assert lichen("private", "anna", bert).returncode == 4

    key = lichen("post", "--to", "anna", "See you at eight").stdout.strip()
    answer = lichen("post", "--to", "anna", "--root", key, "Or at nine", "--json")
    assert json.loads(answer.stdout)["people"] == [anna]
    first, second = map(json.loads, lichen("private", "anna", "--json").stdout.splitlines())
    assert (first["key"], first["text"], first["root"]) == (key, "See you at eight", None)
    assert (second["text"], second["root"]) == ("Or at nine", key)
    listed = lichen("private").stdout
    assert "Anna" in listed
    assert "    Or at nine" in listed
    assert "Or at nine" not in lichen("log").stdout


def test_notes_to_oneself_and_mentions(lichen: Lichen, writer: Any) -> None:
    own = lichen("whoami").stdout.strip()
    anna = writer(1).id
    lichen("name", anna, "Anna")
    note = lichen("post", "--to", own, "Ask @Anna for the key", "--json")
    assert json.loads(note.stdout)["people"] == []
    (message,) = map(
        json.loads, lichen("private", own, "--mark-read", "--json").stdout.splitlines()
    )
    assert message["text"] == f"Ask [@Anna]({anna}) for the key"
    assert lichen("private", "--mark-read").returncode == 0


def test_refusals_and_their_exit_codes(lichen: Lichen, writer: Any) -> None:
    feeds = [writer(number).id for number in range(1, 8)]
    everybody = [arg for feed in feeds for arg in ("--to", feed)]
    many = lichen("post", *everybody, "hello")
    assert many.returncode == 2
    assert "For more people, create a group." in many.stderr
    assert lichen("post", "--to", feeds[0], "--channel", "bread", "hello").returncode == 2
    assert lichen("post", "--to", "nobody-so-called", "hello").returncode == 4
    long = lichen("post", "--to", feeds[0], "word " * 1500, "--dry-run", "--json")
    assert long.returncode == 8
    assert json.loads(long.stderr)["error"] == "invalid"
    assert lichen("private", "--json").stdout == ""


def test_the_terminal_shows_the_words_of_the_chat(lichen: Lichen, writer: Any) -> None:
    anna = writer(1).id
    lichen("post", "--to", anna, "1. Mai: **only** 20*30*40")
    for printed in (lichen("private"), lichen("private", anna)):
        assert "    1. Mai: only 20*30*40\n" in printed.stdout
