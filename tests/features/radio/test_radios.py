"""Real peers whose modems are joined by a mock KISS server."""

import asyncio
import errno
import json
import random
import subprocess
import sys
import zlib
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import apsw
import pytest
from commanding import run_command
from mock_air import Air

from lichen.api.client import OfflineClient
from lichen.features.radio import ledger, transceiver
from lichen.features.radio.radios import Radios
from lichen.feed.packing import Previous, pack
from lichen.gossip import events
from lichen.gossip.radio import frames
from lichen.gossip.radio.budget import airtime_of
from lichen.gossip.radio.interface import Channel
from lichen.node.runtime.hub import content_of
from lichen.node.runtime.service import Service
from lichen.web.delivery import DeliveryTexts
from lichen.wire import kiss
from lichen.words import words_for

pytestmark = pytest.mark.slow


POST: Any = {"type": "post", "text": "The bridge is closed."}
ALLOW: Any = {"type": "radio", "allowed": True}


@pytest.fixture
def air() -> Iterator[Air]:
    with closing(Air()) as air:
        yield air


async def call(peer: Service, method: str, *args: Any) -> Any:
    return await OfflineClient(peer).call(method, *args)


async def modem_of(peer: Service) -> Any:
    return (await call(peer, "lichen.radio"))["modems"][0]


async def follow(peer: Service, *feeds: str, **state: bool) -> None:
    state = state or {"following": True}
    await peer.publish([{"type": "contact", "contact": feed, **state} for feed in feeds])
    peer.set_hops(1)


def held(peer: Service, feed: Any) -> int:
    return peer.store.log.received(feed.keyring.id if isinstance(feed, Service) else feed)


def packed(author: Any, sequence: int) -> bytes:
    before = author.messages[sequence - 2] if sequence > 1 else None
    previous = before and Previous(before.key, json.loads(before.data)["timestamp"])
    return pack(author.messages[sequence - 1].data, previous)


@pytest.fixture
def plug(air: Air, until: Any) -> Any:
    """Add a modem to a peer, and wait until it is open."""

    async def add(peer: Service, to: Air = air, **settings: Any) -> Any:
        added = await call(peer, "lichen.addRadio", to.setup(**settings))
        await until(lambda: {m.state for m in Radios.of(peer).modems()} <= {"ready", "listening"})
        await until(lambda: to.clients)
        return added

    return add


@pytest.mark.main_path("radio")
def test_messages_cross_two_channels_and_reach_a_connected_peer(
    open_peer: Any, air: Air, plug: Any, until: Any, link_up: Any
) -> None:
    async def run(far: Air) -> None:
        async with open_peer("a") as a, open_peer("b") as b, open_peer("c") as c, open_peer() as d:
            for peer in (b, c, d):
                await follow(peer, a.keyring.id)
            await follow(a, c.keyring.id)
            await a.publish([POST])
            await call(a, "lichen.allowRadio", True)
            await link_up(c, d)
            await plug(c, far)
            await plug(b, far)
            await plug(b)
            await plug(a)  # last, since it repeats a missed announcement only after seconds
            await until(lambda: held(c, a) == 3)
            (secret,) = await a.publish([POST | {"recps": [a.keyring.id, c.keyring.id]}])
            await until(lambda: held(d, a) == 4)
            opened = await call(c, "get", {"id": secret.key, "private": True})
            assert opened["content"]["text"] == POST["text"]
            assert not a.shell.copies.count(1), "nothing on air is a receipt"
            assert not air.sequences(b.keyring.id), "it has not consented"
            status = await modem_of(a)
            assert (status["state"], len(status["stations"])) == ("ready", 1)
            assert 0 < status["airtimeS"] < status["airtimeSMax"] == 3600

    with closing(Air()) as far:
        asyncio.run(run(far))


def test_a_feed_is_sent_up_to_its_withdrawal_and_again_after_new_consent(
    open_peer: Any, air: Air, plug: Any, until: Any
) -> None:
    async def run() -> None:
        async with open_peer("a") as a, open_peer("b") as b:
            await follow(b, a.keyring.id)
            await plug(a)
            await plug(b)
            await a.publish([POST, ALLOW, ALLOW | {"allowed": False}, POST])
            await until(lambda: held(b, a) == 3)
            assert max(air.sequences(a.keyring.id)) == 3
            await call(a, "lichen.allowRadio", True)
            await until(lambda: held(b, a) == 5)

    asyncio.run(run())


