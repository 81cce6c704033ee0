"""Fixtures of the gossip tests: a single core that is fed events, and the vector files."""

import json
import random
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

import orjson
import pytest

from lichen.feed.content import Contact
from lichen.feed.message import BlobId, FeedId, RawMessage
from lichen.gossip import effects, events
from lichen.gossip.effects import Effect
from lichen.gossip.events import ConnectionId, Event
from lichen.gossip.node import Node
from lichen.lab.world.formats import encode_message, parse_message
from lichen.lab.world.memory import MemoryBlobs, MemoryLog
from lichen.lab.world.peers import lab_feed_id
from lichen.wire.events import (
    BodyType,
    CallEnded,
    CallKind,
    CallReceived,
    Command,
    EndCall,
    ItemsReceived,
    OpenCall,
    SendItems,
)

VECTORS = Path(__file__).parent.parent / "vectors"
WANTS_CALL = -50
"""The number of a remote peer's createWants here."""
EBT_ARGS = b'[{"version":3,"format":"classic"}]'
IDS = tuple(map(lab_feed_id, range(1000)))


@pytest.fixture(scope="session")
def load_cases() -> Callable[[str], list[dict[str, Any]]]:
    """Return a reader of vector files."""

    def load(name: str) -> list[dict[str, Any]]:
        cases: list[dict[str, Any]] = json.loads((VECTORS / name).read_text("utf-8"))["cases"]
        return cases

    return load


