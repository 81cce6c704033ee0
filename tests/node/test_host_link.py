"""Hosted peers exchange everything through their host, and learn nothing else of each other."""

import asyncio
import time
from collections.abc import Callable
from contextlib import AsyncExitStack
from functools import partial
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.features.hosting.records import Terms, save_terms
from lichen.features.invites.posters import host as poster_host
from lichen.feed.refs import blob_id_from_bytes
from lichen.gossip import events
from lichen.gossip.limits import WANTS_FORWARDED_MAX
from lichen.node.net.transports.socks import parse_proxy
from lichen.node.runtime import host_link
from lichen.node.runtime.home import Hosted
from lichen.node.runtime.host_link import HostLinks
from lichen.node.runtime.service import Service
from lichen.node.tasks import wait_at_most

pytestmark = pytest.mark.slow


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
        reader.store.log.received(author.keyring.id) == author.store.log.received(author.keyring.id)
        for author in authors
    )


def noted(by: Service, to: Service) -> set[str]:
    """Return the feeds of which a peer has heard from another that it replicates them."""
    (session,) = (
        session for session in to.shell.core.ebt_sessions() if session.peer == by.keyring.id
    )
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

        for number in range(WANTS_FORWARDED_MAX + 1):
            bea.blobs.want(blob_id_from_bytes(number.to_bytes(32)))
        await until(lambda: len(host.shell.core.blob_wants()) >= WANTS_FORWARDED_MAX)
        last = await bea.blobs.add(b"after many that nobody has")
        await until(lambda: host.blobs.size(last))

    play(scene)


def test_only_a_members_contacts_get_their_feed(play: Any, link_up: Any, until: Any) -> None:
    async def scene(street: Street) -> None:
        host, bea = street.host, await street.member("bea")
        friend, stranger = await street.outsider("friend"), await street.outsider("stranger")
        for outsider in stranger, friend:
            await relate(outsider, bea)
            await link_up(outsider, host)
        await relate(bea, friend)
        letter = await write(bea, friend)
        await until(lambda: has(bea, friend) and state_of(bea, letter) == "delivered")
        assert bea.peer_for("").copies(letter.sequence) == 1
        photo, hosts = await bea.blobs.add(b"from Bea"), await host.blobs.add(b"x", is_shared=False)
        host.blobs.share(hosts)
        friend.blobs.want(hosts)
        stranger.blobs.want(photo)
        await friend.blobs.wait(photo)
        await bea.blobs.wait(await friend.blobs.add(b"for Bea"))
        assert noted(host, stranger) == {host.keyring.id}
        assert not stranger.blobs.size(photo)
        assert not friend.blobs.size(hosts)
        assert host.shell.core.wanted() == [host.keyring.id]  # for pubs, bundles and radio

        answer = await write(friend, bea)
        await until(lambda: state_of(friend, answer) == "on-its-way")
        copies = friend.shell.copies
        copies.hosts = {bea.keyring.id: host.keyring.id}  # as a common circle would say
        assert copies.delivered_to(bea.keyring.id) == answer.sequence

        feeds = [friend.keyring.id]
        assert not bea.peer_for("").replication.unheard(feeds, time.time())
        friend.shell.deliver(events.PeerDismissed(host.keyring.id))
        await until(lambda: not host.shell.core.is_reached(friend.keyring.id))
        for peer in host, bea:  # they do not vouch for each other
            assert peer.peer_for("").replication.unheard(feeds, time.time() + 0.001) == feeds

    play(scene)


def test_nothing_cuts_a_member_off(
    play: Any, link_up: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(host_link, "RECONNECT_S", 0)

    async def scene(street: Street) -> None:
        host = street.host
        host.shell.core.limit_connections(1)
        host.shell.links_max = 1
        bea, cy = await street.member("bea"), await street.member("cy")
        await relate(bea, cy)
        await relate(cy, bea, host)
        await until(lambda: has(bea, cy) and has(cy, bea))
        await link_up(await street.outsider("stranger"), host)
        await relate(host, bea, cy, how="blocking")
        await relate(bea, host, how="blocking")
        host.shell.deliver(events.PeerDismissed(bea.keyring.id))
        host.shell.deliver(events.FeedsSought("limit", {}, 0, stopped=(bea.keyring.id,)))
        for breaks in range(2):
            await until(lambda: has(cy, bea))
            for peer in host, bea, cy:
                peer.set_hops(1)  # applies the blocks now
                await peer.publish([POST])
            await until(lambda: has(bea, cy) and has(cy, bea, host))
            assert sum(host.shell.close_reasons.values()) == breaks
            bea.shell.link_of(bea.shell.core.ebt_sessions()[0].connection).abort("broken")
        assert len(host.shell.core.snapshot().peers) == 1

        heard: list[events.Event] = []
        bea.machine_listeners.append(heard.append)
        host.on_machine_event(events.Resumed())
        assert heard == [events.Resumed()]
        host.route.change(parse_proxy("socks5://127.0.0.1:9"))  # nobody has an address to dial
        assert bea.route.proxy == host.route.proxy

    play(scene)


def test_a_member_with_only_words_gets_feed_and_circle_back(play: Any, until: Any) -> None:
    async def scene(street: Street) -> None:
        host, bea = street.host, await street.unconnected("bea")
        call: Any = OfflineClient(host).call
        circle = (await call("circles.create", {"name": "Lane", "private": True}))["id"]
        save_terms(host.home.directory, Terms())
        await call("poster.make", circle)
        await poster_host.offer_hosting(host, circle, "https://ana.example/join/secret")
        poster = (await host.peer_for("").circles.find(circle)).poster
        assert poster is not None
        request = poster_host.sign_request(bea.keyring.identity, poster.id, "Bea", "")

        async def is_in(state: str) -> bool:
            return await poster_host.forward_hosted(host, circle, request) == state

        await until(lambda: is_in("waiting"))
        await call("poster.admit", circle, [request.code], {"shareHistory": True})
        await until(lambda: is_in("admitted"))
        async with street.links.connect(bea):
            await poster_host.enter_admitted(bea, host, circle, request)
            await until(lambda: poster_host.has_entered(bea, circle))
            await street.links.holds_all(bea)
        await until(lambda: host.shell.copies.hosts == {bea.keyring.id: host.keyring.id})
        await bea.publish([POST])
        assert not await wait_at_most(0.1, street.links.holds_all(bea))

        again = await street.member("again", identity=bea.keyring.identity)
        await until(lambda: poster_host.has_entered(again, circle))
        assert again.shell.is_guarded
        assert not again.shell.core.own_feed.holders

    play(scene)


def test_members_restore_the_hosts_feed_but_lift_no_guard(play: Any, until: Any) -> None:
    async def scene(street: Street) -> None:
        host, members = street.host, [await street.unconnected(name) for name in ("bea", "cy")]
        await host.publish([POST, POST])
        for member in members:
            await relate(member, host)
            async with street.links.connect(member):
                await until(partial(has, member, host))
        restored = await street.outsider("restored", identity=host.keyring.identity)
        restored.shell.lift_guard()
        links = HostLinks(restored)
        core = restored.shell.core
        async with links.connect(members[0]), links.connect(members[1]):
            await until(lambda: has(restored, host, *members) and core.is_guarded)
            assert not core.own_feed.holders
        assert not core.own_feed.claims

    play(scene)
