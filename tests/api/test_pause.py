"""A copied data folder and a forked own feed, between real peers."""

import asyncio
import shutil
from pathlib import Path
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.features.offline import sync as once
from lichen.gossip import events
from lichen.node.errors import ApiError
from lichen.node.runtime import receipts
from lichen.node.runtime.service import Service

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def _short_quiet(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(once, "QUIET_S", 0.2)


async def post(who: Service, *texts: str) -> None:
    await who.publish([{"type": "post", "text": text} for text in texts])


async def follow(who: Service, whom: Service) -> None:
    await who.publish([{"type": "contact", "contact": whom.keyring.id, "following": True}])
    who.set_hops(2)


async def sync(who: Service, friend: Any) -> tuple[Any, str]:
    """Return the report of an exchange with a friend, and the friend's state."""
    address = events.Address(friend.listeners.addresses()[0], friend.keyring.id, autoconnect=False)
    who.shell.deliver(events.AddressAdded(address))
    report: Any = [progress async for progress in OfflineClient(who).source("lichen.sync", {})][-1]
    return report, next(peer["state"] for peer in report["peers"] if peer["id"] == address.peer)


async def copy_of_me(open_peer: Any, tmp_path: Path, friend: Service) -> None:
    """Make the folders ``me`` and ``copy``, whose first message a friend has."""
    async with open_peer("me") as me:
        await follow(friend, me)
        await post(me, "shared")
        assert (await sync(me, friend))[1] == "has-all"
    shutil.copytree(tmp_path / "me", tmp_path / "copy", ignore=shutil.ignore_patterns("run"))
    async with open_peer("copy", listens=False) as copy:
        await OfflineClient(copy).call("lichen.confirmOnlyCopy")


@pytest.mark.parametrize(("there", "here"), [(1, 1), (1, 3), (3, 1)])
def test_a_fork_is_found_whichever_branch_is_longer(
    open_peer: Any, tmp_path: Path, there: int, here: int
) -> None:
    async def scene() -> None:
        async with open_peer("friend") as friend:
            await copy_of_me(open_peer, tmp_path, friend)
            async with open_peer("me") as me:
                await post(me, *["there"] * there)
                assert (await sync(me, friend))[0]["outcome"] == "done"
            async with open_peer("copy", listens=False) as copy:
                await post(copy, *["here"] * here)
            async with open_peer("copy") as copy:
                report, state = await sync(copy, friend)
                assert (report["outcome"], report["replicas"]) == ("partly-done", 0)
                assert (state, report["paused"]["reason"]) == ("other-branch", "fork")
                assert copy.peer_for("").copies(2) == 0
        async with open_peer("copy", listens=False) as copy:
            client: Any = OfflineClient(copy)
            await client.call("lichen.liftGuard")
            with pytest.raises(ApiError, match="two different versions of your message 2"):
                await post(copy, "more")
            assert (await client.call("lichen.health"))["status"] == "paused"
            findings = {finding["check"]: finding for finding in await client.call("lichen.doctor")}
            assert findings["publishing"]["verdict"] == "fail"

    asyncio.run(scene())


def test_a_receipt_of_an_earlier_version_is_compared_at_the_next_connection(
    open_peer: Any, tmp_path: Path, link_up: Any, until: Any
) -> None:
    async def scene() -> None:
        async with open_peer("friend") as friend:
            await copy_of_me(open_peer, tmp_path, friend)
            async with open_peer("me") as me:
                await post(me, "there")
                await sync(me, friend)
            async with open_peer("copy", listens=False) as copy:
                await post(copy, "here")
                copy.store.local.set_setting(receipts.SETTING, {friend.keyring.id: 2})
                copy.store.local.set_setting(receipts.COMPARED, None)
            async with open_peer("copy") as copy:
                assert copy.peer_for("").copies(2) == 1
                await link_up(copy, friend)
                await until(lambda: copy.store.pause)
                assert copy.peer_for("").copies(2) == 0

    asyncio.run(scene())


def test_a_dead_branch_ends_no_identity_but_a_living_one_pauses_again(
    open_peer: Any, tmp_path: Path
) -> None:
    async def scene() -> None:
        async with open_peer("pub") as pub, open_peer("friend") as friend:
            await copy_of_me(open_peer, tmp_path, pub)
            async with open_peer("me") as me:
                await post(me, "dead", "branch", "longer", "than", "ours")
                await sync(me, pub)
            async with open_peer("copy") as copy:
                await follow(friend, copy)
                await post(copy, "living")
                await sync(copy, pub)
                assert copy.store.pause is not None
                await OfflineClient(copy).call("lichen.continueBranch")
                await post(copy, "goes on")
            async with open_peer("copy") as copy:
                assert (await sync(copy, pub))[1] == "other-branch"
                report, state = await sync(copy, friend)
                assert (report["outcome"], report["paused"], state) == ("done", None, "has-all")
                await post(copy, "five", "six", "seven")
                async with open_peer("me", listens=False) as me:
                    (rival,) = await me.publish([{"type": "post", "text": "still in use"}])
                await asyncio.wrap_future(copy.store.ingest([rival]))
                with pytest.raises(ApiError, match="your messages have split"):
                    await post(copy, "eight")

    asyncio.run(scene())


@pytest.mark.parametrize("is_connected", [False, True])
def test_a_friend_with_both_branches_tells_the_original(
    open_peer: Any, tmp_path: Path, until: Any, is_connected: bool
) -> None:
    async def fork_at(friend: Service) -> None:
        async with open_peer("copy", listens=False) as copy:
            rivals = await copy.publish([{"type": "post", "text": "hêre 🌳"}])
        assert (await friend.context.ingest(rivals)).forks

    async def scene() -> None:
        async with open_peer("friend") as friend:
            await copy_of_me(open_peer, tmp_path, friend)
            async with open_peer("me") as me:
                await post(me, "there")
                await sync(me, friend)
                if is_connected:
                    await fork_at(friend)
                    await until(lambda: me.store.pause)
            if not is_connected:
                await fork_at(friend)
            async with open_peer("me") as me:
                report, state = await sync(me, friend)
                assert (state, report["paused"]["reason"]) == ("other-branch", "fork")
                await OfflineClient(me).call("lichen.continueBranch")
                await post(me, "goes on")
            async with open_peer("me") as me:
                report, state = await sync(me, friend)
                assert (state, report["paused"]) == ("other-branch", None)
                assert not report["isTimedOut"]

    asyncio.run(scene())


async def hand_bundle(writer: Service, reader: Service, path: Path) -> None:
    options: Any = {"path": str(path), "force": True}
    for who, method, more in (
        (writer, "lichen.makeBundle", {"recipient": reader.keyring.id}),
        (reader, "lichen.readBundle", {}),
    ):
        async for _ in OfflineClient(who).source(method, options | more):
            pass


def test_bundles_follow_the_rules_of_connections(open_peer: Any, tmp_path: Path) -> None:
    async def scene() -> None:
        stick = tmp_path / "bundle"
        async with open_peer("friend") as friend, open_peer("other") as other:
            await copy_of_me(open_peer, tmp_path, friend)
            async with open_peer("me", listens=False) as me:
                await post(me, "there")
                await hand_bundle(me, friend, stick)
                rivals = await me.publish([{"type": "post", "text": "there again"}])
            async with open_peer("copy", listens=False) as copy:
                await hand_bundle(friend, copy, stick)
                assert copy.shell.is_guarded
                await follow(other, copy)
                await hand_bundle(copy, other, stick)
                assert other.store.log.received(copy.keyring.id) == 0
                copy.shell.lift_guard()
                await post(copy, "here")
                await hand_bundle(copy, friend, stick)
                await friend.context.ingest(rivals)
                await hand_bundle(friend, copy, stick)
                assert copy.store.pause is not None

    asyncio.run(scene())
