"""``fsck``, ``rebuild``, ``backup`` and ``restore`` on real folders: output and exit codes."""

import os
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import apsw
import pytest

from lichen.cli.exits import Exit
from lichen.features.maintenance.commands.progress import format_progress
from lichen.features.recovery.words import words_of
from lichen.feed.identity import generate_identity, parse_secret_file
from lichen.store.maintenance.encrypted import EncryptedBackup

pytestmark = pytest.mark.slow


Lichen = Callable[..., Any]


@pytest.fixture
def home(lichen: Lichen, tmp_path: Path) -> str:
    """A data folder with a few own messages."""
    path = str(tmp_path / "home")
    lines = b"".join(b'{"type":"post","text":"number %d"}\n' % n for n in range(20))
    assert lichen("publish", "--home", path, stdin=lines).code == Exit.DONE
    return path


def corrupt(home: str) -> None:
    db = apsw.Connection(str(Path(home) / "log.db"))
    db.execute(
        "UPDATE messages SET data = CAST(replace(data, 'number 9', 'number 8') AS BLOB)"
        " WHERE sequence = 10"
    )
    db.close()


def test_whole_folder(lichen: Lichen, home: str) -> None:
    ended = lichen("fsck", "--full", "--home", home)
    assert ended.code == Exit.DONE
    assert "messages 20, feeds 1, signatures 20" in ended.out
    assert "No damage found." in ended.err


def test_a_number_in_place_of_a_feed_id_is_reported_and_repaired(lichen: Lichen, home: str) -> None:
    corrupt(home)
    db = apsw.Connection(str(Path(home) / "log.db"))
    schema = db.execute("SELECT sql FROM sqlite_schema WHERE name = 'feeds'").get
    declare = """PRAGMA writable_schema = on;
        UPDATE sqlite_schema SET sql = ? WHERE name = 'feeds'; PRAGMA writable_schema = reset"""
    db.execute(declare, (schema.replace("TEXT", "ANY"),))
    db.execute("UPDATE feeds SET feed = 7")
    db.execute(declare, (schema,))
    db.close()
    assert lichen("fsck", "--home", home).code == Exit.DAMAGED
    assert lichen("fsck", "--heal", "--home", home).code == Exit.PARTLY_DONE


@pytest.mark.main_path("maintenance")
def test_damage_is_named_repaired_and_reported(lichen: Lichen, home: str) -> None:
    corrupt(home)
    ended = lichen("fsck", "--home", home)
    assert ended.code == Exit.DAMAGED
    assert ", from message 1" in ended.out
    assert "lichen fsck --heal" in ended.err
    [damage] = lichen("fsck", "--full", "--home", home, "--json").lines[-1]["report"]["damages"]
    assert (damage["place"], damage["sequence"]) == ("feed", 10)
    assert "signature" in damage["words"] or "previous" in damage["words"]
    ended = lichen("fsck", "--heal", "--home", home)
    assert ended.code == Exit.PARTLY_DONE
    assert "now ends before message 10" in ended.out
    assert "9 messages kept, 11 set aside, 0 could not be read." in ended.out
    assert "Publishing is paused until" in ended.err
    assert str(Path(home) / "damaged") in ended.err
    assert lichen("fsck", "--full", "--home", home).code == Exit.DONE
    ended = lichen("post", "on", "--home", home)
    assert ended.code == Exit.REFUSED


def test_damaged_views_are_repaired_without_loss(lichen: Lichen, home: str) -> None:
    (Path(home) / "views.db").write_bytes(b"nothing" * 1000)
    assert lichen("fsck", "--quick", "--home", home).code == Exit.DAMAGED
    assert lichen("fsck", "--heal", "--home", home).code == Exit.DONE
    assert lichen("fsck", "--quick", "--home", home).code == Exit.DONE


def test_repair_needs_a_full_check(lichen: Lichen, home: str) -> None:
    assert lichen("fsck", "--quick", "--heal", "--home", home).code == Exit.USAGE


def test_nothing_there(lichen: Lichen, tmp_path: Path) -> None:
    for name in ("fsck", "backup"):
        arguments = [str(tmp_path / "copy")] if name == "backup" else []
        ended = lichen(name, *arguments, "--home", str(tmp_path / "none"), "--json")
        assert ended.code == Exit.NO_IDENTITY
        assert ended.fault["error"] == "no-identity"


def test_log_that_does_not_open_says_how_to_repair_it(lichen: Lichen, home: str) -> None:
    path = Path(home) / "log.db"
    path.write_bytes(b"\xa5" * 8192 + path.read_bytes()[8192:])
    ended = lichen("status", "--home", home)
    assert ended.code == Exit.DAMAGED
    assert "lichen fsck --heal" in ended.err
    ended = lichen("fsck", "--heal", "--home", home)
    assert "20 messages kept, 0 set aside" in ended.out
    assert lichen("log", "--home", home).code == Exit.DONE


def test_views_are_rebuilt(lichen: Lichen, home: str) -> None:
    assert lichen("rebuild", "--home", home).code == Exit.DONE
    last = lichen("rebuild", "contacts", "--home", home, "--json").lines[-1]
    (view,) = last["views"]
    assert (view["name"], view["folded"], view["total"]) == ("contacts", 20, 20)
    assert last["done"] is True
    ended = lichen("rebuild", "weather", "--home", home)
    assert ended.code == Exit.NOT_FOUND
    assert "contacts" in ended.err


