"""A pub in a folder that was imported or used before: one log for its key, and a way on."""

import json
import shutil
import struct
from pathlib import Path

import pytest
from commanding import run_command
from lichen_room import LichenRoom
from peers import PeerError, wait_until

from lichen.api.pause import SENTENCES
from lichen.feed.formats.classic import ClassicFormat
from lichen.feed.identity import generate_identity
from lichen.node.runtime.home import Home, write_secret
from lichen.store.lock import DirectoryLock

pytestmark = [pytest.mark.slow, pytest.mark.unix("Windows runs no pub")]

PUB = generate_identity(bytes([71]) * 32)
MEMBER = generate_identity(bytes([72]) * 32).id
FOLLOW = {"type": "contact", "contact": MEMBER, "following": True}
FIRST = ClassicFormat().create(json.dumps(FOLLOW, separators=(",", ":")).encode(), PUB, None, 1e12)


@pytest.fixture
def old(tmp_path: Path) -> LichenRoom:
    """Return a pub that is not started yet, in a folder as ssb-server leaves it."""
    pub = LichenRoom(tmp_path / "old", "pub")
    (pub.home / "flume").mkdir(parents=True)
    write_secret(Home(pub.home), PUB)
    record = b'{"key":"%b","value":%b,"timestamp":1}' % (FIRST.key.encode(), FIRST.data)
    end = struct.pack(">II", len(record), len(record) + 12)
    (pub.home / "flume" / "log.offset").write_bytes(end[:4] + record + end)
    return pub


def members(pub: LichenRoom) -> list[str]:
    listed = run_command(pub.home, "pub", "members", "--json").stdout
    return [json.loads(line)["id"] for line in listed.splitlines()]


def test_a_pub_goes_on_where_its_folder_was_imported(old: LichenRoom, tmp_path: Path) -> None:
    copy = LichenRoom(tmp_path / "copy", "pub")
    run_command(copy.home, "import", str(old.home))
    with pytest.raises(PeerError, match=f"--home {copy.home} --anyway"):
        old.start()
    with pytest.raises(PeerError, match="already keeps this identity"):
        old.start("--anyway")
    assert not any(old.home.glob("*.db"))

    run_command(copy.home, "allow-publishing", SENTENCES["guard"])
    try:
        assert copy.start("--anyway").feed == PUB.id
        wait_until(lambda: members(copy) == [MEMBER])
    finally:
        copy.kill()


def test_every_second_copy_names_the_first_while_it_exists(old: LichenRoom, tmp_path: Path) -> None:
    first = tmp_path / "first"
    second = tmp_path / "second"
    assert "already keeps" not in run_command(first, "import", str(old.home)).stderr
    warning = f"already keeps this identity in {first}"
    assert warning in run_command(second, "import", str(old.home)).stderr
    assert warning in run_command(second, "allow-publishing").stderr
    shutil.rmtree(first)
    shutil.rmtree(second)
    with old:
        assert "already keeps" not in old.printed


@pytest.mark.parametrize("kind", ["peer", "room"])
def test_a_pub_takes_over_its_folder_only_if_asked(old: LichenRoom, kind: str) -> None:
    if kind == "peer":
        run_command(old.home, "import", str(old.home))
    else:
        with LichenRoom(old.home.parent) as room:
            assert "uses the key of the old server" in room.printed
    with pytest.raises(PeerError, match="add --anyway"):
        old.start()
    lock = DirectoryLock(old.home)
    with pytest.raises(PeerError, match="Another server is running"):
        old.start("--anyway")
    lock.release()
    assert not (old.home / "pub.db").exists()

    assert old.start("--anyway").stop() == 0
    run_command(old.home, "allow-publishing", SENTENCES["guard"])
    with old:
        wait_until(lambda: members(old) == [MEMBER])
    assert old.feed == PUB.id


def test_the_commands_name_the_wait_until_it_is_over(old: LichenRoom) -> None:
    remedy = f"lichen allow-publishing --home {old.home}"
    codes = {"invite": 0, "status": 0, "members": 0, f"remove {MEMBER}": 4, f"unban {MEMBER}": 4}
    with old:
        for line, code in codes.items():
            done = run_command(old.home, "pub", *line.split())
            assert (done.returncode, done.stderr.count(remedy)) == (code, 1)
            assert "This id is not" not in done.stderr
        wait_until(lambda: "health-failing" in old.printed)
        assert old.printed.count(remedy) == 1
        stderr = run_command(old.home, "allow-publishing").stderr
        assert f"message number 1, with the id {FIRST.key}" in stderr
        run_command(old.home, "allow-publishing", SENTENCES["guard"])
        wait_until(lambda: not run_command(old.home, "pub", "status").stderr)
        assert members(old) == [MEMBER]
        assert "is not banned" in run_command(old.home, "pub", "unban", MEMBER).stderr


def test_a_moved_pub_without_a_name_signs_none_until_one_is_set(old: LichenRoom) -> None:
    with old:
        run_command(old.home, "allow-publishing", SENTENCES["guard"])
        wait_until(lambda: members(old) == [MEMBER])
        run_command(old.home, "pub", "set", "--description", "Be kind")
        wait_until(lambda: "Be kind" in run_command(old.home, "log", "--json").stdout)
        run_command(old.home, "pub", "set", "--name", "The Mill")
        wait_until(lambda: old.metric("messages") >= 3)
        lines = run_command(old.home, "log", "--json").stdout.splitlines()
    about = {"type": "about", "about": PUB.id, "description": "Be kind"}
    contents = [json.loads(line)["value"]["content"] for line in lines]
    assert contents == [FOLLOW, about, about | {"name": "The Mill"}]
