"""The requests and results of a single sync and of bundles.

A *sync* connects to the known peers once, and finds out which of them have the owner's newest
message. A *bundle* is a file that carries messages and blobs (attached files) without a network. It
answers a *clock file*, in which a friend lists how much they have of each feed.

The commands send these requests, and ``service.py`` answers them.
"""

from typing import Annotated, Literal

import msgspec

from lichen.api.requests import OwnRequest, OwnStreamRequest, Record
from lichen.api.requests.health import Pause, PublishingState
from lichen.feed.message import FeedId
from lichen.node.interface.requests import PathToRead, PathToWrite

PeerState = Literal[
    "has-all", "behind", "other-branch", "not-replicating", "no-feeds", "unreachable"
]
"""How a peer stands towards the owner's feed.

    has-all           it has confirmed the newest message
    behind            it wants the feed, but has not confirmed the newest message
    other-branch      it has another version of the feed, which is therefore forked
    not-replicating   it exchanges feeds, but does not want this one
    no-feeds          it is connected, but exchanges no feeds, like a room
    unreachable       it has exchanged no feeds, and has no working connection
"""


class PeerReport(Record, frozen=True):
    """The result of a sync with one peer."""

    id: FeedId
    state: PeerState
    sequence: int
    """The last of the owner's messages that the peer has confirmed, perhaps in an earlier sync."""
    received: int
    sent: int
    reason: str | None
    """Why the peer is unreachable; null in the other states."""


class SyncReport(Record, frozen=True):
    """The progress of a sync, as ``lichen sync --json`` prints it."""

    outcome: Literal["done", "partly-done", "unreachable"]
    """``done`` if this peer is caught up, its own feed is not paused as forked, and enough peers
    and all named ones have its newest message; ``unreachable`` if no peer that keeps feeds was
    reached.
    """
    sequence: int
    """The newest own message that is to be delivered."""
    replicas: int
    """How many peers have confirmed that message during this sync."""
    replicas_wanted: int
    lacking: list[FeedId]
    """The peers named in the request that have not confirmed that message."""
    received: int
    """New messages from others."""
    behind: int
    """Messages that connected peers still offer."""
    is_caught_up: bool
    """A peer that keeps feeds was reached, and no exchange is unfinished or was broken off."""
    is_timed_out: bool
    peers: list[PeerReport]
    done: bool
    """This is the last report, whatever its outcome."""
    paused: Pause | None
    """Why publishing is paused: a copied data folder, or a fork of the own feed. Otherwise null."""
    limited_feeds: list[FeedId]
    """The feeds that have reached the limit per feed."""
    is_guarded: bool
    """Publishing waits for the own feed to come back from other peers, as after a restore."""
    publishing: PublishingState | None
    """Whether the owner can publish. Null except in the last report."""


class ClockFile(Record, frozen=True):
    """A clock file, with the numbers of feeds and missing blobs that it lists."""

    file: str
    feeds: int
    blobs: int


class WriteReport(msgspec.Struct):
    """The progress of writing a bundle."""

    file: str
    recipient: FeedId
    feeds: int = 0
    messages: int = 0
    blobs: int = 0
    bytes: int = 0
    """The size of the file; 0 until the last report."""
    done: bool = False


class Rejection(Record, frozen=True):
    """The first rejected message of a feed."""

    author: FeedId | None
    """Null if the message has no readable author."""
    sequence: int
    reason: str


class ReadReport(msgspec.Struct, rename="camel"):
    """The progress of reading a bundle, as ``lichen bundle read --json`` prints it."""

    file: str
    maker: FeedId
    """Whom the bundle claims to be from. Nothing proves it."""
    recipient: FeedId
    accepted: int = 0
    duplicates: int = 0
    unwanted: int = 0
    """Messages of feeds that this peer does not replicate."""
    gaps: int = 0
    """Messages that were left out because this peer lacks earlier ones of their feed."""
    refused: int = 0
    """Invalid messages."""
    forks: int = 0
    """Feeds that turned out to have two different messages at one position."""
    rejected: list[Rejection] = []
    """The first invalid message of each feed, for a limited number of feeds."""
    blobs: int = 0
    blobs_refused: int = 0
    """Blobs with a wrong hash."""
    blobs_too_large: int = 0
    """Blobs above the setting ``blob_limit``."""
    is_broken: bool = False
    """The file is truncated or damaged."""
    done: bool = False
    paused: Pause | None = None
    """As in a sync's report. The bundle may have proved a fork of the own feed."""

    @property
    def has_valid_content(self) -> bool:
        """Whether any message or blob was stored, or any message was already here."""
        return bool(self.accepted or self.duplicates or self.blobs)


class Sync(OwnStreamRequest[SyncReport]):
    """Exchange messages once, and stream the progress. The last report has ``done``."""

    METHOD = "lichen.sync"

    timeout: Annotated[float, msgspec.Meta(ge=0)] = 60.0
    """In seconds."""
    replicas: Annotated[int, msgspec.Meta(ge=0)] = 1
    """How many peers must have the owner's feed."""
    peers: tuple[str, ...] = ()
    """Ids or addresses of peers that must have it."""


class MakeClock(OwnRequest[ClockFile]):
    """Write a clock file, which lists what this peer has and wants."""

    METHOD = "lichen.makeClock"

    path: PathToWrite
    force: bool = False
    """Replace the file if it exists."""


class MakeBundle(OwnStreamRequest[WriteReport]):
    """Write what a friend lacks into a bundle. The last report has ``done``."""

    METHOD = "lichen.makeBundle"

    path: PathToWrite
    clock: PathToRead | None = None
    """The path of the friend's clock file. Give either this or ``recipient``."""
    recipient: str | None = None
    """The friend's id. Without their clock, the bundle has all that they are likely to want."""
    blobs: bool = True
    """Include pictures and other files."""
    force: bool = False
    """Replace the file if it exists."""


class ReadBundle(OwnStreamRequest[ReadReport]):
    """Import a bundle, and stream the progress. The last report has ``done``."""

    METHOD = "lichen.readBundle"

    path: PathToRead
    force: bool = False
    """Accept a bundle that was made for somebody else."""
