"""The effects that the core returns. The shell performs them and reports back with events.

=================  ==========================================================================
effect             comes back as
=================  ==========================================================================
``SendMessages``   ``MessagesSent``
``AwaitDrain``     ``Drained``, at once if the send buffer has space
``ReadBlob``       ``BlobRead``
``FinishBlob``     ``BlobStored`` or ``BlobFailed``
``Dial``           ``Connected`` or ``DialFailed``; nothing once its address is redialled, or
                   another dial has reached the same peer
``Close``          ``Disconnected``
``Ingest``         ``Ingested`` or ``IngestFailed``; perhaps later ``Audited``, ``AuditFailed``
``WakeAt``         ``Woke`` (only the latest ``WakeAt`` counts)
``WriteBlob``      ``BlobFailed``, and that only if it failed
the others         nothing
=================  ==========================================================================
"""

from enum import Enum

import msgspec

from lichen.feed.message import BlobId, FeedId, RawMessage
from lichen.gossip.events import ConnectionId
from lichen.gossip.exchange.uptime import Uptime
from lichen.wire.events import Command, MuxrpcEvent


class Effect(msgspec.Struct, frozen=True):
    """Something for the shell to do, as ``Node.handle`` returns it."""


class Send(Effect, frozen=True):
    """Put one command on a connection's muxrpc session."""

    connection: ConnectionId
    command: Command


class MessageForm(Enum):
    """How ``SendMessages`` writes each message."""

    VALUE = "value"
    KEY_VALUE = "key value"
    KEY = "key"


class SendMessages(Effect, frozen=True):
    """Stream messages ``first`` to ``last`` of a feed from the log as items of an open call."""

    connection: ConnectionId
    call: int
    feed: FeedId
    first: int
    last: int
    form: MessageForm = MessageForm.VALUE


class AwaitDrain(Effect, frozen=True):
    """Report ``Drained`` as soon as the send buffer has space, which may be at once."""

    connection: ConnectionId


class Dial(Effect, frozen=True):
    """Connect to an address."""

    address: str
    peer: FeedId


class Reached(Effect, frozen=True):
    """Notify those waiting for a peer that it has answered its probe."""

    peer: FeedId


class CallOpened(Effect, frozen=True):
    """Use this number for the call that was just requested."""

    connection: ConnectionId
    call: int


class Relay(Effect, frozen=True):
    """Handle data on a relayed call, or serve a new relayed call."""

    connection: ConnectionId
    event: MuxrpcEvent


class JoinCalls(Relay, frozen=True):
    """Forward bytes between a new call for a tunnel and our ``call`` to its ``target``."""

    target: ConnectionId
    call: int


class ReportIntroducers(Effect, frozen=True):
    """Read ``Node.introduced_addresses`` again."""


class Close(Effect, frozen=True):
    """Close a connection; ``reason`` is counted and shown."""

    connection: ConnectionId
    reason: str


class PauseReading(Effect, frozen=True):
    """Pause reading from a connection, because its share of the ingest queue is full."""

    connection: ConnectionId


class ResumeReading(Effect, frozen=True):
    """Resume reading from a paused connection."""

    connection: ConnectionId


class Ingest(Effect, frozen=True):
    """Validate and store messages, in order. The result is attributed to ``connection``.

    With ``verifies_all`` False, only the last signature in each author's run is verified now, and
    the others are audited later. ``source`` is blamed if one of them is invalid.
    """

    connection: ConnectionId
    batch: tuple[RawMessage, ...]
    source: FeedId
    verifies_all: bool = True


class SaveClock(Effect, frozen=True):
    """Save a peer's clock: feed to sequence, or a negative number if it declines the feed."""

    peer: FeedId
    clock: dict[FeedId, int]


class SaveReceipt(Effect, frozen=True):
    """Save the last own message that a peer has."""

    peer: FeedId
    sequence: int


class SaveOtherBranch(Effect, frozen=True):
    """Save that a peer has another branch of the own feed, and so accepts none of this one."""

    peer: FeedId


class SaveAddress(Effect, frozen=True):
    """Save an address with its number of failures."""

    address: str
    peer: FeedId
    autoconnect: bool
    failures: int
    source: str


class ForgetAddress(Effect, frozen=True):
    """Delete an address from the address book."""

    address: str


class WakeAt(Effect, frozen=True):
    """Send ``Woke`` at this time, in seconds on the clock passed to ``handle``."""

    at: float


class Notify(Effect, frozen=True):
    """Notify the user of something that happened.

    ``topic`` is ``connected``, ``disconnected``, ``dial-failed``, ``nearby``, ``nearby-gone``,
    ``room`` (its state or attendants changed), ``introduced`` (a stranger's profile arrived),
    ``guard-set``, ``guard-lifted``, ``taken-back`` (a peer's messages failed their audit) or
    ``blob`` (a wanted blob arrived). ``detail`` is the related text, reason, address or id.
    """

    topic: str
    peer: FeedId | None = None
    feed: FeedId | None = None
    detail: str = ""


class SaveGuard(Effect, frozen=True):
    """Save the state of the publishing guard. ``is_guarded`` False allows publishing."""

    is_guarded: bool
    asked_peers: tuple[FeedId, ...]


class ReportInterests(Effect, frozen=True):
    """Tell the host of this peer ``Node.interests``, which may have changed."""


class ReportReceipt(Effect, frozen=True):
    """Tell a hosted member that a peer has their feed up to a sequence."""

    member: FeedId
    peer: FeedId
    sequence: int


class SaveUptime(Effect, frozen=True):
    """Save what another host has told about itself."""

    host: FeedId
    uptime: Uptime


class SaveClaims(Effect, frozen=True):
    """Save the last own sequence of each peer that the publishing guard has asked."""

    claims: dict[FeedId, int]
    unasked: tuple[FeedId, ...] = ()
    """The peers in ``claims`` to which only a site or the local network has led."""


class ReadBlob(Effect, frozen=True):
    """Stream the bytes of a blob from ``start`` up to ``end`` as items of an open call."""

    connection: ConnectionId
    call: int
    blob: BlobId
    start: int
    end: int


class WriteBlob(Effect, frozen=True):
    """Append received bytes to a download; the first ones create it."""

    connection: ConnectionId
    call: int
    blob: BlobId
    items: tuple[bytes, ...]


class FinishBlob(Effect, frozen=True):
    """Store a download if its hash matches, and discard it otherwise."""

    connection: ConnectionId
    call: int
    blob: BlobId


class DropBlob(Effect, frozen=True):
    """Discard a download. No event follows."""

    connection: ConnectionId
    call: int


class SavePush(Effect, frozen=True):
    """Save which peers have a pushed blob. ``peers`` is None once the push is over."""

    blob: BlobId
    peers: tuple[FeedId, ...] | None
