"""The events that the core handles. Each is a frozen value, named in the past tense."""

from collections.abc import Mapping
from typing import NewType

import msgspec

from lichen.feed.content import Contact
from lichen.feed.message import BlobId, FeedId, ForkProof, MsgId, Rejected
from lichen.gossip.exchange.hosting import Interests
from lichen.gossip.exchange.replication import SharedMinutes
from lichen.gossip.exchange.uptime import Uptime
from lichen.gossip.limits import BLOB_BYTES_MAX
from lichen.wire.events import CallKind, MuxrpcEvent

ConnectionId = NewType("ConnectionId", int)
"""Identifies a connection within a run; never reused."""


FROM_ADDRESS = "address"
"""The user entered the address."""
FROM_LAN = "lan"
"""The peer announced itself on the local network."""
FROM_ROOM = "room"
"""The peer is in a room."""
FROM_INVITE = "invite"
"""The user accepted the peer's invite."""
FROM_PUB = "pub"
"""A message names the address."""
FROM_IMPORT = "import"
"""The address was imported from another program, which had it from a message."""
FROM_FRIEND = "friend"
"""A mutual follow told us its address."""
FROM_INTRODUCER = "introducer"
"""A mutual follow introduces the peer."""
FROM_SITE = "site"
"""The address is the site of a member of a private circle."""
CALLED_US = "called-us"
"""The peer dialled us."""

IN_PROCESS = "in-process"
"""The address of the connection between a hosted member, who is its client, and the host."""
AT_OWN_SITE = "own-site"
"""The address of a connection that came in through this peer's site."""


class Address(msgspec.Struct, frozen=True):
    """An entry of the address book: where a peer was reachable, and how we learned of it."""

    address: str
    peer: FeedId
    autoconnect: bool = True
    source: str = FROM_ADDRESS
    failures: int = 0
    """Failures before this run. Peers that answered last time are dialled first."""


class Event(msgspec.Struct, frozen=True):
    """Something that happened, as ``Node.handle`` takes it."""


class Started(Event, frozen=True):
    """The first event of a run, with the stored contacts and the address book."""

    contacts: tuple[Contact, ...]
    addresses: tuple[Address, ...]
    hops_max: int
    is_guarded: bool
    """Publishing waits until peers were asked for the own feed (imported key, restored log)."""
    asked_peers: tuple[FeedId, ...] = ()
    """Peers already asked for the own feed in earlier runs under the same guard."""
    forked: tuple[FeedId, ...] = ()
    """Feeds known to be forked, which are not requested."""
    clock_ms: float = 0.0
    """Unix time in milliseconds at second 0 of the clock passed to ``handle``."""
    pushes: tuple[tuple[BlobId, tuple[FeedId, ...]], ...] = ()
    """The blobs being pushed, each with the peers that have it."""
    distrusted: tuple[FeedId, ...] = ()
    """Peers that once sent a message that failed its audit."""
    members: tuple[FeedId, ...] = ()
    """The known members of the owner's private groups, oldest first."""
    blob_limit: int = BLOB_BYTES_MAX
    """Only blobs smaller than this are fetched."""
    own_claims: tuple[tuple[FeedId, int], ...] = ()
    """The last own sequence of each peer, from the last ``SaveClaims`` under the same guard."""
    unasked: tuple[FeedId, ...] = ()
    """The peers in ``own_claims`` to which only a site or the local network has led."""


class Connected(Event, frozen=True):
    """A handshake is complete.

    ``is_client``: we dialled. ``saved_clock``: what the peer had at the end of its last session,
    empty when there was none or it cannot be trusted.
    """

    connection: ConnectionId
    peer: FeedId
    is_client: bool
    address: str
    saved_clock: dict[FeedId, int]
    calls_made: int = 0
    """The call numbers that are used up, because the core has not had the link from its start."""


class Disconnected(Event, frozen=True):
    """A connection is gone, for whatever reason."""

    connection: ConnectionId
    reason: str


class FromPeer(Event, frozen=True):
    """A muxrpc event was received on an open connection."""

    connection: ConnectionId
    event: MuxrpcEvent


