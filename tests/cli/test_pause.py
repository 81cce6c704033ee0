"""What commands print in a copied folder, after a fork, and during a restore."""

import shutil
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from lichen.cli.exits import Exit
from lichen.program.commands.allow_publishing import OVERRIDE_WORDS
from lichen.store.maintenance.restore import Restore

pytestmark = pytest.mark.slow


Lichen = Callable[..., Any]


@pytest.fixture
def home(lichen: Lichen, tmp_path: Path) -> str:
    assert lichen("post", "shared", "--home", str(tmp_path / "home")).code == Exit.DONE
    return str(tmp_path / "home")


@pytest.fixture
def copy(home: str) -> str:
    return str(shutil.copytree(home, f"{home}-copy"))


@pytest.mark.parametrize("sentence", ["This is the only copy.", OVERRIDE_WORDS])
def test_a_copy_publishes_once_it_is_the_only_one(lichen: Lichen, copy: str, sentence: str) -> None:
    ended = lichen("post", "too early", "--home", copy)
    assert ended.code == Exit.REFUSED
    assert 'lichen allow-publishing "this is the only copy"' in ended.err
    assert lichen("status", "--json", "--home", copy).lines[0]["paused"]["reason"] == "copy"
    assert "this is the only copy" in lichen("allow-publishing", "yes", "--home", copy).err
    assert lichen("allow-publishing", "continue this branch", "--home", copy).code == Exit.REFUSED
    assert lichen("allow-publishing", sentence, "--home", copy).code == Exit.DONE
    assert lichen("post", "moved in", "--home", copy).code == Exit.DONE


def test_a_terminal_asks_for_the_sentence(lichen: Lichen, copy: str, monkeypatch: Any) -> None:
    monkeypatch.setattr("lichen.program.commands.allow_publishing.is_attended", lambda _out: True)
    for typed, code in (b"y", Exit.USAGE), (b"this is the only copy", Exit.DONE):
        ended = lichen("allow-publishing", "--home", copy, stdin=typed)
        assert (ended.code, ended.err.count("Your newest message")) == (code, 1)


def test_an_import_that_proves_a_fork_says_so(lichen: Lichen, home: str, copy: str) -> None:
    lichen("allow-publishing", "this is the only copy", "--home", copy)
    for folder in (home, copy):
        lichen("post", f"written in {folder}", "--home", folder)
    lichen("export", f"{home}.jsonl", "--home", home)
    ended = lichen("import", f"{home}.jsonl", "--home", copy)
    assert ended.code == Exit.PARTLY_DONE
    assert "two different versions of your message 2" in ended.err
    assert "your messages have split" in lichen("doctor", "--home", copy).out
    assert lichen("allow-publishing", OVERRIDE_WORDS, "--home", copy).code == Exit.REFUSED
    assert lichen("allow-publishing", "continue this branch", "--home", copy).code == Exit.DONE
    lichen("import", f"{home}.jsonl", "--home", copy)
    assert lichen("post", "on this branch", "--home", copy).code == Exit.DONE
    assert lichen("fsck", "--full", "--home", copy).code == Exit.DONE


def test_a_backup_that_is_used_without_restoring_is_a_copy(lichen: Lichen, home: str) -> None:
    lichen("backup", f"{home}-backup", "--with-secret", "--home", home)
    assert "is a copy" in lichen("post", "hello", "--home", f"{home}-backup").err


def test_an_unfinished_restore_gets_no_new_identity(
    lichen: Lichen, home: str, tmp_path: Path
) -> None:
    backup = tmp_path / "backup"
    again = tmp_path / "again"
    lichen("backup", str(backup), "--with-secret", "--home", home)
    work = Restore(backup, again).run()
    next(work)
    work.close()
    secret = f"{home}/secret"
    for command in (["post", "hello"], ["whoami"], ["fsck"], ["identity", "import", secret]):
        ended = lichen(*command, "--home", str(again))
        assert (ended.code, "has not finished" in ended.err) == (Exit.REFUSED, True), command
    assert lichen("restore", str(backup), "--home", str(again)).code == Exit.DONE
    assert lichen("whoami", "--home", str(again)).out == lichen("whoami", "--home", home).out
