"""One-shot sync between real peers: when it ends, and what it reports."""

import asyncio
from typing import Any

import pytest
from ports import reserve_port

from lichen.api.client import OfflineClient
from lichen.features.offline import sync as once
from lichen.feed.addresses import NetAddress, encode_address
from lichen.gossip import events
from lichen.node.runtime import receipts
from lichen.node.runtime.service import Service

pytestmark = pytest.mark.slow


POST: Any = {"type": "post", "text": "before the boat leaves"}


async def follow(who: Service, whom: Service) -> None:
    await who.publish([{"type": "contact", "contact": whom.keyring.id, "following": True}])
    who.set_hops(2)


def know(who: Service, whom: Any, address: str = "") -> None:
    known_address = events.Address(address or whom.listeners.addresses()[0], whom.keyring.id)
    who.shell.deliver(events.AddressAdded(known_address))


async def sync(who: Service, **goal: Any) -> Any:
    return [report async for report in OfflineClient(who).source("lichen.sync", goal)][-1]


def states(report: Any, *peers: Service) -> list[str]:
    state_by_id = {entry["id"]: entry["state"] for entry in report["peers"]}
    return [state_by_id[peer.keyring.id] for peer in peers]


@pytest.mark.main_path("offline")
def test_it_catches_up_and_reports_each_peer(open_peer: Any) -> None:
    async def scene(closed_port: int) -> None:
        async with open_peer("me") as me, open_peer("a") as friend, open_peer("b") as stranger:
            async with open_peer("gone", listens=False) as gone:
                address = encode_address(NetAddress("127.0.0.1", closed_port, gone.keyring.id))
            await follow(me, friend)
            await follow(friend, me)
            await friend.publish([POST] * 300)
            know(me, gone, address)
            know(me, friend)
            know(me, stranger)
            report = await sync(me, replicas=2)
        assert states(report, friend, stranger, gone) == [
            "has-all",
            "not-replicating",
            "unreachable",
        ]
        assert (report["outcome"], report["replicas"], report["received"]) == (
            "partly-done",
            1,
            301,
        )
        assert (report["isCaughtUp"], report["isTimedOut"]) == (True, False)
        async with open_peer("me", listens=False) as again:
            assert [again.peer_for("").copies(sequence) for sequence in (1, 2)] == [1, 0]

    with reserve_port() as port:
        asyncio.run(scene(port))


def test_a_room_is_no_replica_and_a_dial_after_it_is_waited_for(
    open_peer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene() -> None:
        monkeypatch.setattr(once, "QUIET_S", 0.3)
        async with open_peer("me") as me, open_peer("room") as room, open_peer("a") as friend:
            room.shell.core._calls.methods.clear()
            await follow(friend, me)
            await me.publish([POST])
            know(me, room)
            dialling = me.shell._dialer
            begin = type(me.shell._dialer).begin
            later = asyncio.get_running_loop().call_later
            monkeypatch.setattr(
                type(dialling), "begin", lambda *arguments: later(0.8, begin, *arguments)
            )
            report: Any
            is_known = False
            async for report in OfflineClient(me).source("lichen.sync", {}):
                if not is_known and states(report, room) == ["no-feeds"]:
                    know(me, friend)
                    is_known = True
        assert states(report, room, friend) == ["no-feeds", "has-all"]
        assert (report["outcome"], report["replicas"]) == ("done", 1)

    asyncio.run(scene())


def test_two_peers_that_sync_with_each_other_both_end(open_peer: Any, link_up: Any) -> None:
    async def scene() -> None:
        async with open_peer("a") as peer, open_peer("b") as other:
            await follow(peer, other)
            await follow(other, peer)
            await link_up(peer, other)
            for report in await asyncio.gather(sync(peer), sync(other, peers=[peer.keyring.id])):
                assert (report["outcome"], report["isTimedOut"]) == ("done", False)

    asyncio.run(scene())


def test_what_was_sent_but_not_stored_is_no_replica(
    open_peer: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene() -> None:
        async with open_peer("me") as me, open_peer("a") as friend:
            await follow(friend, me)
            await me.publish([POST])
            monkeypatch.setattr("lichen.gossip.state.CoreState.ingest", lambda *_arguments: None)
            know(me, friend)
            await until(lambda: any(exchange.sent for exchange in me.shell.core.exchanges()))
            report = await sync(me, timeout=0.5)
        assert states(report, friend) == ["behind"]
        assert (report["outcome"], report["isTimedOut"]) == ("partly-done", True)

    asyncio.run(scene())


def test_the_lowest_receipt_is_dropped_first(
    open_peer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene() -> None:
        monkeypatch.setattr(receipts, "PEERS_MAX", 2)
        async with open_peer(listens=False) as me:
            for peer, sequence in (("a", 5), ("b", 1), ("c", 3)):
                me.shell.copies.save(peer, sequence)
            assert [me.shell.copies.held_by(peer) for peer in "abc"] == [5, 0, 3]

    asyncio.run(scene())