class Drained(Event, frozen=True):
    """A connection's send buffer has space again; ``queued_bytes`` remain in it."""

    connection: ConnectionId
    queued_bytes: int


class MessagesSent(Event, frozen=True):
    """A ``SendMessages`` was performed up to and including ``last``.

    ``last`` is ``first - 1`` when nothing was found. ``queued_bytes`` now wait in the pipe.
    """

    connection: ConnectionId
    call: int
    feed: FeedId
    first: int
    last: int
    queued_bytes: int


class Progress(msgspec.Struct, frozen=True):
    """A feed has grown: messages ``first`` to ``last`` are in the log, ``key`` is the last's."""

    feed: FeedId
    first: int
    last: int
    key: MsgId


class Ingested(Event, frozen=True):
    """A batch was validated, and the accepted messages are in the log.

    ``connection`` is None for own messages and imports. ``count`` is the size of the whole batch.
    """

    connection: ConnectionId | None
    count: int
    progress: tuple[Progress, ...]
    rejected: tuple[Rejected, ...] = ()
    forks: tuple[ForkProof, ...] = ()
    contacts: tuple[Contact, ...] = ()
    duplicates: tuple[tuple[FeedId, int], ...] = ()
    """(feed, sequence) of messages that the log had already."""


class Audited(Event, frozen=True):
    """Signatures of stored messages were verified: pairs of feed and last audited sequence."""

    progress: tuple[tuple[FeedId, int], ...]


class AuditFailed(Event, frozen=True):
    """A stored message had an invalid signature. The feed now ends before ``sequence``.

    ``source`` is the peer that sent it, or None if it did not come from a peer.
    """

    feed: FeedId
    sequence: int
    source: FeedId | None


class IngestFailed(Event, frozen=True):
    """A batch could not be written, and none of it is in the log; the disk may be full."""

    connection: ConnectionId | None
    count: int
    reason: str


class DialFailed(Event, frozen=True):
    """A ``Dial`` failed."""

    address: str
    reason: str


class AddressAdded(Event, frozen=True):
    """The user asked to connect to an address: now, and again later with ``autoconnect``."""

    address: Address


class AddressesOffered(Event, frozen=True):
    """Addresses were discovered. They may be dialled, and are not saved."""

    addresses: tuple[Address, ...]


class OwnAddressesChanged(Event, frozen=True):
    """The addresses at which mutual follows can dial this peer. If empty, all are withdrawn."""

    addresses: tuple[str, ...]


class ClockRecalled(Event, frozen=True):
    """A saved clock shows which feeds a peer carries. May precede ``Started``."""

    peer: FeedId
    clock: dict[FeedId, int]


class LinksChanged(Event, frozen=True):
    """A dial setting has changed; None leaves one unchanged. May precede ``Started``."""

    is_metered: bool | None = None
    dials_all: bool | None = None
    """True asks to dial all saved addresses and friends nearby; False ends one such request."""
    allows_loopback: bool | None = None
    """Friends may tell addresses of this machine, as in tests."""


class IntroductionWanted(Event, frozen=True):
    """The user chose to connect to this peer. With ``is_anew``, its profile is fetched again."""

    peer: FeedId
    is_anew: bool = False


class AddressForgotten(Event, frozen=True):
    """The user deleted an address. An open connection to it remains."""

    address: str


class PeerDismissed(Event, frozen=True):
    """The user disconnected a peer, until they ask for it again or the next run starts."""

    peer: FeedId


class PeerTrusted(Event, frozen=True):
    """The user trusts a peer again that once failed an audit."""

    peer: FeedId


class PeerSeen(Event, frozen=True):
    """A peer was announced on the local network; ``is_verified`` if it signed that itself."""

    address: str
    peer: FeedId
    is_verified: bool
    is_mutual: bool = False
    """This peer announces itself too."""


class FellowHeard(Event, frozen=True):
    """A computer of a private circle has answered a beep, and so proved to be at an address."""

    address: str
    peer: FeedId
    lasts_s: float
    """How long the computer counts as nearby if it does not answer again."""


