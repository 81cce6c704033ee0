"""Real peers that follow nobody get the feeds of their circles."""

import asyncio
import time
from collections.abc import AsyncIterator, Callable
from contextlib import AsyncExitStack, asynccontextmanager
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.features.offline import sync
from lichen.feed.circles import encode_request
from lichen.gossip import events
from lichen.lab.world.peers import lab_feed_id
from lichen.node.interface.app import App
from lichen.node.interface.peer import Peer
from lichen.node.runtime import circle_feeds, feed_limit
from lichen.node.runtime.service import Service

pytestmark = pytest.mark.slow


POST: Any = {"type": "post", "text": "hello"}


@pytest.fixture
def street(open_peer: Any, author: Any, monkeypatch: pytest.MonkeyPatch) -> Callable[..., Any]:
    """Open a peer for each number, which is the seed of its key."""
    monkeypatch.setattr(sync, "QUIET_S", 0.1)

    @asynccontextmanager
    async def open_them(*seeds: int, folder: str = "", **more: Any) -> AsyncIterator[list[Service]]:
        settings = {"hops": 0, "has_lan": False, "has_pubs": False, **more}
        async with AsyncExitStack() as stack:
            opened = []
            for seed in seeds:
                opening = open_peer(f"{folder}{seed}", identity=author(seed).identity, **settings)
                opened.append(await stack.enter_async_context(opening))
                if not folder:
                    opened[-1].shell.lift_guard()
            yield opened

    return open_them


async def say(who: Service, content: dict[str, Any], group: str | None = None) -> Any:
    return (await who.publish([content | ({"recps": [group]} if group else {})]))[0].key


async def found(steward: Service, *members: Service, group: str | None = None) -> tuple[Any, Any]:
    """Return a circle that all have joined, and its last entry."""
    circle = await say(steward, {"type": "circle", "name": "Mill Lane"}, group)
    for member in members:
        await say(member, encode_request(circle, steward.keyring.id, None, is_joined=True), group)
    return circle, await enter(steward, circle, circle, group, add=ids(*members))


async def enter(who: Service, circle: str, after: str, group: Any = None, **change: Any) -> Any:
    return await say(who, {"type": "circle", "circle": circle, "after": after, **change}, group)


def ids(*peers: Service) -> list[Any]:
    return [peer.keyring.id for peer in peers]


def has(reader: Service, *authors: Service) -> bool:
    return all(
        reader.store.log.received(author.keyring.id) == author.store.log.received(author.keyring.id)
        for author in authors
    )


async def run_sync(who: Service, other: Service) -> Any:
    who.shell.deliver(events.AddressAdded(events.Address(other.addresses()[0], other.keyring.id)))
    return [report async for report in OfflineClient(who).source("lichen.sync", {})][-1]


def test_members_are_fetched_until_removed_or_left(street: Any, link_up: Any, until: Any) -> None:
    async def scene() -> None:
        async with street(1, 2, 3, 4) as (ana, ben, cy, dee):
            circle, last = await found(ana, ben, cy)
            last = await enter(ana, circle, last, add=ids(dee))  # who has not asked
            since_s = time.time()
            peer = ben.peer_for("")
            assert peer.replication.unheard(ids(ana, ben, cy), since_s) == ids(ana, cy)
            for member in (ben, cy, dee):
                await link_up(member, ana)
            await until(lambda: has(ben, ana, cy) and has(cy, ana, ben))
            await until(lambda: peer.replication.unheard(ids(ana, cy, dee), since_s) == ids(dee))
            assert peer.replicates(cy.keyring.id)
            assert await dee.circle_feeds.settle()
            assert dee.shell.core.wanted() == ids(dee)

            await say(ben, {"type": "contact", "contact": cy.keyring.id, "blocking": True})
            ben.shell.deliver(events.HopsChanged(0))
            assert cy.keyring.id in ben.shell.core.wanted()
            await peer.storage.remove(cy.keyring.id)
            assert cy.keyring.id not in ben.shell.core.wanted()
            assert not peer.replicates(cy.keyring.id)
            assert peer.replication.unheard(ids(ana, cy), since_s) == ids(cy)

            await say(cy, encode_request(circle, ana.keyring.id, last, is_joined=False))
            assert await cy.circle_feeds.settle()
            assert ana.keyring.id in cy.shell.core.wanted()  # the minutes still list Cy
            await enter(ana, circle, last, remove=ids(cy), left=True)
            await until(lambda: cy.shell.core.wanted() == ids(cy))
        async with street(2, listens=False) as (again,):
            assert again.peer_for("").replicates(ana.keyring.id)
            assert again.peer_for("").replication.unheard(ids(ana, ben), 0) == ids(ana)

    asyncio.run(scene())


