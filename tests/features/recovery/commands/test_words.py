"""``identity words`` and ``identity check``: pipes, files and a terminal."""

import json
import re
from pathlib import Path

import pytest
from commanding import run_command
from terminals import on_terminal

from lichen.cli.exits import Exit
from lichen.features.recovery.words import words_of
from lichen.feed.identity import generate_identity
from lichen.node.runtime.home import Home, make_private_directory, write_secret

OWN = generate_identity(bytes(range(32)))
OTHER = generate_identity(bytes(32))
WORDS = words_of(OWN)
MISTYPED = [*WORDS[:6], f"{WORDS[6]}x", *WORDS[7:]]


@pytest.fixture
def home(tmp_path: Path) -> Path:
    make_private_directory(tmp_path / "home")
    write_secret(Home(tmp_path / "home"), OWN)
    return tmp_path / "home"


def test_words_reach_a_pipe_only_on_request(home: Path) -> None:
    for flags in ((), ("--json",)):
        refused = run_command(home, "identity", "words", *flags)
        assert (refused.returncode, refused.stdout) == (Exit.REFUSED, "")
    revealed = run_command(home, "identity", "words", "--reveal", "--json")
    assert json.loads(revealed.stdout) == {"id": OWN.id, "words": WORDS}
    sheet = run_command(home, "identity", "words", "--reveal").stdout
    checked = run_command(home, "identity", "check", "--json", stdin=sheet)
    assert json.loads(checked.stdout) == {"id": OWN.id, "isChecked": True}


def test_without_an_identity_none_is_created(tmp_path: Path) -> None:
    for name in ("words", "check"):
        assert run_command(tmp_path / "none", "identity", name).returncode == Exit.NO_IDENTITY
    assert not (tmp_path / "none").exists()


def test_wrong_words_are_explained_and_not_repeated(home: Path, tmp_path: Path) -> None:
    file = tmp_path / "words.txt"
    file.write_text("\n".join(words_of(OTHER)), "utf-16")
    other = run_command(home, "identity", "check", "--words", str(file))
    assert other.returncode == Exit.WRONG_KEY
    assert OTHER.id in other.stderr

    typo = run_command(home, "identity", "check", stdin=" ".join(MISTYPED))
    assert f"perhaps {WORDS[6]}" in typo.stderr
    assert WORDS[7] not in typo.stderr
    logged = run_command(home, "identity", "check", "--json", stdin=" ".join(MISTYPED)).stderr
    assert "Word 7" in logged
    assert WORDS[6] not in logged

    refused = run_command(home, "identity", "check", "--words", " ".join(WORDS))
    assert refused.returncode == Exit.USAGE
    assert "history" in refused.stderr
    assert WORDS[6] not in refused.stderr


@pytest.mark.unix("needs a pseudo-terminal")
def test_a_terminal_is_asked_for_three_hidden_words(home: Path) -> None:
    with on_terminal(home, "identity", "check") as terminal:
        for _ in range(3):
            terminal.type(WORDS[int(terminal.wait_for(r"\d+(?=:)")) - 1].upper())
        terminal.wait_for("are correct")
    assert terminal.process.returncode == 0
    assert not re.search("[A-Z]{3}", terminal.screen)


@pytest.mark.unix("needs a pseudo-terminal")
def test_the_hidden_prompt_takes_lines_and_has_a_typo_corrected(home: Path) -> None:
    with on_terminal(home, "identity", "check", "--words", "-") as terminal:
        terminal.wait_for("Word 1:")
        terminal.type(" ".join(MISTYPED[:12]))
        terminal.wait_for("Word 13:")
        terminal.type("\n\n".join([*WORDS[12:], *words_of(OTHER)]))
        terminal.wait_for("Word 7:")
        terminal.type(WORDS[6])
        terminal.wait_for("are correct")
    assert terminal.process.returncode == 0
    assert {*terminal.screen.split()} & {*WORDS[7:]} == set()
