"""The methods of ssb-server have their effect on log, blobs and real connections."""

import asyncio
import json
from collections.abc import AsyncIterator
from contextlib import aclosing
from hashlib import sha256
from typing import Any

import pytest

from lichen.api.call import OwnCall
from lichen.api.client import OfflineClient
from lichen.api.ssb_server import gossip
from lichen.api.ssb_server.help import COMMANDS
from lichen.api.ssb_server.ooo import parse_answer
from lichen.features.invites.friend_links import FriendLinks
from lichen.feed.refs import blob_id_from_bytes
from lichen.lab.world.peers import lab_feed_id
from lichen.node.errors import ApiError
from lichen.node.interface.app import Binary
from lichen.node.runtime.service import Service
from lichen.store.errors import BlobRefused

pytestmark = pytest.mark.slow


POST = {"type": "post", "text": "hello"}


async def call(service: Service, name: str, *args: Any) -> Any:
    return await OfflineClient(service).call(name, *args)


def stream(service: Service, name: str, *args: Any, items: Any = None) -> Any:
    return aclosing(service.methods[name].run(OwnCall(service, args, items)))


async def pour(service: Service, name: str, items: list[Any], *args: Any) -> None:
    async def sent() -> AsyncIterator[Any]:
        for item in items:
            yield item

    async with stream(service, name, *args, items=sent()) as answers:
        await anext(answers, None)


async def refused(complaint: str, service: Service, name: str, *args: Any) -> None:
    with pytest.raises(ApiError, match=complaint):
        await call(service, name, *args)


def values(messages: list[Any]) -> list[Any]:
    return [json.loads(message.data) for message in messages]


def test_signed_messages_are_added_and_deleted(open_peer: Any, author: Any) -> None:
    async def scene() -> None:
        own = author(1)
        other = author(2)
        written = values(other.write(5))
        async with open_peer(identity=own.identity, listens=False) as peer:
            log = peer.store.log
            await call(peer, "lichen.liftGuard")
            await refused("signature", peer, "add", written[0] | {"timestamp": 5})
            await call(peer, "add", written[0])
            await refused("sequence", peer, "add", *values(author(2).write(1, POST)))
            await refused("own feed", peer, "add", *values(own.write(1)))
            with pytest.raises(ApiError, match="own feed"):
                await pour(peer, "createWriteStream", [7, *values(own.messages), *written])
            assert (log.clock(), log.forked()) == ({other.id: 5}, set())
            keys = [message.key for message in other.messages]
            assert (await call(peer, "get", 2))["key"] == keys[1]
            contact = {"type": "contact", "contact": other.id}
            await call(peer, "publish", contact | {"following": True})
            await refused("Block it first", peer, "del", other.id)
            await call(peer, "publish", contact | {"blocking": True})
            await asyncio.wrap_future(peer.store.wait_folded())
            await refused("own feed", peer, "del", own.id)
            await refused("newest", peer, "del", keys[0])
            await call(peer, "del", keys[4])
            assert await call(peer, "del", other.id) == keys[:4]
        async with open_peer(listens=False) as peer:
            assert (await call(peer, "publish", POST))["value"]["sequence"] == 3
            assert peer.store.log.clock() == {own.id: 3}
            async with stream(peer, "messagesByType", "post") as posts:
                assert len([post async for post in posts]) == 1

    asyncio.run(scene())


def test_deleted_feed_leaves_the_indexes_and_can_come_again(
    open_peer: Any, link_up: Any, until: Any
) -> None:
    async def scene() -> None:
        async with open_peer("a") as peer, open_peer("b") as other:
            feed = other.keyring.id
            await other.publish([POST, {**POST, "recps": [peer.keyring.id]}])
            await link_up(peer, other)

            async def count() -> int:
                async with stream(peer, "messagesByType", "post") as posts:
                    return len([post async for post in posts])

            for _ in range(2):
                await call(peer, "replicate.request", feed)
                await until(lambda: peer.store.log.received(feed) == 2)
                assert await count() == 2
                await call(peer, "replicate.request", feed, False)
                await call(peer, "del", feed)
                assert await count() == 0

    asyncio.run(scene())


def test_blobs_are_stored_whole_or_not_at_all(open_peer: Any) -> None:
    async def scene() -> None:
        piece = Binary(b"x" * 100_000)
        blob = blob_id_from_bytes(sha256(piece * 60).digest())
        async with open_peer() as peer, stream(peer, "blobs.ls", {"live": True}) as listed:
            assert await anext(listed) == {"sync": True}
            with pytest.raises(BlobRefused, match="belongs to"):
                await pour(peer, "blobs.add", [piece], blob)
            with pytest.raises(ApiError, match="takes bytes"):
                await pour(peer, "blobs.add", [piece, {}])
            assert not [*peer.home.directory.glob("blobs/*/*")]
            await pour(peer, "blobs.add", [piece] * 60, None)
            assert await anext(listed) == blob
            assert await peer.blobs.read(blob) == piece * 60
            assert not peer.store.local.pushes()
        assert not peer.shell.blob_listeners

    asyncio.run(scene())


