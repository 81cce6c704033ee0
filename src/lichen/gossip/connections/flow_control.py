"""Flow control for one connection, in both directions.

Each direction has one rule, implemented only here:

- In: reading pauses while more than ``PENDING_MESSAGES_HIGH`` of a peer's messages, or more than
  ``PENDING_BYTES_HIGH``, wait for the store. It resumes once both are down to their ``LOW``. The
  limits are higher for a trusted peer.
- Out: optional data is held back once more than ``QUEUED_BYTES_LOW`` were sent since the last
  report on the send buffer. Sending resumes when the buffer has drained.

A peer is not blamed for its silence during a pause, whether that is for the store or for a tunnel.
Its deadlines do not end during the pause, and it has time to answer afterwards.
"""

from collections import deque
from dataclasses import dataclass, field
from math import inf

from lichen.feed.message import FeedId, RawMessage
from lichen.gossip.effects import (
    AwaitDrain,
    Effect,
    Ingest,
    PauseReading,
    ResumeReading,
    Send,
    SendMessages,
)
from lichen.gossip.events import ConnectionId
from lichen.gossip.limits import (
    AFTER_PAUSE_S,
    INGEST_BATCH_MAX,
    PENDING_BYTES_HIGH,
    PENDING_BYTES_LOW,
    PENDING_MESSAGES_HIGH,
    PENDING_MESSAGES_LOW,
    PENDING_TRUSTED_FACTOR,
    QUEUED_BYTES_LOW,
)
from lichen.wire.events import Answer, Command, SendItems


@dataclass(slots=True, eq=False, repr=False, kw_only=True)  # assigning to a struct is slower
class FlowControl:
    """The data in transit on one connection."""

    connection: ConnectionId
    received_at: float
    pending: int = 0
    """Messages of this peer that wait for the store."""
    _pending_bytes: deque[int] = field(default_factory=deque)
    """The size of each pending batch, in the order of completion."""
    pending_factor: int = 1
    is_paused: bool = False
    """We do not read what the peer sends, because of ``_awaits_store`` or ``_is_held``."""
    _awaits_store: bool = False
    """We have paused reading, because too many messages are pending."""
    _is_held: bool = False
    """The shell has paused reading, as ``ReadingHeld`` says."""
    _resumed_at: float = -inf
    in_flight: SendMessages | None = None
    """The one run of messages that is being sent."""
    awaits_drain: bool = False
    stuck_since: float | None = None
    """Since when we have been waiting for the send buffer to drain."""
    _unreported_bytes: int = 0

    @property
    def pending_bytes(self) -> int:
        """Return the size of the messages that wait for the store."""
        return sum(self._pending_bytes)

    def ingest(
        self, out: list[Effect], batch: list[RawMessage], source: FeedId, *, verifies_all: bool
    ) -> None:
        """Pass messages to the store, and pause reading if too many are pending."""
        for start in range(0, len(batch), INGEST_BATCH_MAX):
            part = tuple(batch[start : start + INGEST_BATCH_MAX])
            out.append(Ingest(self.connection, part, source, verifies_all))
            self._pending_bytes.append(sum([len(raw.data) for raw in part]))
        self.pending += len(batch)
        factor = self.pending_factor = 1 if verifies_all else PENDING_TRUSTED_FACTOR
        if not self._awaits_store and (
            self.pending > PENDING_MESSAGES_HIGH * factor
            or sum(self._pending_bytes) > PENDING_BYTES_HIGH * factor
        ):
            self.is_paused = self._awaits_store = True
            out.append(PauseReading(self.connection))

    def decided(self, out: list[Effect], count: int, now: float) -> None:
        """Record a finished batch, and resume reading if few enough messages are pending."""
        self.pending -= count
        if self._pending_bytes:
            self._pending_bytes.popleft()
        if (
            self._awaits_store
            and self.pending <= PENDING_MESSAGES_LOW * self.pending_factor
            and sum(self._pending_bytes) <= PENDING_BYTES_LOW * self.pending_factor
        ):
            self._awaits_store = False
            self._update_pause(now)
            out.append(ResumeReading(self.connection))

    def set_held(self, now: float, *, is_held: bool) -> None:
        """Record that the shell has paused or resumed reading."""
        self._is_held = is_held
        self._update_pause(now)

    def _update_pause(self, now: float) -> None:
        was_paused = self.is_paused
        self.is_paused = self._awaits_store or self._is_held
        if was_paused and not self.is_paused:
            self.received_at = self._resumed_at = now

    def heard_at(self, now: float) -> float:
        """Return from when the peer counts as silent: its last data, or the end of our pause."""
        return now if self.is_paused else self.received_at

    def read_since(self, now: float) -> float:
        """Return when our last pause ended: ``now`` during one, and ``-inf`` if there was none."""
        return now if self.is_paused else self._resumed_at

    def excused_until(self, now: float) -> float:
        """Return the time before which an answer may be missing only because of our pause."""
        return self.read_since(now) + AFTER_PAUSE_S

    def send(self, out: list[Effect], command: Command) -> None:
        """Put a command on the wire."""
        out.append(Send(self.connection, command))
        if type(command) is SendItems:
            for item in command.items:
                self._unreported_bytes += len(item)
        elif isinstance(command, Answer):
            self._unreported_bytes += len(command.body)

    def throttle(self, out: list[Effect], now: float) -> None:
        """Hold back optional data until the buffer drains, if much was sent since its report."""
        if self._unreported_bytes > QUEUED_BYTES_LOW and not self.awaits_drain:
            self.awaits_drain = True
            self.stuck_since = now
            out.append(AwaitDrain(self.connection))

    def report_drained(self, queued_bytes: int, now: float) -> None:
        """Record the reported size of the send buffer."""
        self._unreported_bytes = queued_bytes
        self.stuck_since = now if self.awaits_drain or self.in_flight is not None else None
