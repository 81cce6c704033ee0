"""A running peer under attack, and an honest one that keeps replicating with it.

The attacked peer is a separate process. Every test ends with the same checks: it is alive, has
logged no error, has not grown in memory, and still exchanges messages with the honest peer.
"""

import asyncio
import contextlib
import json
import random
from collections import Counter
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager
from typing import Any

import psutil
import pytest

from lichen.api.client import OfflineClient, open_client
from lichen.apps import all_apps
from lichen.feed.identity import Identity, generate_identity
from lichen.node.runtime.home import Settings, network_key_default
from lichen.wire.connection import Connection
from lichen.wire.errors import RemoteProtocolError
from lichen.wire.events import (
    BodyType,
    CallKind,
    Identified,
    ItemsReceived,
    OpenCall,
    Ready,
    SendItems,
    WireEvent,
)

GROWTH_BYTES_MAX = 32 << 20
WAIT_S_MAX = 30.0
READ_BYTES = 1 << 18
EBT = OpenCall(1, ("ebt", "replicate"), b'[{"version":3,"format":"classic"}]', CallKind.DUPLEX)

seeds = random.Random("attackers")


class Attacker:
    """A scripted peer that can break the protocol at any point."""

    def __init__(
        self,
        reader: asyncio.StreamReader,
        writer: asyncio.StreamWriter,
        server: str,
        identity: Identity,
        network_key: bytes,
    ) -> None:
        self.identity = identity
        self.reader = reader
        self.writer = writer
        self.is_cut = False
        self.events: list[WireEvent] = []
        self.connection = Connection(
            identity=identity,
            network_key=network_key,
            ephemeral_seed=seeds.randbytes(32),
            remote=server,
            calls_max=1000,
        )

    async def shake_hands(self) -> Attacker:
        """Perform a correct handshake."""
        while not self.connection.is_ready:
            await self.write(self.connection.data_to_send())
            await self.receive()
            assert not self.is_cut, "turned away"
        assert {Identified, Ready} <= {type(event) for event in self.events}
        return self

    async def write(self, data: bytes) -> None:
        """Send any bytes."""
        try:
            self.writer.write(data)
            await asyncio.wait_for(self.writer.drain(), WAIT_S_MAX)
        except ConnectionError:
            self.is_cut = True

    async def perform(self, *commands: Any) -> None:
        """Send valid commands."""
        for command in commands:
            self.connection.perform(command)
        await self.write(self.connection.data_to_send())

    async def send_plain(self, data: bytes) -> None:
        """Send any bytes in correct boxes."""
        boxer = self.connection._boxer
        assert boxer is not None
        await self.write(boxer.box(data))

    async def items(self, *items: bytes, call: int = 1) -> None:
        """Send items on a stream, as JSON."""
        await self.perform(SendItems(call, BodyType.JSON, items))

    async def receive(self) -> list[WireEvent]:
        """Read the available events."""
        try:
            data = await asyncio.wait_for(self.reader.read(READ_BYTES), WAIT_S_MAX)
        except ConnectionError:
            data = b""
        if not data:
            self.is_cut = True
            return []
        events: list[WireEvent] = []
        with contextlib.suppress(RemoteProtocolError):
            events = self.connection.receive_data(data)
        self.events += events
        return events

    async def until(self, is_so: Callable[[], Any]) -> Any:
        """Read until something is true."""
        async with asyncio.timeout(WAIT_S_MAX):
            while not (outcome := is_so()):
                assert not self.is_cut, "the connection has ended"
                await self.receive()
        return outcome

    async def until_cut(self) -> None:
        """Read until the other side has ended the connection."""
        async with asyncio.timeout(WAIT_S_MAX):
            while not self.is_cut:
                await self.receive()

    def heard(self, call: int = 1) -> list[Any]:
        """Return the JSON items of a stream."""
        return [
            json.loads(item)
            for event in self.events
            if isinstance(event, ItemsReceived) and event.call == call
            for item in event.items
        ]

    async def open_ebt(self) -> Attacker:
        """Open ebt.replicate and wait for the first notes."""
        await self.perform(EBT)
        await self.until(self.heard)
        return self

    async def offer(self, feed: str, sequence: int) -> None:
        """Claim to have a feed that the victim wants, and wait until it is asked for."""
        await self.until(lambda: any(note >= 0 for note in self.notes(feed)))
        await self.items(json.dumps({feed: sequence * 2}).encode())
        await self.until(lambda: any(note % 2 == 0 for note in self.notes(feed)))

    def notes(self, feed: str) -> list[int]:
        """Return the victim's EBT notes for a feed."""
        clocks = [item for item in self.heard() if "author" not in item]
        return [clock[feed] for clock in clocks if feed in clock]

    def hang_up(self) -> None:
        """Disconnect without a goodbye."""
        self.writer.transport.abort()


