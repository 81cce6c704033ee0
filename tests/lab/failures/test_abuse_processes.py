"""Abuse in miniature: four real peers on loopback.

The target follows a friend, who follows the account inside, which follows the account outside.
Both accounts dial the target and write to it.
"""

import json
from collections.abc import Callable
from contextlib import AsyncExitStack
from pathlib import Path
from typing import Any

import pytest
from running_peers import Process, start, until

from lichen.api.client import open_client
from lichen.apps import all_apps
from lichen.node.runtime.home import Settings

__all__ = ["start", "until"]

pytestmark = [pytest.mark.slow, pytest.mark.anyio]

COUNT = 5


async def test_only_the_friend_notifies(
    start: Callable[..., Process], until: Callable[..., Any], tmp_path: Path
) -> None:
    names = ("target", "friend", "inside", "outside")
    peers = {name: start(name, "--no-pubs", "--no-web") for name in names}
    ids = {name: peer.id for name, peer in peers.items()}
    notified = tmp_path / "notified"
    async with AsyncExitStack() as stack:
        clients: list[Any] = [
            await stack.enter_async_context(open_client(peer.home, Settings(), all_apps()))
            for peer in peers.values()
        ]
        target, friend, inside, outside = clients

        def follow(name: str) -> dict[str, object]:
            return {"type": "contact", "contact": ids[name], "following": True}

        async def holds(client: Any, name: str) -> int:
            return len(
                [
                    message
                    async for message in client.source("createHistoryStream", {"id": ids[name]})
                ]
            )

        async def receive(client: Any, name: str, count: int) -> None:
            async def has_all() -> bool:
                return await holds(client, name) == count

            await until(has_all)

        await target.call("activity.hook", {"command": ["tee", "-a", str(notified)]})
        for client, name in zip(clients, names[1:], strict=False):
            await client.call("publish", follow(name))
        mention = {"type": "post", "text": "Hello", "mentions": [{"link": ids["target"]}]}
        pictures = []
        for client, name in ((inside, "inside"), (outside, "outside")):
            (path := tmp_path / f"{name}.png").write_text(name)
            pictures.append(await client.call("blobs.addFile", {"path": str(path)}))
            post = {**mention, "text": f"![look]({pictures[-1]})"}
            await client.call("publish", follow("target"))
            for _ in range(COUNT):
                await client.call("publish", post)
                await client.call("publish", {**post, "recps": [ids["target"], ids[name]]})
        await outside.call("conn.connect", peers["inside"].address)
        await receive(inside, "outside", 1 + 2 * COUNT)
        for client in (outside, inside, friend):
            await client.call("conn.connect", peers["target"].address)
        await receive(outside, "target", 1)
        await receive(target, "inside", 2 + 2 * COUNT)

        # The first notification counts everything up to this mention.
        await friend.call("publish", mention)
        await until(lambda: notified.exists() and notified.read_text().endswith("\n"))
        news = json.loads(notified.read_text())
        assert (news["count"], [activity["author"] for activity in news["items"]]) == (
            1,
            [ids["friend"]],
        )
        (row,) = (await target.call("activity.requests", {}))["rows"]
        assert row["author"] == ids["inside"]
        assert row["counts"] == {"follow": 1, "mention": COUNT, "private": COUNT}
        assert await holds(target, "outside") == 0
        assert await target.call("blobs.has", pictures) == [False, False]