def test_with_a_call_sign_a_feed_waits_at_what_is_encrypted(
    open_peer: Any, air: Air, plug: Any, until: Any
) -> None:
    async def run() -> None:
        async with open_peer("a") as a, open_peer("b") as b:
            await follow(b, a.keyring.id)
            inside = {"type": "quote", "of": "QUJD" * 20 + ".box"}
            await a.publish([ALLOW, POST | {"recps": [a.keyring.id]}, POST, inside])
            assert (await plug(a, call="dl1abc-7"))["encrypted"] == 2
            assert all(kiss.split_header(frame)[1] == "DL1ABC-7" for frame in air.sent)
            await plug(b)

            async def withheld() -> Any:
                return [w for w in (await modem_of(a))["outgoing"] if w["reason"] == "withheld"]

            (waiting,) = await until(withheld)
            assert (waiting["feed"], waiting["count"]) == (a.keyring.id, 3)
            await until(lambda: held(b, a))
            assert held(b, a) == 1
            assert (await modem_of(b))["stations"][0]["call"] == "DL1ABC-7"

    asyncio.run(run())


def test_bad_input_stores_nothing_and_blames_nobody(
    open_peer: Any, air: Air, plug: Any, until: Any, author: Any, caplog: Any
) -> None:
    ada = author(1)
    stranger = author(2)
    rng = random.Random(1)
    ada.write(2)
    other_branch = ada.on_another_machine(0)
    other_branch.write(2, {"type": "post", "text": "another branch"})
    stranger.write(2)
    good = packed(ada, 2)
    whole = pack(b"x", None)[:1]

    def deflated(text: bytes) -> bytes:
        return whole + zlib.compress(text, wbits=-15)

    async def run() -> None:
        async with open_peer() as peer:
            await follow(peer, ada.id)
            await plug(peer, duty=None, listenOnly=True)
            topics: list[str] = []
            peer.hub.listen(lambda notice: topics.append(notice.topic))
            await until(lambda: air.offer(ada.id, 1, packed(ada, 1)) or held(peer, ada.id))
            for bad in (
                good[:5] + bytes([good[5] ^ 1]) + good[6:],  # in the signature
                good[:-1],
                deflated(bytes(10**6)),
                deflated(other_branch.messages[1].data),
                deflated(stranger.messages[0].data),
                rng.randbytes(150),
            ):
                air.offer(ada.id, 2, bad)
            air.offer(stranger.id, 1, packed(stranger, 1))
            air.say(frames.encode_part(1, frames.Part(frames.tag_of(ada.id), 2, 98, 99, good)))
            air.ask(ada.id, frames.SEQUENCE_MAX)
            air.say(kiss.encode_header("N0CALL") + b"!4903.50N/07201.75W-")
            for _ in range(10):
                air.say(rng.randbytes(rng.randrange(1, 300)))
            await until(lambda: Radios.of(peer).modems()[0].frames_foreign == 11)
            assert (held(peer, ada.id), held(peer, stranger.id)) == (1, 0)
            await until(lambda: air.offer(ada.id, 2, good) or held(peer, ada.id) == 2)
            assert set(topics) == {"message"}
            assert not peer.store.log.forked()
            assert not air.sent, "it only listens"

    asyncio.run(run())
    assert "radio-failed" not in caplog.text


