"""The lives of ``test_full_disk.py``. Arguments: a folder whose ``disk`` is small, and a life."""

import asyncio
import itertools
import shutil
import subprocess
import sys
from collections.abc import Callable
from contextlib import closing, suppress
from pathlib import Path

import apsw
from callers import Caller
from lichen_peer import LichenPeer
from lichen_room import LichenRoom
from peers import PeerError, wait_until

FOLDER = Path(sys.argv[1])
DISK = FOLDER / "disk"


def fill_bytes() -> None:
    with (DISK / "fill-bytes").open("ab", buffering=0) as file, suppress(OSError):
        while True:
            file.write(bytes(4096))


def fill_inodes() -> None:
    with suppress(OSError):
        for number in itertools.count():
            (DISK / f"fill-{number}").touch()


def make_space() -> None:
    for path in DISK.glob("fill-*"):
        path.unlink()


def new_server(kind: str) -> LichenRoom:
    """Return a server whose data folder is on the small disk, and whose log is not."""
    return LichenRoom(FOLDER / "server", kind, mode="restricted", home=DISK / kind)


def command(server: LichenRoom, *words: str) -> subprocess.CompletedProcess[str]:
    line = [sys.executable, "-m", "lichen", *words, "--home", str(server.home)]
    return subprocess.run(line, capture_output=True, text=True, timeout=60, check=False)


def health_status(server: LichenRoom) -> int:
    with server.browser() as browser:
        return browser.get("/health").status_code


def health_events(server: LichenRoom) -> list[str]:
    return [entry["event"] for entry in server.logged() if entry["event"].startswith("health")]


async def relay_and_recover(room: LichenRoom, members: tuple[Caller, Caller]) -> None:
    ana, ben = [await Caller(member.identity).connect(room.address) for member in members]
    with suppress(PeerError):
        await Caller().connect(room.address)
        raise AssertionError("a restricted room let a stranger in")
    near, far = await ana.tunnel_to(ben)
    ana.send(near, b"hello")
    assert await ben.take(far) == b"hello"
    make_space()
    wait_until(lambda: health_status(room) == 200)
    wait_until(lambda: command(room, "health").stdout == "ok\n")
    assert command(room, "room", "ban", ben.id).returncode == 0
    await ben.disconnected()


def live_as_room(end: Callable[[LichenRoom], object], fill: Callable[[], None]) -> None:
    members = Caller(), Caller()
    with new_server("room") as room:
        for member in members:
            assert command(room, "room", "add", member.id).returncode == 0
        wait_until(lambda: len(room.logged()) == 2)
        fill()
        wait_until(lambda: health_status(room) == 503)
        health = command(room, "health")
        assert (health.returncode, health.stdout) == (1, "failing\n"), health
        assert "disk full" in health.stderr
        wait_until(lambda: health_events(room))
        end(room)
    fill()
    with room:
        assert health_status(room) == 503
        assert members[0].id in command(room, "room", "members", "--json").stdout
        asyncio.run(relay_and_recover(room, members))
        with room.browser() as browser:  # the room itself writes again
            browser.post("/login", data={"token": room.admin_link()[-64:]}).raise_for_status()
        wait_until(lambda: "banned" in room.printed)
        assert health_events(room) == ["health-failing", "health-failing", "health-ok"]
        assert command(room, "stop").returncode == 0
        assert room.stop() == 0


def stop_and_try_changes(room: LichenRoom) -> None:
    room.stop()
    fill_bytes()
    refused = command(room, "room", "ban", Caller().id)
    assert (refused.returncode, "Free up space" in refused.stderr) == (9, True), refused
    with suppress(PeerError):
        room.start("--mode", "open")
        raise AssertionError("the room started without the mode that it was given")
    assert "disk full" in room.printed


