"""Completion and manual pages."""

import json
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from lichen.cli.exits import Exit

pytestmark = pytest.mark.slow


Lichen = Callable[..., Any]
FEED = "@8UlX9WN1N2KH1/AG51DHf3aERsLI07lTazhE8bhxDmM=.ed25519"
NAME = "Ann's $(echo shop)"


def offered(lichen: Lichen, line: str) -> list[str]:
    ended = lichen("completion", "fish", f"--line=lichen {line}", "--json")
    assert ended.code == Exit.DONE
    return [completion["word"] for completion in ended.lines]


@pytest.mark.parametrize(
    ("line", "words"),
    [
        ("sta", ["start", "status"]),
        ("--port 1 -q git cl", ["clone"]),
        ("log --si", ["--since"]),
        ("start --verify=c", ["--verify=chain"]),
        ("config set web_", ["web_port"]),
        ("config set lan 'o", ["on", "off"]),
        ("help exi", ["exit-codes"]),
        ("man git cl", ["clone"]),
        ("follow ", []),
        ("nothing ", []),
    ],
)
def test_the_tree_is_completed(lichen: Lichen, home: Path, line: str, words: list[str]) -> None:
    assert offered(lichen, line) == words
    assert not home.exists()


def publish_names(lichen: Lichen) -> None:
    contents = [
        {"type": "contact", "contact": FEED, "following": True},
        {"type": "about", "about": FEED, "name": NAME},
        {"type": "post", "text": "Hello", "channel": "garden"},
    ]
    lichen("publish", stdin=json.dumps(contents).encode())


def test_names_are_completed(lichen: Lichen, home: Path) -> None:
    publish_names(lichen)
    assert offered(lichen, "post --channel ga") == ["garden"]
    assert offered(lichen, "log --author @an") == [f"@{NAME}"]


@pytest.mark.unix("runs bash")
def test_a_name_stays_one_word_in_bash(lichen: Lichen, home: Path) -> None:
    publish_names(lichen)
    script = lichen("completion", "bash").out
    script += """COMP_LINE='lichen log --author=an' COMP_POINT=22; _lichen "$0" an
        eval "printf '[%s]' $COMPREPLY"
    """
    program = Path(sys.executable).with_name("lichen")
    assert subprocess.check_output(["bash", "-c", script, program], text=True) == f"[{NAME}]"


def test_every_command_has_a_page_with_its_options(lichen: Lichen, tmp_path: Path) -> None:
    assert lichen("man", "--out", str(tmp_path)).code == Exit.DONE
    pages = {path.stem: path.read_text().replace("\\-", "-") for path in tmp_path.iterdir()}
    assert {"lichen", "lichen-git", "lichen-git-pr-merge", "git-remote-ssb"} <= pages.keys()
    for name, page in pages.items():
        assert ("--quiet" in page) == (".SH EXIT STATUS" in page), name
        references = {line.split()[1] for line in page.splitlines() if line.startswith(".BR")}
        assert references <= {*pages, "git"}
    assert "lichen log --follow --type post\n" in pages["lichen-log"]
    assert lichen("man", "log").out == (tmp_path / "lichen-log.1").read_text()
    assert lichen("man", "weather").code == Exit.USAGE
    assert lichen("man", "--out", str(tmp_path / "lichen.1" / "below")).code == Exit.REFUSED
