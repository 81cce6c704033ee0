"""Real peers that follow nobody get their circles back, whoever blocks whom."""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import pytest
from hosts import open_street

from lichen.api.client import OfflineClient
from lichen.apps.circles import api
from lichen.feed.circles import encode_request
from lichen.feed.refs import blob_id_from_bytes
from lichen.node.interface.replication import REMOVED
from lichen.node.runtime.service import Service
from lichen.sdk import BLOCKS
from lichen.sdk.web import segment_of

pytestmark = pytest.mark.slow


PICTURE = blob_id_from_bytes(bytes(range(32)))


@pytest.fixture
def neighbour(open_peer: Any, author: Any) -> Callable[..., Any]:
    """Open the peer with the key of a seed; in another folder, it has to get its feed back."""

    @asynccontextmanager
    async def open_it(seed: int, folder: str = "", **more: Any) -> AsyncIterator[Service]:
        settings = {"hops": 0, "has_lan": False, "has_pubs": False, **more}
        async with open_peer(f"{folder}{seed}", identity=author(seed).identity, **settings) as peer:
            if not folder:
                peer.shell.lift_guard()
            yield peer

    return open_it


async def say(who: Service, **content: Any) -> Any:
    return (await who.publish([content]))[0].key


async def call(who: Service, method: str, **options: Any) -> Any:
    return await OfflineClient(who).call(method, options)


async def found(steward: Service, *members: Service) -> tuple[Any, Any]:
    """Return a circle that all have joined, and its last entry."""
    circle = await say(steward, type="circle", name="Mill Lane")
    for member in members:
        await member.publish([encode_request(circle, steward.keyring.id, None, is_joined=True)])
    added = [member.keyring.id for member in members]
    return circle, await say(steward, type="circle", circle=circle, after=circle, add=added)


def held(reader: Service, author: Service) -> int:
    return reader.store.log.received(author.keyring.id)


def test_a_removed_founder_s_block_locks_nobody_out(
    neighbour: Any, link_up: Any, until: Any, tmp_path: Path
) -> None:
    async def scene() -> None:
        async with neighbour(1) as ana, neighbour(2) as ben:
            async with neighbour(3) as cy:
                circle, last = await found(ana, ben, cy)
                entry = {"type": "circle", "circle": circle}
                last = await say(ana, **entry, after=last, steward=ben.keyring.id)
                await say(ben, **entry, after=last, remove=[ana.keyring.id])
                await say(
                    ben,
                    type="contact",
                    contact=ana.keyring.id,
                    blocking=True,
                    recps=[ben.keyring.id],
                )
                await say(ana, type="post", text="After the minutes")
                await say(ana, type="contact", contact=cy.keyring.id, blocking=True)
                await ben.context.ingest(ana_messages(ana))
                await link_up(cy, ben)
                await until(lambda: held(ben, cy) == 1)
            async with neighbour(3, "restored") as cy:
                await link_up(cy, ben)
                await until(lambda: held(cy, ben) == held(ben, ben))
                assert (await call(cy, "circles.get", circle=circle))["steward"] == ben.keyring.id
                assert (held(cy, ana), held(ben, ana)) == (3, 5)
            async with neighbour(3, "by bundle", listens=False) as cy:
                clock = str(tmp_path / "clock")
                bundle = str(tmp_path / "bundle")
                for _trip in range(3):
                    await call(cy, "lichen.makeClock", path=clock, force=True)
                    options: Any = {"path": bundle, "clock": clock, "force": True}
                    [_ async for _ in OfflineClient(ben).source("lichen.makeBundle", options)]
                    [
                        _
                        async for _ in OfflineClient(cy).source(
                            "lichen.readBundle", {"path": bundle}
                        )
                    ]
                assert held(cy, ana) == 3

    def ana_messages(ana: Service) -> Any:
        run = ana.store.log.run(ana.keyring.id, 1, held(ana, ana), 10**6)
        return [ana.format.parse(message.data) for message in run]

    asyncio.run(scene())


