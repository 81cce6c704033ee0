"""An error in each background loop of peers, a host with its member, and a room."""

import asyncio
import re
import types
from collections.abc import AsyncIterator, Generator
from contextlib import AsyncExitStack, aclosing, asynccontextmanager
from functools import partial
from pathlib import Path
from typing import Any

import pytest
from hosts import Street, open_street
from ports import reserve_port, reserve_udp_port
from running_peers import open_peer, umask, until
from structlog.testing import capture_logs

import lichen
from lichen.api.client import OfflineClient
from lichen.features.hosting.networks import LocalNetwork
from lichen.features.https.lent_names import LentName, LentNames
from lichen.features.invites import approvals
from lichen.features.radio.api import Setup
from lichen.features.radio.radios import Radios
from lichen.features.reach.reach import WAYS, Reach
from lichen.node.net import lan
from lichen.node.net.own_addresses import Network
from lichen.node.runtime import loops
from lichen.node.runtime.apps import run_app_work
from lichen.node.runtime.automatic import is_automatic
from lichen.node.runtime.declared_settings import BLOB_QUOTA
from lichen.node.runtime.service import Service
from lichen.program.web_server import open_web
from lichen.rooms.lending.https_port import HttpsPort
from lichen.rooms.policy import Role
from lichen.web.listeners import listen

__all__ = ["open_peer", "umask", "until"]
pytestmark = [pytest.mark.slow, pytest.mark.unix("Windows cannot host")]

HERE = "127.0.0.1"
STARTED = re.compile(r'(?:loops\.start|start_once|keep_running|app_loop)\(\s*"([^"]+)"')


@pytest.fixture(autouse=True)
def _quick_and_local(monkeypatch: pytest.MonkeyPatch) -> None:
    networks = [LocalNetwork(HERE, "aa:aa:aa:aa:aa:01")]
    monkeypatch.setattr("lichen.features.hosting.networks.find_networks", lambda: networks)
    monkeypatch.setattr(lan, "own_networks", list)
    for reference in WAYS.values():
        monkeypatch.setattr(reference.replace(":", "."), lambda *_: asyncio.Event().wait())
    monkeypatch.setattr(loops, "PAUSE_S_MIN", 0.01)
    monkeypatch.setattr(approvals, "PAUSE_S_MIN", 0.05)


@types.coroutine
def fail_at_first_wait(work: Any) -> Generator[Any, Any]:
    """Raise inside a coroutine, so that it has to undo what it has set up until then."""
    error = RuntimeError("door code 4711")
    try:
        if (awaited := work.send(None)) is not None:
            awaited.cancel()
        awaited = work.throw(error)
        while True:
            yield awaited
            awaited = work.send(None)
    except StopIteration:
        raise error from None


@pytest.fixture
def restarted(monkeypatch: pytest.MonkeyPatch) -> dict[str, bool]:
    """Let the first run of every loop fail. Return by name whether a further one has begun."""
    was_restarted: dict[str, bool] = {}
    start = loops.Loops.start

    def start_failing(group: Any, name: str, title: str, function: Any, **more: Any) -> Any:
        runs = []
        was_restarted.setdefault(name, False)

        async def run() -> None:
            runs.append(name)
            if len(runs) == 1:
                await fail_at_first_wait(function())
            was_restarted[name] = True
            await function()

        return start(group, name, title, run, **more)

    monkeypatch.setattr(loops.Loops, "start", start_failing)
    return was_restarted


@asynccontextmanager
async def full_street(
    at: Any, open_peer: Any, until: Any, folder: Path, name: str
) -> AsyncIterator[tuple[Street, list[Service]]]:
    """Let people join a circle with a phone, with a poster, and with a short link."""
    peer = partial(open_peer, allows_loopback=True, has_lan=False, has_pubs=False)
    async with (
        open_street(peer, until, folder, name) as street,
        run_app_work(street.service),
        peer(f"{name}-ben") as ben,
        peer(f"{name}-cem") as cem,
    ):
        at.db.members.add(street.service.keyring.id, Role("moderator"))
        await street.call("lichen.join", at.site.address)
        bea = await street.join("Bea")
        await street.call("poster.revoke", street.circle)
        link = (await street.call("poster.make", street.circle))["link"]
        await OfflineClient(ben).call("poster.ask", link, {"name": "Ben"})
        await until(lambda: street.call("poster.requests", street.circle))
        await street.call("poster.admit", street.circle, [ben.keyring.id], {"shareHistory": True})
        invite = await street.call("invite.friend", {"circle": street.circle, "shareHistory": True})
        request: Any = await OfflineClient(cem).call("lichen.join", invite["short_link"], True)
        await street.call("invite.confirm", request["code"])
        everybody = [street.service, bea.service, ben, cem]
        feeds = {peer.keyring.id for peer in everybody}

        def has_joined(service: Service) -> bool:
            circles = service.peer_for("").circles
            circle = circles.get(street.circle)
            # With a link, the steward admits somebody only after they have asked to join.
            is_full = circle and feeds <= {*circle.members} and all(map(circle.has_joined, feeds))
            return bool(is_full) and not circles.pending()

        await until(lambda: all(map(has_joined, everybody)))
        yield street, everybody


