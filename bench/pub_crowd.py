"""A pub whose members all arrive at once, as they do after its restart, beside ssb-server.

    python bench/pub_crowd.py [--members 100 1000] [--pubs lichen ssb-server]

Both pubs follow all members, and get the same bare connections of this process. Each member asks
for every feed by EBT, and brings one new post. The work therefore grows with the square of the
members: 1,000 of them get a million messages. A member whose connection ends does not dial again,
and counts as dropped. Its post may never arrive, so a run also ends when deliveries have stopped.
"""

import argparse
import asyncio
import resource
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests" / "js"))

import orjson
from callers import Caller
from figures import Row, Usage, machine, print_table
from lichen_room import LichenRoom
from peers import JsPeer, PeerError, wait_until
from scale import sized

from lichen.feed.formats.classic import ClassicFormat
from lichen.feed.message import FeedId
from lichen.gossip.exchange.notes import decode_note, encode_note
from lichen.node.net.links import Link
from lichen.wire.events import (
    Answer,
    BodyType,
    CallKind,
    CallReceived,
    EndCall,
    ItemsReceived,
    MuxrpcEvent,
    SendItems,
)
from lichen.wire.packets import missing_method

CALLS_MAX = 10_000
"""ssb-server may ask a member for each feed in a call of its own."""
QUIET_S_MAX = 60
"""A run ends if no post was delivered for this long."""
AnyPub = LichenRoom | JsPeer


class Member(Caller):
    """Replicates by EBT and answers probes. Every other call of the pub is refused."""

    def __init__(self) -> None:
        super().__init__()
        self.lacking: set[str] = set()
        """The members whose posts this one has yet to receive."""
        self.received_at = 0.0
        """When the last post arrived."""
        self.is_finished = asyncio.Event()
        """Set once the member is served or dropped."""
        self._notes: dict[str, int] = {}
        self._ebt_call = 0
        content = orjson.dumps({"type": "post", "text": "Back again."})
        self._unsent_post = ClassicFormat().create(content, self.identity, None, 1e12).data

    async def visit(self, address: str, notes: dict[str, int]) -> None:
        """Connect, and wait until served or dropped. ``notes`` is the clock that all share."""
        self._notes = notes
        self.lacking = notes.keys() - {self.id}
        with suppress(PeerError, OSError):
            await self.connect(address)
            self._ebt_call = self.open(
                "ebt.replicate", "duplex", {"version": 3, "format": "classic"}
            )
            await self.is_finished.wait()

    @property
    def is_dropped(self) -> bool:
        """Whether the connection has ended, or never began."""
        return not self._ebt_call or self.link.is_lost

    def identified(self, link: Link, _peer: FeedId) -> bool:
        """Accept the pub."""
        link.allow_calls(CALLS_MAX)
        return True

    def received(self, _link: Link, event: MuxrpcEvent) -> None:
        """Answer a call, or handle notes and posts."""
        if isinstance(event, CallReceived):
            if event.name == ("whoami",) and event.kind is CallKind.ASYNC:
                self.perform(Answer(event.call, BodyType.JSON, orjson.dumps({"id": self.id})))
            else:
                self.perform(EndCall(event.call, missing_method(event.name)))
        elif isinstance(event, ItemsReceived) and event.call == self._ebt_call:
            for item in event.items:
                self._receive_item(orjson.loads(item))

    def lost(self, link: Link, reason: str) -> None:
        """Stop waiting."""
        super().lost(link, reason)
        self.is_finished.set()

    def _receive_item(self, item: dict[str, object]) -> None:
        if "signature" in item:
            self.received_at = time.perf_counter()
            self.lacking.discard(str(item["author"]))
            if not self.lacking:
                self.is_finished.set()
            return
        if self._notes:  # the side that dialled sends its notes second
            own_note = encode_note(1, receives=True)
            self._send_item(orjson.dumps(self._notes | {self.id: own_note}))
            self._notes = {}
        if self._unsent_post and self.id in item and decode_note(item[self.id]).receives:
            self._send_item(self._unsent_post)
            self._unsent_post = b""

    def _send_item(self, item: bytes) -> None:
        self.perform(SendItems(self._ebt_call, BodyType.JSON, [item]))


@contextmanager
def _lichen(folder: Path, members: Sequence[Member]) -> Iterator[AnyPub]:
    with LichenRoom(folder, "pub") as pub:
        with pub.book() as database:
            for member in members:
                database.members.add(member.id)
        wait_until(lambda: pub.metric("messages") > len(members))
        yield pub


@contextmanager
def _ssb_server(folder: Path, members: Sequence[Member]) -> Iterator[AnyPub]:
    pub = JsPeer("legacy", folder, hops=1, invites=True)
    try:
        pub.start().publish_many(
            [{"type": "contact", "contact": member.id, "following": True} for member in members]
        )
        yield pub
    finally:
        pub.kill()


PUBS = {"lichen": _lichen, "ssb-server": _ssb_server}


async def _arrive(pub: AnyPub, members: Sequence[Member]) -> dict[str, float]:
    notes: dict[str, int] = {member.id: encode_note(0, receives=True) for member in members}
    with Usage(pub.pid) as usage:
        began = time.perf_counter()
        visits = asyncio.gather(*(member.visit(pub.address, notes) for member in members))
        delivered_at = began
        while not visits.done() and time.perf_counter() < delivered_at + QUIET_S_MAX:
            await asyncio.wait([visits], timeout=1)
            delivered_at = max(began, *(member.received_at for member in members))
    connected = [member for member in members if not member.is_dropped]
    for member in connected:
        member.link.abort("done")
    await visits
    return {
        "cpu_s": usage.cpu_s,
        "memory_mib": usage.memory_mib,
        "seconds": delivered_at - began,
        "delivered": sum(len(members) - 1 - len(member.lacking) for member in members),
        "dropped": len(members) - len(connected),
    }


def compare(count: int, names: Sequence[str]) -> list[Row]:
    """Return a row for each pub with so many members, and one of their ratios if both have run."""
    title = f"{count:,} members arrive at a pub at once"
    results = {}
    for name in names:
        members = [Member() for _ in range(count)]
        with tempfile.TemporaryDirectory() as folder, PUBS[name](Path(folder), members) as pub:
            results[name] = asyncio.run(_arrive(pub, members))
    if results.keys() == PUBS.keys():
        ours = results["lichen"]
        results["lichen / ssb-server"] = {
            figure: ours[figure] / baseline
            for figure, baseline in results["ssb-server"].items()
            if baseline
        }
    return [Row(title, name, figures) for name, figures in results.items()]


def main() -> None:
    """Print a table for each number of members."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--members", type=int, nargs="+", default=sized([100, 1000], [5]))
    parser.add_argument("--pubs", choices=PUBS, nargs="+", default=list(PUBS))
    options = parser.parse_args()
    resource.setrlimit(resource.RLIMIT_NOFILE, (4096, 4096))
    print_table([machine()])
    for count in options.members:
        print_table(compare(count, options.pubs))


if __name__ == "__main__":
    main()
