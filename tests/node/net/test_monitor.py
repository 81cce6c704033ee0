"""The network monitor: sleep, a changed network, and a clock that was set."""

import asyncio
import socket
import time
from collections.abc import Callable
from typing import Any

import pytest

from lichen.gossip import events
from lichen.node.net import monitor
from lichen.node.net.monitor import HERE, Clocks, NetworkMonitor, has_network
from lichen.node.net.own_addresses import WORLD, Network

pytestmark = pytest.mark.usefixtures("real_timeouts")

OpenPeer = Callable[..., Any]


class Machine:
    """A machine whose clocks and routes a test sets."""

    def __init__(self) -> None:
        self.clocks = Clocks(loop=1000.0, boot=5000.0, wall=1.6e9, processor=0.0)
        self.ways = {WORLD[0]: "10.0.0.2", WORLD[1]: ""}
        self.reported: list[events.Event] = []

    def pass_time(self, loop_s: float, boot_s: float, wall_s: float, busy_s: float = 0.0) -> None:
        before = self.clocks
        self.clocks = Clocks(
            before.loop + loop_s,
            before.boot + boot_s,
            before.wall + wall_s,
            before.processor + busy_s,
        )


@pytest.fixture
def machine(monkeypatch: pytest.MonkeyPatch) -> Machine:
    machine = Machine()
    monkeypatch.setattr(monitor, "read_clocks", lambda: machine.clocks)
    monkeypatch.setattr(monitor, "find_routes", lambda _hosts: dict(machine.ways))
    return machine


def watch_over(machine: Machine) -> NetworkMonitor:
    """Return a monitor that has checked once."""
    seen = NetworkMonitor(machine.reported.append, list)
    seen.check()
    assert machine.reported == []
    return seen


def look_after(machine: Machine, **passed: float) -> list[events.Event]:
    """Return the events that are reported after some time."""
    seen = watch_over(machine)
    machine.pass_time(**passed)
    seen.check()
    reported = list(machine.reported)
    machine.reported[:] = []
    seen.check()
    assert machine.reported == [], "it is told once"
    return reported


def test_nothing_is_reported_for_an_ordinary_moment(machine: Machine) -> None:
    assert look_after(machine, loop_s=2.1, boot_s=2.1, wall_s=2.3) == []


@pytest.mark.parametrize(
    ("passed", "clock_ms"),
    [
        ({"loop_s": 60.0, "boot_s": 60.0, "wall_s": 60.0}, None),
        ({"loop_s": 2.0, "boot_s": 3600.0, "wall_s": 3600.0}, (1.6e9 - 1000 + 3598) * 1000),
        ({"loop_s": 2.0, "boot_s": 2.0, "wall_s": 3600.0}, (1.6e9 - 1000 + 3598) * 1000),
        ({"loop_s": 9.0, "boot_s": 19.0, "wall_s": 19.0, "busy_s": 9.0}, (1.6e9 - 990) * 1000),
        ({"loop_s": 600.0, "boot_s": 600.0, "wall_s": 600.0, "busy_s": 2.0}, None),
        ({"loop_s": 8.0, "boot_s": 8.0, "wall_s": 8.0, "busy_s": 2.0}, None),
    ],
    ids=[
        "process was stopped",
        "machine slept",
        "virtual machine was stopped",
        "busy machine slept briefly",
        "busy machine slept on Windows",
        "busy process was stopped briefly",
    ],
)
def test_a_suspension_is_reported(
    machine: Machine, passed: dict[str, float], clock_ms: float | None
) -> None:
    reported = look_after(machine, **passed)
    assert reported[-1] == events.Resumed()
    assert reported[:-1] == ([] if clock_ms is None else [events.ClockSet(clock_ms)])


@pytest.mark.parametrize("busy_s", [30.0, 3.0], ids=["own processor", "shared processor"])
def test_a_long_turn_of_the_loop_is_no_suspension(machine: Machine, busy_s: float) -> None:
    assert look_after(machine, loop_s=30.0, boot_s=30.0, wall_s=30.0, busy_s=busy_s) == []


def test_a_clock_that_was_set_back_is_reported(machine: Machine) -> None:
    reported = look_after(machine, loop_s=2.0, boot_s=2.0, wall_s=-86400.0)
    assert reported == [events.ClockSet((1.6e9 - 1000 - 86402) * 1000)]


def test_a_clock_that_is_corrected_bit_by_bit_is_reported_in_the_end(machine: Machine) -> None:
    seen = watch_over(machine)
    for _ in range(12):
        machine.pass_time(2.0, 2.0, 2.1)
        seen.check()
    assert [type(event) for event in machine.reported] == [events.ClockSet]


def test_another_network_is_reported(machine: Machine) -> None:
    seen = watch_over(machine)
    steps = (
        ({WORLD[0]: "10.9.9.9", WORLD[1]: ""}, True),
        ({WORLD[0]: "", WORLD[1]: "", HERE: ""}, False),
        ({WORLD[0]: "", WORLD[1]: "", HERE: "192.168.7.7"}, True),
        ({WORLD[0]: "", WORLD[1]: "", HERE: "192.168.7.8"}, True),
        ({WORLD[0]: "10.0.0.2", WORLD[1]: "fd00::2"}, True),
    )
    for routes, is_online in steps:
        machine.ways = routes
        seen.check()
        seen.check()
        assert machine.reported == [events.NetworkChanged(is_online)]
        machine.reported.clear()


def test_a_start_without_network_is_reported(machine: Machine) -> None:
    machine.ways = {WORLD[0]: "", WORLD[1]: "", HERE: ""}
    NetworkMonitor(machine.reported.append, list).check()
    assert machine.reported == [events.NetworkChanged(is_online=False)]


def test_a_new_connection_is_no_other_network(machine: Machine) -> None:
    seen = watch_over(machine)
    machine.ways["10.0.0.7"] = "10.0.0.2"
    seen.check()
    assert machine.reported == []
    machine.ways["10.0.0.7"] = ""
    seen.check()
    assert machine.reported == [events.NetworkChanged(is_online=True)]


def test_the_system_is_asked_for_routes(monkeypatch: pytest.MonkeyPatch) -> None:
    routes = monitor.find_routes(["127.0.0.1"])
    assert routes["127.0.0.1"] == "127.0.0.1"
    assert not has_network({"127.0.0.1": "127.0.0.1", WORLD[0]: "", HERE: ""})

    def unreachable(*_more: Any) -> None:
        raise OSError(101, "Network is unreachable")

    monkeypatch.setattr(monitor, "own_networks", lambda: [Network("10.1.1.1", "10.1.1.255")])
    monkeypatch.setattr(socket.socket, "connect", unreachable)
    assert monitor.find_routes([]) == {WORLD[0]: "", WORLD[1]: "", HERE: "10.1.1.1"}


def test_a_clock_that_is_set_changes_no_time_of_a_running_peer(
    open_peer: OpenPeer, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def run() -> None:
        async with open_peer() as peer:
            started_at = peer.started_at
            now = time.time
            monkeypatch.setattr(monitor.time, "time", lambda: now() + 1e6)
            peer._monitor.check()
            assert peer.started_at == pytest.approx(started_at + 1e6, abs=1.0)
            clock_ms = peer.shell.core._state.clock_ms
            told_s = clock_ms / 1000 + asyncio.get_running_loop().time()
            assert told_s == pytest.approx(time.time(), abs=1.0)

    asyncio.run(run())
