"""Choosing ways to be reached and running them, with a stand-in for the router's way."""

import asyncio
import subprocess
import sys
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.api.sessions import LOCAL_API
from lichen.features.reach import reach
from lichen.features.reach.reach import Reach
from lichen.features.reach.way import Report, WayState
from lichen.feed.addresses import NetAddress, encode_address
from lichen.gossip import events
from lichen.node.errors import ApiError
from lichen.node.runtime import loops
from lichen.node.runtime.context import Context
from lichen.node.runtime.home import Home, Settings
from lichen.node.runtime.service import Service

pytestmark = pytest.mark.slow


PROXY = "socks5://127.0.0.1:1"


class StandIn:
    """A way that is ready at once, and records when it begins and has cleaned up."""

    def __init__(self) -> None:
        self.steps: list[str] = []
        self.faults = 0
        self.clean_up: Callable[[], Awaitable[object]] = lambda: asyncio.sleep(0.01)

    async def __call__(self, context: Context, port: int, report: Report) -> None:
        self.steps.append("begun")
        address = NetAddress(f"11.77.0.{len(self.steps)}", port, context.keyring.id, None, "net")
        report(WayState("ready", (encode_address(address),), "pcp"))
        if self.faults:
            self.faults -= 1
            raise KeyError("a bug")
        try:
            await asyncio.Event().wait()
        finally:
            report(WayState("failed", (), "too-late"))
            await self.clean_up()
            self.steps.append("ended")


@pytest.fixture
def way(monkeypatch: pytest.MonkeyPatch) -> StandIn:
    stand_in = StandIn()
    monkeypatch.setattr("lichen.features.reach.mapping.keep_mapped", stand_in)
    return stand_in


@asynccontextmanager
async def opened(folder: Path, *, listens: bool = True) -> AsyncIterator[Service]:
    service = Service(Home(folder), Settings(port=0, host="127.0.0.1", lan="off"), (), LOCAL_API)
    await service.open(is_online=listens)
    try:
        if listens:
            await service.listen()
        async with asyncio.timeout(60):
            yield service
    finally:
        await service.close()


async def switch(service: Service, name: str, is_on: bool = True, **options: Any) -> Any:
    choice = {"way": name, "on": is_on, "waitS": 30, **options}
    ways: Any = await OfflineClient(service).call("lichen.setReach", choice)
    return ways[name]


async def until(condition: Callable[[], object]) -> None:
    while not condition():  # noqa: ASYNC110 (there is no event to wait for)
        await asyncio.sleep(0.005)


def test_a_choice_without_a_running_peer_holds_from_the_next_start(
    tmp_path: Path, way: StandIn
) -> None:
    async def run() -> None:
        async with opened(tmp_path) as service:
            assert not Reach.of(service).status().chosen()
        async with opened(tmp_path, listens=False) as service:
            status = await switch(service, "mapping")
            assert (status["isChosen"], status["state"], status["cause"]) == (
                True,
                "off",
                "not-running",
            )
        assert way.steps == []
        async with opened(tmp_path) as service:
            await until(lambda: Reach.of(service).addresses.offered)
            await switch(service, "mapping")
            assert way.steps == ["begun"], "a way that is ready is left alone"
        assert way.steps == ["begun", "ended"]
        async with opened(tmp_path) as service:
            assert (await switch(service, "mapping", False))["state"] == "off"
            assert Reach.of(service).addresses.offered == ()
        way.steps.clear()
        async with opened(tmp_path):
            await asyncio.sleep(0.01)
        assert way.steps == []

    asyncio.run(run())


@pytest.mark.parametrize("event", [events.Resumed(), events.NetworkChanged(True)])
def test_the_router_is_asked_anew_only_after_the_last_run_has_ended(
    tmp_path: Path, way: StandIn, event: events.Event
) -> None:
    async def run() -> None:
        async with opened(tmp_path) as service:
            (first,) = (await switch(service, "mapping"))["addresses"]
            for _ in range(3):
                service.on_machine_event(event)
                await asyncio.sleep(0)
            await Reach.of(service).settle("mapping", 30)
            assert way.steps == ["begun", "ended", "begun"]
            assert Reach.of(service).addresses.offered == (first.replace(".0.1:", ".0.3:"),)

    asyncio.run(run())


