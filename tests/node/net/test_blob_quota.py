"""The blob quota in a running peer: distant blobs are evicted, own ones never."""

import asyncio
import os
import random
import time
from collections.abc import Callable
from contextlib import AbstractAsyncContextManager
from typing import Any

import pytest

from lichen.feed.message import BlobId
from lichen.node.attachments.files import attach, file_mentions, share_files
from lichen.node.errors import ApiError
from lichen.node.interface.page import Upload
from lichen.node.net import blob_quota
from lichen.node.net.blob_quota import classify_blobs, quota_of
from lichen.node.runtime.service import Service

OpenPeer = Callable[..., AbstractAsyncContextManager[Service]]
SIZE = 100_000
chance = random.Random(4)


def kinds_of(service: Service) -> dict[BlobId, str]:
    return {room.held.blob: room.kind for room in classify_blobs(service.context)}


async def post(service: Service, *, is_private: bool = False) -> BlobId:
    """Publish a message with a file; return its blob."""
    peer = service.peer_for("")
    attachment = await attach(peer, Upload("x", chance.randbytes(SIZE)), is_private=is_private)
    content: dict[str, Any] = {
        "type": "post",
        "text": attachment.markdown(),
        "mentions": file_mentions(peer.blobs, attachment.markdown()),
    }
    if is_private:
        await peer.private.publish(content, [peer.id])
    else:
        await peer.publish([content])
    share_files(peer.blobs, attachment.markdown())
    return BlobId(attachment.link.partition("?")[0])


async def settled(service: Service) -> None:
    await asyncio.wrap_future(service.store.wait_folded())
    await asyncio.wrap_future(service.store.wait_folded("private_files"))


def test_blobs_of_others_are_evicted_and_own_ones_never(
    open_peer: OpenPeer, link_up: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(blob_quota, "FREED_SHARE", 0.0)

    async def run() -> None:
        async with open_peer("anna") as anna, open_peer("bert") as bert:
            await bert.publish([{"type": "contact", "contact": anna.keyring.id, "following": True}])
            own, private = await post(bert), await post(bert, is_private=True)
            added = await bert.blobs.add(chance.randbytes(SIZE))
            await link_up(bert, anna)
            annas_blobs = [await post(anna) for _ in range(4)]
            await until(lambda: bert.store.log.received(anna.keyring.id) == 4)
            for blob in annas_blobs:
                await bert.blobs.wait(blob)
            bert.blobs.set_mark(annas_blobs[0], "pinned")
            await settled(bert)
            assert kinds_of(bert) == {
                own: "own",
                private: "private",
                added: "own",
                annas_blobs[0]: "pinned",
                **dict.fromkeys(annas_blobs[1:], "followed"),
            }
            # The times of files advance in steps of milliseconds, so the next could equal these.
            earlier_s = time.time() - 10
            for blob in annas_blobs:
                os.utime(bert.store.blobs.file(blob), (earlier_s, earlier_s))
            # Another one arrives, and the quota fits five.
            bert.store.local.set_setting("blob_quota", 5 * SIZE + 1000)
            annas_blobs.append(await post(anna))
            await until(lambda: bert.store.log.received(anna.keyring.id) == 5)
            await bert.blobs.wait(annas_blobs[-1])
            await until(lambda: bert.store.blobs.total_bytes <= quota_of(bert.context))
            remaining = set(bert.store.blobs.sizes())
            assert {own, private, added, annas_blobs[0], annas_blobs[-1]} == remaining
            # Protected blobs stay, even over the quota.
            await bert.blob_quota.change(1)
            assert set(bert.store.blobs.sizes()) == {own, private, added, annas_blobs[0]}
            assert await bert.blob_quota.evict() == 0

    asyncio.run(run())


def test_a_file_that_arrives_before_its_message_is_not_evicted_first(
    open_peer: OpenPeer, link_up: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(blob_quota, "FREED_SHARE", 0.0)

    async def run() -> None:
        async with open_peer("anna") as anna, open_peer("bert") as bert:
            await bert.publish([{"type": "contact", "contact": anna.keyring.id, "following": True}])
            await link_up(bert, anna)
            earlier = await post(anna)
            await until(lambda: bert.store.log.received(anna.keyring.id) == 1)
            await bert.blobs.wait(earlier)
            bert.store.local.set_setting("blob_quota", SIZE + 1000)

            pushed = await anna.blobs.add(chance.randbytes(SIZE))
            await bert.blobs.wait(pushed)
            await bert.blob_quota.evict()
            assert set(bert.store.blobs.sizes()) == {pushed}

            await anna.publish([{"type": "post", "text": "Look", "mentions": [{"link": pushed}]}])
            await until(lambda: bert.store.log.received(anna.keyring.id) == 2)
            await settled(bert)
            assert kinds_of(bert) == {pushed: "followed"}

    asyncio.run(run())


def test_where_own_files_fill_the_quota_some_is_left_for_others(
    open_peer: OpenPeer, link_up: Any
) -> None:
    async def run() -> None:
        async with open_peer("anna") as anna, open_peer("bert") as bert:
            own = [await bert.blobs.add(chance.randbytes(SIZE)) for _ in range(3)]
            await link_up(bert, anna)
            bert.store.local.set_setting("blob_quota", 2 * SIZE)
            viewed_blobs = [await anna.blobs.add(chance.randbytes(SIZE // 20)) for _ in range(6)]
            for blob in viewed_blobs:
                await bert.blobs.wait(blob)
            await bert.blob_quota.evict()
            sizes = bert.store.blobs.sizes()
            assert set(own) <= set(sizes)
            assert (
                sum(size for blob, size in sizes.items() if blob in viewed_blobs) == 4 * SIZE // 20
            )

    asyncio.run(run())


def test_what_was_never_published_may_go_after_a_while(
    open_peer: OpenPeer, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def run() -> None:
        async with open_peer(listens=False) as service:
            peer = service.peer_for("")
            attachment = await attach(peer, Upload("x", b"left over"), is_private=False)
            assert kinds_of(service) == {attachment.link: "own"}
            monkeypatch.setattr(blob_quota, "UNSENT_S_MAX", -1.0)
            assert kinds_of(service) == {attachment.link: "others"}

    asyncio.run(run())


def test_local_programs_see_and_change_the_quota(open_peer: OpenPeer, open_calls: Any) -> None:
    async def run() -> None:
        async with open_peer() as service, open_calls() as calls:
            blob = await service.blobs.add(b"12345")
            usage = await calls.call("blobs.room")
            assert usage["total"] == 5
            assert usage["kinds"]["own"] == {"count": 1, "size": 5}
            assert (await calls.call("blobs.room", {"quota": 10**9}))["quota"] == 10**9
            for quota in (5, 10**15, "1", 1.5):
                with pytest.raises(ApiError) as caught:
                    await calls.call("blobs.room", {"quota": quota})
                assert caught.value.slug == "usage"
            assert await calls.call("blobs.pin", {"id": blob}) is True
            assert await calls.call("blobs.pin", {"id": blob, "isPinned": False}) is False
            assert (await calls.call("blobs.room"))["kinds"]["own"]["count"] == 1
            with pytest.raises(ApiError) as caught:
                await calls.call("blobs.pin", f"&{'A' * 43}=.sha256")
            assert caught.value.slug == "not-found"

    asyncio.run(run())