class Probe:
    """One core, its log, and the effects of the last event."""

    def __init__(
        self,
        *,
        follows: int = 3,
        hops_max: int = 1,
        is_guarded: bool = False,
        contacts: tuple[Contact, ...] = (),
        keeps_blobs: bool = False,
        pushes: tuple[tuple[BlobId, tuple[FeedId, ...]], ...] = (),
        distrusted: tuple[int, ...] = (),
        probes_links: bool = False,
    ) -> None:
        self.ids = [*IDS]
        self.own = self.ids[0]
        self.now = 1000.0
        self.log = MemoryLog(self.own)
        self.blobs = MemoryBlobs()
        blobs = self.blobs if keeps_blobs else None
        self.node = Node(self.own, self.log, random.Random(1), parse_message, blobs)
        if not probes_links:  # the peers that a test plays would have to answer all the time
            self.node._timer_handlers |= dict.fromkeys(("quiet", "unanswered"), lambda *_: None)
        self.out: list[Effect] = []
        self.everything: list[Effect] = []
        self._connection_last = 0
        edges = [Contact(self.own, feed, 1, n) for n, feed in enumerate(self.ids[1 : follows + 1])]
        self.dispatch(
            events.Started(
                (*edges, *contacts),
                (),
                hops_max=hops_max,
                is_guarded=is_guarded,
                pushes=pushes,
                distrusted=tuple(self.ids[number] for number in distrusted),
            )
        )

    def dispatch(self, event: Event, *, after_s: float = 0.0) -> list[Effect]:
        self.now += after_s
        self.out = self.node.handle(event, self.now)
        self.everything += self.out
        return self.out

    def wait(self, seconds: float, *, step_s: float = 1.0) -> list[Effect]:
        """Let time pass with a ``Woke`` now and then; return all effects of it."""
        emitted: list[Effect] = []
        end = self.now + seconds
        while self.now < end:
            emitted += self.dispatch(events.Woke(), after_s=min(step_s, end - self.now))
        return emitted

    def hold(self, number: int, count: int) -> None:
        """Have the log hold messages from the start."""
        feed = self.ids[number]
        self.log.feeds[feed] = [self.message(number, n) for n in range(1, count + 1)]

    def message(self, number: int, sequence: int, **options: Any) -> bytes:
        return encode_message(self.ids[number], sequence, {"type": "post"}, **options)

    def connect(
        self, number: int, *, is_client: bool = True, saved: dict[FeedId, int] | None = None
    ) -> ConnectionId:
        self._connection_last += 1
        connection = ConnectionId(self._connection_last)
        self.dispatch(
            events.Connected(connection, self.ids[number], is_client, f"lab:{number}", saved or {})
        )
        return connection

    def connect_ebt(self, number: int, notes: Mapping[int, int] | None = None) -> ConnectionId:
        """Connect to a peer that speaks EBT; its first notes are those of the numbered feeds."""
        connection = self.connect(number)
        self.say(connection, {self.ids[feed]: note for feed, note in (notes or {}).items()})
        return connection

    def receive(self, connection: ConnectionId, event: Any) -> list[Effect]:
        return self.dispatch(events.FromPeer(connection, event))

    def call(
        self,
        connection: ConnectionId,
        *name: str,
        args: bytes = b"[]",
        kind: CallKind = CallKind.DUPLEX,
        number: int = -1,
    ) -> list[Effect]:
        return self.receive(connection, CallReceived(number, name, args, kind))

    def say(self, connection: ConnectionId, notes: Any, *, call: int = 1) -> list[Effect]:
        """The peer sends an object of notes (or any other JSON, or bytes as they are)."""
        item = notes if isinstance(notes, bytes) else orjson.dumps(notes)
        return self.receive(connection, ItemsReceived(call, BodyType.JSON, [item]))

    def give(self, connection: ConnectionId, *items: bytes, call: int = 1) -> list[Effect]:
        return self.receive(connection, ItemsReceived(call, BodyType.JSON, list(items)))

    def answer_probe(self, connection: ConnectionId) -> list[Effect]:
        """Answer the last whoami with a refusal, as most peers do."""
        (request,) = [
            send.command
            for send in self.of(effects.Send, self.everything)
            if send.connection == connection
            and isinstance(send.command, OpenCall)
            and send.command.name == ("whoami",)
        ][-1:]
        return self.end(connection, request.call, "method:whoami is not in list of allowed methods")

    def end(self, connection: ConnectionId, call: int, error: str | None = None) -> list[Effect]:
        return self.receive(connection, CallEnded(call, error))

    def ingest(self, *, chain_first: bool = False) -> list[Effect]:
        """Perform the last ingest effects; return the resulting effects."""
        emitted: list[Effect] = []
        for effect in [effect for effect in self.out if isinstance(effect, effects.Ingest)]:
            verifies_all = effect.verifies_all or not chain_first
            emitted += self.dispatch(
                self.log.ingest(
                    effect.connection, effect.batch, effect.source, verifies_all=verifies_all
                )
            )
        return emitted

    def publish(self) -> list[Effect]:
        sequence = self.log.received(self.own) + 1
        return self.dispatch(self.log.append(self.message(0, sequence)))

    def grow(self, number: int) -> list[Effect]:
        """A feed grows by an import."""
        data = self.message(number, self.log.received(self.ids[number]) + 1)
        raw = parse_message(data)
        assert isinstance(raw, RawMessage)
        return self.dispatch(self.log.ingest(None, (raw,)))

    def of[T](self, kind: type[T], emitted: list[Effect] | None = None) -> list[T]:
        """Return the effects of one type."""
        return [
            effect
            for effect in (self.out if emitted is None else emitted)
            if isinstance(effect, kind)
        ]

    def commands[T](self, kind: type[T], emitted: list[Effect] | None = None) -> list[T]:
        """Return the commands of one type that were sent."""
        sent: list[Command] = [send.command for send in self.of(effects.Send, emitted)]
        return [command for command in sent if isinstance(command, kind)]

    def notes(self, emitted: list[Effect] | None = None, *, call: int = 1) -> dict[int, int]:
        """Return the notes that were sent, by the number of the feed."""
        noted: dict[int, int] = {}
        for command in self.commands(SendItems, emitted):
            if command.call == call:
                for item in command.items:
                    for feed, note in orjson.loads(item).items():
                        noted[self.ids.index(feed)] = note
        return noted

    def runs(self, emitted: list[Effect] | None = None) -> list[tuple[int, int, int]]:
        """Return (feed number, first, last) of the messages that were sent."""
        return [
            (self.ids.index(run.feed), run.first, run.last)
            for run in self.of(effects.SendMessages, emitted)
        ]

    def sent(self, queued_bytes: int = 0) -> list[Effect]:
        """Report that the last run was sent."""
        run = self.of(effects.SendMessages, self.everything)[-1]
        return self.dispatch(
            events.MessagesSent(
                run.connection, run.call, run.feed, run.first, run.last, queued_bytes
            )
        )

    def errors(self, emitted: list[Effect] | None = None) -> list[str | None]:
        """Return how calls were ended."""
        return [command.error for command in self.commands(EndCall, emitted)]

    def opened(self, emitted: list[Effect] | None = None) -> list[OpenCall]:
        return self.commands(OpenCall, emitted)

    def closed(self, emitted: list[Effect] | None = None) -> list[str]:
        return [close.reason for close in self.of(effects.Close, emitted)]


