"""Everything that passes between a ``Station`` and its shell: a port, events, effects, a status.

Times are on the clock that is passed to ``Station.handle``.
"""

from collections.abc import Sequence
from typing import Literal, Protocol

import msgspec

from lichen.feed.message import FeedId
from lichen.wire.lora import Lora


class Feeds(Protocol):
    """The log as a station sees it."""

    def tagged(self, tag: bytes) -> Sequence[FeedId]:
        """Return the replicated feeds with this tag (``frames.tag_of``); usually one or none."""

    def held(self, feed: FeedId) -> int:
        """Return the sequence of the last message held, 0 for none."""

    def sendable(self, feed: FeedId) -> int:
        """Return the last sequence that is verified and covered by its author's consent.

        It is 0 for a feed that is not replicated.
        """

    def packed(self, feed: FeedId, sequence: int) -> bytes | None:
        """Return a packed message, or None if this station must not or cannot send it."""


class Channel(msgspec.Struct, frozen=True):
    """The modem's speed, and how much this station may send."""

    bitrate: int
    duty_percent: float
    """The share of any hour in which the station may transmit; 0 for listening only."""
    keying_s: float = 0.45
    """What a transmission takes besides its bytes: preamble and tail. Dire Wolf needs 0.4 s."""
    header_bytes: int = 0
    """What the shell adds to each frame, such as a call sign."""
    lora: Lora | None = None
    """The settings of a LoRa board, if its owner gave them. Then they alone decide the airtime."""
    reports_end: bool = False
    """Whether ``FrameEnded`` follows each ``Transmit``, also if the modem is lost."""


# Events


class FeedsChanged(msgspec.Struct, frozen=True):
    """These feeds grew or shrank, their consent changed, or they are no longer replicated.

    At the start it names all feeds that are sendable.
    """

    feeds: Sequence[FeedId]


class ModemChanged(msgspec.Struct, frozen=True):
    """The modem was connected or lost. A new station has none."""

    is_ready: bool


class FrameEnded(msgspec.Struct, frozen=True):
    """The modem has sent the last frame or given it up, and can take the next."""

    was_refused: bool = False
    """The modem answered "busy", so the frame was probably not sent."""


class Heard(msgspec.Struct, frozen=True):
    """The modem received a frame, of any protocol."""

    frame: bytes
    call: str = ""
    """The call sign in the frame's header; empty if it had none."""


class StationWoke(msgspec.Struct, frozen=True):
    """The time of the last ``WakeStationAt`` has come."""


Event = FeedsChanged | ModemChanged | FrameEnded | Heard | StationWoke


# Effects


class Transmit(msgspec.Struct, frozen=True):
    """Save ``Station.budget.spent`` durably, then give the frame to the modem."""

    frame: bytes


class Unpack(msgspec.Struct, frozen=True):
    """Unpack, verify and store the next message of a feed; drop it silently if that fails."""

    feed: FeedId
    sequence: int
    packed: bytes


class WakeStationAt(msgspec.Struct, frozen=True):
    """Deliver ``StationWoke`` at this time, instead of any earlier request."""

    at: float


Effect = Transmit | Unpack | WakeStationAt


# Status


class Neighbour(msgspec.Struct, frozen=True):
    """A station that was heard. It draws its number at each start, and can claim any."""

    number: int
    call: str
    heard_at: float
    frames: int


class Backlog(msgspec.Struct, frozen=True):
    """Messages of one feed that have not crossed yet."""

    feed: FeedId
    count: int
    since: float
    reason: Literal["queued", "budget", "modem", "withheld", "too-far", "unanswered"]
    """Why the messages wait.

    With ``withheld``, ``Feeds.packed`` refuses the next one. With ``unanswered``, this station
    lacks them and asks for them.
    """


class Status(msgspec.Struct, frozen=True):
    """What a station has heard and sent, and what is waiting."""

    neighbours: tuple[Neighbour, ...]
    airtime_s: float
    """The airtime that was used in the last hour."""
    airtime_s_max: float
    resumes_at: float | None
    """When the budget allows the next frame, if one waits for it."""
    outgoing: tuple[Backlog, ...]
    incoming: tuple[Backlog, ...]
    frames_sent: int
    frames_heard: int
    frames_foreign: int
    """Noise, and frames of other protocols or versions."""
