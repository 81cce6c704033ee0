"""A running peer pauses while its folder is repaired, and resumes whatever happens."""

import json
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import apsw
import orjson
import pytest
from running_peers import ask_to_stop

from lichen.cli.exits import Exit
from lichen.daemon import LOCK_POLL_S
from lichen.features.maintenance import client as maintenance_client
from lichen.store.lock import REPAIR_LOCK_FILE, DirectoryLock, is_locked
from lichen.store.maintenance.repair import DAMAGED_FOLDER

pytestmark = pytest.mark.slow


Lichen = Callable[..., Any]
WAIT_S_MAX = 60.0
POSTS = 30
PAGE_BYTES = 8192


class Peer:
    """A peer process with a web app, whose output the test reads."""

    process: subprocess.Popen[str]

    def __init__(self, home: Path) -> None:
        self.home = home
        self.start()

    def start(self) -> None:
        self.process = subprocess.Popen(
            [sys.executable, "-m", "lichen", "start", "--home", str(self.home), "--json",
             "--port", "0", "--host", "127.0.0.1", "--no-lan", "--web-port", "0", "--hops", "1"],
            stdout=subprocess.PIPE,
            encoding="utf-8",
        )  # fmt: skip

    def wait_for(self, topic: str) -> Any:
        assert self.process.stdout is not None
        for line in self.process.stdout:
            notice = json.loads(line)
            if notice["topic"] == topic:
                return notice
        raise AssertionError(f"it ended without {topic}")

    def end(self) -> int:
        ask_to_stop(self.process)
        self.process.communicate(timeout=WAIT_S_MAX)
        return self.process.returncode

    def corrupt(self, sequence: int) -> None:
        """Corrupt a message on disk without the peer's knowledge."""
        db = apsw.Connection(str(self.home / "log.db"))
        db.execute(
            "UPDATE messages SET data = CAST(replace(data, 'number', 'NUMBER') AS BLOB)"
            " WHERE sequence = ?",
            (sequence,),
        )
        assert db.changes() == 1
        db.close()


@pytest.fixture
def peer(tmp_path: Path) -> Iterator[Peer]:
    running = Peer(tmp_path / "peer")
    yield running
    running.process.kill()
    running.process.communicate()


def wait_until(is_so: Callable[[], bool]) -> None:
    deadline = time.monotonic() + WAIT_S_MAX
    while not is_so():
        assert time.monotonic() < deadline, "in vain"
        time.sleep(0.02)


def begin(peer: Peer, lichen: Lichen) -> tuple[Any, Any]:
    """Publish something, and return the peer's startup records."""
    records = peer.wait_for("started"), peer.wait_for("web")
    lines = b"".join(b'{"type":"post","text":"number %d"}\n' % n for n in range(POSTS))
    assert lichen("publish", "--home", str(peer.home), stdin=lines).code == Exit.DONE
    return records


def test_a_healthy_peer_is_not_interrupted(peer: Peer, lichen: Lichen) -> None:
    begin(peer, lichen)
    home = ("--home", str(peer.home))
    before = lichen("status", *home, "--json").lines[0]["startedAt"]
    ended = lichen("fsck", "--heal", *home, "--json")
    assert ended.code == Exit.DONE
    assert ended.lines[-1]["healed"] is None
    assert ended.lines[-1]["report"]["signatures"] == POSTS
    assert lichen("status", *home, "--json").lines[0]["startedAt"] == before


def test_a_damaged_peer_is_repaired_and_comes_back_where_it_was(peer: Peer, lichen: Lichen) -> None:
    started, web = begin(peer, lichen)
    peer.corrupt(11)
    home = ("--home", str(peer.home))
    assert lichen("hops", "3", *home).code == Exit.DONE
    ended = lichen("fsck", "--heal", *home)
    assert ended.code == Exit.PARTLY_DONE, ended
    assert "The peer pauses" in ended.err
    assert f"10 messages kept, {POSTS - 10} set aside" in ended.out
    assert "The peer is running again." in ended.err
    peer.wait_for("aside")
    assert (peer.wait_for("started")["addresses"], peer.wait_for("web")) == (
        started["addresses"],
        web,
    )
    status = lichen("status", *home, "--json").lines[0]
    assert (status["ownSequence"], status["isGuarded"], status["isRunning"]) == (10, True, True)
    assert status["hops"] == 3, "what was set since it started counts"
    assert lichen("post", "too soon", *home).code == Exit.REFUSED
    assert lichen("fsck", "--full", *home).code == Exit.DONE
    assert peer.end() == Exit.DONE