class BlobProbe:
    """A probe whose peers exchange blobs."""

    def __init__(self, probe: Any) -> None:
        self.probe = probe
        self.wants_calls: dict[ConnectionId, int] = {}

    def connect(self, number: int, *, listens: bool = True) -> ConnectionId:
        connection: ConnectionId = self.probe.connect(number, is_client=False)
        (opened,) = [call for call in self.probe.opened() if call.name[0] == "blobs"]
        assert (opened.name, opened.kind) == (("blobs", "createWants"), CallKind.SOURCE)
        self.wants_calls[connection] = opened.call
        if listens:
            self.probe.call(
                connection, "blobs", "createWants", kind=CallKind.SOURCE, number=WANTS_CALL
            )
        return connection

    def say(self, connection: ConnectionId, wants: Any) -> list[Any]:
        emitted: list[Any] = self.probe.say(connection, wants, call=self.wants_calls[connection])
        return emitted

    def notices(self, emitted: list[Any] | None = None) -> list[tuple[int, dict[str, int]]]:
        """Return (connection, wants and haves sent to it) in order."""
        return [
            (send.connection, orjson.loads(item))
            for send in self.probe.of(effects.Send, emitted)
            if isinstance(send.command, SendItems) and send.command.call == WANTS_CALL
            for item in send.command.items
        ]

    def gets(self, emitted: list[Any] | None = None) -> list[tuple[int, int, str]]:
        """Return (connection, call, blob) of the blobs asked for."""
        return [
            (send.connection, send.command.call, orjson.loads(send.command.args)[0]["key"])
            for send in self.probe.of(effects.Send, emitted)
            if isinstance(send.command, OpenCall) and send.command.name == ("blobs", "get")
        ]

    def give(self, connection: int, call: int, *items: bytes) -> list[Any]:
        emitted: list[Any] = self.probe.receive(
            ConnectionId(connection), ItemsReceived(call, BodyType.BINARY, list(items))
        )
        return emitted

    def disk(self, *, is_full: bool = False) -> list[Any]:
        """Perform the last blob writes; return the resulting effects."""
        emitted: list[Any] = []
        blobs = self.probe.blobs
        for effect in list(self.probe.out):
            if isinstance(effect, effects.WriteBlob):
                blobs.write(effect)
            elif isinstance(effect, effects.DropBlob):
                blobs.drop(effect.connection, effect.call)
            elif isinstance(effect, effects.FinishBlob):
                emitted += self.probe.dispatch(blobs.finish(effect, is_disk_full=is_full))
        return emitted

    def want(self, blob: BlobId) -> list[Any]:
        emitted: list[Any] = self.probe.dispatch(events.BlobWanted(blob))
        return emitted

    def transfer(self, connection: int, call: int, data: bytes) -> list[Any]:
        """Let the peer send the whole blob and end the call."""
        self.give(connection, call, data)
        self.disk()
        self.probe.end(ConnectionId(connection), call)
        return self.disk()


@pytest.fixture(scope="session")
def make_probe() -> type[Probe]:
    return Probe


@pytest.fixture(scope="session")
def make_blob_probe() -> type[BlobProbe]:
    return BlobProbe


@pytest.fixture
def peer() -> BlobProbe:
    """Return a peer that stores blobs and replicates five other feeds."""
    return BlobProbe(Probe(follows=5, keeps_blobs=True))