class LocalNetworkLeft(Event, frozen=True):
    """This computer may be on another local network now, so nobody is known to be nearby."""


class RoomsChanged(Event, frozen=True):
    """The rooms that the user has joined, and those in which the user has an alias."""

    rooms: tuple[FeedId, ...]
    with_alias: tuple[FeedId, ...] = ()


class IntroducingChanged(Event, frozen=True):
    """Whether this peer serves tunnels to its friends, and whether its limit stops them today."""

    is_on: bool
    is_used_up: bool = False


class InvitesChanged(Event, frozen=True):
    """The public keys of the friend links that this peer has issued."""

    keys: tuple[FeedId, ...]


class TunnelRefused(Event, frozen=True):
    """A stranger proved its identity in a tunnel and was not let in."""

    room: FeedId
    peer: FeedId


class CallRequested(Event, frozen=True):
    """The shell wants to call a peer. ``CallOpened`` follows if the peer is connected."""

    peer: FeedId
    name: tuple[str, ...]
    args: bytes
    kind: CallKind


class CallDropped(Event, frozen=True):
    """The shell has finished with a call that was relayed to it."""

    connection: ConnectionId
    call: int


class HopsChanged(Event, frozen=True):
    """The user changed the hops limit."""

    hops_max: int


class MembersChanged(Event, frozen=True):
    """The known members of the owner's private groups, oldest first."""

    feeds: tuple[FeedId, ...]


class FellowsChanged(Event, frozen=True):
    """The other members of the owner's circles, each with whether one of these is public.

    ``needed`` are the feeds of these circles, which the owner's blocks do not stop. ``hosts`` has
    the host that each hosted person has named in their own feed.
    """

    fellows: Mapping[FeedId, bool]
    needed: frozenset[FeedId] = frozenset()
    minutes: tuple[SharedMinutes, ...] = ()
    hosts: Mapping[FeedId, FeedId] = {}
    serving_hosts: frozenset[FeedId] = frozenset()
    """The computers that run the keys of members of private circles. They are confidants."""


class SitesChanged(Event, frozen=True):
    """The sites that the owner's private circles name, and the hosts of these circles.

    ``addresses`` has everybody who has ever offered a site, also if it is no longer to be dialled.
    ``computers`` are all other computers of these circles, with or without a site.
    """

    addresses: Mapping[FeedId, tuple[str, ...]]
    hosts: frozenset[FeedId]
    computers: frozenset[FeedId] = frozenset()


class NewcomersChanged(Event, frozen=True):
    """Who has proved an admission to a private circle with a permit. They are confidants."""

    feeds: frozenset[FeedId]


class PartnersChanged(Event, frozen=True):
    """The people whom a holder wants to meet like fellows. Replaces its last event."""

    holder: str
    feeds: tuple[FeedId, ...]


class FeedsRemoved(Event, frozen=True):
    """All blocked feeds that the owner has deleted. They are not fetched for circles either."""

    feeds: frozenset[FeedId]


class HostingChanged(Event, frozen=True):
    """The peers of one host, including its own, and those that run. May precede ``Started``."""

    host: FeedId
    peers: frozenset[FeedId]
    running: frozenset[FeedId]


class InterestsChanged(Event, frozen=True):
    """The members whom this peer hosts, and what each wants."""

    members: Mapping[FeedId, Interests]


class UptimeChanged(Event, frozen=True):
    """What this peer is to tell others as a host; None once hosting has ended."""

    uptime: Uptime | None


class ComparisonsWanted(Event, frozen=True):
    """These feeds are to be noted in every session of this run, even if nothing has changed."""

    feeds: tuple[FeedId, ...]


class FeedsSought(Event, frozen=True):
    """A holder's extra feeds, with byte quotas per feed and in total. Replaces its last event.

    ``stopped`` feeds are not fetched any further, however near they are. With ``is_private`` the
    feeds are hidden from strangers, like members of groups.
    """

    holder: str
    quotas: Mapping[FeedId, float]
    quota_bytes: float
    stopped: tuple[FeedId, ...] = ()
    is_private: bool = False


