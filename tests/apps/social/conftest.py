"""Fixtures: fictional authors, and a peer that receives their messages."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import pytest

from lichen.api.client import Client, open_client
from lichen.apps import all_apps
from lichen.feed.formats.classic import ClassicFormat
from lichen.feed.identity import generate_identity
from lichen.feed.message import FeedId, Message, MsgId, RawMessage
from lichen.lab.corpus.feed import SignedFeed
from lichen.node.interface.app import views_of
from lichen.node.runtime.home import Home, Settings
from lichen.people import abouts
from lichen.store.store import Binding, Store

FORMAT = ClassicFormat()


class Person(SignedFeed):
    """Somebody else, with a feed of their own."""

    def __init__(self, number: int) -> None:
        super().__init__(generate_identity(bytes([number]) * 32))

    def write(self, **content: Any) -> MsgId:
        return self.add(content, 1000.0 + len(self.messages)).key


class Village:
    """A peer on a data folder of its own, without a network."""

    def __init__(self, directory: Path) -> None:
        self.home = Home(directory / "home")
        self._file = directory / "messages.jsonl"
        self.client: Client

    async def call(self, name: str, *args: Any) -> Any:
        return await self.client.call(name, *args)

    async def items(self, name: str, *args: Any) -> list[Any]:
        return [item async for item in self.client.source(name, *args)]

    async def receive(self, *messages: Message) -> None:
        self._file.write_bytes(b"\n".join(message.data for message in messages))
        (*_, last) = await self.items("lichen.importFile", {"path": str(self._file)})
        assert last["refused"] == 0, last

    async def own_count(self) -> int:
        status = await self.call("status")
        count: int = status["ownSequence"]
        return count

    @asynccontextmanager
    async def opened(self) -> AsyncIterator[Village]:
        async with open_client(self.home, Settings(), all_apps()) as client:
            self.client = client
            yield self


Scene = Callable[[Village], Awaitable[None]]


@pytest.fixture
def play(tmp_path: Path) -> Callable[[Scene], None]:
    """Return a function that runs a scene against a fresh peer."""

    async def play(scene: Scene) -> None:
        async with Village(tmp_path).opened() as village:
            await scene(village)

    return lambda scene: asyncio.run(play(scene))


@pytest.fixture
def anna() -> Person:
    return Person(1)


@pytest.fixture
def bert() -> Person:
    return Person(2)


class Viewer:
    """A store with the views of the social app, and the person who reads it."""

    def __init__(self, store: Store, me: Person) -> None:
        self.store = store
        self.me = me
        self._given: dict[FeedId, int] = {}

    @property
    def id(self) -> FeedId:
        return self.me.id

    def receive(self, *people: Person, one_by_one: bool = False) -> None:
        """Receive the messages that people have written since the last call."""
        fresh = [
            RawMessage(message.author, message.sequence, message.data)
            for person in people
            for message in person.messages[self._given.get(person.id, 0) :]
        ]
        for person in people:
            self._given[person.id] = len(person.messages)
        for batch in [[raw] for raw in fresh] if one_by_one else [fresh]:
            result = self.store.ingest(batch).result(30)
            assert not result.rejected, result
        self.store.wait_folded().result(60)

    def relate(self, verb: str, *people: Person) -> None:
        """Follow, unfollow or block people."""
        encode = {
            "follow": abouts.encode_follow,
            "unfollow": abouts.encode_unfollow,
            "block": abouts.encode_block,
        }[verb]
        for person in people:
            self.me.write(**encode(person.id))
        self.receive(self.me)

    def number(self, key: MsgId) -> int:
        stored = self.store.log.get(key)
        assert stored is not None
        return stored.received_no


@pytest.fixture
def viewer(tmp_path: Path) -> Iterator[Viewer]:
    views = views_of(all_apps())
    store = Store.open(
        tmp_path / "viewer",
        binding=Binding(b"n" * 32),
        formats={"classic": FORMAT},
        views=views,
        signature_threads=1,
    )
    yield Viewer(store, Person(9))
    store.close()


@pytest.fixture
def carl() -> Person:
    return Person(3)
