"""Two commands on one data folder without a running peer: one has the lock, the other not."""

import asyncio
import itertools
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from running_peers import WAIT_S_MAX

from lichen.api import client as readonly_client
from lichen.api.client import open_client
from lichen.apps import all_apps
from lichen.node.errors import ApiError
from lichen.node.runtime.home import Home, Settings
from lichen.store.lock import DirectoryLock

OpenPeer = Callable[..., Any]
OpenCalls = Callable[..., Any]


def post(text: str) -> dict[str, str]:
    return {"type": "post", "text": text}


async def write(open_calls: OpenCalls, *texts: str) -> None:
    async with open_calls() as calls:
        await calls.call("lichen.publishMany", [post(text) for text in texts])


async def read(calls: Any, name: str, *args: Any) -> list[str]:
    return [item["value"]["content"]["text"] async for item in calls.source(name, *args)]


@contextmanager
def held(directory: Path) -> Iterator[None]:
    lock = DirectoryLock(directory)
    try:
        yield
    finally:
        lock.release()


def test_a_reader_is_answered_while_the_folder_is_locked(
    open_calls: OpenCalls, tmp_path: Path
) -> None:
    async def run() -> None:
        await write(open_calls, "one", "two")
        async with open_calls() as holder, open_calls() as calls:
            await holder.call("publish", post("three"))
            assert await read(calls, "createLogStream") == ["one", "two", "three"]
            assert await read(calls, "messagesByType", "post") == ["one", "two", "three"]
            assert await calls.call("whoami") == await holder.call("whoami")
            assert (await calls.call("status"))["ownSequence"] == 3
            assert await calls.call("lichen.setHops") == 2
            await holder.call("publish", post("four"))
            assert not calls.is_live
        async with open_calls() as calls:
            assert len(await read(calls, "createLogStream")) == 4

    asyncio.run(run())


@pytest.fixture(autouse=True)
def _report_every_wait(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(readonly_client, "NOTIFY_AFTER_S", 0)


async def begin_waiting(calls: Any, text: str) -> asyncio.Task[Any]:
    """Start to publish, and return once the call waits for the lock."""
    is_waiting = asyncio.Event()
    calls.on_wait = lambda _words: is_waiting.set()
    writing = asyncio.create_task(calls.call("publish", post(text)))
    await asyncio.wait_for(is_waiting.wait(), WAIT_S_MAX)
    return writing


def test_a_writer_waits_for_the_holder(open_calls: OpenCalls, tmp_path: Path) -> None:
    async def run() -> None:
        await write(open_calls, "one")
        lock = DirectoryLock(tmp_path / "peer")
        async with open_calls() as calls:
            assert await read(calls, "createLogStream") == ["one"]
            writing = await begin_waiting(calls, "two")
            assert not writing.done()
            lock.release()
            assert (await writing)["value"]["sequence"] == 2
            assert await read(calls, "createLogStream") == ["one", "two"]

    asyncio.run(run())


def test_a_search_of_private_messages_waits_for_the_holder(
    open_calls: OpenCalls, tmp_path: Path
) -> None:
    async def run() -> None:
        async with open_calls() as calls:
            own = (await calls.call("whoami"))["id"]
            await calls.call("private.publish", post("rye"), [own])
        lock = DirectoryLock(tmp_path / "peer")
        async with open_client(Home(tmp_path / "peer"), Settings(), all_apps()) as client:
            assert isinstance(client, readonly_client.ReadOnlyClient)
            client.on_wait = lambda _words: lock.release()
            answer: Any = await client.call("social.search", {"query": "is:private rye"})
            assert len(answer["found"]) == 1

    asyncio.run(run())


def test_waiting_ends_and_says_for_whom(
    open_calls: OpenCalls, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    times = itertools.count(step=readonly_client.HOLDER_S_MAX / 3)
    monkeypatch.setattr(readonly_client, "time", SimpleNamespace(monotonic=times.__next__))
    notices: list[str] = []

    async def run() -> None:
        await write(open_calls, "one")
        with held(tmp_path / "peer"):
            async with open_calls() as calls:
                calls.on_wait = notices.append
                with pytest.raises(ApiError, match="in use by") as caught:
                    await calls.call("publish", post("two"))
        assert caught.value.slug == "locked"

    asyncio.run(run())
    assert len(notices) == 1
    assert "in use by process" in notices[0]


def test_a_waiting_command_reaches_the_peer_that_comes_up(
    open_peer: OpenPeer, open_calls: OpenCalls
) -> None:
    async def run() -> None:
        async with open_peer(listens=False) as peer, open_calls() as calls:
            writing = await begin_waiting(calls, "one")
            await peer.listen()
            assert (await writing)["value"]["author"] == peer.keyring.id
            assert calls.is_live

    asyncio.run(run())


def test_folder_that_is_just_being_made_is_waited_for(
    open_calls: OpenCalls, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(readonly_client, "HOLDER_S_MAX", 0.2)
    directory = tmp_path / "peer"
    directory.mkdir(mode=0o700)

    async def run() -> None:
        with held(directory):
            async with open_calls() as calls:
                with pytest.raises(ApiError) as caught:
                    await calls.call("whoami")
            assert caught.value.slug == "locked"
            assert [path.name for path in directory.iterdir()] == ["lock"]

    asyncio.run(run())


def test_apps_say_which_of_their_methods_only_read(open_calls: OpenCalls, tmp_path: Path) -> None:
    async def run() -> None:
        await write(open_calls, "one")
        home = Home(tmp_path / "peer")
        with held(home.directory):
            async with open_client(home, Settings(), all_apps()) as calls:
                (item,) = [item async for item in calls.source("createLogStream")]
                assert await read(calls, "social.thread", item["key"]) == ["one"]
                hits = await calls.call("social.search", {"query": "one"})
                assert hits["count"] == 1

    asyncio.run(run())
