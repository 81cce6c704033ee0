"""The blob state of each peer: its wants and transfers, and which blobs it may learn of."""

from collections.abc import Callable

import msgspec

from lichen.feed.message import BlobId, FeedId
from lichen.gossip.effects import ReadBlob
from lichen.gossip.events import BlobsNamed, BlobsOffered, ConnectionId
from lichen.gossip.exchange.hosting import Hosting
from lichen.gossip.exchange.suppliers import Supplier
from lichen.gossip.limits import BLOB_RUN_BYTES, WANT_RENEWALS_MAX, WANTS_REMEMBERED_FRIEND_MAX


class ServedBlob(msgspec.Struct, eq=False):
    """A blobs.get or blobs.getSlice that we answer."""

    call: int
    blob: BlobId
    at: int
    end: int


class BlobPeer(msgspec.Struct, eq=False):
    """The blob state of one connection."""

    connection: ConnectionId
    peer: FeedId
    is_confidant: bool = False
    """Whether the peer was a confidant when its wants were last reviewed."""
    is_helped: bool = False
    """We fetch blobs on the peer's behalf."""
    has_heard: bool = False
    """The peer has sent its wants and haves."""
    may_not_answer: bool = False
    """Since our last createWants call, the peer has sent a want, or a have that answers none."""
    renewals_left: int = WANT_RENEWALS_MAX
    """How often we may still call createWants again (``calls/blobs.py``)."""
    their_call: int = 0
    """The peer's createWants call, on which we send our wants and haves; 0 for none."""
    want_calls: int = 0
    news: dict[BlobId, int] = {}
    """Wants and sizes to send, merged while the buffer is full."""
    must_send: bool = False
    """The first object of wants on a createWants call is sent even if it is empty."""
    wants: dict[BlobId, int] = {}
    """The peer's wants that we could not serve, with their hops; answered once we can."""
    asked: dict[BlobId, None] = {}
    """The blobs that we want on the peer's behalf."""
    haves: dict[BlobId, int | None] = {}
    """Blobs that the peer announced before we could ask for them, with any size; oldest first."""
    is_legacy: bool = False
    """The peer lacks createWants, so blobs.has and blobs.changes are used."""
    has_calls: dict[int, tuple[BlobId, ...]] = {}
    changes_call: int = 0
    """The peer's blobs.changes call."""
    served: dict[int, ServedBlob] = {}
    """The blobs being served, in order of request."""
    in_flight: ReadBlob | None = None
    supplier: Supplier = msgspec.field(default_factory=Supplier)
    failed: dict[BlobId, None] = {}
    """Blobs that the peer announced and did not deliver."""
    lies: int = 0
    """The number of blobs for which the peer sent wrong bytes."""

    @property
    def may_renew(self) -> bool:
        """Whether an unanswered want is a reason to call createWants again."""
        return self.may_not_answer and self.renewals_left > 0

    def remember_have(self, blob: BlobId, size: int | None, haves_max: int) -> None:
        """Remember that the peer has a blob, and forget the oldest beyond ``haves_max``."""
        self.haves.pop(blob, None)
        self.haves[blob] = size
        while len(self.haves) > haves_max:
            del self.haves[next(iter(self.haves))]

    def take_run(self) -> ReadBlob | None:
        """Return the next range to read and send; None if one is in flight or no blob is served."""
        if self.in_flight is not None:
            return None
        for served in self.served.values():
            end = min(served.at + BLOB_RUN_BYTES, served.end)
            self.in_flight = ReadBlob(self.connection, served.call, served.blob, served.at, end)
            return self.in_flight
        return None


class Disclosure:
    """Which blobs a peer may learn of. Confidants (``connections/confidants.py``) learn of all.

    Other peers learn only of those that own messages link for them, and can fetch those and the
    offered ones. To them, every other blob appears neither stored nor wanted.

    A host also shares with a member's contacts what that member has wanted or pushed. Peers of one
    host get none of each other's drafts.
    """

    __slots__ = (
        "_offered",
        "_public",
        "_readers",
        "_relayed",
        "confidants",
        "hosting",
        "is_draft",
        "offers_all",
    )

    def __init__(self) -> None:
        self.confidants: set[FeedId] = set()
        self.offers_all = False
        """True on a pub, which offers every stored blob."""
        self._public: set[BlobId] = set()
        self._readers: dict[BlobId, set[FeedId]] = {}
        self._offered: dict[str, set[BlobId]] = {}
        self.hosting = Hosting()
        self.is_draft: Callable[[BlobId], bool] = lambda _blob: False
        self._relayed: dict[FeedId, dict[BlobId, None]] = {}

    def relay(self, blob: BlobId, member: FeedId) -> None:
        """Record that a hosted member wants or pushes a blob."""
        blobs = self._relayed.setdefault(member, {})
        blobs[blob] = None
        if len(blobs) > WANTS_REMEMBERED_FRIEND_MAX:
            del blobs[next(iter(blobs))]

    def is_relayed(self, blob: BlobId, peer: FeedId, *, needs_confidant: bool = False) -> bool:
        """Return whether a hosted member who knows a peer has wanted or pushed a blob."""
        return any(
            blob in self._relayed.get(member, ())
            for member in self.hosting.known_to(peer)
            if not needs_confidant or self.hosting.members[member].contacts[peer]
        )

    def name(self, event: BlobsNamed) -> None:
        """Record the blobs that new own messages link."""
        self._public.update(event.public)
        for blob, readers in event.private.items():
            self._readers.setdefault(blob, set()).update(readers)

    def offer(self, event: BlobsOffered) -> None:
        """Change what one holder offers."""
        offered = self._offered.setdefault(event.holder, set())
        offered.difference_update(event.withdrawn)
        offered.update(event.added)

    def may_mention(self, blob: BlobId, peer: FeedId) -> bool:
        """Return whether a blob may be mentioned to a peer that did not ask for it."""
        is_named = blob in self._public or peer in self._readers.get(blob, ())
        return is_named or peer in self.confidants

    def may_give(self, blob: BlobId, peer: FeedId) -> bool:
        """Return whether a peer that asks for a blob may have it."""
        if peer in self.hosting.running:
            return blob in self._public or blob in self._readers or not self.is_draft(blob)
        if self.may_mention(blob, peer):
            return True
        if self.is_relayed(blob, peer) and not self.is_draft(blob):
            return True
        return self.is_offered(blob)

    def is_offered(self, blob: BlobId) -> bool:
        """Return whether anybody who asks for a blob may have it."""
        if self.offers_all or blob in self._public:
            return True
        return any(blob in offered for offered in self._offered.values())
