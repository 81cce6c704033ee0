"""What happens to twelve peers, and the figures of each phase.

Eleven friends have four links each and hold an archive of other feeds. The twelfth joins at the
end. Every peer has an uplink of 1 Mbit/s.
"""

import statistics
from collections.abc import Sequence
from functools import cache
from typing import Protocol

import msgspec
from figures import percentile
from scale import sized

from lichen.feed.message import RawMessage
from lichen.lab.world.formats import lab_identity
from lichen.lab.world.rng import Rng
from lichen.lab.world.world import World
from twins.records import Record

PEERS = 12
NEWCOMER = PEERS - 1
FRIENDS = range(NEWCOMER)
LINKS = [(peer, (peer + step) % len(FRIENDS)) for peer in FRIENDS for step in (1, 3)]
NEWCOMER_LINKS = [(NEWCOMER, peer) for peer in range(8)]
SLOW_PEERS = (1, 6)
SLOW_FACTOR = 5.0
CUT_PEERS = (2, 5, 9)
UPLINK_BYTES_PER_S = 125_000.0
DELAY_S = (0.04, 0.16)
JITTER = 0.2
ARCHIVE_FEEDS = sized(100, 2)
ARCHIVE_MESSAGES = sized(100, 5)
"""In each feed."""
ROUNDS = sized(5, 1)
"""Posts of each writer in a phase."""
POST_EVERY_S = 0.2
POLL_S = 0.5
QUIET_S = 1.5
"""A phase ends after so long without a byte, so that its surplus copies count for it."""
WAIT_S_MAX = 120.0


class Network(Protocol):
    """Twelve peers, by their numbers, and the links between them."""

    def now(self) -> float: ...
    def byte_count(self) -> int: ...
    def slow(self, peer: int, factor: float) -> None: ...
    def cut(self, peer: int) -> None: ...
    def reconnect(self) -> None: ...
    async def sleep(self, seconds: float) -> None: ...
    async def connect(self, client: int, server: int) -> None: ...
    async def publish(self, peer: int, content: dict[str, object]) -> None: ...
    async def held(self, peer: int) -> int: ...


class Phase(msgspec.Struct, frozen=True):
    name: str
    start: float
    end: float
    byte_count: int


def delay_s(first: int, second: int) -> float:
    """Return the delay between two peers, without jitter."""
    return Rng(1, "delay", *sorted((first, second))).within(*DELAY_S)


def follows(peer: int) -> list[dict[str, object]]:
    """Return what a peer has written before the start: it follows all others and the archive."""
    others = (lab_identity(other).id for other in range(PEERS + ARCHIVE_FEEDS) if other != peer)
    return [{"type": "contact", "contact": other, "following": True} for other in others]


@cache
def archive(*, is_sealed: bool) -> tuple[RawMessage, ...]:
    """Return the feeds of absent authors, with the lab's seals or with real signatures."""
    world = World(1, is_sealed=is_sealed)
    messages = []
    for author in [world.add_peer() for _ in range(PEERS + ARCHIVE_FEEDS)][PEERS:]:
        for _ in range(ARCHIVE_MESSAGES):
            author.publish({"type": "post", "text": "x" * author.rng.between(20, 600)})
        messages += [world.feed_format.parse(data) for data in author.log.feeds[author.id]]
    return tuple(message for message in messages if isinstance(message, RawMessage))


class Scenario:
    """Plays the phases on a network. Each ends when all that can have every message have it."""

    def __init__(self, network: Network) -> None:
        self._network = network
        self._phases: list[Phase] = []
        self._start = network.now()
        self._written = ARCHIVE_FEEDS * ARCHIVE_MESSAGES + len(FRIENDS) * len(follows(0))

    async def play(self) -> list[Phase]:
        """Return the phases that are compared."""
        network = self._network
        await self._connect(LINKS)
        await self._end("meeting", FRIENDS)
        await self._write("steady", FRIENDS)
        for peer in SLOW_PEERS:
            network.slow(peer, SLOW_FACTOR)
        await self._write("slow", FRIENDS)
        for peer in SLOW_PEERS:
            network.slow(peer, 1.0)
        for peer in CUT_PEERS:
            network.cut(peer)
        await self._write("cut", [peer for peer in FRIENDS if peer not in CUT_PEERS])
        network.reconnect()
        # On request: left alone, a peer dials after a random wait, which no two runs share.
        await self._connect([link for link in LINKS if set(link) & set(CUT_PEERS)])
        await self._end("mended", FRIENDS)
        self._written += len(follows(NEWCOMER))
        await self._connect(NEWCOMER_LINKS)
        await self._end("first sync", range(PEERS))
        return self._phases

    async def _connect(self, links: Sequence[tuple[int, int]]) -> None:
        for client, server in links:
            await self._network.connect(client, server)

    async def _write(self, name: str, writers: Sequence[int]) -> None:
        network = self._network
        for turn, peer in enumerate([*writers] * ROUNDS, 1):
            await network.sleep(self._start + turn * POST_EVERY_S - network.now())
            await network.publish(peer, {"type": "post", "text": f"{name} {turn} " + "x" * 200})
            self._written += 1
        await self._end(name, writers)

    async def _end(self, name: str, readers: Sequence[int]) -> None:
        network = self._network
        for peer in readers:
            while (held := await network.held(peer)) < self._written:
                if network.now() > self._start + WAIT_S_MAX:
                    raise TimeoutError(f"{name}: peer {peer} has {held} of {self._written}")
                await network.sleep(POLL_S)
        before = None
        while network.byte_count() != before:
            if network.now() > self._start + WAIT_S_MAX:
                raise TimeoutError(f"{name}: the peers do not stop sending")
            before = network.byte_count()
            await network.sleep(QUIET_S)
        byte_count = network.byte_count() - sum(phase.byte_count for phase in self._phases)
        self._phases.append(Phase(name, self._start, network.now(), byte_count))
        self._start = network.now()


def measure(phase: Phase, records: Sequence[Record]) -> dict[str, float]:
    """Return the figures of a phase. The delay of an older message counts from its start."""
    written: dict[tuple[str, int], float] = {}
    arrivals: list[tuple[tuple[str, int], float]] = []
    copies = 0
    for peer, record in enumerate(records):
        own = lab_identity(peer).id
        copies += sum(count for at, count in record.copies if phase.start < at <= phase.end)
        for at, feed, first, last in record.stored:
            if phase.start < at <= phase.end:
                messages = [((feed, sequence), at) for sequence in range(first, last + 1)]
                if feed == own:
                    written.update(messages)
                else:
                    arrivals += messages
    delays = [at - written.get(message, phase.start) for message, at in arrivals]
    return {
        "mean_ms": 1000 * statistics.fmean(delays),
        "p99_ms": 1000 * percentile(delays, 0.99),
        "copies": copies / len(delays),
        "kilobytes": phase.byte_count / 1000,
    }
