"""Flow control: how much may be under way on one connection, in both directions.

There is one rule for each direction, and it stands here alone:

- In: nothing is read from a peer while more than ``PENDING_MESSAGES_HIGH`` of its messages, or
  ``PENDING_BYTES_HIGH``, wait for the store. Reading goes on once both are down to their ``LOW``.
- Out: nothing that can wait is sent while more than ``QUEUED_BYTES_LOW`` were sent since the pipe's
  last report. Sending goes on when it reports room.
"""

from collections import deque

from lichen.feed.message import FeedId, RawMessage
from lichen.gossip.effects import (
    AwaitRoom,
    Effect,
    Ingest,
    PauseReading,
    ResumeReading,
    Send,
    SendMessages,
)
from lichen.gossip.events import ConnectionId
from lichen.gossip.limits import (
    INGEST_BATCH_MAX,
    PENDING_BYTES_HIGH,
    PENDING_BYTES_LOW,
    PENDING_MESSAGES_HIGH,
    PENDING_MESSAGES_LOW,
    QUEUED_BYTES_LOW,
)
from lichen.wire.events import Answer, Command, SendItems


class Pipe:
    """What is under way on one connection."""

    __slots__ = (
        "_pending_bytes",
        "_unreported_bytes",
        "awaits_room",
        "connection",
        "in_flight",
        "is_paused",
        "pending",
        "received_at",
        "stuck_since",
    )

    def __init__(self, connection: ConnectionId, now: float) -> None:
        self.connection = connection
        self.pending = 0
        """Messages of this peer that wait for the store."""
        self._pending_bytes: deque[int] = deque()
        """The size of each batch among them, in the order in which they come back."""
        self.is_paused = False
        self.received_at = now
        self.in_flight: SendMessages | None = None
        """The one run of messages that is being sent."""
        self.awaits_room = False
        self.stuck_since: float | None = None
        """Since when a report on the pipe is awaited."""
        self._unreported_bytes = 0

    @property
    def pending_bytes(self) -> int:
        """Return the size of the messages that wait for the store."""
        return sum(self._pending_bytes)

    def ingest(
        self, out: list[Effect], batch: list[RawMessage], source: FeedId, *, verifies_all: bool
    ) -> None:
        """Have messages of this peer decided; read no more if too many wait for that."""
        for start in range(0, len(batch), INGEST_BATCH_MAX):
            part = tuple(batch[start : start + INGEST_BATCH_MAX])
            out.append(Ingest(self.connection, part, source, verifies_all))
            self._pending_bytes.append(sum([len(raw.data) for raw in part]))
        self.pending += len(batch)
        if not self.is_paused and (
            self.pending > PENDING_MESSAGES_HIGH or sum(self._pending_bytes) > PENDING_BYTES_HIGH
        ):
            self.is_paused = True
            out.append(PauseReading(self.connection))

    def decided(self, out: list[Effect], count: int) -> None:
        """Take note that a batch of this peer was decided; read on if few enough wait."""
        self.pending -= count
        if self._pending_bytes:
            self._pending_bytes.popleft()
        if (
            self.is_paused
            and self.pending <= PENDING_MESSAGES_LOW
            and sum(self._pending_bytes) <= PENDING_BYTES_LOW
        ):
            self.is_paused = False
            out.append(ResumeReading(self.connection))

    def heard_at(self, now: float) -> float:
        """Return when the peer was heard last; while we do not read, silence is no sign."""
        if self.is_paused:
            self.received_at = now
        return self.received_at

    def send(self, out: list[Effect], command: Command) -> None:
        """Put a command on the wire."""
        out.append(Send(self.connection, command))
        if type(command) is SendItems:
            for item in command.items:
                self._unreported_bytes += len(item)
        elif isinstance(command, Answer):
            self._unreported_bytes += len(command.body)

    def keep_room(self, out: list[Effect], now: float) -> None:
        """Send nothing more that can wait until the pipe reports, if much was sent since."""
        if self._unreported_bytes > QUEUED_BYTES_LOW and not self.awaits_room:
            self.awaits_room = True
            self.stuck_since = now
            out.append(AwaitRoom(self.connection))

    def report_room(self, queued_bytes: int, now: float) -> None:
        """Take note of what the pipe reports."""
        self._unreported_bytes = queued_bytes
        self.stuck_since = now if self.awaits_room or self.in_flight is not None else None
