"""A mirror between real peers."""

import asyncio
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.apps.mirror import app, replicator
from lichen.features.offline import sync
from lichen.features.offline.api import Sync
from lichen.node.runtime.apps import run_app_work

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def _quick(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(app, "LOOK_S", 0.02)
    monkeypatch.setattr(replicator, "TURN_S", 0.2)


async def call(peer: Any, name: str, **options: Any) -> Any:
    return await OfflineClient(peer).call(f"mirror.{name}", options)


async def shows(peer: Any, **members: Any) -> bool:
    entries: list[Any] = [entry async for entry in OfflineClient(peer).source("mirror.list")]
    return bool(members.items() <= entries[-1].items())


async def post_file(peer: Any, data: bytes) -> Any:
    blob = await peer.blobs.add(data)
    await peer.publish([{"type": "post", "text": f"[file]({blob})"}])
    return blob


def test_a_reader_gets_feed_and_blob_while_the_author_is_away(
    open_peer: Any, link_up: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene() -> None:
        async with (
            open_peer("reader") as reader,
            open_peer("author") as author,
            open_peer() as mirror,
            run_app_work(mirror),
        ):
            feed, blob = author.keyring.id, await post_file(author, b"map")
            await author.publish([{"type": "post", "text": f"&{'A' * 43}=.sha256 is lost"}])
            await call(reader, "add", ids=[feed])
            await call(reader, "publish")
            await link_up(author, mirror)
            await call(mirror, "add", ids=[reader.keyring.id], list=True)
            await link_up(reader, mirror)
            await until(lambda: mirror.blobs.size(blob))
            await until(lambda: shows(mirror, messages=2, blobs=1, blobsMissing=1))
            await call(mirror, "publish")
        async with open_peer("third") as third, open_peer() as mirror:
            await asyncio.wrap_future(mirror.store.wait_folded())
            await mirror.blob_quota.change(1)
            async with run_app_work(mirror):
                for followed in (feed, mirror.keyring.id):
                    await OfflineClient(third).call("social.follow", followed)
                await link_up(third, mirror)
                await until(lambda: third.blobs.want(blob))
                await until(lambda: third.store.log.received(feed) == 2)
                await until(lambda: third.store.log.received(mirror.keyring.id))
                await asyncio.wrap_future(third.store.wait_folded())
                assert await third.blobs.read(blob) == b"map"
                assert (await call(third, "copies", id=feed))["current"] == 2

    monkeypatch.setattr(replicator, "SOUGHT_MAX", 1)  # the missing blob must make way
    asyncio.run(scene())


def test_quotas_hold_until_they_are_raised(open_peer: Any, link_up: Any, until: Any) -> None:
    async def scene() -> None:
        async with open_peer("author") as author, open_peer() as mirror, run_app_work(mirror):
            feed, small = author.keyring.id, await post_file(author, b"s" * 1000)
            await call(mirror, "quota", perFeed=20_000)
            await call(mirror, "add", ids=[feed])
            await link_up(mirror, author)
            await until(lambda: shows(mirror, blobs=1, state="kept"))
            large = await post_file(author, b"l" * 30_000)
            await until(lambda: shows(mirror, blobsMissing=1, state="full"))
            assert mirror.blobs.size(large) is None
            await author.publish([{"type": "post", "text": "x" * 5000}] * 20)
            await until(lambda: mirror.store.log.received(feed) >= 6)
            assert await shows(mirror, messages=6, blobs=1, state="full")
            await call(mirror, "quota", perFeed=200_000)
            await until(lambda: shows(mirror, messages=22, blobs=2, state="kept"))
            await call(mirror, "remove", ids=[feed])
            await mirror.blob_quota.change(1)
            assert (mirror.blobs.size(small), feed in mirror.shell.core.wanted()) == (None, False)

    asyncio.run(scene())


def test_sync_mirrors_without_background_work(
    open_peer: Any, link_up: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene() -> None:
        async with open_peer("author") as author, open_peer() as mirror:
            blob = await post_file(author, b"map")
            await author.publish([{"type": "post", "text": f"&{'A' * 43}=.sha256 is lost"}])
            await call(mirror, "quota", perFeed=1)
            await call(mirror, "add", ids=[author.keyring.id])
            await link_up(mirror, author)
            for quota, size in ((1, None), (10_000, 3)):
                await call(mirror, "quota", perFeed=quota)
                reports = [report async for report in sync.SyncRun(mirror, Sync(replicas=0)).run()]
                assert (reports[-1].is_timed_out, mirror.blobs.size(blob)) == (False, size)

    monkeypatch.setattr(replicator, "SOUGHT_MAX", 1)
    monkeypatch.setattr(replicator, "TURN_S", 1e12)
    monkeypatch.setattr(sync, "QUIET_S", 0.05)
    asyncio.run(scene())


def test_a_full_mirror_still_gets_its_lists(
    open_peer: Any, link_up: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene() -> None:
        async with (
            open_peer("lister") as lister,
            open_peer("author") as author,
            open_peer() as mirror,
            run_app_work(mirror),
        ):
            feed = author.keyring.id
            await author.publish([{"type": "post", "text": "x" * 1000}] * 20)
            await lister.publish([{"type": "mirror", "feeds": {feed: 0}}])
            await call(mirror, "quota", total=10_000)
            await call(mirror, "add", ids=[lister.keyring.id], list=True)
            await link_up(lister, mirror)
            await link_up(author, mirror)
            await until(lambda: shows(mirror, id=feed, state="full"))
            await lister.publish([{"type": "mirror", "feeds": {feed: None}}])
            await until(lambda: feed not in mirror.shell.core.wanted())

    monkeypatch.setattr(replicator, "LISTS_SHARE", 0.5)
    asyncio.run(scene())