class Siege:
    """One test's view of the attacked peer."""

    def __init__(self, victim: Any, calls: Any, honest: Any, until: Any) -> None:
        self.until = until
        self.victim = victim
        self.calls = calls
        self.honest = honest
        self.attackers: list[Attacker] = []
        self._reasons: Counter[str] = Counter()
        self._memory = psutil.Process(victim.popen.pid)
        self._calm_bytes = 0
        self.growth_bytes = 0

    async def attack(
        self, *, identity: Identity | None = None, network_key: bytes | None = None
    ) -> Attacker:
        """Connect a new attacker, before any handshake."""
        host, port = self.victim.address.removeprefix("net:").split("~")[0].split(":")
        reader, writer = await asyncio.open_connection(host, int(port), limit=READ_BYTES)
        attacker = Attacker(
            reader,
            writer,
            self.victim.id,
            identity or generate_identity(seeds.randbytes(32)),
            network_key or network_key_default(),
        )
        self.attackers.append(attacker)
        return attacker

    async def befriend(self) -> Attacker:
        """Connect an attacker that has shaken hands."""
        return await (await self.attack()).shake_hands()

    async def follow(self, feed: str) -> None:
        """Let the victim want a feed."""
        await self.calls.call("publish", {"type": "contact", "contact": feed, "following": True})

    async def received(self, feed: str) -> int:
        """Return how much the victim has of a feed."""
        options = {"id": feed, "reverse": True, "limit": 1}
        async for message in self.calls.source("createUserStream", options):
            return int(message["value"]["sequence"])
        return 0

    async def has(self, feed: str, sequence: int) -> None:
        """Wait until the victim has a message."""

        async def has_it() -> bool:
            return await self.received(feed) >= sequence

        await self.until(has_it)

    async def status(self) -> Any:
        return await self.calls.call("status")

    async def peer(self, attacker: Attacker) -> Any:
        """Return the victim's status entry for an attacker."""
        peers = await self.calls.call("conn.peers")
        return next(
            (connection for connection in peers if connection["peer"] == attacker.identity.id), None
        )

    async def reasons(self) -> Counter[str]:
        """Return for which reasons connections have ended since the siege began."""
        now = Counter((await self.status())["network"]["close_reasons"])
        return now - self._reasons

    async def counted(self, reason: str, count: int = 1) -> None:
        """Wait until a reason was counted."""

        async def is_counted() -> bool:
            return (await self.reasons())[reason] >= count

        try:
            await self.until(is_counted)
        except AssertionError:
            raise AssertionError(f"{reason} is not among {await self.reasons()}") from None

    async def exchange(self, count: int = 1) -> None:
        """Let both honest sides publish, and wait until each has the other's messages."""
        own = self.honest.keyring.id
        other = self.victim.id
        for _ in range(count):
            published = await self.calls.call("publish", {"type": "post", "text": "from inside"})
            (message,) = await self.honest.publish([{"type": "post", "text": "from outside"}])
            written = published["value"]["sequence"]
            await self.until(lambda last=written: self.honest.store.log.received(other) >= last)
            await self.has(own, message.sequence)

    async def begin(self) -> None:
        """Let both follow each other, and record the initial state."""
        await self.follow(self.honest.keyring.id)
        contact = {"type": "contact", "contact": self.victim.id, "following": True}
        await self.honest.publish([contact])
        await OfflineClient(self.honest).call("conn.connect", self.victim.address)
        await self.exchange()
        self._reasons = Counter((await self.status())["network"]["close_reasons"])
        self._calm_bytes = self._memory.memory_info().rss

    async def watch(self) -> None:
        """Sample the victim's memory, and keep the honest peers exchanging messages."""
        while True:
            self.growth_bytes = max(
                self.growth_bytes, self._memory.memory_info().rss - self._calm_bytes
            )
            await asyncio.sleep(0.02)

    async def end(self) -> None:
        """Run the checks that end every test."""
        await self.exchange(3)
        status = await self.status()
        honest = self.honest.keyring.id
        assert honest in {connection["peer"] for connection in status["network"]["peers"]}
        assert len(self.honest.shell.core.snapshot().close_reasons) == 0
        assert self.victim.popen.poll() is None
        assert self.victim.err.read_text() == ""
        assert self.growth_bytes <= GROWTH_BYTES_MAX, f"{self.growth_bytes / 2**20:.1f} MiB"


@pytest.fixture(scope="session")
def archive(author: Callable[[int], Any]) -> Any:
    """Return an author with a feed of 22 MB."""
    archive = author(999_999)
    archive.write(3000, {"type": "post", "text": "x" * 7000})
    return archive


@pytest.fixture(scope="session")
def victim(
    process: Callable[..., Any], archive: Any, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Any]:
    """Start the attacked peer once for all tests, and fill it with the archive.

    Its caches are then full, so any further growth is caused by attackers.
    """
    folder = tmp_path_factory.mktemp("victim")
    file = folder / "archive.jsonl"
    file.write_bytes(b"".join(message.data + b"\n" for message in archive.messages))
    running = process(folder / "peer").wait_started()

    async def fill() -> None:
        async with open_client(running.home, Settings(), all_apps()) as calls:
            follow = {"type": "contact", "contact": archive.id, "following": True}
            await calls.call("publish", follow)
            async for report in calls.source("lichen.importFile", {"path": str(file)}):
                if report["done"]:
                    assert report["accepted"] == len(archive.messages)
            while True:  # peers get the archive only once it is wanted and audited
                status = await calls.call("status")
                if not status["unaudited"] and status["network"]["feeds_wanted"] > 1:
                    return
                await asyncio.sleep(0.05)

    asyncio.run(fill())
    yield running
    running.end()


@pytest.fixture
def siege(
    victim: Any, open_peer: Callable[..., Any], until: Callable[..., Any]
) -> Callable[..., Any]:
    """Set up an attack, and run the final checks afterwards."""

    @asynccontextmanager
    async def begin() -> AsyncIterator[Siege]:
        async with (
            open_peer("honest", hops=1) as honest,
            open_client(victim.home, Settings(), all_apps()) as calls,
        ):
            assert calls.is_live
            siege = Siege(victim, calls, honest, until)
            await siege.begin()
            watching = asyncio.create_task(siege.watch())
            try:
                yield siege
                await siege.end()
            finally:
                watching.cancel()
                for attacker in siege.attackers:
                    attacker.hang_up()
                await asyncio.sleep(0)
        await asyncio.sleep(0)

    return begin
