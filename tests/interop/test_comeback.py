"""An imported key and each kind of JavaScript peer: who counts for the publishing guard."""

import asyncio
from typing import Any

import pytest
from running_peers import open_peer, umask, until  # noqa: F401 (fixtures)
from scenes import MakePeer

from lichen.api.client import OfflineClient
from lichen.feed.identity import generate_identity

pytestmark = pytest.mark.slow


ME = generate_identity(b"j" * 32)
POST = {"type": "post", "text": "Hello"}


@pytest.mark.parametrize("kind", ["modern", "legacy", "legacy-without-ebt"])
def test_a_peer_counts_only_with_the_newest_message_and_gets_it_afterwards(
    make_peer: MakePeer,
    open_peer: Any,  # noqa: F811
    until: Any,  # noqa: F811
    kind: str,
) -> None:
    friend = make_peer(kind)
    friend.follow(ME.id)

    async def scene() -> None:
        async with open_peer("lost", identity=ME) as lost:
            lost.shell.lift_guard()
            await lost.publish([POST, POST])
            await OfflineClient(lost).call("conn.connect", friend.address)
            await asyncio.to_thread(friend.wait_for, {ME.id: 2}, 30)
        async with open_peer("lost", listens=False) as lost:
            unsent = await lost.publish([POST])
        async with open_peer("back", identity=ME) as back:
            await OfflineClient(back).call("conn.connect", friend.address)
            await until(lambda: back.shell.core.own_feed.holders == [friend.feed])
            assert back.store.log.received(ME.id) == 2
        async with open_peer("back", listens=False) as back:
            await back.context.ingest(unsent)
            back.store.local.save_claims({})
        async with open_peer("back") as back:
            await OfflineClient(back).call("conn.connect", friend.address)
            await until(lambda: back.shell.core.own_feed.claims)
            assert (back.shell.core.own_feed.holders, len(friend.messages(ME.id))) == ([], 2)
            back.shell.lift_guard()
            await asyncio.to_thread(friend.wait_for, {ME.id: 3}, 30)

    asyncio.run(scene())