def test_backup_says_where_the_key_is(lichen: Lichen, home: str, tmp_path: Path) -> None:
    ended = lichen("backup", str(tmp_path / "one"), "--home", home)
    assert ended.code == Exit.DONE
    assert "messages 20, feeds 1" in ended.out
    assert "Your secret key is not in it" in ended.err
    assert not (tmp_path / "one" / "secret").exists()
    ended = lichen("backup", str(tmp_path / "two"), "--with-secret", "--home", home)
    assert "can write as you" in ended.err
    assert (tmp_path / "two" / "secret").read_text() == (Path(home) / "secret").read_text()
    assert lichen("backup", str(tmp_path / "two"), "--home", home).code == Exit.REFUSED


def test_restored_it_reads_and_does_not_publish(lichen: Lichen, home: str, tmp_path: Path) -> None:
    lichen("backup", str(tmp_path / "copy"), "--with-secret", "--home", home)
    again = str(tmp_path / "again")
    ended = lichen("restore", str(tmp_path / "copy"), "--home", again)
    assert ended.code == Exit.DONE
    assert "messages 20, feeds 1" in ended.out
    assert "one identity on one device" in ended.err
    assert len(lichen("log", "--home", again, "--json").lines) == 20
    assert lichen("post", "no", "--home", again).code == Exit.REFUSED
    assert lichen("restore", str(tmp_path / "copy"), "--home", again).code == Exit.REFUSED


def test_damaged_backup(lichen: Lichen, home: str, tmp_path: Path) -> None:
    lichen("backup", str(tmp_path / "copy"), "--home", home)
    path = tmp_path / "copy" / "log.db"
    path.write_bytes(path.read_bytes()[:-1] + b"x")
    ended = lichen("restore", str(tmp_path / "copy"), "--home", str(tmp_path / "again"))
    assert ended.code == Exit.DAMAGED
    assert "log.db" in ended.err
    (tmp_path / "none").mkdir()
    assert (
        lichen("restore", str(tmp_path / "none"), "--home", str(tmp_path / "x")).code
        == Exit.REFUSED
    )


@pytest.fixture
def backups(home: str, tmp_path: Path) -> list[Path]:
    """Two encrypted backups in ``stick``, the newer one last, and their words in ``words``."""
    me = parse_secret_file((Path(home) / "secret").read_bytes())
    paths = []
    (tmp_path / "words").write_text(" ".join(words_of(me)))
    (tmp_path / "stick").mkdir()
    for now_ms in (1e12, 1.5e12):
        work = EncryptedBackup(Path(home), tmp_path / "stick", me, program="test", now_ms=now_ms)
        list(work.run())
        paths.append(work.path)
    return paths


@pytest.mark.main_path("maintenance")
def test_words_restore_the_newest_encrypted_backup(
    lichen: Lichen, home: str, backups: list[Path], tmp_path: Path
) -> None:
    again = tmp_path / "again"
    restore = ("restore", str(tmp_path / "stick"), "--home", str(again))
    other = " ".join(words_of(generate_identity(bytes(32))))
    assert lichen(*restore, stdin=other.encode()).code == Exit.WRONG_KEY
    assert not again.exists()
    ended = lichen(*restore, "--words", str(tmp_path / "words"))
    assert ended.code == Exit.DONE
    assert f"Chosen backup:\n  {backups[1]}" in ended.err
    assert "secret key was not in it" not in ended.err
    assert lichen("whoami", "--home", str(again)).out == lichen("whoami", "--home", home).out
    assert len(lichen("log", "--home", str(again), "--json").lines) == 20
    assert lichen("post", "no", "--home", str(again)).code == Exit.REFUSED
    assert "not empty" in lichen(*restore).err, "before it asks for the words"


@pytest.mark.unix("needs a pseudo-terminal")
def test_the_backup_before_a_damaged_one_is_offered(
    lichen: Lichen, backups: list[Path], tmp_path: Path
) -> None:
    os.truncate(backups[1] / "part-0001.lichen", 1000)
    again = tmp_path / "again"
    words_file = str(tmp_path / "words")
    restore = ("restore", str(tmp_path / "stick"), "--home", str(again), "--words", words_file)
    ended = lichen(*restore)
    assert ended.code == Exit.DAMAGED
    assert "is cut off" in ended.err
    assert f"The backup before it is {backups[0]}" in ended.err
    assert not again.exists()
    keyboard, terminal = os.openpty()
    try:
        os.write(keyboard, b"y\n")
        command = [sys.executable, "-m", "lichen", *restore]
        subprocess.run(command, stdin=terminal, stderr=terminal, timeout=60, check=True)
    finally:
        os.close(keyboard)
        os.close(terminal)
    assert (again / "secret").exists()


def test_a_plain_backup_beside_encrypted_ones_needs_no_words(
    lichen: Lichen, home: str, backups: list[Path], tmp_path: Path
) -> None:
    plain = tmp_path / "plain"
    lichen("backup", str(plain), "--home", home)
    backups[0].rename(plain / backups[0].name)
    ended = lichen("restore", str(plain), "--home", str(tmp_path / "again"), "--json")
    assert (ended.code, ended.lines[-1]["backup"]) == (Exit.DONE, str(plain))


def test_progress_reports_rate_and_time_left() -> None:
    assert format_progress("messages", 0, 1000, 5.0) == "messages: 0 of 1,000"
    assert format_progress("messages", 250, 1000, 0.5) == "messages: 250 of 1,000"
    assert (
        format_progress("messages", 250, 1000, 5.0)
        == "messages: 250 of 1,000, 50 per second, 15 seconds left"
    )
