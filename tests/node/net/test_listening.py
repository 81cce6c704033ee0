"""No timeout blames a peer for a stall of our loop, and a dead peer is dropped all the same."""

import asyncio
import gc
import socket
import sys
import time
import weakref
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest
from stalls import LONG_S, Stalls

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "js"))

from callers import Caller

from lichen.api.client import OfflineClient
from lichen.api.connections import with_dates
from lichen.gossip import events
from lichen.node.net.listening import listening_clock
from lichen.node.runtime import limits
from lichen.node.runtime.service import Service
from lichen.wire.events import EndCall

OpenPeer = Callable[..., Any]


@pytest.fixture
def stalls(monkeypatch: pytest.MonkeyPatch) -> Stalls:
    return Stalls(monkeypatch)


def address_of(peer: Service) -> str:
    assert peer.listeners is not None
    return peer.listeners.addresses()[0]


def connected_ids(peer: Service) -> set[str]:
    return {status.peer for status in peer.shell.core.snapshot().peers}


def test_a_stalled_loop_drops_only_the_dead_peer_among_live_ones(
    open_peer: OpenPeer, stalls: Stalls, until: Any
) -> None:
    async def run() -> None:
        async with open_peer() as server:
            dead, *live = [await Caller().connect(address_of(server)) for _ in range(6)]
            server.shell.deliver(events.Resumed())
            probes = [await caller.called("whoami") for caller in live]
            for caller, probe in zip(live, probes, strict=True):
                caller.perform(EndCall(probe.call, "no such method"))
            stalls.stall()  # with the answers unread
            with stalls.in_every_turn():
                await until(lambda: dead.link.is_lost)
            assert connected_ids(server) == {caller.id for caller in live}
            assert server.shell.close_reasons == {"no-answer": 1}
            for caller in live:
                caller.link.abort("done")

    asyncio.run(run())


@pytest.mark.parametrize("kind", ["net", "ws"])
def test_peers_connect_although_every_turn_is_longer_than_their_timeouts(
    open_peer: OpenPeer, stalls: Stalls, kind: str
) -> None:
    async def run() -> None:
        async with open_peer("one") as caller, open_peer("other", ws_port=0) as listener:
            [address] = [
                address for address in listener.listeners.addresses() if address.startswith(kind)
            ]
            # Both peers share the loop, so a handshake takes twice its usual number of turns.
            with stalls.in_every_turn():
                await OfflineClient(caller).call("conn.connect", address)
            assert connected_ids(caller) == {listener.keyring.id}
            assert caller.shell.close_reasons == listener.shell.close_reasons == {}

    asyncio.run(run())


def test_a_server_that_stays_busy_ends_a_silent_handshake(
    open_peer: OpenPeer, stalls: Stalls, until: Any
) -> None:
    async def run() -> None:
        async with open_peer() as server:
            with (
                socket.create_connection(("127.0.0.1", server.listeners.port)),
                stalls.in_every_turn(),
            ):
                await until(lambda: server.shell.close_reasons)
            assert server.shell.close_reasons == {"handshake-timeout": 1}

    asyncio.run(run())


@pytest.mark.unix("Windows keeps the length of a listening socket's queue")
def test_more_callers_than_one_turn_accepts_can_wait_during_a_stall(
    open_peer: OpenPeer, until: Any
) -> None:
    async def run() -> None:
        async with open_peer() as server:
            with ExitStack() as stack:
                endpoint = ("127.0.0.1", server.listeners.port)
                # These block the loop. Beyond the system's queue, connecting would time out.
                for _ in range(140):
                    stack.enter_context(socket.create_connection(endpoint, 30))
            await until(lambda: sum(server.shell.close_reasons.values()) >= 140)
            assert server.shell.link_count == 0

    asyncio.run(run())


def test_the_time_of_day_and_of_a_new_connection_include_earlier_stalls(
    open_peer: OpenPeer, stalls: Stalls, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def run() -> None:
        async with open_peer() as server:
            stalls.stall()
            real_time = time.time
            monkeypatch.setattr(time, "time", lambda: real_time() + LONG_S)
            server._monitor.stop()  # it reads the loop's clock without the stall
            caller = await Caller().connect(address_of(server))
            ping = caller.open("gossip.ping", "duplex", {})
            caller.send(ping, b"1")
            about_now = pytest.approx(time.time(), abs=LONG_S / 2)
            assert int(await caller.take(ping)) / 1000 == about_now
            [status] = with_dates(server.shell.core.snapshot().peers)
            assert status.since_s == about_now
            caller.link.abort("done")

    asyncio.run(run())


def test_a_turn_of_any_length_counts_for_little(stalls: Stalls) -> None:
    async def run() -> None:
        clock = listening_clock()
        before = clock.now()
        stalls.stall()
        during = clock.read()
        stalls.stall()
        assert clock.now() == during.now
        assert during.now - before <= limits.BEAT_S + limits.BEAT_LATE_S + 1e-6
        assert clock.read().stalled_s >= during.stalled_s + LONG_S

    asyncio.run(run())


def test_a_clock_does_not_keep_its_closed_loop() -> None:
    async def run() -> weakref.ref[asyncio.AbstractEventLoop]:
        listening_clock()
        return weakref.ref(asyncio.get_running_loop())

    loop = asyncio.run(run())
    gc.collect()
    assert loop() is None