class BlobsSought(Event, frozen=True):
    """A holder's wanted blobs by feed, with quotas per feed and in total. Replaces its last event.

    They do not count against the limit of the user's own wants.
    """

    holder: str
    blobs: Mapping[BlobId, FeedId]
    quotas: Mapping[FeedId, float]
    quota_bytes: float


class FeedWithheld(Event, frozen=True):
    """A feed is withheld from a peer as if its author had blocked it, or is released again."""

    feed: FeedId
    peer: FeedId
    is_withheld: bool


class GuardLifted(Event, frozen=True):
    """The user explicitly allowed publishing, although too few peers hold the newest message."""


class ForkRecalled(Event, frozen=True):
    """The feed of a new connection's peer is forked, as the texts of two messages prove."""

    connection: ConnectionId
    first: bytes
    second: bytes


class ReceiptRecalled(Event, frozen=True):
    """The saved receipt of a new connection's peer was loaded; changes are to be reported."""

    connection: ConnectionId
    sequence: int


class ReceiptsWanted(Event, frozen=True):
    """The own feed has grown or, with ``is_urgent``, the user wants receipts right now."""

    is_urgent: bool = False


class BlobRead(Event, frozen=True):
    """A ``ReadBlob`` was performed up to ``end``. A short read means that the blob is gone."""

    connection: ConnectionId
    call: int
    blob: BlobId
    end: int
    queued_bytes: int


class BlobStored(Event, frozen=True):
    """A blob is stored durably. ``connection`` and ``call`` are None if it was added locally."""

    blob: BlobId
    size: int
    connection: ConnectionId | None = None
    call: int | None = None


class BlobFailed(Event, frozen=True):
    """A download was not stored: its bytes were wrong, or the disk failed."""

    blob: BlobId
    connection: ConnectionId
    call: int
    reason: str
    is_peers_fault: bool


class BlobWanted(Event, frozen=True):
    """The user wants a blob."""

    blob: BlobId


class BlobPushed(Event, frozen=True):
    """The user wants other peers to have a stored blob."""

    blob: BlobId


class BlobRemoved(Event, frozen=True):
    """The user deleted a blob."""

    blob: BlobId


class BlobsNamed(Event, frozen=True):
    """New own messages link blobs: publicly, or privately for these recipients."""

    public: tuple[BlobId, ...]
    private: Mapping[BlobId, tuple[FeedId, ...]]


class BlobsOffered(Event, frozen=True):
    """A holder, such as an app, started or stopped offering blobs to any peer that asks."""

    holder: str
    added: tuple[BlobId, ...]
    withdrawn: tuple[BlobId, ...] = ()


class DisclosureChanged(Event, frozen=True):
    """A disclosure setting has changed; None leaves one unchanged. May precede ``Started``."""

    tells_all: bool | None = None
    """Every peer counts as a confidant."""
    offers_all: bool | None = None
    """Every stored blob is served to any peer that asks."""


class Resumed(Event, frozen=True):
    """The machine or process was suspended, so connections may have died."""


class Stalled(Event, frozen=True):
    """The shell could read no socket for a while, and the core's clock has left that time out."""

    total_s: float
    """The time that the core's clock has left out so far, in all stalls together."""


class ReadingHeld(Event, frozen=True):
    """The shell has stopped or resumed reading from a connection, without the core asking for it.

    A tunnel and the connection that carries it share one socket, so either can hold up the other.
    """

    connection: ConnectionId
    is_held: bool


class NetworkChanged(Event, frozen=True):
    """This machine has other addresses or routes than before: connections may be dead.

    ``is_online`` False: it has no network at all, and can reach only itself.
    """

    is_online: bool


class ClockSet(Event, frozen=True):
    """The wall clock was set. ``clock_ms`` is the new Unix time at second 0 of the core's clock."""

    clock_ms: float


class Woke(Event, frozen=True):
    """The time asked for by ``WakeAt`` has come."""