def test_one_sync_restores_a_circle_across_stewards(street: Any, link_up: Any, until: Any) -> None:
    async def scene() -> None:
        async with street(1, 2, 3) as (ana, ben, cy):
            async with street(4) as (dee,):
                circle, last = await found(ana, ben, dee)
                last = await enter(ana, circle, last, steward=ben.keyring.id)
                await say(cy, encode_request(circle, ana.keyring.id, None, is_joined=True))
                await enter(ben, circle, last, add=ids(cy))
                for member in (ben, cy, dee):
                    await link_up(member, ana)
                await until(lambda: has(ana, ben, cy, dee))
            async with street(4, folder="restored") as (dee,):
                report = await run_sync(dee, ana)
                assert report["isCaughtUp"]
                assert has(dee, ana, ben, cy)

    asyncio.run(scene())


def test_a_private_circle_is_hidden_and_restored(street: Any, link_up: Any, until: Any) -> None:
    outsider = lab_feed_id(7)  # listed in the minutes, but not in the group

    async def scene() -> None:
        async with street(2, hops=1) as (stranger,):
            async with street(1) as (ana,):
                group = (await ana.groups.create()).id
                circle, last = await found(ana, group=group)
                await enter(ana, circle, last, group, add=[outsider])
                await until(lambda: outsider in ana.shell.core.wanted())
                await say(
                    stranger, {"type": "contact", "contact": ana.keyring.id, "following": True}
                )
                await link_up(stranger, ana)
                await until(lambda: has(stranger, ana))
                (session,) = stranger.shell.core.ebt_sessions()
                assert outsider not in session.declined
            async with street(1, folder="restored") as (again,):
                await run_sync(again, stranger)
                assert again.peer_for("").replicates(outsider)

    asyncio.run(scene())


def test_feeds_are_limited_in_number_and_size(
    street: Any, link_up: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(circle_feeds, "FEEDS_MAX", 2)
    monkeypatch.setattr(feed_limit, "BYTES_DEFAULT", 5_000)

    async def scene() -> None:
        async with street(1, 2) as (ana, ben):
            circle, last = await found(ana, ben)
            await enter(ana, circle, last, add=[lab_feed_id(7)])
            await ben.publish([POST] * 20)
            await link_up(ben, ana)
            await until(lambda: ana.peer_for("").replication.paused(ids(ana, ben)) == ids(ben))
            assert await ana.circle_feeds.settle()
            assert ana.shell.core.wanted() == ids(ana, ben)
        async with street(1, listens=False) as (again,):
            assert again.peer_for("").replication.paused(ids(ana, ben)) == ids(ben)

    asyncio.run(scene())


def test_a_sync_delivers_what_an_app_publishes_once_caught_up(street: Any) -> None:
    async def scene() -> None:
        async with street(1, 2) as (ana, ben):
            await found(ana, ben)
            # A sync does not wait for the other side's views.
            assert await ben.circle_feeds.settle()
            since_s = time.time()

            async def close_once(peer: Peer) -> None:
                is_open = peer.log.received(peer.id) == 2
                if is_open and not peer.replication.unheard(ids(ben), since_s):
                    await peer.publish([POST])

            ana.apps = [*ana.apps, App("closer", "closer", on_sync=close_once)]
            report = await run_sync(ana, ben)
            assert (report["outcome"], report["sequence"]) == ("done", 3)
            assert [(entry["state"], entry["sequence"]) for entry in report["peers"]] == [
                ("has-all", 3)
            ]
            assert has(ben, ana)

    asyncio.run(scene())


def test_a_delegate_fetches_their_former_circle(street: Any, link_up: Any, until: Any) -> None:
    async def scene() -> None:
        async with street(1, 2) as (ana, ben):
            lane, last = await found(ana, ben)
            await enter(ana, lane, last, remove=ids(ben))
            await link_up(ben, ana)
            await until(lambda: has(ben, ana) and ben.shell.core.wanted() == ids(ben))
            await say(ben, {"type": "circle", "name": "Village", "seats": {ben.keyring.id: lane}})
            await until(lambda: ana.keyring.id in ben.shell.core.wanted())

    asyncio.run(scene())
