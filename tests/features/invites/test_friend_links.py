"""A friend link works once, for a limited time, and says why it does not."""

import asyncio
import time
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.features.invites.friend_links import FriendLinks
from lichen.lab.world.peers import lab_feed_id
from lichen.node.errors import ApiError
from lichen.node.runtime.service import Service
from lichen.words.words import DAY_S

pytestmark = pytest.mark.main_path("invites")


async def make(service: Service) -> Any:
    return await OfflineClient(service).call("invite.friend", {"local": True})


def test_used_revoked_expired(open_peer: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    async def scene() -> None:
        async with (
            open_peer("host", allows_loopback=True) as host,
            open_peer("guest", allows_loopback=True) as guest,
        ):

            async def refused(invite: Any, message: str) -> None:
                with pytest.raises(ApiError, match=message):
                    await OfflineClient(guest).call("lichen.join", invite["link"])

            with pytest.raises(ApiError, match="no place to meet"):
                await OfflineClient(host).call("invite.friend")
            used, revoked, good = [await make(host) for _ in range(3)]
            await FriendLinks.of(host).use(used["id"], lab_feed_id(5))
            await OfflineClient(host).call("invite.revoke", revoked["id"][:9])
            await refused(used, "already used")
            await refused(revoked, "revoked")
            await refused(await make(guest), "your own link")
            for jumped_s in (time.time() + 8 * DAY_S, time.time() - 400 * DAY_S):
                with monkeypatch.context() as patch:
                    patch.setattr(time, "time", lambda at=jumped_s: at)
                    await refused(good, "expired")
            assert guest.store.log.count() == 0
            for _again in range(2):
                await OfflineClient(guest).call("lichen.join", good["link"])
            assert host.store.log.received(host.keyring.id) == 2
            assert guest.store.log.received(guest.keyring.id) == 1

    asyncio.run(scene())


def test_of_many_one_is_followed_also_after_a_restart(open_peer: Any) -> None:
    async def scene() -> None:
        async with open_peer(allows_loopback=True) as host:
            key = (await make(host))["id"]
            uses = [FriendLinks.of(host).use(key, lab_feed_id(number)) for number in range(1000)]
            assert (await asyncio.gather(*uses, return_exceptions=True)).count(b"true") == 1
        async with open_peer() as host:
            with pytest.raises(ApiError, match="used"):
                await FriendLinks.of(host).use(key, lab_feed_id(2000))
            assert host.store.log.count() == 1

    asyncio.run(scene())


def test_a_link_to_this_computer_is_refused(open_peer: Any) -> None:
    async def scene() -> None:
        async with open_peer("host", allows_loopback=True) as host, open_peer("guest") as guest:
            with pytest.raises(ApiError, match="this computer"):
                await OfflineClient(guest).call("lichen.join", (await make(host))["link"])

    asyncio.run(scene())
