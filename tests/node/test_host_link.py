"""Hosted peers exchange everything through their host, and learn nothing else of each other."""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import AsyncExitStack, asynccontextmanager
from pathlib import Path
from typing import Any

import pytest

from lichen.feed.circles import encode_request
from lichen.gossip import events
from lichen.node.runtime import host_link
from lichen.node.runtime.home import Hosted
from lichen.node.runtime.host_link import HostLinks
from lichen.node.runtime.service import Service
from lichen.node.tasks import wait_at_most

POST: Any = {"type": "post", "text": "hello"}


class Street:
    """A host, and the means to open members and outside peers until the scene ends."""

    def __init__(self, host: Service, open_peer: Any, stack: AsyncExitStack) -> None:
        self.host, self.links, self.stack = host, HostLinks(host), stack
        self._open_peer = open_peer

    async def outsider(self, name: str, **more: Any) -> Service:
        opening = self._open_peer(name, hops=1, has_lan=False, has_pubs=False, **more)
        return await self.stack.enter_async_context(opening)

    async def unconnected(self, name: str, **more: Any) -> Service:
        shared = self.host.home.directory / "shared"
        terms = Hosted(self.host.keyring.id, "Ana", name, 10**8, shared)
        return await self.outsider(name, hosted=terms, **more)

    async def member(self, name: str, **more: Any) -> Service:
        member = await self.unconnected(name, **more)
        await self.stack.enter_async_context(self.links.connect(member))
        return member


@pytest.fixture
def play(open_peer: Any) -> Callable[..., None]:
    async def run(scene: Any) -> None:
        opening = open_peer("host", hops=1, has_lan=False, has_pubs=False)
        async with asyncio.timeout(90), opening as host, AsyncExitStack() as stack:
            await scene(Street(host, open_peer, stack))

    return lambda scene: asyncio.run(run(scene))


def has(reader: Service, *authors: Service) -> bool:
    return all(
        reader.store.log.received(each.keyring.id) == each.store.log.received(each.keyring.id)
        for each in authors
    )


def noted(by: Service, to: Service) -> set[str]:
    """Return the feeds of which a peer has heard from another that it replicates them."""
    (session,) = (each for each in to.shell.core.ebt_sessions() if each.peer == by.keyring.id)
    return {feed for feed, note in (session.claims | session.declined).items() if note >= 0}


async def relate(who: Service, *others: Service, how: str = "following") -> None:
    await who.publish([{"type": "contact", "contact": e.keyring.id, how: True} for e in others])


async def write(who: Service, to: Service) -> Any:
    return (await who.publish([POST | {"recps": [who.keyring.id, to.keyring.id]}]))[0]


def state_of(who: Service, message: Any) -> str | None:
    delivery = who.peer_for("").delivery(message.key)
    return delivery.state if delivery else None


def test_members_talk_through_a_host_that_follows_neither(play: Any, until: Any) -> None:
    async def scene(street: Street) -> None:
        host = street.host
        bea, cy, dee = [await street.member(name) for name in ("bea", "cy", "dee")]
        assert not bea.addresses()
        assert not bea.home.socket.exists()
        marks = asyncio.Event()
        bea.shell.copies.on_change = marks.set
        letter = await write(bea, cy)
        await street.links.holds_all(bea)
        assert has(host, bea)
        assert state_of(bea, letter) == "waiting"
        await relate(cy, bea)
        await until(lambda: state_of(bea, letter) == "delivered")
        await marks.wait()
        assert bea.peer_for("").copies(1) == 0
        assert bea.store.local.setting("receipts") is None
        assert not host.peer_for("").replicates(bea.keyring.id)
        assert noted(host, dee) == {dee.keyring.id}

        drafts = [await e.blobs.add(e.keyring.id.encode(), is_shared=False) for e in (host, bea)]
        assert not any(map(cy.blobs.want, drafts))
        await until(lambda: drafts[1] in host.shell.core.blob_wants())
        photo = await bea.blobs.add(b"a photo")
        await cy.blobs.wait(photo)
        assert not any(map(cy.blobs.size, drafts))
        assert dee.blobs.size(photo) is None
        assert not dee.shell.core.blob_wants()
        for owner, draft in zip((host, bea), drafts, strict=True):
            owner.blobs.share(draft)
            await cy.blobs.wait(draft)

    play(scene)
