"""The requests and results that report the state of the peer: status, doctor and notices.

A plain ``Struct`` here has snake_case members in JSON. It repeats a struct of the core or the
store, which commands must not import.
"""

from msgspec import UNSET, Struct, UnsetType

from lichen.api.requests import Number, OwnRequest, OwnStreamRequest, Record
from lichen.api.requests.backups import BackupStatus
from lichen.api.requests.connections import ConnectedPeer, LanState, PeerAddress
from lichen.api.requests.health import Folding, Pause, Phrases, PublishingState
from lichen.api.requests.ways import Ways
from lichen.feed.message import FeedId, MsgId
from lichen.node.interface.requests import Json
from lichen.node.runtime.progress import Backlog


class BlobTotals(Record, frozen=True):
    """The number and size of the stored blobs."""

    count: int
    bytes: int


class WriteTrouble(Struct, frozen=True):
    """Why writes fail, since when, and how many have failed."""

    reason: str
    since_ms: Number
    count: int


class ViewRow(Struct, frozen=True):
    """The progress of a view: ``folded`` of ``total`` messages, at ``rate`` a second."""

    name: str
    folded: int
    total: int
    rate: Number
    left_s: Number | None
    title: str


class StagedRow(PeerAddress, frozen=True):
    """A nearby peer that is not connected."""

    is_verified: bool
    seen_at: Number
    """On the peer's monotonic clock; ``lichen.nearby`` has the age."""


class DialledAddress(Struct, frozen=True):
    """An address that is dialled, or was and will be again."""

    address: str
    peer: FeedId
    source: str
    autoconnect: bool
    failures: int
    next_at: Number | None
    """On the peer's monotonic clock; ``conn.addresses`` has the delay."""
    is_dialling: bool
    last_error: str | None


class NetworkState(Struct, frozen=True):
    """The state of connections and replication."""

    peers: list[ConnectedPeer]
    staged: list[StagedRow]
    addresses: list[DialledAddress]
    hops_max: int
    feeds_wanted: int
    feeds_behind: int
    """Wanted feeds of which a connected peer claims more than is stored here."""
    messages_behind: int
    feeds_forked: int
    is_guarded: bool
    asked_peers: tuple[FeedId, ...]
    close_reasons: dict[str, int]
    """How often connections ended for each reason, in this run."""
    distrusted: tuple[FeedId, ...]
    blobs_wanted: int
    blobs_fetching: int
    blob_faults: int
    """Blobs with wrong bytes that peers sent, in this run."""


class Status(Record, frozen=True, kw_only=True):
    """The state of a peer."""

    version: str
    id: FeedId
    directory: str
    is_running: bool
    started_at: Number
    addresses: list[str]
    hops: int
    messages: int
    unaudited: int
    """Messages whose signatures are not checked yet."""
    receiving: Backlog | None
    """Null unless many messages are still to be received."""
    audit: Backlog | None
    """Null unless many messages are still to be verified."""
    feeds: int
    own_sequence: int
    blobs: BlobTotals
    free_bytes: int
    write_trouble: WriteTrouble | None
    damage: str | None
    distrusted_peers: list[FeedId]
    forked_feeds: list[FeedId]
    limited_feeds: list[FeedId]
    """The feeds that have reached the limit per feed."""
    is_guarded: bool
    paused: Pause | None
    """Null unless publishing is paused."""
    publishing: PublishingState
    lan: LanState
    proxy: str | None
    reach: Ways | UnsetType = UNSET
    """The result of ``lichen.reach``."""
    backups: BackupStatus | UnsetType = UNSET
    """The result of ``lichen.backups``."""
    views: list[ViewRow]
    folding: Folding | None
    network: NetworkState
    progress: Json | UnsetType = UNSET
    """As in ssb-server, like ``sync``, ``gossip`` and ``ooo``."""
    sync: Json | UnsetType = UNSET
    gossip: Json | UnsetType = UNSET
    ooo: Json | UnsetType = UNSET


class GetStatus(OwnRequest[Status]):
    """Return the state of identity, log, views and connections, like ``lichen status --json``."""

    METHOD = "status"
    READS = "always"


class FindingRow(Record, frozen=True):
    """The result of one check, and the feeds that it concerns."""

    check: str
    verdict: str
    """``ok``, ``warn`` or ``fail``."""
    words: str
    remedy: str
    feeds: tuple[FeedId, ...]
    phrases: Phrases


class RunDoctor(OwnRequest[list[FindingRow]]):
    """Run all checks, and return their findings."""

    METHOD = "lichen.doctor"
    READS = "always"


class NoticeRow(Struct, frozen=True):
    """An event of the running peer."""

    at: Number
    """A Unix time."""
    topic: str
    """Such as ``connected``, ``disconnected``, ``messages``, ``fork``, ``paused``, or ``limited``
    for a feed that has reached the limit per feed."""
    peer: FeedId | None
    feed: FeedId | None
    key: MsgId | None
    sequence: int
    count: int
    type: str
    text: str
    detail: str
    audited: bool
    """For a message, whether its signature has been verified."""
    phrase: Json
    """The detail in translatable form, or null."""


class Hear(OwnStreamRequest[NoticeRow]):
    """Stream a notice for each new event."""

    METHOD = "lichen.hear"
