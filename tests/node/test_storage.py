"""The limit per feed, and removing a feed, between real peers."""

import asyncio
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.features.offline import sync
from lichen.features.offline.api import Sync
from lichen.node.runtime import feed_limit

pytestmark = pytest.mark.slow


LONG = {"type": "post", "text": "x" * 7000}


@pytest.fixture(autouse=True)
def _small(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(feed_limit, "BYTES_MIN", 1)
    monkeypatch.setattr(feed_limit, "TIES_S", 0.02)
    monkeypatch.setattr(sync, "QUIET_S", 0.1)


async def call(peer: Any, name: str, *args: Any) -> Any:
    return await OfflineClient(peer).call(name, *args)


@pytest.mark.parametrize("way", ["follow", "mirror", "raise"])
def test_a_feed_stops_at_the_limit_until_it_is_lifted(
    open_peer: Any, link_up: Any, until: Any, way: str
) -> None:
    async def scene() -> None:
        async with open_peer("stranger") as stranger, open_peer("friend") as friend:
            feed = stranger.keyring.id
            await stranger.publish([LONG] * 3)
            await friend.publish([LONG] * 3)
            await call(friend, "social.follow", feed)
            await link_up(friend, stranger)
            async with open_peer() as peer:
                await call(peer, "lichen.feedLimit", 20_000)
                await call(peer, "social.follow", friend.keyring.id)
                await link_up(peer, friend)
                assert await until(peer.feed_limit.feeds) == [feed]
            await stranger.publish([LONG])
            await until(lambda: friend.store.log.received(feed) == 4)
            await friend.publish([LONG])
            async with open_peer() as peer:
                await link_up(peer, friend)
                await until(lambda: peer.store.log.received(friend.keyring.id) == 5)
                *_, report = [report async for report in sync.SyncRun(peer, Sync(replicas=0)).run()]
                assert (report.is_timed_out, report.limited_feeds) == (False, [feed])
                assert peer.store.log.received(feed) == 3
                status = await call(peer, "status")
                assert (status["limitedFeeds"], status["network"]["feeds_forked"]) == ([feed], 0)
                findings = await call(peer, "lichen.doctor")
                assert [f["feeds"] for f in findings if f["check"] == "feed-limit"] == [[feed]]
                lifting = {
                    "follow": ("social.follow", feed),
                    "mirror": ("mirror.add", {"ids": [feed]}),
                    "raise": ("lichen.feedLimit", 0),
                }
                await call(peer, *lifting[way])
                await until(lambda: peer.store.log.received(feed) == 4)
                assert peer.feed_limit.feeds() == []

    asyncio.run(scene())


def test_a_removed_feed_comes_again_after_an_unblock(
    open_peer: Any, link_up: Any, until: Any
) -> None:
    async def scene() -> None:
        async with open_peer("author") as author, open_peer() as peer:
            feed = author.keyring.id
            await author.publish([LONG] * 3)
            await call(peer, "social.follow", feed)
            await link_up(peer, author)
            await until(lambda: peer.store.log.received(feed) == 3)
            await call(peer, "moderation.remove", {"id": feed, "private": True})
            assert peer.store.log.received(feed) == 0
            await call(peer, "moderation.unblock", {"id": feed})
            await until(lambda: feed in peer.shell.core.wanted())
            await link_up(peer, author)
            await until(lambda: peer.store.log.received(feed) == 3)

    asyncio.run(scene())