def stop_as_released(room: LichenRoom) -> None:
    """Leave the folder as version 0.5.0 does when it is killed: without what came since."""
    room.stop()
    make_space()
    shutil.rmtree(room.home / "run", ignore_errors=True)  # a long path has its socket elsewhere
    with closing(apsw.Connection(str(room.home / "room.db"))) as db:
        db.config(apsw.SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1)
        db.execute(
            "DROP TABLE unlogged; DROP TRIGGER member_added; DROP TRIGGER ban_added;"
            " DROP TRIGGER ban_lifted; DROP TRIGGER member_removed; DROP TRIGGER role_changed"
        )


def live_as_pub() -> None:
    ana = LichenPeer(FOLDER / "ana")
    try:
        with new_server("pub") as pub:
            assert command(pub, "pub", "add", ana.start().feed).returncode == 0
            ana.follow(pub.feed)
            wait_until(lambda: pub.metric("messages") == 2)
            (FOLDER / "picture").write_bytes(b"picture")
            picture = command(pub, "blob", "add", str(FOLDER / "picture")).stdout.strip()
            fill_bytes()
            wait_until(lambda: health_status(pub) == 503)
            assert command(pub, "health").stdout == "failing\n"
            ana.publish_many([{"type": "post", "text": "x" * 5000}] * 40)
            ana.connect(pub.address)
            wait_until(lambda: "cannot write" in command(pub, "status").stdout)
            ana.stop()
            deleted = command(pub, "pub", "delete", picture, "--yes")
            assert command(pub, "blob", "has", picture).returncode == 4, deleted
            make_space()  # nobody is left to send what the pub could not store
            wait_until(lambda: "health-ok" in health_events(pub))
            assert health_events(pub) == ["health-failing", "health-ok"]
            assert pub.stop() == 0
        fill_bytes()
        with pub:
            assert health_status(pub) == 503
            assert "disk full" in command(pub, "health").stderr
            ana.start().connect(pub.address)
            ana.wait_for({pub.feed: 2})
            make_space()
            wait_until(lambda: health_status(pub) == 200 and pub.metric("messages") == 43)
    finally:
        ana.kill()


def delete_from_pub(*, is_running: bool) -> None:
    spammer = LichenPeer(FOLDER / "spammer")
    try:
        with new_server("pub") as pub:
            assert command(pub, "pub", "add", spammer.start().feed).returncode == 0
            wait_until(lambda: pub.metric("messages") == 2)
            picture = spammer.add_blob(bytes(1 << 20))
            spammer.publish_many([{"type": "post", "text": f"![]({picture})"}] * 200)
            spammer.connect(pub.address)
            wait_until(lambda: pub.metric("messages") == 202)
            wait_until(lambda: command(pub, "blob", "has", picture).returncode == 0)
            assert command(pub, "pub", "ban", spammer.feed).returncode == 0
            wait_until(lambda: pub.metric("messages") == 203)
            if not is_running:
                pub.stop()
            reserve = pub.home / "reserve"
            reserve.rename(pub.home / "aside")
            if is_running:
                wait_until(lambda: reserve.exists() and reserve.stat().st_size == 4 << 20)
                reserve.write_bytes(b"")
            fill_bytes()
            refused = command(pub, "pub", "delete", spammer.feed, "--yes")
            assert "disk full" in refused.stderr, refused
            (pub.home / "aside").rename(reserve)
            fill_bytes()
            deleted = command(pub, "pub", "delete", spammer.feed, "--yes")
            assert (deleted.returncode, "messages 200 " in deleted.stdout) == (0, True), deleted
            assert command(pub, "blob", "has", picture).returncode == 4
    finally:
        spammer.kill()


LIVES: dict[str, Callable[[], None]] = {
    "stopped_room": lambda: live_as_room(stop_and_try_changes, fill_bytes),
    "killed_room": lambda: live_as_room(LichenRoom.kill, fill_bytes),
    "released_room": lambda: live_as_room(stop_as_released, fill_bytes),
    "room_without_inodes": lambda: live_as_room(LichenRoom.stop, fill_inodes),
    "pub": live_as_pub,
    "deleting_pub": lambda: delete_from_pub(is_running=True),
    "deleting_stopped_pub": lambda: delete_from_pub(is_running=False),
}
LIVES[sys.argv[2]]()
sys.stdout.write("lived\n")
