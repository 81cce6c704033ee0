"""``restore``: which backup it takes, into which folders, and what commands do to a new folder."""

import asyncio
import os
import shutil
from contextlib import closing
from pathlib import Path
from typing import Any

import apsw
import pytest
from running_peers import Process

from lichen.api.sessions import LOCAL_API
from lichen.cli.exits import Exit
from lichen.features.invites.friend_links import FriendLinks
from lichen.features.recovery.words import words_of
from lichen.feed.identity import generate_identity
from lichen.node.errors import no_file
from lichen.node.runtime.home import Home, Settings, write_secret
from lichen.node.runtime.service import Service
from lichen.store.maintenance.encrypted import EncryptedBackup

pytestmark = pytest.mark.slow


ME = generate_identity(b"m" * 32)
WORDS = " ".join(words_of(ME)).encode()


@pytest.fixture
def at(lichen: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Any:
    """Return a function that runs a command in a named data folder, with the words as input."""
    monkeypatch.chdir(tmp_path)
    return lambda home, *arguments: lichen("--home", home, *map(str, arguments), stdin=WORDS)


@pytest.fixture
def backups(tmp_path: Path) -> list[Path]:
    """Return backups of ``old`` in ``stick`` with 1, 2 and 3 messages; the first is the newest."""
    paths = []

    async def back_up() -> None:
        peer = Service(home, Settings(), (), LOCAL_API)
        await peer.open()
        try:
            peer.shell.lift_guard()
            await FriendLinks.of(peer).add(bytes(32), "link", "", 7)
            for now_ms in (4e12, 1e12, 1.1e12):
                await peer.publish([{"type": "post", "text": "hello"}])
                work = EncryptedBackup(peer.home.directory, stick, ME, program="", now_ms=now_ms)
                list(work.run())
                paths.append(work.path)
        finally:
            await peer.close()

    home = Home(tmp_path / "old")
    stick = tmp_path / "stick"
    home.directory.mkdir()
    write_secret(home, ME)
    stick.mkdir()
    asyncio.run(back_up())
    return paths


def assert_restored(at: Any) -> None:
    (status,) = at("new", "status", "--json").lines
    assert (status["id"], status["ownSequence"], status["isGuarded"]) == (ME.id, 3, True)


@pytest.mark.parametrize("command", [["restore"], ["identity", "import", "--yes"]])
def test_the_fullest_backup_is_taken(command: list[str], at: Any, backups: list[Path]) -> None:
    shutil.copy(backups[0] / "part-0001.lichen", "stick")
    Path("stick/manifest.json").write_text("{}")
    os.truncate(backups[1] / "part-0001.lichen", 1000)
    chosen, others = at("new", *command, "stick").err.split("Other backups:")
    assert backups[2].name in chosen
    for text in (backups[0].name, "own messages: 1", "cannot be read", "friend links are closed"):
        assert text in others
    assert_restored(at)
    assert "revoked" in at("new", "invite", "list").out


def test_a_fuller_plain_backup_beside_them_is_taken(at: Any, backups: list[Path]) -> None:
    shutil.rmtree(backups[2])
    at("old", "backup", "stick/plain")
    first, *_, last = at("new", "restore", "stick", "--json").lines
    assert [backup["ownSequence"] for backup in first["backups"]] == [3, 2, 1]
    assert last["linksClosed"] == 1
    assert_restored(at)


@pytest.mark.usefixtures("backups")
@pytest.mark.parametrize("backup", ["stick", "with-secret", "keyless"])
def test_an_unused_identity_is_replaced_and_its_key_kept(backup: str, at: Any) -> None:
    if backup != "stick":
        at("old", "backup", backup, *([] if backup == "keyless" else ["--with-secret"]))
    at("new", "status")
    unused = Path("new/secret").read_bytes()
    ended = at("new", "restore", backup)
    (unused_file,) = Path("new").glob("secret.unused-*")
    assert (ended.code, unused_file.read_bytes(), unused_file.name in ended.err) == (
        Exit.DONE,
        unused,
        True,
    )
    assert "friend links are closed" in ended.err
    if backup == "keyless":
        assert "Put your copy here" in ended.err
        assert at("new", "status").code == Exit.NO_IDENTITY
        shutil.copy("old/secret", "new")
    assert_restored(at)
    assert "not empty" in at("new", "restore", backup).err


@pytest.mark.usefixtures("backups")
def test_a_running_peer_restarts_with_it_and_leaves_other_files(at: Any, tmp_path: Path) -> None:
    names = ("blobs/tmp/tax.pdf", "config.new", "manifest.new", "manifest.json")
    Path("new/blobs/tmp").mkdir(parents=True)
    for name in names:
        Path("new", name).write_text("mine")
    assert at("new", "config", "set", "port", "0").code == Exit.DONE
    at("old", "backup", "keyless")
    peer = Process(tmp_path / "new", "--no-web")
    try:
        peer.wait_started()
        assert at("new", "restore", "keyless").code == Exit.LOCKED
        assert at("new", "restore", "stick", "--json").lines[-1]["manifest"]["feed"] == ME.id
        assert_restored(at)
    finally:
        peer.end()
    assert {Path("new", name).read_text() for name in names} == {"mine"}


def test_a_refused_restore_leaves_the_unused_identity(at: Any, backups: list[Path]) -> None:
    unused = at("new", "whoami").out
    at("old", "backup", "keyless")
    for damaged in (backups[0] / "part-0001.lichen", Path("keyless/log.db")):
        os.truncate(damaged, 1000)
        assert at("new", "restore", damaged.parent).code == Exit.DAMAGED
    for server in (Path("new/room.db"), Path("new/pub.db")):
        server.touch()
        for command in (["restore"], ["identity", "import", "--yes"]):
            assert "folder of a server" in at("new", *command, backups[2]).err
        server.unlink()
    assert at("new", "whoami").out == unused


@pytest.mark.parametrize("command", ["post hello --quiet", "status --json", "sync --timeout 0.1"])
def test_a_new_identity_is_reported_once(
    command: str, at: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("LICHEN_LAN", "off")
    counts = [at("typo", *command.split()).err.count("Created a new identity") for _ in range(2)]
    assert counts == [1, 0]


@pytest.mark.unix("has such names")
@pytest.mark.usefixtures("backups")
def test_commands_take_quotes_and_names_that_are_not_utf8(at: Any) -> None:
    home = "h\udcff?%41"
    stick = Path("caf\udce9 Joneses'")
    stick.mkdir()
    with closing(apsw.Connection("old/log.db")) as db:  # with free pages, it is copied by rows
        db.execute("CREATE TABLE gone AS SELECT zeroblob(99999); DROP TABLE gone")
    Path("old").rename(home)
    for command in (
        ["identity", "check"],
        ["identity", "backups", "set", stick],
        ["identity", "backups", "now"],
        ["backup", stick / "plain"],
        ["export", "--sqlite", stick / "public.db"],
        ["fsck", "--full"],
    ):
        assert at(home, *command).code == Exit.DONE, command
    assert at("n\udce9w", "restore", stick).code == Exit.DONE
    assert at("n\udce9w", "whoami").out.strip() == ME.id
    assert at(home, "follow", stick).code == Exit.NOT_FOUND
    assert b"caf?" in no_file(stick).details


def test_the_fullest_of_plain_backups_is_taken(at: Any) -> None:
    Path("stick").mkdir()
    at("old", "post", "one")
    shutil.copytree("old", "older")
    at("old", "post", "two")
    for home in ("old", "older"):
        at(home, "backup", f"stick/of-{home}", "--with-secret")
    assert "of-older" in at("new", "restore", "stick").err.split("Other backups:")[1]
    assert at("new", "status", "--json").lines[0]["ownSequence"] == 2


@pytest.mark.parametrize("command", [["restore"], ["identity", "import", "--yes"]])
def test_the_words_decide_on_a_shared_stick(
    command: list[str], at: Any, backups: list[Path]
) -> None:
    at("partner", "post", "mine")
    at("partner", "backup", "stick/partner", "--with-secret")
    assert backups[2].name in at("new", *command, "stick").err
    assert_restored(at)
