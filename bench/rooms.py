"""Rooms: what a tunnel costs beside ssb-room, 1,000 members at once, and races for one invite.

    python bench/rooms.py [tunnels] [crowd] [claims]

Both rooms get the same endpoints: JavaScript peers that fetch blobs from each other, and bare
connections of this process. Latency is half a round trip through the room. It includes the work of
the endpoints, so the room adds less than that. It is taken on an otherwise idle tunnel.
"""

import asyncio
import json
import os
import resource
import statistics
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests" / "js"))

from callers import Caller
from figures import Row, Usage, cpu_s, machine, percentile, print_table
from lichen_room import LichenRoom
from peers import JsPeer, wait_until
from scale import sized

from lichen.feed.refs import feed_id_from_bytes
from lichen.wire.events import BodyType, SendItems

BLOBS = sized(12, 1)
BLOB_BYTES = 4_000_000
RUNS = sized(200, 2)
RUN_BYTES = 256_000
ROUND_TRIPS = sized(200, 2)
MEMBERS = sized(1000, 10)
CLAIMS = sized(1000, 10)
RACES = sized(100, 2)
AnyRoom = LichenRoom | JsPeer


def tunnels(folder: Path) -> list[Row]:
    rooms: dict[str, AnyRoom] = {
        "lichen": LichenRoom(folder / "lichen", mode="open"),
        "ssb-room": JsPeer("room", folder / "ssb-room"),
    }
    rows = []
    for name, room in rooms.items():
        try:
            room.start()
            figures = {"js_cpu_ms_per_mb": _fetch_blobs(room, folder / f"peers-{name}")}
            rows.append(Row("through a tunnel", name, figures | asyncio.run(_stream(room))))
        finally:
            room.kill()
    return rows


def _fetch_blobs(room: AnyRoom, folder: Path) -> float:
    with ExitStack() as stack:
        giver, taker = (JsPeer("modern", folder / name, invites=True) for name in "ab")
        for peer in (giver, taker):
            stack.callback(peer.kill)
            peer.start().connect(room.address)
        blobs = [giver.add_blob(os.urandom(BLOB_BYTES)) for _ in range(BLOBS + 1)]
        taker.connect(f"tunnel:{room.feed}:{giver.feed}~shs:{giver.feed[1:45]}")

        def fetch(blob: str) -> None:
            taker.want_blob(blob)
            wait_until(lambda: taker.has_blob(blob))

        fetch(blobs.pop())  # to warm up
        before = cpu_s(room.pid)
        for blob in blobs:
            fetch(blob)
        return (cpu_s(room.pid) - before) * 1e9 / (BLOBS * BLOB_BYTES)


async def _stream(room: AnyRoom) -> dict[str, float]:
    origin, target = [await Caller().connect(room.address) for _ in range(2)]
    await target.ask("tunnel.endpoints", kind="source")
    near, far = await origin.tunnel_to(target)
    run = [os.urandom(4000)] * (RUN_BYTES // 4000)
    before = cpu_s(room.pid)
    for _ in range(RUNS):
        origin.send(near, *run)
        await target.until(lambda: sum(map(len, target.items[far])) == RUN_BYTES)
        target.items.clear()
    used_s = cpu_s(room.pid) - before
    one_way_ms = []
    for _ in range(ROUND_TRIPS):
        await asyncio.sleep(0.025)
        began = time.perf_counter()
        origin.send(near, bytes(500))
        target.send(far, await target.take(far))
        await origin.take(near)
        one_way_ms.append((time.perf_counter() - began) * 500)
    for caller in (origin, target):
        caller.link.abort("done")
    return {
        "bare_cpu_ms_per_mb": used_s * 1e9 / (RUNS * RUN_BYTES),
        "latency_ms": statistics.median(one_way_ms),
        "p99_ms": percentile(one_way_ms, 0.99),
    }


def crowd(folder: Path) -> list[Row]:
    with LichenRoom(folder / "room") as room, LichenRoom(folder / "pub", "pub") as pub:
        return [asyncio.run(_gather(server)) for server in (room, pub)]


async def _gather(server: LichenRoom) -> Row:
    members = [Caller() for _ in range(MEMBERS)]
    with server.book() as book:
        for member in members:
            book.members.add(member.id)
    is_room = server.kind == "room"
    wait_until(lambda: is_room or server.metric("messages") > MEMBERS)
    clock = dict.fromkeys((member.id for member in members), 0)

    async def attend(member: Caller) -> None:
        await member.connect(server.address)
        call = member.open("room.attendants", "source")
        unknown = MEMBERS - len(json.loads(await member.take(call))["ids"])
        await member.until(lambda: len(member.items[call]) == unknown)

    async def replicate(member: Caller) -> None:
        await member.connect(server.address)
        call = member.open("ebt.replicate", "duplex", {"version": 3, "format": "classic"})
        member.perform(SendItems(call, BodyType.JSON, [json.dumps(clock).encode()]))
        await member.take(call)
        await member.ask("whoami")

    with Usage(server.pid) as usage:
        began = time.perf_counter()
        await asyncio.gather(*map(attend if is_room else replicate, members))
        took_s = time.perf_counter() - began
        assert server.metric("connections") == MEMBERS
    for member in members:
        member.link.abort("done")
    figures = {"seconds": took_s, "cpu_s": usage.cpu_s, "memory_mib": usage.memory_mib}
    note = "until each knows of all" if is_room else "each exchanges a clock of all"
    return Row(f"{MEMBERS:,} members connect at once", server.kind, figures, note)


def claims(folder: Path) -> list[Row]:
    with LichenRoom(folder, has_tls=False) as room:
        wins = [asyncio.run(_race(room)) for _ in range(RACES)]
        figures = {"runs": RACES, "one_winner": wins.count(1), "members": room.metric("members")}
    return [Row(f"{CLAIMS:,} claims of one invite at once, over HTTP", "room", figures)]


async def _race(room: LichenRoom) -> int:
    code = room.invite().partition("=")[2]
    streams = [await asyncio.open_connection("127.0.0.1", room.web_port) for _ in range(CLAIMS)]
    for _, writer in streams:
        body = json.dumps({"id": feed_id_from_bytes(os.urandom(32)), "invite": code})
        head = "POST /invite/consume HTTP/1.0\r\nContent-Type: application/json"
        writer.write(f"{head}\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
    answers = []
    for reader, writer in streams:
        answers.append(await reader.read())
        writer.close()
    wins = sum(b'"successful"' in answer for answer in answers)
    assert wins + sum(b"already been used" in answer for answer in answers) == CLAIMS
    return wins


def main() -> None:
    resource.setrlimit(resource.RLIMIT_NOFILE, (4096, 4096))
    print_table([machine()])
    for bench in (tunnels, crowd, claims):
        if bench.__name__ in sys.argv[1:] or not sys.argv[1:]:
            with tempfile.TemporaryDirectory() as folder:
                print_table(bench(Path(folder)))


if __name__ == "__main__":
    main()
