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


def command(server: LichenRoom | LichenPeer, *words: str) -> subprocess.CompletedProcess[str]:
    line = [sys.executable, "-m", "lichen", *words, "--home", str(server.home)]
    return subprocess.run(line, capture_output=True, text=True, timeout=60, check=False)


def health_status(server: LichenRoom) -> int:
    with server.browser() as browser:
        return browser.get("/health").status_code


def health_events(server: LichenRoom) -> list[str]:
    return [entry["event"] for entry in server.logged() if entry["event"].startswith("health")]


def wait_for_reserve(pub: LichenRoom) -> None:
    """Wait until a pub has written its whole reserve again.

    It does that at its next check of the disk, and may report good health before.
    """
    reserve = pub.home / "reserve"
    wait_until(lambda: reserve.exists() and reserve.stat().st_size == 4 << 20)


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
        invite = room.invite()[-64:]
        fill()
        wait_until(lambda: health_status(room) == 503)
        if fill is fill_bytes:
            with room.browser() as browser:
                claim = browser.post("/invite/consume", json={"id": Caller().id, "invite": invite})
            assert (claim.status_code, "Try again later" in claim.text) == (503, True), claim.text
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
                wait_for_reserve(pub)
                reserve.write_bytes(b"")  # the space of its write-ahead logs is enough
            else:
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


def ban_from_full_pub(*, is_running: bool) -> None:
    """Fill the disk again before each step, as the members of a running pub do."""
    spammer = LichenPeer(FOLDER / "spammer")
    removed = Caller().id
    banned_on_page = Caller().id
    try:
        with new_server("pub") as pub, pub.browser() as browser:
            for member in (spammer.start().feed, removed):
                assert command(pub, "pub", "add", member).returncode == 0
            wait_until(lambda: pub.metric("messages") == 3)
            spammer.publish_many([{"type": "post", "text": "spam"}] * 20)
            spammer.connect(pub.address)
            wait_until(lambda: pub.metric("messages") == 23)
            if not is_running:
                pub.stop()
            for words in (("remove", removed), ("ban", spammer.feed), ("admin",)):
                fill_bytes()
                done = command(pub, "pub", *words)
                assert done.returncode == 0, done
            if is_running:
                fill_bytes()
                reserve_bytes = (pub.home / "reserve").stat().st_size
                assert browser.post("/login", data={"token": "0" * 64}).status_code == 403
                assert (pub.home / "reserve").stat().st_size == reserve_bytes
                browser.post("/login", data={"token": done.stdout.strip()[-64:]}).raise_for_status()
                fill_bytes()
                browser.post("/admin/bans", data={"id": banned_on_page}).raise_for_status()
            fill_bytes()
            deleted = command(pub, "pub", "delete", spammer.feed, "--yes")
            assert (deleted.returncode, "messages 20 " in deleted.stdout) == (0, True), deleted
    finally:
        spammer.kill()


def flood(sender: LichenPeer, count: int) -> None:
    for _ in range(count // 100):  # more would not fit in one call
        sender.publish_many([{"type": "post", "text": "x" * 3500}] * 100)


def delete_flood(*, is_running: bool) -> None:
    """Messages alone fill the disk. Another member has too many for a compaction to fit."""
    ana = LichenPeer(FOLDER / "ana")
    spammer = LichenPeer(FOLDER / "spammer")
    try:
        with new_server("pub") as pub:
            for member in (ana, spammer):
                assert command(pub, "pub", "add", member.start().feed).returncode == 0
            wait_until(lambda: pub.metric("messages") == 3)
            ana.connect(pub.address)
            for sent in range(100, 900, 100):
                flood(ana, 100)
                wait_until(lambda sent=sent: pub.metric("messages") == 3 + sent)
            flood(spammer, 400)
            spammer.connect(pub.address)
            wait_until(lambda: pub.metric("messages") == 1203)
            flood(spammer, 2000)
            wait_until(lambda: "cannot write" in command(pub, "status").stdout)
            if not is_running:
                pub.stop()
            for words in (("ban", spammer.feed), ("delete", spammer.feed, "--yes")):
                done = command(pub, "pub", *words)
                assert done.returncode == 0, done
            if not is_running:
                pub.start()
                ana.connect(pub.address)
            wait_until(lambda: pub.metric("messages") == 804)
            flood(ana, 100)
            wait_until(lambda: pub.metric("messages") == 904)
            wait_until(lambda: health_status(pub) == 200)
            wait_for_reserve(pub)
    finally:
        ana.kill()
        spammer.kill()


def remove_from_full_peer() -> None:
    """A peer has no reserve, and another program has taken the last space."""
    ana = LichenPeer(DISK / "ana")
    spammer = LichenPeer(FOLDER / "spammer")
    try:
        ana.start().follow(spammer.start().feed)
        ana.connect(spammer.address)
        for sent in range(100, 1600, 100):
            flood(spammer, 100)
            ana.wait_for({spammer.feed: sent})
        fill_bytes()
        removed = command(ana, "block", spammer.feed, "--remove", "--yes")
        assert removed.returncode == 0, removed
        assert shutil.disk_usage(DISK).free > 5 << 20
        assert command(ana, "post", "Space again").returncode == 0
    finally:
        ana.kill()
        spammer.kill()


def join_filling_pub() -> None:
    """The claim of an invite still fits on the disk, and the follow does not."""
    newcomer = Caller().id
    with new_server("pub") as pub, pub.browser() as browser, pub.book() as book:
        wait_until(lambda: pub.metric("messages") == 1)
        invite = book.invites.create(pub.feed)
        # After a checkpoint, SQLite writes its log from the start, into space that it has already.
        book.settings.put("padding", "x" * (1 << 20))
        with closing(apsw.Connection(str(pub.home / "pub.db"))) as db:
            db.set_busy_timeout(60_000)
            db.execute("PRAGMA wal_checkpoint(RESTART)").fetchall()
        fill_bytes()
        claim = browser.post("/invite/consume", json={"id": newcomer, "invite": invite})
        assert (claim.status_code, pub.metric("messages")) == (200, 1), claim.text
        wait_until(lambda: "Nothing was written" in command(pub, "health").stderr)
        assert "publish it again" not in command(pub, "health").stderr
        make_space()
        wait_until(lambda: pub.metric("messages") == 2)


LIVES: dict[str, Callable[[], None]] = {
    "stopped_room": lambda: live_as_room(stop_and_try_changes, fill_bytes),
    "killed_room": lambda: live_as_room(LichenRoom.kill, fill_bytes),
    "released_room": lambda: live_as_room(stop_as_released, fill_bytes),
    "room_without_inodes": lambda: live_as_room(LichenRoom.stop, fill_inodes),
    "pub": live_as_pub,
    "deleting_pub": lambda: delete_from_pub(is_running=True),
    "deleting_stopped_pub": lambda: delete_from_pub(is_running=False),
    "banning_pub": lambda: ban_from_full_pub(is_running=True),
    "banning_stopped_pub": lambda: ban_from_full_pub(is_running=False),
    "joining_pub": join_filling_pub,
    "flooded_pub": lambda: delete_flood(is_running=True),
    "flooded_stopped_pub": lambda: delete_flood(is_running=False),
    "removing_peer": remove_from_full_peer,
}
LIVES[sys.argv[2]]()
sys.stdout.write("lived\n")