@pytest.mark.parametrize("end", ["block", "unfollow", "limit", "fork"])
def test_a_feed_that_is_no_longer_replicated_is_neither_sent_nor_taken(
    open_peer: Any, air: Air, plug: Any, until: Any, author: Any, end: str
) -> None:
    ada = author(1)
    bea = author(2)

    async def run() -> None:
        async with open_peer() as peer:
            await follow(peer, ada.id, bea.id)
            await peer.context.ingest([*ada.write(1, ALLOW), *ada.write(1)])
            await plug(peer)
            await until(lambda: air.sequences(ada.id))
            if end == "limit":
                peer.shell.deliver(events.FeedsSought("test", {}, 0, stopped=(ada.id,)))
            elif end == "fork":
                await peer.context.ingest(ada.on_another_machine(1).write(1, POST))
            else:
                await follow(peer, ada.id, following=False, blocking=end == "block")
            # Once this is on air, the station has heard of the change before it.
            await peer.context.ingest([*bea.write(1, ALLOW), *bea.write(1)])
            await until(lambda: air.sequences(bea.id))
            air.sent.clear()
            ada.write(1)
            air.offer(ada.id, 3, packed(ada, 3))
            air.ask(ada.id, 0)
            air.ask(bea.id, 0)
            await until(lambda: 1 in air.sequences(bea.id))
            assert not air.sequences(ada.id)
            assert held(peer, ada.id) == 2

    asyncio.run(run())


def test_a_damaged_message_is_not_sent(
    open_peer: Any, air: Air, plug: Any, until: Any, tmp_path: Path
) -> None:
    async def run() -> None:
        async with open_peer() as peer:
            await peer.publish([ALLOW, POST, POST | {"text": "later"}])
        with closing(apsw.Connection(str(tmp_path / "peer" / "log.db"))) as db:
            db.execute("UPDATE messages SET data = CAST(replace(data, 'bridge', 'fridge') AS BLOB)")
        async with open_peer() as peer:
            await plug(peer)
            await until(lambda: air.sequences(peer.keyring.id))
            air.ask(peer.keyring.id, 0)
            await until(lambda: peer.store.health.damage and 1 in air.sequences(peer.keyring.id))
            assert 2 not in air.sequences(peer.keyring.id)

    asyncio.run(run())


def test_own_messages_from_the_air_raise_the_guard_and_never_lift_it(
    open_peer: Any, air: Air, plug: Any, until: Any, author: Any
) -> None:
    ada = author(1)
    ada.write(2)

    async def run() -> None:
        async with open_peer(identity=ada.identity) as peer:
            peer.shell.lift_guard()
            await plug(peer)
            await until(lambda: air.offer(ada.id, 1, packed(ada, 1)) or held(peer, ada.id))
            await until(lambda: peer.shell.is_guarded)
            air.ask(ada.id, 2)
            await until(lambda: air.offer(ada.id, 2, packed(ada, 2)) or held(peer, ada.id) == 2)
            assert peer.shell.is_guarded
            assert not peer.shell.core.snapshot().asked_peers

    asyncio.run(run())


def test_own_messages_go_on_air_only_once_the_guard_is_lifted(
    open_peer: Any, air: Air, plug: Any, until: Any, author: Any
) -> None:
    ada = author(1)

    async def run() -> None:
        async with open_peer(identity=ada.identity) as peer:
            await peer.context.ingest(ada.write(1, ALLOW))
            await plug(peer)
            await until(lambda: Radios.of(peer)._replicated.consents.covered(ada.id))
            assert Radios.of(peer)._replicated.sendable(ada.id) == 0
            peer.shell.lift_guard()
            await until(lambda: air.ask(ada.id, 0) or 1 in air.sequences(ada.id))

    asyncio.run(run())


