"""``lichen identity backups`` on a data folder without a running peer."""

import json
import sqlite3
import time
from contextlib import closing
from functools import partial
from pathlib import Path
from typing import Any

import pytest
from commanding import run_command

from lichen.features.recovery import backup_folder
from lichen.store.maintenance.encrypted import find_backups

pytestmark = pytest.mark.slow


def check_words(run: Any) -> None:
    words = json.loads(run("identity", "words", "--reveal", "--json").stdout)["words"]
    assert run("identity", "check", stdin=" ".join(words)).returncode == 0


def test_backups_are_set_made_and_ended(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(backup_folder, "find_drives", list)
    run = partial(run_command, tmp_path / "home")
    stick = tmp_path / "stick"
    backups = partial(run, "identity", "backups")
    stick.mkdir()
    refused = backups("set", str(stick))
    assert (refused.returncode, "lichen identity check" in refused.stderr) == (6, True)
    check_words(run)
    assert [backups(*arguments).returncode for arguments in (["set"], ["now"])] == [2, 6]

    ended = backups("set", str(stick), "--every", "weekly")
    assert f"Every week: {stick}\nLast automatic backup" in ended.stdout
    assert "same disk" in ended.stderr
    last = json.loads(backups("now", "--json").stdout.splitlines()[-1])
    assert (last["done"], last["problem"], len(find_backups(stick))) == (True, None, 2)
    assert time.strftime("%Y", time.localtime(last["lastAt"])) in run("status").stdout

    away = stick.rename(tmp_path / "away")
    assert backups("now").returncode == 4
    assert "is not there" in backups().stdout
    assert backups("set", str(away)).returncode == 0
    assert "are off" in backups("off").stdout


def test_sync_makes_a_backup_that_is_due(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    run = partial(run_command, tmp_path / "home")
    stick = tmp_path / "stick"
    monkeypatch.setattr(backup_folder, "find_drives", list)
    stick.mkdir()
    run("lan", "off")
    check_words(run)
    run("identity", "backups", "set", str(stick), "--every", "weekly")

    def sync(*, is_old: bool) -> str:
        with closing(sqlite3.connect(tmp_path / "home" / "local.db")) as db, db:
            age = "UPDATE settings SET value = json_set(value, '$.since_s', 1e9) WHERE name = ?"
            db.execute(age, ["backups" if is_old else ""])
        ended = run("sync", "--timeout", "0.1")
        assert ended.returncode == 5, "as without backups"
        return ended.stderr

    for is_old, count in (False, 1), (True, 2), (False, 2):
        assert "overdue" not in sync(is_old=is_old)
        assert len(find_backups(stick)) == count
    stick.rename(tmp_path / "away")
    assert "A backup is overdue." in sync(is_old=True)
