"""Every exchange with JavaScript peers, again after reconnections and after each side's restart.

These peers keep state from one connection to the next, so a first connection proves little.
"""

from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest
from exchanges import Exchanges
from lichen_room import LichenRoom
from peers import PeerError, wait_until
from scenes import SYNC_S_MAX, MadeFeed, MakePeer, befriend, load

from lichen.feed.invites import ROOM_SEED
from lichen.feed.rooms import tunnel_address

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


PRIVATE_METHODS = ("env", f"NODE_OPTIONS=--require={Path(__file__).with_name('private.js')}")
POST: dict[str, object] = {"type": "post", "text": "hello"}

MakeServer = Callable[..., LichenRoom]


@pytest.fixture(autouse=True)
def _invites_to_loopback(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("LICHEN_ALLOW_LOOPBACK", "1")


@pytest.fixture
def make_server(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[MakeServer]:
    """Return a function that starts Lichen's pub or room. Later peers trust its certificate."""
    servers: list[LichenRoom] = []

    def make(kind: str, *options: str) -> LichenRoom:
        server = LichenRoom(tmp_path / kind, kind)
        servers.append(server)
        for name, value in server.environment.items():
            monkeypatch.setenv(name, value)
        return server.start(*options)

    yield make
    for server in servers:
        server.kill()


def make_script(make_peer: MakePeer, kind: str, **settings: Any) -> Any:
    return make_peer(kind, sympathy=3, within=PRIVATE_METHODS, **settings)


def dial(caller: Any, address: str, callee: str) -> None:
    """Dial until connected: the callee may not be in its room yet, or have dialled first."""

    def is_connected() -> bool:
        with suppress(PeerError):
            if callee not in caller.connected():
                caller.connect(address)
        return callee in caller.connected()

    wait_until(is_connected, SYNC_S_MAX, every_s=0.2)


def hang_up(script: Any) -> None:
    script.disconnect()
    wait_until(lambda: not script.connected(), SYNC_S_MAX)


def play(
    exchanges: Exchanges, lichen: Any, script: Any, connect: Callable[[], None], server: Any = None
) -> None:
    """Exchange everything on four connections, and after the restart of each process."""

    def restart(process: Any) -> None:
        process.stop()
        process.start()
        exchanges.prepare()

    interruptions: dict[str, Callable[[], None]] = {
        "writing before the first connection": exchanges.prepare,
        # ssb-blobs fails only on a connection before which it had nothing new to announce.
        "a reconnection": lambda: None,
        "another reconnection": lambda: None,
        "writing while apart": exchanges.prepare,
        "a restart of the JavaScript peer": lambda: restart(script),
        "a restart of Lichen": lambda: restart(lichen),
    }
    if server is not None:
        interruptions["a restart of the server"] = lambda: restart(server)
    for name, interrupt in interruptions.items():
        print(f"after {name}")
        for peer in lichen.connected():
            with suppress(PeerError):  # a tunnel has ended with its room
                lichen.call("conn.disconnect", peer)
        hang_up(script)
        interrupt()
        connect()
        exchanges.check()


@pytest.mark.parametrize("dialler", ["lichen", "script"])
@pytest.mark.parametrize("kind", ["tribes", "legacy", "legacy-without-ebt"])
def test_directly(make_peer: MakePeer, tmp_path: Path, kind: str, dialler: str) -> None:
    lichen = make_peer("lichen")
    script = make_script(make_peer, kind)
    caller, callee = (lichen, script) if dialler == "lichen" else (script, lichen)

    def connect() -> None:
        dial(caller, callee.address, callee.feed)

    play(Exchanges(lichen, script, tmp_path), lichen, script, connect)


@pytest.mark.parametrize("kind", ["legacy", "modern"])
def test_through_our_pub(
    make_peer: MakePeer, make_server: MakeServer, tmp_path: Path, kind: str
) -> None:
    pub = make_server("pub", "--hops", "2")
    code = pub.invite(uses=3)
    lichen = make_peer("lichen")
    script = make_script(make_peer, kind, invites=True)
    lichen.call("lichen.join", code)
    script.call("invoke", "invite", "accept", code)

    def connect() -> None:
        for member in (lichen, script):
            dial(member, pub.address, pub.feed)

    play(Exchanges(lichen, script, tmp_path), lichen, script, connect, pub)

    newcomer = make_peer(kind, invites=True)
    newcomer.call("invoke", "invite", "accept", code)
    hang_up(newcomer)  # the invite's own connection may still be open
    dial(newcomer, pub.address, pub.feed)
    newcomer.wait_for({lichen.feed: lichen.received(lichen.feed)}, SYNC_S_MAX)


def test_with_ssb_server_as_a_pub(make_peer: MakePeer, tmp_path: Path) -> None:
    pub = make_script(make_peer, "legacy", invites=True, host="127.0.0.1")
    code = pub.call("invoke", "invite", "create", 2)
    lichen = make_peer("lichen")
    lichen.call("lichen.join", code)

    play(Exchanges(lichen, pub, tmp_path), lichen, pub, lambda: dial(lichen, pub.address, pub.feed))

    newcomer = make_peer("lichen")
    newcomer.call("lichen.join", code)
    newcomer.wait_for({lichen.feed: lichen.received(lichen.feed)}, SYNC_S_MAX)


@pytest.mark.parametrize(("room_kind", "dialler"), [("lichen", "script"), ("ssb-room", "lichen")])
def test_through_a_room(
    make_peer: MakePeer, make_server: MakeServer, tmp_path: Path, room_kind: str, dialler: str
) -> None:
    room: Any = make_server("room") if room_kind == "lichen" else make_peer("room")
    lichen = make_peer("lichen")
    if room_kind == "lichen":
        script = make_script(make_peer, "modern", invites=True, environment=room.environment)
        lichen.call("lichen.join", room.invite())
        script.call("invoke", "httpInviteClient", "claim", room.invite())
    else:
        script = make_script(make_peer, "modern", invites=True)
        lichen.call("lichen.join", f"{room.address}:{ROOM_SEED}")
    caller, callee = (lichen, script) if dialler == "lichen" else (script, lichen)

    def connect() -> None:
        for member in (lichen, script):
            dial(member, room.address, room.feed)
        tunnel = tunnel_address(room.feed, callee.feed)
        dial(caller, tunnel, callee.feed)
        # Lichen also dials a friend whom it sees in the room. ssb-blobs has one stream for each
        # peer, and loses it when the second of two crossing connections is closed.
        if caller is script:
            wait_until(lambda: script.feed in lichen.connected(), SYNC_S_MAX)
            lichen.call("conn.disconnect", script.feed)  # which also stops its dialling
            wait_until(lambda: lichen.feed not in script.connected(), SYNC_S_MAX)
            dial(script, tunnel, lichen.feed)

    play(Exchanges(lichen, script, tmp_path), lichen, script, connect, room)


@pytest.mark.parametrize("grows", ["while connected", "between connections"])
def test_a_feed_that_was_declined_during_the_start_is_offered_again(
    make_peer: MakePeer, tmp_path: Path, grows: str
) -> None:
    lichen = make_peer("lichen")
    script = make_peer("modern", hops=1)
    author = MadeFeed(1).write(POST)
    befriend(lichen, script)
    lichen.follow(author.id)
    for peer in (lichen, script):
        load(peer, [author], tmp_path / "feed.jsonl")
    lichen.wait_until_ready(SYNC_S_MAX)

    # The test takes the place of the scheduler, which requests feeds a moment after the start.
    lichen.connect(script.address)
    script.wait_for({lichen.feed: 2}, SYNC_S_MAX)
    wait_until(lambda: script.call("hasDeclined", author.id, lichen.feed), SYNC_S_MAX)
    script.call("requestFeed", author.id)
    script.publish(POST)
    lichen.wait_for({script.feed: 2}, SYNC_S_MAX)

    if grows == "between connections":
        lichen.call("conn.disconnect", script.feed)
    load(lichen, [author.write(POST)], tmp_path / "feed.jsonl")
    dial(lichen, script.address, script.feed)
    script.wait_for({author.id: 2}, SYNC_S_MAX)
