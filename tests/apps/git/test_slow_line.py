"""A pack that takes longer than the default waits, between two peers on real sockets."""

import asyncio
import random
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing, suppress
from types import SimpleNamespace
from typing import Any

import pytest
from running_peers import open_peer, until

from lichen.api.client import OfflineClient
from lichen.apps.git import api
from lichen.apps.git.repos.copies import needed_blobs
from lichen.apps.git.repos.queries import folded

pytestmark = pytest.mark.slow


__all__ = ["open_peer", "until"]

PATIENCE_S = 4
STEP_S = 0.05
STEP_BYTES = 5_000
PACK_BYTES = int(2 * PATIENCE_S / STEP_S * STEP_BYTES)


@asynccontextmanager
async def slow_line(address: str) -> AsyncIterator[str]:
    """Yield an address that leads to a peer through a slow relay."""
    port = int(address.partition("~")[0].rpartition(":")[2])

    async def copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with closing(writer), suppress(OSError):
            while data := await reader.read(STEP_BYTES):
                writer.write(data)
                await asyncio.sleep(STEP_S)

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        far_reader, far_writer = await asyncio.open_connection("127.0.0.1", port)
        with suppress(asyncio.CancelledError):
            await asyncio.gather(copy(reader, far_writer), copy(far_reader, writer))

    with closing(await asyncio.start_server(serve, "127.0.0.1", 0)) as server:
        yield address.replace(f":{port}~", f":{server.sockets[0].getsockname()[1]}~")


def test_default_waits_last_while_bytes_arrive_and_deadlines_do_not(
    open_peer: Any, project: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("lichen.apps.git.limits.WAIT_S", PATIENCE_S)

    async def run() -> None:
        async with open_peer("author") as author, open_peer("reader") as reader:
            files = {"data": random.Random(1).randbytes(PACK_BYTES)}
            git_project = await project(SimpleNamespace(service=author), files)
            (pack,) = needed_blobs(git_project.peer, await git_project.mirror())
            follow = {"type": "contact", "contact": author.keyring.id, "following": True}
            await reader.publish([follow])
            client = OfflineClient(reader)
            assert await client.call("blobs.want", pack, {"patience": 0.01}) is False

            async def last(request: Any) -> Any:
                return [step async for step in request.stream(client)][-1]

            async with slow_line(author.listeners.addresses()[0]) as address:
                await client.call("conn.connect", address)
                await until(lambda: reader.store.log.count() > author.store.log.count())
                await folded(reader.peer_for("git"))
                hurried, synced, opened, is_here = await asyncio.gather(
                    last(api.Sync(git_project.repo.id, wait=0.5)),
                    last(api.Sync(git_project.repo.id)),
                    last(api.Open(git_project.repo.id)),
                    client.call("blobs.want", pack, {"patience": PATIENCE_S}),
                )
            assert (hurried.missing, synced.missing, is_here) == (1, 0, True)
            assert opened.path
            assert author.blobs.moved_at([pack]) > 0, "the wait for copies sees what is sent"

    asyncio.run(run())
