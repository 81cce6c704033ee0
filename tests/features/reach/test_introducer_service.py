"""Real peers on loopback that meet through a friend: limits, links, slow and flooding tunnels."""

import asyncio
import sys
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.features.reach.reach import Reach
from lichen.feed.rooms import tunnel_address
from lichen.gossip import events
from lichen.gossip.calls.introducer import UNKNOWN, USED_UP
from lichen.node.errors import ApiError
from lichen.node.net.transports.socks import parse_proxy
from lichen.node.net.transports.tunnel import CREDIT_BYTES, WINDOW_BYTES
from lichen.node.net.tunnels import TOO_SLOW
from lichen.node.runtime.service import Service
from lichen.wire.events import BodyType, EndCall, SendItems

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "js"))

from callers import Caller
from peers import PeerError

pytestmark = pytest.mark.slow


PLENTY = 10**9


def contact(feed: str, **members: object) -> Any:
    return {"type": "contact", "contact": feed, "following": True, **members}


async def befriend(service: Service, other: Service) -> None:
    await service.publish([contact(other.keyring.id)])
    await other.publish([contact(service.keyring.id)])


def source(service: Service, other: Service) -> str | None:
    """Return how one peer is connected with another."""
    peers = service.shell.core.snapshot().peers
    return next((link.source for link in peers if link.peer == other.keyring.id), None)


def errors(service: Service) -> set[str | None]:
    return {address.last_error for address in service.shell.core.snapshot().addresses}


@pytest.fixture
def trio(open_peer: Any, link_up: Any, until: Any) -> Any:
    """Return an introducer and its two friends, who do not follow each other yet."""

    @asynccontextmanager
    async def open_them() -> AsyncIterator[tuple[Service, Service, Service]]:
        async with open_peer("ida") as ida, open_peer("ana") as ana, open_peer("ben") as ben:
            Reach.of(ida).introducer.set_limit(PLENTY)
            for friend in (ana, ben):
                await befriend(ida, friend)
                await link_up(friend, ida)
                await until(friend.shell.core.introduced_addresses)
            yield ida, ana, ben

    return open_them