def test_a_way_that_raises_loses_its_address_and_is_started_again(
    tmp_path: Path, way: StandIn, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def run() -> None:
        async with opened(tmp_path) as service:
            way.faults = 3
            assert (await switch(service, "mapping"))["cause"] == "error"
            assert Reach.of(service).addresses.offered == ()
            monkeypatch.setattr(loops, "PAUSE_S_MIN", 0.001)
            await switch(service, "mapping")
            await until(lambda: Reach.of(service).addresses.offered)
            assert way.steps == ["begun"] * 4

    asyncio.run(run())


def test_a_way_that_never_ends_does_not_hold_up_the_exit(
    tmp_path: Path, way: StandIn, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(reach, "END_S_MAX", 0.01)
    way.clean_up = lambda: asyncio.Event().wait()

    async def run() -> None:
        async with asyncio.timeout(60), opened(tmp_path) as service:
            await switch(service, "mapping")
        assert way.steps == ["begun"]

    asyncio.run(run())


def test_a_proxy_leaves_only_the_onion(tmp_path: Path, way: StandIn) -> None:
    async def run() -> None:
        async with opened(tmp_path / "peer") as service:
            call = OfflineClient(service).call
            await switch(service, "mapping")
            await switch(service, "introducer")
            await call("lichen.proxy", PROXY)
            assert Reach.of(service).addresses.offered == ()
            await until(lambda: way.steps == ["begun", "ended"])
            for name in ("mapping", "introducer"):
                assert Reach.of(service).status().by_name()[name].cause == "proxy"
                with pytest.raises(ApiError, match="With a proxy"):
                    await switch(service, name)
            assert not (await switch(service, "introducer", False))["isChosen"]
            assert (await switch(service, "onion", control="127.0.0.1:1"))["cause"] == "no-tor"
        async with opened(tmp_path / "peer") as service:
            await asyncio.sleep(0.01)
            assert way.steps == ["begun", "ended"]
            await OfflineClient(service).call("lichen.proxy", "off")
            await until(lambda: Reach.of(service).addresses.offered)

    asyncio.run(run())


@pytest.mark.parametrize(
    "choice",
    [
        {},
        {"way": "mapping"},
        {"way": "introducer", "on": None},
        {"way": "friends", "on": True},
        {"way": "mapping", "on": True, "waitS": 1e9},
        {"way": "onion", "on": True, "control": "11.77.0.1:9051"},
        {"way": "onion", "on": True, "passwordFile": "relative"},
        {"way": "onion", "on": True, "passwordFile": "/a\0b"},
        {"way": "onion", "on": True, "passwordFile": "/" + "a" * 5000},
        *({"way": "introducer", "on": True, "limit": limit} for limit in (0, -1, "0", "much", [])),
    ],
)
def test_a_faulty_choice_changes_nothing(tmp_path: Path, choice: Any) -> None:
    async def run() -> None:
        async with opened(tmp_path, listens=False) as service:
            before = service.store.local.settings()
            with pytest.raises(ApiError):
                await OfflineClient(service).call("lichen.setReach", choice)
            assert service.store.local.settings() == before

    asyncio.run(run())


def test_a_peer_imports_no_way_that_is_not_chosen(tmp_path: Path) -> None:
    script = (
        "import sys, lichen.daemon; from lichen.cli.main import run; "
        f"assert run(['status', '--home', {str(tmp_path)!r}]) == 0; print(*sys.modules)"
    )
    process = subprocess.run(
        (sys.executable, "-c", script), check=True, capture_output=True, text=True
    )
    assert "lichen.features.reach.reach" in process.stdout.split()
    assert not {target.partition(":")[0] for target in reach.WAYS.values()} & {
        *process.stdout.split()
    }


@pytest.mark.parametrize(
    "address",
    [("192.168.1.1", 5351), ("239.255.255.250", 1900), ("127.0.0.1", 9051), "/run/tor/control"],
)
def test_no_test_can_reach_the_real_router_or_tor(address: object) -> None:
    """Raise the event that precedes a connection; there is no socket, so nothing is sent."""
    with pytest.raises(ConnectionRefusedError):
        sys.audit("socket.sendto", None, address)
    script = f"import sys; sys.audit('socket.connect', None, {address!r})"
    child = subprocess.run((sys.executable, "-c", script), check=False, capture_output=True)
    assert b"tests must not use this address" in child.stderr


def test_the_peer_of_one_command_leaves_friends_their_addresses(
    tmp_path: Path, way: StandIn, monkeypatch: pytest.MonkeyPatch
) -> None:
    onion = StandIn()
    monkeypatch.setattr("lichen.features.reach.onion.keep_onion", onion)

    async def run() -> None:
        async with opened(tmp_path, listens=False) as service:
            await switch(service, "mapping")
            await switch(service, "onion")
            await service.listen(is_brief=True)
            assert (way.steps, onion.steps) == ([], ["begun"])
            assert Reach.of(service).addresses.offered == ()

    asyncio.run(run())