def test_what_a_peer_cannot_read_is_reported_with_the_command_that_repairs_it(
    peer: Peer, lichen: Lichen
) -> None:
    begin(peer, lichen)
    home = ("--home", str(peer.home))
    lichen("publish", *home, stdin=b'{"type":"post","text":"%d filler"}\n' % 7 * 300)
    own = lichen("whoami", *home).out.strip()

    def is_folded() -> bool:
        """A private view that is behind would read the damaged page at the next start."""
        views = lichen("status", *home, "--json").lines[0]["views"]
        return all(view["folded"] == view["total"] for view in views)

    wait_until(is_folded)
    assert peer.end() == Exit.DONE
    log = peer.home / "log.db"
    with log.open("r+b") as file:
        # A page of own messages; the peer starts although it cannot read them.
        file.seek(log.read_bytes().index(b"number 20") // PAGE_BYTES * PAGE_BYTES)
        file.write(b"\xa5" * 64)
    peer.start()
    assert peer.wait_for("damaged")["detail"] == "the database is damaged"
    ended = lichen("log", "--author", own, "--limit", "400", *home, "--json")
    assert ended.code == Exit.DAMAGED
    fault = ended.fault
    assert "lichen fsck --heal" in fault["hint"]
    assert lichen("status", *home, "--json").lines[0]["damage"] == "the database is damaged"
    assert "Repair it with: lichen fsck --heal" in lichen("status", *home).out
    (finding,) = (
        finding for finding in lichen("doctor", *home, "--json").lines if finding["check"] == "log"
    )
    assert (finding["verdict"], "lichen fsck --heal" in finding["remedy"]) == ("fail", True)
    ended = lichen("fsck", "--heal", *home, "--json")
    assert ended.code == Exit.PARTLY_DONE, ended
    assert ended.lines[0] == {"stage": "aside"}, "it is known to be damaged: nobody looks first"
    assert ended.lines[-1]["isPeerBack"] is True
    status = lichen("status", *home, "--json").lines[0]
    assert status["damage"] is None
    assert status["isGuarded"] is True, "some of the own messages are gone"
    assert peer.end() == Exit.DONE


def stop_for_repair(peer: Peer, lichen: Lichen) -> subprocess.Popen[bytes]:
    """Make the peer release its folder to a process that then idles, and return that."""
    script = (
        "import asyncio, sys, time; from pathlib import Path;"
        "from lichen.api.socket_client import running_peer;"
        "from lichen.node.runtime.home import Home;"
        "from lichen.store.lock import REPAIR_LOCK_FILE, DirectoryLock\n"
        "async def ask():\n"
        "    async with running_peer(Home(Path(sys.argv[1]))) as peer:\n"
        "        await peer.call('lichen.stepAside')\n"
        "lock = DirectoryLock(Path(sys.argv[1]), REPAIR_LOCK_FILE)\n"
        "asyncio.run(ask())\n"
        "time.sleep(1000)"
    )
    begin(peer, lichen)
    repairer = subprocess.Popen([sys.executable, "-c", script, str(peer.home)])
    wait_until(lambda: not is_locked(peer.home))
    return repairer


def test_a_peer_comes_back_when_its_repairer_dies(peer: Peer, lichen: Lichen) -> None:
    repairer = stop_for_repair(peer, lichen)
    try:
        with pytest.raises(Exception, match="in use"):
            DirectoryLock(peer.home, REPAIR_LOCK_FILE)
        time.sleep(10 * LOCK_POLL_S)
        assert not is_locked(peer.home), "it stays away although the folder is free"
        assert peer.process.poll() is None
    finally:
        repairer.kill()
        repairer.wait()
    peer.wait_for("started")
    assert lichen("post", "on we go", "--home", str(peer.home)).code == Exit.DONE
    assert peer.end() == Exit.DONE


def test_a_peer_that_is_paused_for_repair_can_be_stopped(peer: Peer, lichen: Lichen) -> None:
    repairer = stop_for_repair(peer, lichen)
    try:
        assert peer.end() == Exit.DONE
    finally:
        repairer.kill()
        repairer.wait()


def test_what_dies_instead_of_coming_back_is_reported(
    peer: Peer, lichen: Lichen, monkeypatch: pytest.MonkeyPatch
) -> None:

    begin(peer, lichen)
    peer.corrupt(11)
    source = maintenance_client.OfflineMaintenance.source

    async def and_kill(self: Any, name: str, *args: Any) -> Any:
        peer.process.kill()
        monkeypatch.setattr(maintenance_client, "PEER_S_MAX", 0.5)
        async for record in source(self, name, *args):
            yield record

    monkeypatch.setattr(maintenance_client.OfflineMaintenance, "source", and_kill)
    ended = lichen("fsck", "--heal", "--home", str(peer.home))
    assert ended.code == Exit.PARTLY_DONE
    assert "The peer has not resumed. Start it: lichen start" in ended.err
    aside = next((peer.home / DAMAGED_FOLDER).glob("*/messages.jsonl")).read_bytes()
    assert len([orjson.loads(line) for line in aside.splitlines()]) == POSTS - 10
