"""Shares without a peer: what a friend's Lichen answers, and messages carried between two logs."""

import asyncio
from typing import Any

from lichen.api.client import OfflineClient
from lichen.api.pause import SENTENCES
from lichen.features.recovery.api.shares import KeptShares
from lichen.features.recovery.share_messages import make_shares
from lichen.features.recovery.share_requests import ShareRequest
from lichen.feed.identity import Identity, generate_identity
from lichen.feed.message import RawMessage
from lichen.node.runtime.keyring import Keyring

OWNER, *FRIENDS = (generate_identity(bytes([number]) * 32) for number in range(40, 46))


def answers_to(request: str, owner: Identity = OWNER, threshold: int = 3) -> list[str]:
    """Give a new set to the five friends, and return the answer of each."""
    contents: list[Any] = make_shares(owner, [friend.id for friend in FRIENDS], threshold)
    return [
        ShareRequest.parse(request).answer(
            Keyring(friend, b""),
            KeptShares(owner.id, "Maren", [content["box"]], has_moved=False),
            f"Friend {number}",
        )
        for number, (friend, content) in enumerate(zip(FRIENDS, contents, strict=True))
    ]


async def carry(*services: Any) -> None:
    """Give each peer the own messages of the others, and wait until they are folded."""
    for reader in services:
        for author in services:
            feed = author.keyring.id
            log = author.store.log
            numbers = range(reader.store.log.received(feed) + 1, log.received(feed) + 1)
            if batch := [
                RawMessage(feed, sequence, log.at(feed, sequence).data) for sequence in numbers
            ]:
                await reader.context.ingest(batch, verifies_all=True)
        names = [view.name for view in reader.store.views.progress()]
        await asyncio.wrap_future(reader.store.wait_folded(*names))


async def unguard(*services: Any) -> None:
    """Let peers with an imported key publish."""
    for service in services:
        await OfflineClient(service).call("lichen.liftGuard", str(SENTENCES["guard"]))


async def befriend(owner: Any, *friends: Any) -> None:
    """Let a peer and each of some others follow each other."""
    for friend in friends:
        for follower, followed in (owner, friend), (friend, owner):
            await follower.publish(
                [{"type": "contact", "contact": followed.keyring.id, "following": True}]
            )
    await carry(owner, *friends)
