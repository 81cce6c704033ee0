"""An empty peer with an imported key reaches its friends in every way, and publishes nothing."""

import asyncio
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.features.invites import approvals
from lichen.features.invites.own_requests import own_requests
from lichen.features.offline import sync
from lichen.features.offline.api import Sync
from lichen.features.recovery.progress import read_identity_status
from lichen.feed.identity import generate_identity
from lichen.gossip import events
from lichen.gossip.calls.newest import NewestOwn
from lichen.gossip.exchange import own_feed
from lichen.node.errors import ApiError
from lichen.node.runtime.service import Service
from lichen.node.runtime.shell import Shell
from lichen.wire.events import CallReceived, ItemsReceived

pytestmark = pytest.mark.slow


ME = generate_identity(b"m" * 32)
WALLET = generate_identity(b"w" * 32)
PUBLISHED = 4


async def call(service: Service, name: str, *args: Any) -> Any:
    return await OfflineClient(service).call(name, *args)


def follow(feed: str) -> Any:
    return {"type": "contact", "contact": feed, "following": True}


@pytest.fixture
def live_with(open_peer: Any, link_up: Any, until: Any) -> Callable[..., Awaitable[list[str]]]:
    """Return a function that leaves a feed and its blobs with friends, and returns the blobs."""

    async def live(*friends: Service) -> list[str]:
        async with open_peer("lost", identity=ME) as lost:
            lost.shell.lift_guard()
            public, private = [await lost.blobs.add(data) for data in (b"public", b"private")]
            first = friends[0].keyring.id
            address = {"host": "pub.example", "port": 8008, "key": first}
            await lost.publish(
                [
                    follow(first),
                    {"type": "pub", "address": address},
                    {"type": "post", "text": private, "recps": [ME.id, first]},
                    {"type": "post", "text": f"The **last** one ![]({public})"},
                ]
            )
            for friend in friends:
                await friend.publish([follow(ME.id)])
                await link_up(lost, friend)
                await until(lambda peer=friend: peer.store.log.audited(ME.id) == PUBLISHED)
            await friends[0].blobs.wait(public)
            await friends[0].blobs.wait(private)
            await until(lambda: lost.store.log.received(first))
        return [public, private]

    return live


async def by_address(back: Service, friend: Service) -> None:
    await call(back, "lichen.join", friend.addresses()[0])


async def by_link(back: Service, friend: Service) -> None:
    await call(back, "lichen.join", (await call(friend, "invite.friend", {"local": True}))["link"])


async def by_invite(back: Service, friend: Service) -> None:
    await call(back, "lichen.join", await call(friend, "invite.create", 1))


async def by_being_seen(back: Service, friend: Service) -> None:
    """The friend dials, as it does for a followed peer that announces itself nearby."""
    address = events.Address(back.addresses()[0], ME.id, False, events.FROM_LAN)
    friend.shell.deliver(events.AddressAdded(address))


@pytest.mark.main_path("recovery")
@pytest.mark.parametrize("reach", [by_address, by_link, by_invite, by_being_seen])
def test_a_friend_gives_back_the_feed_and_its_blobs(
    open_peer: Any, live_with: Any, until: Any, reach: Any
) -> None:
    async def scene() -> None:
        async with open_peer("friend", allows_loopback=True) as friend:
            blobs = await live_with(friend)
            async with open_peer("back", identity=ME, allows_loopback=True) as back:
                await reach(back, friend)
                await until(lambda: all(map(back.blobs.size, blobs)))  # nobody has opened a page
                await until(lambda: back.store.log.received(friend.keyring.id))
                await asyncio.wrap_future(back.store.wait_folded())
                returned = await read_identity_status(back)
                assert (returned.sequence, returned.follows, returned.private) == (PUBLISHED, 1, 1)
                assert (returned.blobs, returned.blobs_named) == (2, 2)
                assert (returned.is_guarded, returned.asked) == (True, [friend.keyring.id])
                assert returned.newest is not None
                assert returned.newest.text.startswith("The last one")
                assert returned.pubs == {}
                await call(back, "conn.disconnect", friend.keyring.id)
                await until(lambda: not back.shell.core.snapshot().peers)
                (address,) = (await read_identity_status(back)).pubs.values()
                assert address.startswith("net:pub.example:8008~shs:")

    asyncio.run(scene())