def test_connections_requests_and_blocks(open_peer: Any, until: Any) -> None:
    async def scene() -> None:
        async with open_peer("a") as peer, open_peer("b") as other:
            feed = other.keyring.id
            log = peer.store.log
            message = await call(other, "publish", {**POST, "recps": [feed]})
            await call(other, "replicate.block", feed, peer.keyring.id, True)
            await call(peer, "replicate.request", feed)
            await call(peer, "gossip.connect", f"127.0.0.1:{other.listeners.port}:{feed}")
            sessions = peer.shell.core.ebt_sessions
            await until(lambda: any(session.claims.get(feed) == -1 for session in sessions()))
            assert log.received(feed) == 0
            await call(other, "replicate.block", feed, peer.keyring.id, False)
            await until(lambda: log.received(feed))
            assert (await call(peer, "ebt.peerStatus", feed))["peers"][feed]["seq"] == 1
            assert (await call(peer, "status"))["gossip"][feed]["state"] == "connected"

            key = (await call(other, "get", {"id": message["key"], "private": True}))["unbox"]
            assert (
                await call(peer, "get", {"id": message["key"], "private": True}) == message["value"]
            )
            assert (await call(peer, "get", f"{message['key']}?unbox={key}"))["content"]["text"]

            first = sessions()[0].connection
            await call(peer, "gossip.reconnect")
            await until(lambda: any(session.connection != first for session in sessions()))
            await call(peer, "gossip.disconnect", feed)
            assert "state" not in await call(peer, "gossip.get", feed)
            assert await call(peer, "gossip.connect", feed) == {"id": feed}
            await call(peer, "gossip.remove", feed)
            assert not peer.store.local.addresses()
            await call(peer, "replicate.request", feed, False)
            assert feed not in peer.shell.core.wanted()

    asyncio.run(scene())


def test_an_invite_works_as_often_as_it_says(open_peer: Any) -> None:
    async def scene() -> None:
        async with open_peer("host") as host, open_peer("guest", allows_loopback=True) as guest:
            code = await call(host, "invite.create", {"uses": 2})
            published = await call(guest, "invite.accept", code)
            assert [message["value"]["content"]["type"] for message in published] == [
                "contact",
                "pub",
            ]
            (invite,) = await call(host, "invite.list")
            await FriendLinks.of(host).use(invite["id"], guest.keyring.id)
            await FriendLinks.of(host).use(invite["id"], lab_feed_id(1))
            with pytest.raises(ApiError, match="has been used"):
                await FriendLinks.of(host).use(invite["id"], lab_feed_id(2))
            followed = await call(host, "friends.get", {"source": host.keyring.id})
            assert followed == {guest.keyring.id: True, lab_feed_id(1): True}
            assert not COMMANDS.keys() - host.methods.keys()

    asyncio.run(scene())


def test_only_the_true_message_is_taken_out_of_order(open_peer: Any, author: Any) -> None:
    async def scene() -> None:
        other = author(2)
        first, second = values(other.write(2, {"type": "post", "text": "A"}))
        key = other.messages[1].key
        same_id = second | {"content": {"type": "post", "text": "Ł"}}
        async with open_peer(listens=False) as peer:
            wrong: object
            for wrong in ({key: first}, {key: same_id}, {key: -2}, {}, [], None):
                assert parse_answer(peer, key, json.dumps(wrong).encode()) is None
            assert parse_answer(peer, key, json.dumps({key: second}).encode())
            await call(peer, "publish", {"type": "contact", "contact": other.id, "blocking": True})
            assert parse_answer(peer, key, json.dumps({key: second}).encode()) is None

    asyncio.run(scene())


def test_pings_take_turns(open_peer: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(gossip, "PING_S", 0.001)

    async def scene() -> None:
        is_pinged = asyncio.Event()

        async def program() -> AsyncIterator[int]:
            yield 1
            await is_pinged.wait()
            yield 2

        async with (
            open_peer(listens=False) as peer,
            stream(peer, "gossip.ping", items=program()) as times,
        ):
            assert [type(await anext(times)) for _ in range(2)] == [int, int]
            is_pinged.set()
            assert [tick async for tick in times] == []

    asyncio.run(scene())