def test_a_comeback_works_through_a_member_who_is_blocked_privately(
    neighbour: Any, link_up: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    # Until the block has come back, Ben is a dialled stranger, whose picture may be fetched.
    monkeypatch.setattr("lichen.gossip.calls.introductions.WAIT_S", 3600)

    async def scene() -> None:
        async with neighbour(1) as ana, neighbour(2) as ben:
            async with neighbour(3) as cy:
                await found(ana, ben, cy)
                await say(ben, type="about", about=ben.keyring.id, image=PICTURE)
                for peer in (ana, cy):
                    await link_up(peer, ben)
                await until(lambda: held(cy, ben) == 2)
                await cy.circle_feeds.settle()
                await call(cy, "moderation.block", id=ben.keyring.id, private=True)
                await until(lambda: held(ben, cy) == 2)
            async with neighbour(3, "restored") as cy:
                await OfflineClient(cy).call("conn.connect", ben.addresses()[0])
                await until(lambda: (held(cy, ana), held(cy, ben)) == (2, 2))
                await until(lambda: cy.peer_for("").relation(ben.keyring.id) == BLOCKS)
                await cy.peer_for("").folded()
                await cy.peer_for("").faces([ben.keyring.id])
                assert PICTURE not in cy.shell.core.blob_wants()

    asyncio.run(scene())


@pytest.mark.parametrize("is_listed", [True, False], ids=["now", "by 0.3"])
def test_a_removed_feed_stays_away_until_it_is_unblocked(
    neighbour: Any, link_up: Any, until: Any, is_listed: bool
) -> None:
    async def scene() -> None:
        async with neighbour(1) as ana, neighbour(3) as cy:
            blocked = cy.keyring.id
            async with neighbour(2) as ben:
                await found(ana, ben, cy)
                for peer in (ben, cy):
                    await link_up(peer, ana)
                await until(lambda: held(ben, cy))
                await call(ben, "moderation.remove", id=blocked, private=True)
                assert blocked not in ben.shell.core.wanted()
                if not is_listed:
                    ben.store.local.set_setting(REMOVED, None)
            async with neighbour(2) as ben:
                assert await ben.circle_feeds.settle()
                assert (held(ben, cy), blocked in ben.shell.core.wanted()) == (0, False)
                await link_up(ben, ana)
                await call(ben, "moderation.unblock", id=blocked)
                await until(lambda: held(ben, cy))
                assert await ben.circle_feeds.settle()
                await call(ben, "moderation.block", id=blocked, private=True)
                assert await ben.circle_feeds.settle()
                assert not ben.shell.core.is_stopped_by_block(blocked)

    asyncio.run(scene())


@pytest.mark.unix("Windows cannot host")
def test_only_a_host_s_public_block_cuts_members_off_and_they_are_told(
    open_peer: Any, neighbour: Any, link_up: Any, until: Any, tmp_path: Path
) -> None:
    async def scene() -> None:
        async with open_street(open_peer, until, tmp_path) as street, neighbour(2, hops=1) as ben:
            host = street.service
            blocked = ben.keyring.id
            phone = await street.join("Dee")
            dee = phone.service
            await say(ben, type="contact", contact=host.keyring.id, following=True)
            await say(host, type="contact", contact=blocked, following=True)
            await link_up(ben, host)
            await street.ask(api.Invite(street.circle, [blocked]))
            group = (await street.ask(api.GetCircle(street.circle))).group
            await until(lambda: held(ben, host) == held(host, host))
            await call(ben, "groups.accept", group=group)
            await call(ben, "circles.join", circle=street.circle)
            await until(lambda: held(host, ben) == held(ben, ben))
            await street.ask(api.Admit(street.circle, [blocked]))
            await until(lambda: blocked in host.shell.core.hosting.contacts)

            await call(host, "moderation.block", id=blocked, private=True)
            await say(ben, type="post", text="Still here")
            await say(dee, type="post", text="So am I")
            await until(
                lambda: (held(dee, ben), held(ben, dee)) == (held(ben, ben), held(dee, dee))
            )

            preview = await call(host, "moderation.previewBlock", id=blocked)
            assert preview["cutOff"] == [dee.keyring.id]
            await until(lambda: dee.keyring.id in ben.peer_for("moderation").hosts())
            preview = await call(ben, "moderation.previewBlock", id=host.keyring.id)
            assert (preview["cutOff"], preview["cutsOffLater"]) == ([dee.keyring.id], True)
            await phone.sends("/settings/public-network", on="yes")
            page = await phone.reads(f"/moderation/{segment_of(host.keyring.id)}")
            assert "This is your host" in page
            assert "keeps your answers" not in page
            await call(dee, "moderation.block", id=host.keyring.id)
            await until(lambda: ben.shell.core.blocks_publicly(dee.keyring.id, host.keyring.id))
            circle = await street.ask(api.GetCircle(street.circle))
            assert "blocks-you" not in [note.kind for note in circle.notes]
            await call(host, "moderation.block", id=blocked)
            page = await phone.reads(f"/circles/{segment_of(street.circle)}")
            assert "There is a public block between your host and" in page

    asyncio.run(scene())