def test_nothing_is_sent_while_the_airtime_cannot_be_saved(
    open_peer: Any, air: Air, plug: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    def full(_path: Path, _data: bytes) -> None:
        raise OSError(errno.ENOSPC, "No space left on device")

    async def run() -> None:
        monkeypatch.setattr(transceiver, "SAVE_RETRY_S", 0.05)
        async with open_peer("a") as a, open_peer("b") as b:
            await follow(b, a.keyring.id)
            await plug(a)
            await plug(b)
            with monkeypatch.context() as patch:
                patch.setattr(ledger, "write_file", full)
                await a.publish([ALLOW])
                await until(lambda: Radios.of(a).modems()[0].fault)
                assert "cannot be saved (disk full)" in (await modem_of(a))["fault"]
                assert not air.sent
            await until(lambda: held(b, a))
            assert content_of(b.store.log.at(a.keyring.id, 1)) == ALLOW

    asyncio.run(run())


def test_the_budget_survives_a_kill_a_new_name_and_a_restore(
    start: Any, air: Air, until: Any, tmp_path: Path
) -> None:
    home = tmp_path / "peer"
    channel = Channel(200_000, 0.01, 0.01)

    def lichen(*arguments: str, home: Path = home) -> Any:
        done = run_command(home, *arguments, "--json")
        assert done.returncode == 0, done.stderr
        return json.loads(done.stdout.splitlines()[-1])

    def add(device: str, home: Path = home) -> Any:
        speed = ("--bitrate", "200000", "--keying-ms", "10", "--duty", "0,01%")
        lichen("radio", "add", device, *speed, home=home)
        return lichen("radio", "status", home=home)["modems"][0]

    def check_saved(frame: bytes) -> None:
        spent = json.loads((home / ledger.FILE).read_bytes())["spent"][air.device]
        used = sum(airtime_of(sent_frame, channel) for sent_frame in (*air.sent, frame))
        unaccounted.append(used - sum(airtime for _, airtime in spent))

    unaccounted: list[float] = []
    air.on_frame = check_saved
    lichen("radio", "allow", "--yes")
    lichen("backup", str(tmp_path / "before"), "--with-secret")
    assert add(air.device)["airtimeS"] == 0
    lichen("backup", str(tmp_path / "after"), "--with-secret")
    peer = start()

    async def is_used_up() -> bool:
        status = asyncio.create_task(asyncio.to_thread(lichen, "radio", "status"))
        while not status.done():
            air.ask(peer.id, 0)  # a station that never stops, however slow the command is
            await asyncio.wait([status], timeout=0.3)
        return bool(status.result()["modems"][0]["resumesAt"])

    asyncio.run(until(is_used_up))
    peer.end()
    used = sum(airtime_of(frame, channel) for frame in air.sent)
    assert 0.12 < used <= 0.36
    assert max(unaccounted) < 1e-9
    lichen("radio", "remove")
    assert add(air.device.replace("127.0.0.1", "localhost"))["airtimeS"] >= used - 1e-9
    for name in ("before", "after"):
        restored = tmp_path / f"restored-{name}"
        lichen("restore", str(tmp_path / name), home=restored)
        status = add(air.device, restored)
        assert status["isAirtimeUnknown"]
        assert status["airtimeS"] == status["airtimeSMax"]


def test_a_peer_without_a_modem_imports_only_the_declaration_of_radio(tmp_path: Path) -> None:
    program = """
import asyncio, pathlib, sys
from lichen.api.sessions import LOCAL_API
from lichen.apps import all_apps
from lichen.node.runtime.home import Home, Settings
from lichen.node.runtime.service import Service

async def run():
    settings = Settings(port=0, host="127.0.0.1")
    service = Service(Home(pathlib.Path(sys.argv[1])), settings, all_apps(), LOCAL_API)
    await service.open(is_online=True)
    await service.listen()
    await service.close()

asyncio.run(run())
print([name for name in sys.modules if "radio" in name or "packing" in name or "kiss" in name])
"""
    command = [sys.executable, "-c", program, str(tmp_path / "peer")]
    loaded = subprocess.check_output(command, text=True).strip()
    assert loaded == "['lichen.features.radio']"


def test_a_private_message_that_was_on_air_does_not_wait(
    open_peer: Any, plug: Any, until: Any
) -> None:
    async def run() -> None:
        async with open_peer("a") as a, open_peer("b") as b:
            await follow(b, a.keyring.id)
            letter = POST | {"recps": [a.keyring.id, b.keyring.id]}
            withdrawal = ALLOW | {"allowed": False}
            _, sent, _, withheld = await a.context.publish([ALLOW, letter, withdrawal, letter])
            assert a.peer_for("").delivery(sent.key).state == "waiting"
            await plug(b)
            await plug(a)
            await until(lambda: held(b, a) == 3)
            await call(a, "lichen.removeRadio", "")
        async with open_peer("a") as a:
            peer = a.peer_for("")
            states = [peer.delivery(message.key).state for message in (sent, withheld)]
            assert states == ["on-its-way", "waiting"]
            visit: Any = SimpleNamespace(peer=peer, words=words_for("en"))
            assert DeliveryTexts(visit).state(sent)["text"] == "Sent by radio"

    asyncio.run(run())