def test_friends_meet_and_part(trio: Any, until: Any) -> None:
    async def scene() -> None:
        async with trio() as (ida, ana, ben):
            await befriend(ana, ben)
            await until(lambda: source(ana, ben) == source(ben, ana) == "introducer")
            assert await OfflineClient(ana).call("rooms.list") == []
            address = tunnel_address(ida.keyring.id, ana.keyring.id)
            assert Reach.of(ana).introducer.status().addresses == (address,)

            ida.shell.deliver(events.HopsChanged(0))  # it no longer carries their messages
            posts = [{"type": "post", "text": "x" * 7000}] * (4 * WINDOW_BYTES // 7000)
            for sender, receiver in ((ana, ben), (ben, ana)):
                key = (await sender.publish(posts))[-1].key
                await until(lambda at=receiver, key=key: at.store.log.get(key))
            assert Reach.of(ida).introducer.status().used_bytes > 8 * WINDOW_BYTES

            await ida.publish([contact(ben.keyring.id, following=False)])
            assert Reach.of(ida).introducer.status().tunnels == 0
            await until(lambda: source(ana, ben) is source(ben, ana) is None)
            await until(lambda: not Reach.of(ben).introducer.status().addresses)

    asyncio.run(scene())


def test_the_limit_lasts_until_the_next_day(
    trio: Any, open_peer: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(time, "strftime", lambda *_: "today")

    async def scene() -> None:
        async with trio() as (ida, ana, ben):
            Reach.of(ida).introducer.set_limit(20_000)
            await befriend(ana, ben)
            await until(lambda: source(ana, ben) and source(ben, ana))
            ida.shell.deliver(events.HopsChanged(0))
            await ana.publish([{"type": "post", "text": "x" * 7000}] * 3)
            await until(lambda: USED_UP in errors(ana) and USED_UP in errors(ben))
            await until(lambda: not Reach.of(ana).introducer.status().addresses)
            status = Reach.of(ida).introducer.status()
            assert (status.used_bytes, status.tunnels, status.is_used_up) == (20_000, 0, True)
            Reach.of(ida).introducer.set_limit(21_000_000)
            await until(lambda: ben.store.log.received(ana.keyring.id) == 5)
            Reach.of(ida).introducer.set_limit(20_000)
        async with open_peer("ida") as ida:
            status = Reach.of(ida).introducer.status()
            assert (status.is_used_up, status.used_bytes > 40_000) == (True, True)
            monkeypatch.setattr(time, "strftime", lambda *_: "tomorrow")
            status = Reach.of(ida).introducer.status()
            assert (status.is_serving, status.used_bytes) == (True, 0)
            ida.route.change(parse_proxy("socks5://127.0.0.1:9"))
            assert not Reach.of(ida).introducer.status().is_serving

    asyncio.run(scene())


def test_a_private_follow_stays_private_after_a_restart(open_peer: Any, author: Any) -> None:
    async def scene() -> None:
        feed = author(1).id
        for is_first in (True, False):
            async with open_peer() as ida:
                if is_first:
                    await ida.publish([contact(feed, recps=[ida.keyring.id])])
                replication = ida.shell.core._state.replication
                assert replication.is_followed(feed)
                assert not replication.is_publicly_followed(feed)

    asyncio.run(scene())


def test_a_friend_link_through_an_introducer(
    trio: Any, open_peer: Any, link_up: Any, until: Any
) -> None:
    async def scene() -> None:
        async with trio() as (ida, ana, ben), open_peer("cleo") as cleo:
            link = (await OfflineClient(ana).call("invite.friend"))["link"]
            for _is_connected in (False, True):
                with pytest.raises(ApiError, match="friend who would connect you") as refusal:
                    await OfflineClient(cleo).call("lichen.join", link)
                assert "be followed back" in str(refusal.value.hint)
                await link_up(cleo, ida)
            assert (await OfflineClient(ben).call("lichen.join", link))["kind"] == "friend"
            await until(lambda: source(ana, ben) == source(ben, ana) == "introducer")

    asyncio.run(scene())


@asynccontextmanager
async def attend(ida: Service, *authors: Any) -> AsyncIterator[list[Caller]]:
    """Yield bare connections of people who follow each other and the introducer."""
    Reach.of(ida).introducer.set_limit(PLENTY)
    callers = []
    for attendee in authors:
        await ida.publish([contact(attendee.id)])
        for feed in (ida.keyring.id, *(other.id for other in authors if other is not attendee)):
            await ida.context.ingest(attendee.write(1, contact(feed)))
        caller = await Caller(attendee.identity).connect(ida.addresses()[0])
        offer = await caller.called("lichen.introduce")
        caller.perform(SendItems(offer.call, BodyType.JSON, [b"[]"]))
        await caller.take(offer.call)
        callers.append(caller)
    try:
        yield callers
    finally:
        for caller in callers:
            caller.link.abort("stopping")


def test_a_slow_or_flooding_tunnel_holds_up_nothing(open_peer: Any, author: Any) -> None:
    async def scene() -> None:
        async with open_peer() as ida, attend(ida, *map(author, (1, 2, 3))) as callers:
            sender, slow, quick = callers
            (stuck, _), (near, far) = await sender.tunnel_to(slow), await sender.tunnel_to(quick)
            slow.link.pause_reading()
            sender.send(stuck, bytes(WINDOW_BYTES))
            for _ in range(10):
                sender.send(near, bytes(CREDIT_BYTES))
                await quick.take(far)
                quick.perform(SendItems(far, BodyType.TEXT, [b"+"]))
                assert await sender.take(near) == b"+"
            assert await sender.ask("whoami") == {"id": ida.keyring.id}
            assert stuck not in sender.ended

            sender.send(stuck, *[bytes(100_000)] * 100)
            with pytest.raises(PeerError, match=TOO_SLOW):
                await sender.take(stuck)
            assert await sender.ask("whoami") == {"id": ida.keyring.id}
            assert Reach.of(ida).introducer.status().used_bytes < 4 * WINDOW_BYTES

            quick.perform(SendItems(far, BodyType.TEXT, [b"+"]))  # for bytes that it never got
            with pytest.raises(PeerError, match=UNKNOWN):
                await sender.take(near)
            assert Reach.of(ida).introducer.status().tunnels == 0

    asyncio.run(scene())


def test_bytes_for_a_full_socket_wait_apart_and_arrive(open_peer: Any, author: Any) -> None:
    async def scene() -> None:
        async with open_peer() as ida, attend(ida, author(1), author(2)) as (sender, slow):
            near, far = await sender.tunnel_to(slow)
            (link,) = [
                connection for connection in ida.shell._connections if connection.peer == slow.id
            ]
            link.pause_writing()
            sender.send(near, b"last words")
            sender.perform(EndCall(near))
            await sender.until(lambda: near in sender.ended)
            assert await slow.ask("whoami") == {"id": ida.keyring.id}
            assert (slow.items[far], far in slow.ended) == ([], False)
            link.resume_writing()
            await slow.until(lambda: far in slow.ended)
            assert (slow.items[far], slow.ended[far]) == ([b"last words"], None)

    asyncio.run(scene())