async def turn_on_the_rest(at: Any, street: Street, other: Service, stack: AsyncExitStack) -> None:
    host = street.service
    wifi, modem = (stack.enter_context(reserve_port()) for _ in range(2))
    await street.host.addresses.wifi.turn_on(HERE, wifi)
    await Radios.of(host).add(Setup(f"{HERE}:{modem}", 1200, 0))
    for way in WAYS:
        await Reach.of(host).choose(way, True)
    LentNames.of(host).listen(LentName(other.keyring.id, "ana.test", 443), lambda *_: None)
    plain, signed, circle = (stack.enter_context(reserve_udp_port()) for _ in range(3))
    assert host.listeners is not None
    local = lan.Lan(
        host.context,
        host.listeners,
        list,
        host=HERE,
        plain_port=plain,
        signed_port=signed,
        circle_port=circle,
    )
    stack.push_async_callback(local.close)
    await local.apply(lan.ANNOUNCE)
    local.networks = lambda: [Network(HERE, HERE)]  # type: ignore[method-assign]
    host.local_network = local
    await street.call("invitation.open", street.circle)
    await (await stack.enter_async_context(open_web(other, 0))).devices._try_open()
    listener = stack.enter_context(listen(HERE, 0, ""))
    port = HttpsPort(listener, at.room, lambda _pipe: asyncio.sleep(0))
    await stack.enter_async_context(aclosing(port))
    await other.blobs.add(b"more than the quota")
    other.store.local.set_setting(BLOB_QUOTA.name, 1)
    other.blob_quota.check_again()


@pytest.fixture
def logged() -> Generator[list[Any]]:
    with capture_logs() as entries:
        yield entries


async def test_every_loop_is_logged_and_goes_on(
    at: Any, open_peer: Any, until: Any, tmp_path: Path, restarted: dict[str, bool], logged: Any
) -> None:
    sources = Path(lichen.__file__).parent.rglob("*.py")
    in_source = {name for source in sources for name in STARTED.findall(source.read_text("utf-8"))}
    async with (
        full_street(at, open_peer, until, tmp_path, "Ana") as (street, everybody),
        AsyncExitStack() as stack,
    ):
        await turn_on_the_rest(at, street, everybody[-1], stack)
        assert in_source <= restarted.keys(), "turn a new loop on above"
        assert {"journal", "circles", "recovery", *WAYS} <= restarted.keys()
        await until(lambda: all(restarted.values()))
        assert [peer.context.loops.problems() for peer in everybody] == [[]] * len(everybody)
    assert {
        entry["task"] for entry in logged if entry["event"] == "task-failed"
    } == restarted.keys()
    assert "4711" not in str([entry.get("exception") for entry in logged])
    left = {task.get_name() for task in asyncio.all_tasks()} & restarted.keys()
    server_loops = {"server", "server-disk", "server-log"}
    assert left == {*server_loops, "room-changes", "room-lists", "web-listener"}, "only the room's"


async def test_an_error_right_after_signing_repeats_no_message(
    at: Any, open_peer: Any, until: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    publish = Service.publish_sealed
    failed = set()

    async def publish_and_fail(service: Service, texts: Any) -> Any:
        messages = await publish(service, texts)
        loop = loops.current_loop()
        if messages and is_automatic() and loop and loop.name != "site-listener":  # not in a form
            failed.add(loop.name)
            raise RuntimeError
        return messages

    async def count_messages(name: str) -> list[int]:
        async with full_street(at, open_peer, until, tmp_path, name) as (_street, everybody):
            return [peer.store.log.received(peer.keyring.id) for peer in everybody]

    usual = await count_messages("Ana")
    monkeypatch.setattr(Service, "publish_sealed", publish_and_fail)
    assert await count_messages("Ada") == usual
    assert failed >= {"admissions", "poster-entering", "approval", "circle-links"}