@pytest.mark.unix("runs a room")
def test_a_short_link_leads_through_a_room(
    open_peer: Any, live_with: Any, until: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.syspath_prepend(Path(__file__).parents[2] / "js")
    from lichen_room import LichenRoom  # noqa: PLC0415 (found by the line above)

    async def scene(room: LichenRoom) -> None:
        async with open_peer("friend", allows_loopback=True) as friend:
            await live_with(friend)
            await call(friend, "lichen.join", room.invite())
            invite = await call(friend, "invite.friend")
            async with open_peer("back", identity=ME, allows_loopback=True) as back:
                waiting = await call(back, "lichen.join", invite["short_link"])
                await call(friend, "invite.confirm", waiting["code"])
                await until(lambda: own_requests(back.context)[0].state == "confirmed")
                assert (back.store.log.received(ME.id), back.shell.is_guarded) == (PUBLISHED, True)

    monkeypatch.setattr(approvals, "PAUSE_S_MIN", 0.05)
    with LichenRoom(tmp_path / "room") as room:
        monkeypatch.setenv("SSL_CERT_FILE", str(room.authority))
        asyncio.run(scene(room))


def test_nobody_knows_the_words_of_a_wallet(open_peer: Any, link_up: Any, until: Any) -> None:
    async def scene() -> None:
        async with (
            open_peer("one") as first,
            open_peer("other") as second,
            open_peer("back", identity=WALLET) as back,
        ):

            async def are_unaware(count: int) -> bool:
                return len((await read_identity_status(back)).unaware) == count

            for count, stranger in enumerate((first, second), 1):
                assert not (await read_identity_status(back)).is_unknown
                await link_up(back, stranger)
                await until(lambda so_many=count: are_unaware(so_many))
            returned = await read_identity_status(back)
            assert (returned.is_unknown, returned.is_guarded, returned.newest) == (True, True, None)

    asyncio.run(scene())


def test_a_peer_whose_refusal_crosses_the_request_does_not_keep_the_feed(
    open_peer: Any, link_up: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    def read_slowly(shell: Shell, link: Any, event: Any) -> None:
        """Hold back the notes that name the feed until it is requested, as a slow link does."""
        items = b"".join(event.items) if isinstance(event, ItemsReceived) else b""
        if link.peer == WALLET.id and WALLET.id.encode() in items:
            held.append(event)
            return
        if isinstance(event, CallReceived) and WALLET.id.encode() in event.args:
            while held:
                receive(shell, link, held.pop(0))
        receive(shell, link, event)

    async def scene() -> None:
        async with open_peer("one") as stranger, open_peer("back", identity=WALLET) as back:
            await link_up(back, stranger)
            await until(lambda: answers)
            returned = await read_identity_status(back)
            assert (returned.asked, returned.unaware) == ([], [stranger.keyring.id])

    held: list[Any] = []
    answers: list[None] = []
    receive = Shell.received
    end = NewestOwn._ended
    monkeypatch.setattr(Shell, "received", read_slowly)
    monkeypatch.setattr(NewestOwn, "_ended", lambda *args: answers.append(end(*args)))
    asyncio.run(scene())


def test_a_sync_counts_the_returned_feed_and_waits_for_the_guard(
    open_peer: Any, live_with: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene() -> None:
        async with open_peer("one") as first, open_peer("other") as second:
            await live_with(first, second)
            async with open_peer("back", identity=ME) as back:
                goal = Sync(peers=(first.addresses()[0], second.addresses()[0]))
                *_, last = [report async for report in sync.SyncRun(back, goal).run()]
                assert (last.sequence, last.replicas) == (PUBLISHED, 2)
                assert (last.outcome, last.is_guarded) == ("done", False)

    monkeypatch.setattr(sync, "QUIET_S", 0.2)
    for module in (sync, own_feed):
        monkeypatch.setattr(module, "GUARD_QUIET_S", 1.0)
    asyncio.run(scene())


def test_only_a_link_made_since_is_honoured_before_the_owner_confirms(open_peer: Any) -> None:
    async def scene() -> None:
        async with (
            open_peer("me", allows_loopback=True) as me,
            open_peer("guest", allows_loopback=True) as guest,
        ):
            old = (await call(me, "invite.friend", {"local": True}))["link"]
            me.shell.automatic.hold()
            with pytest.raises(ApiError, match="cannot publish right now"):
                await call(guest, "lichen.join", old)
            assert me.store.log.received(me.keyring.id) == 0
            await by_link(guest, me)
            assert me.store.log.received(me.keyring.id) == 1

    asyncio.run(scene())
