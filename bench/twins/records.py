"""Records the events of a core, in the same way in a process and in the lab.

    python records.py FILE start --home ...

As a program this is ``lichen``, which writes its record to a file at the end.
"""

import sys
import time
from pathlib import Path

import msgspec

from lichen.cli.main import run
from lichen.gossip.effects import Effect
from lichen.gossip.events import Event, FromPeer, Ingested
from lichen.gossip.node import Node
from lichen.wire.events import ItemsReceived


class Record(msgspec.Struct):
    """The messages of one peer."""

    copies: list[tuple[float, int]] = []
    """When messages came from other peers, and how many."""
    stored: list[tuple[float, str, int, int]] = []
    """When a feed grew, with the first and last new sequence."""

    def add(self, event: Event, now: float) -> None:
        if isinstance(event, Ingested):
            self.stored += [
                (now, progress.feed, progress.first, progress.last) for progress in event.progress
            ]
        elif isinstance(event, FromPeer) and isinstance(event.event, ItemsReceived):
            count = sum(item.startswith(b'{"previous"') for item in event.event.items)
            self.copies.append((now, count))


def main() -> int:
    record = Record()
    handle = Node.handle

    def recorded(self: Node, event: Event, now: float) -> list[Effect]:
        record.add(event, time.monotonic())  # the same clock in all processes
        return handle(self, event, now)

    Node.handle = recorded  # type: ignore[method-assign]
    code = run(sys.argv[2:])
    Path(sys.argv[1]).write_bytes(msgspec.json.encode(record))
    return code


if __name__ == "__main__":
    sys.exit(main())
