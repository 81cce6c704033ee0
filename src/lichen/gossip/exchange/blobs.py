"""Blob wants, pushes and the choice of downloads.

The rules are those of ssb-blobs (npm). A want carries its hops: -1 is our own, -2 that of a peer
who sent us -1. We also look for blobs that peers want (sympathy) while the hops allow; among
several wants the one nearest to zero counts. A push is announced like a want, so that others fetch
the blob, until enough of them have it.

Unlike in ssb-blobs, wants are forwarded only for confidants that we replicate, a want ends when its
peer disconnects, and echoes of our own wants are ignored. A peer that may not know of a blob
(``Disclosure``) is neither notified of it nor asked for it.

A peer's *have* says that it holds a blob. ssb-blobs sends one for each new blob, usually before we
want that blob, and may never repeat it. So a peer's latest haves are remembered. A have becomes a
*claim*, which can start a download, only once we want the blob and that peer may know it.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import takewhile
from math import inf

import msgspec

from lichen.feed.message import BlobId, FeedId
from lichen.gossip.events import BlobsSought, BlobStored, ConnectionId
from lichen.gossip.exchange.blob_peer import BlobPeer, Disclosure
from lichen.gossip.exchange.quotas import BlobQuota
from lichen.gossip.exchange.rivals import is_promising, may_get_rival
from lichen.gossip.exchange.suppliers import Download
from lichen.gossip.limits import (
    BLOB_BYTES_MAX,
    BLOB_LIES_MAX,
    DOWNLOADS_MAX,
    FORWARDED_BYTES_MAX,
    HAVES_REMEMBERED_FRIEND_MAX,
    HAVES_REMEMBERED_STRANGER_MAX,
    PUSH_PEERS_MIN,
    PUSHES_MAX,
    REQUESTS_MAX,
    SYMPATHY_HOPS_MAX,
    TRANSFERS_REMEMBERED_MAX,
    WANTS_FORWARDED_MAX,
    WANTS_OWN_MAX,
)
from lichen.gossip.ports import Blobs

Choice = tuple[BlobPeer, BlobId, int | None]
"""A peer to ask, the blob, and the size that this peer announced."""


class Want(msgspec.Struct, eq=False):
    """A missing blob that we are looking for."""

    is_own: bool = False
    askers: dict[ConnectionId, int] = {}
    """The peers on whose behalf it is wanted, with our hops from the origin of each want."""
    claims: dict[ConnectionId, int | None] = {}
    """The peers that claim to have it, with the size if they gave one."""

    @property
    def hops(self) -> int:
        """The hops to the nearest origin of the want; 1 if it is our own."""
        return 1 if self.is_own else min(self.askers.values(), default=SYMPATHY_HOPS_MAX + 1)


class BlobExchange:
    """The wants, pushes and downloads of one node."""

    __slots__ = (
        "_dirty",
        "_moved_at",
        "_own",
        "_ready",
        "_sought",
        "_spent",
        "disclosure",
        "downloads",
        "is_held",
        "is_refused",
        "lie_count",
        "limit",
        "must_choose",
        "peers",
        "pushes",
        "store",
        "unsaved",
        "wants",
    )

    def __init__(self, store: Blobs | None, dirty: dict[ConnectionId, None]) -> None:
        self.store = store
        """None if this node stores no blobs and offers no blob methods."""
        self.limit = BLOB_BYTES_MAX
        """Only blobs smaller than this are fetched."""
        self.peers: dict[ConnectionId, BlobPeer] = {}
        self.wants: dict[BlobId, Want] = {}
        self.pushes: dict[BlobId, dict[FeedId, None]] = {}
        self.unsaved: dict[BlobId, None] = {}
        """Pushes with unsaved changes."""
        self.downloads: dict[BlobId, Download] = {}
        """The first download of each blob; it holds its rival."""
        self._moved_at: dict[BlobId, float] = {}
        """When bytes of the latest blobs were last received or sent, oldest first."""
        self.is_held = False
        """Downloads are suspended after a disk error."""
        self.is_refused: Callable[[BlobId], bool] = lambda _blob: False
        """Returns whether a pub has deleted a blob, which is then neither sought nor fetched."""
        self.lie_count = 0
        """The number of blobs received with wrong bytes in this run."""
        self._own: dict[BlobId, None] = {}
        self._sought: dict[str, BlobQuota] = {}
        self._ready: dict[BlobId, None] = {}
        """Wanted blobs that a peer has and that are not being downloaded."""
        self.must_choose = False
        self._spent: dict[FeedId, int] = {}
        """Bytes fetched on behalf of each peer."""
        self._dirty = dirty
        self.disclosure = Disclosure()

    def size(self, blob: BlobId) -> int | None:
        """Return the size of a stored blob, or None."""
        return None if self.store is None else self.store.size(blob)

    def size_for(self, peer: BlobPeer, blob: BlobId) -> int | None:
        """Return the size of a stored blob if the peer may have it, or None."""
        size = self.size(blob)
        return size if not size or self.disclosure.may_give(blob, peer.peer) else None

    def note_moved(self, blob: BlobId, now: float) -> None:
        """Record that bytes of a blob were received or sent."""
        self._moved_at.pop(blob, None)
        self._moved_at[blob] = now
        if len(self._moved_at) > TRANSFERS_REMEMBERED_MAX:
            del self._moved_at[next(iter(self._moved_at))]

    def progress_at(self, blob: BlobId) -> float:
        """Return when bytes last moved of a blob, or of those ahead of it at a peer that has it."""
        blobs = [blob]
        for connection in self.wants[blob].claims if blob in self.wants else ():
            requested = (
                download.blob for download in self.peers[connection].supplier.downloads.values()
            )
            blobs += takewhile(lambda other: other != blob, requested)
        return max(self._moved_at.get(other, -inf) for other in blobs)

    def _may_seek_at(self, peer: BlobPeer, blob: BlobId) -> bool:
        """Return whether a peer may learn of a want or push. The wants of holders are public."""
        return self._may_know(peer, blob) or self._is_sought(blob)

    def _may_know(self, peer: BlobPeer, blob: BlobId) -> bool:
        """Return whether a peer may learn that a person wants or pushes a blob.

        A link in an own message discloses our own want, but not what a friend is reading.
        """
        if peer.peer in self.disclosure.confidants or blob in peer.asked:
            return True
        if self.disclosure.is_relayed(blob, peer.peer, needs_confidant=True):
            return True
        is_own = blob in self._own or blob in self.pushes
        return is_own and self.disclosure.may_mention(blob, peer.peer)

    def _is_sought(self, blob: BlobId) -> bool:
        return any(blob in quota.blobs for quota in self._sought.values())

    # Peers

    def open(self, connection: ConnectionId, peer: FeedId) -> BlobPeer:
        """Register a connected peer."""
        opened = self.peers[connection] = BlobPeer(connection, peer)
        opened.is_confidant = peer in self.disclosure.confidants
        return opened

    def close(self, connection: ConnectionId) -> list[Download]:
        """Forget a peer; return its interrupted downloads."""
        peer = self.peers.pop(connection, None)
        if peer is None:
            return []
        self._disbelieve(connection)
        for blob, want in list(self.wants.items()):
            if want.askers.pop(connection, None) is not None:
                self._drop_unwanted(blob)
        interrupted = peer.supplier.running()
        for download in interrupted:
            self.withdraw(download)
        return interrupted

    def resend_all(self, peer: BlobPeer) -> None:
        """Queue all our wants and pushes for a peer, and the answers to its wants."""
        peer.news = {}
        self.repeat(peer, [*self.wants, *self.pushes, *peer.wants])
        peer.must_send = True
        self._dirty[peer.connection] = None

    def repeat(self, peer: BlobPeer, blobs: Iterable[BlobId]) -> None:
        """Queue the current state of these blobs for a peer."""
        for blob in dict.fromkeys(blobs):
            if peer.news.get(blob, 0) > 0:
                continue  # a have for the blob is already queued
            if peer.their_call and blob in peer.wants and (size := self.size_for(peer, blob)):
                del peer.wants[blob]
                self.queue_notice(peer, blob, size)
            elif blob in self.pushes:
                self.queue_notice(peer, blob, -1)
            elif blob in self.wants:
                self.queue_notice(peer, blob, -self.wants[blob].hops)

    def queue_notice(self, peer: BlobPeer, blob: BlobId, number: int) -> None:
        """Queue a want or have. A peer that is not listening yet gets them all once it is."""
        if number < 0:
            if not self._may_seek_at(peer, blob):
                return
            self._recall_have(peer, blob)
        if peer.their_call or (peer.is_legacy and number < 0):
            peer.news[blob] = number
            self._dirty[peer.connection] = None

    def offer(self, peer: BlobPeer, blob: BlobId) -> None:
        """Follow the want that a peer got from us with the blob's size, if it may fetch the blob.

        go-ssb takes over such a want, but never asks the peer that it came from.
        """
        if blob not in peer.news and (size := self.size_for(peer, blob)):
            self.queue_notice(peer, blob, size)

    def _announce(self, blob: BlobId, hops: int) -> None:
        for peer in self.peers.values():
            self.queue_notice(peer, blob, -hops)

    # Wants

    def want(self, blob: BlobId) -> None:
        """Want a blob for the user. Over the limit, the oldest want is dropped."""
        if blob in self._own or self.size(blob) is not None:
            return
        self._own[blob] = None
        want = self.wants.setdefault(blob, Want())
        self.must_choose |= blob in self._ready  # it did not fit a holder's quota
        if not want.is_own:  # repeating a holder's want would show strangers that it is opened
            want.is_own = True
            self._announce(blob, 1)
        if len(self._own) > WANTS_OWN_MAX:
            oldest = next(iter(self._own))
            del self._own[oldest]
            self._give_up(oldest)

    def seek(self, event: BlobsSought) -> None:
        """Replace the blobs that a holder wants. Downloads in progress continue."""
        before = self._sought[event.holder].blobs if event.holder in self._sought else {}
        sought = self._sought[event.holder] = BlobQuota(event, self.limit)
        sought.blobs |= {blob: before[blob] for blob in self.downloads if blob in before}
        self.must_choose = True
        for blob in before:
            self._give_up(blob)
        for blob in event.blobs:
            if (size := self.size(blob)) is not None:
                sought.stored(blob, size)  # stored after the holder computed its quota
                continue
            want = self.wants.setdefault(blob, Want())
            if not want.is_own or blob not in before:
                want.is_own = True
                self._announce(blob, 1)

    def _give_up(self, blob: BlobId) -> None:
        """Drop our own want of a blob, unless the user or a holder still wants it."""
        if blob in self.wants and blob not in self._own and not self._is_sought(blob):
            self.wants[blob].is_own = False
            self._drop_unwanted(blob)

    def ask(self, peer: BlobPeer, blob: BlobId, hops: int) -> None:
        """Want a blob on behalf of a peer, which announced it with ``hops``."""
        if self.is_refused(blob):
            return
        want = self.wants.get(blob)
        is_far = hops + 1 > SYMPATHY_HOPS_MAX
        is_echo = want is not None and want.hops < hops
        is_much = len(peer.asked) >= WANTS_FORWARDED_MAX and blob not in peer.asked
        if is_far or is_echo or is_much or self._spent.get(peer.peer, 0) > FORWARDED_BYTES_MAX:
            return
        if want is None:
            want = self.wants[blob] = Want()
        before = want.hops
        peer.asked[blob] = None
        want.askers[peer.connection] = hops + 1
        self.must_choose |= blob in self._ready
        if want.hops < before:
            self._announce(blob, want.hops)
        else:
            self._recall_have(peer, blob)

    def relay(self, member: BlobPeer, blob: BlobId) -> None:
        """Prepare for a hosted member's want. Its connection never ends, so old wants give way."""
        self.disclosure.relay(blob, member.peer)
        self._spent.pop(member.peer, None)  # the quota for all blobs limits the space
        if len(member.wants) >= WANTS_FORWARDED_MAX and blob not in member.wants:
            oldest = next(iter(member.wants))
            del member.wants[oldest]
            member.asked.pop(oldest, None)
            if oldest in self.wants:
                self.wants[oldest].askers.pop(member.connection, None)
                self._drop_unwanted(oldest)
        self.repeat_relayed([blob])

    def repeat_relayed(self, blobs: Sequence[BlobId] | None = None) -> None:
        """Queue these blobs, or all that are open, for the contacts of hosted members."""
        for peer in self.peers.values():
            if not peer.is_confidant and self.disclosure.hosting.known_to(peer.peer):
                due = blobs or [*self.wants, *peer.wants]
                self.repeat(peer, (b for b in due if self.disclosure.is_relayed(b, peer.peer)))

    def review(self, connection: ConnectionId, *, is_helped: bool) -> None:
        """Apply changes in whether a peer is a confidant and whether we fetch for it."""
        peer = self.peers.get(connection)
        if peer is None:
            return
        if peer.is_helped != is_helped:
            peer.is_helped = is_helped
            self._review_help(peer)
        if peer.is_confidant != (peer.peer in self.disclosure.confidants):
            peer.is_confidant = not peer.is_confidant
            if not peer.is_confidant:
                self._disbelieve(connection)
            peer.news = {
                blob: size
                for blob, size in peer.news.items()
                if size > 0 and self.size_for(peer, blob)
            }
            self.repeat(peer, [*self.wants, *self.pushes, *peer.wants])

    def _review_help(self, peer: BlobPeer) -> None:
        if peer.is_helped:
            for blob, hops in peer.wants.items():
                if self.size(blob) is None:
                    self.ask(peer, blob, hops)
            return
        forwarded, peer.asked = peer.asked, {}
        for blob in forwarded.keys() & self.wants.keys():
            self.wants[blob].askers.pop(peer.connection, None)
            self._drop_unwanted(blob)

    def _drop_unwanted(self, blob: BlobId) -> None:
        want = self.wants[blob]
        if not want.is_own and not want.askers and blob not in self.downloads:
            del self.wants[blob]
            self._ready.pop(blob, None)

    # Pushes

    def push(self, blob: BlobId) -> None:
        """Announce a blob until enough peers have it. Over the limit, the oldest push ends."""
        if blob in self.pushes:
            return
        self.pushes[blob] = {}
        self.unsaved[blob] = None
        self._announce(blob, 1)
        if len(self.pushes) > PUSHES_MAX:
            self.end_push(next(iter(self.pushes)))

    def end_push(self, blob: BlobId) -> None:
        """Stop announcing a blob."""
        if self.pushes.pop(blob, None) is not None:
            self.unsaved[blob] = None

    def _spread(self, peer: FeedId, blob: BlobId) -> None:
        holders = self.pushes[blob]
        if peer in holders:
            return
        holders[peer] = None
        self.unsaved[blob] = None
        if len(holders) >= PUSH_PEERS_MIN:
            self.end_push(blob)

    # Downloads

    def claim(self, peer: BlobPeer, blob: BlobId, size: int | None, *, is_friend: bool) -> None:
        """Record that a peer says it has a blob. Only friends count towards a push."""
        if is_friend and blob in self.pushes:
            self._spread(peer.peer, blob)
        if blob in self.wants and self._may_seek_at(peer, blob):
            peer.haves.pop(blob, None)
            self._add_claim(peer, blob, size)
        else:
            haves_max = HAVES_REMEMBERED_FRIEND_MAX if is_friend else HAVES_REMEMBERED_STRANGER_MAX
            peer.remember_have(blob, size, haves_max)

    def awaits_answer(self, peer: BlobPeer) -> bool:
        """Return whether a peer has not claimed some blob that it may know we want."""
        return any(
            peer.connection not in want.claims and self._may_seek_at(peer, blob)
            for blob, want in self.wants.items()
        )

    def _recall_have(self, peer: BlobPeer, blob: BlobId) -> None:
        """Turn an earlier have of a wanted blob into a claim. The peer must be allowed the want."""
        if blob in peer.haves and blob in self.wants:
            self._add_claim(peer, blob, peer.haves.pop(blob))

    def _add_claim(self, peer: BlobPeer, blob: BlobId, size: int | None) -> None:
        is_big = size is not None and size >= self.limit
        if is_big or peer.lies >= BLOB_LIES_MAX:
            return
        self.wants[blob].claims[peer.connection] = size
        if blob not in self.downloads:
            self._ready[blob] = None
            self.must_choose = True

    def choose(self) -> Iterator[Choice]:
        """Yield the downloads to start. The caller must call ``begin`` for each at once."""
        if not self.must_choose or self.is_held:
            return
        self.must_choose = False
        free = self._free_peers() if self._ready else {}
        if not free:
            return
        own_first = sorted(self._ready, key=lambda blob: self.wants[blob].hops)
        for blob in own_first:
            for connection, size in self.wants[blob].claims.items():
                if connection in free and self._fits_quota(free[connection], blob, size):
                    yield free[connection], blob, size
                    if not (free := self._free_peers()):
                        return
                    break

    def choose_rival(self, download: Download, now: float) -> Choice | None:
        """Return the fastest peer that should be asked for a download's blob too, if any."""
        blob = download.blob
        claims = self.wants[blob].claims
        if self.is_held or len(claims) < 2 or not may_get_rival(download, now):
            return None
        left_s = self.peers[download.connection].supplier.seconds_left(download, now)
        free = self._free_peers()
        free.pop(download.connection, None)
        choices = [
            (peer, blob, size)
            for connection, size in claims.items()
            if (peer := free.get(connection))
            and is_promising(peer.supplier, size, left_s, now)
            and self._fits_quota(peer, blob, size)
        ]
        return min(choices, key=lambda choice: choice[0].supplier.seconds_for(1, now), default=None)

    def _free_peers(self) -> dict[ConnectionId, BlobPeer]:
        """Return the peers that may be asked for another blob."""
        requests = [
            download.connection
            for first in self.downloads.values()
            for download in first.with_rival()
        ]
        busy = set(requests)
        if len(busy) >= DOWNLOADS_MAX:
            return {}  # not even the busy ones, or they would never give way to another peer
        return {
            connection: peer
            for connection, peer in self.peers.items()
            if connection not in busy or (len(requests) < REQUESTS_MAX and peer.supplier.has_room)
        }

    def _fits_quota(self, peer: BlobPeer, blob: BlobId, size: int | None) -> bool:
        if self.is_refused(blob):  # it was wanted already when it was deleted
            return False
        if (blob in self._own or self.wants[blob].askers) and self._may_know(peer, blob):
            return True
        return any(quota.fits(blob, size, self.downloads) for quota in self._sought.values())

    def begin(self, peer: BlobPeer, download: Download) -> None:
        """Record that a download has started."""
        peer.supplier.begin(download)
        first = self.downloads.setdefault(download.blob, download)
        if first is not download:
            first.rival = download
            first.rival_count += 1
        self._ready.pop(download.blob, None)

    def find(
        self, blob: BlobId, connection: ConnectionId | None, call: int | None
    ) -> Download | None:
        """Return the download on a call, or None if it was abandoned."""
        for download in self._downloads_of(blob):
            if (download.connection, download.call) == (connection, call):
                return download
        return None

    def _downloads_of(self, blob: BlobId) -> tuple[Download, ...]:
        return self.downloads[blob].with_rival() if blob in self.downloads else ()

    def fail(self, download: Download, *, is_lie: bool) -> None:
        """Abandon a download. Another peer is asked, and this one perhaps again later."""
        blob = download.blob
        connection = download.connection
        self.lie_count += is_lie
        peer = self._end(download)
        if peer is not None:
            peer.lies += is_lie
            if not is_lie:
                peer.failed[blob] = None
        if blob in self.wants:
            self.wants[blob].claims.pop(connection, None)
        if peer is not None and peer.lies >= BLOB_LIES_MAX:
            self._disbelieve(connection)
        self._free(blob)

    def _disbelieve(self, connection: ConnectionId) -> None:
        """Forget all of a peer's claims."""
        for blob, want in self.wants.items():
            want.claims.pop(connection, None)
            if not want.claims:
                self._ready.pop(blob, None)

    def hold(self, download: Download) -> None:
        """Abandon a download after a disk error, and suspend downloads until ``retry``."""
        self.is_held = True
        self.withdraw(download)

    def withdraw(self, download: Download) -> None:
        """Abandon a download, but keep the peer's claim."""
        self._end(download)
        self._free(download.blob)

    def _end(self, download: Download, *, is_delivered: bool = False) -> BlobPeer | None:
        """Forget a download; return its peer if that is still connected. A rival continues."""
        first = self.downloads[download.blob]
        if download is not first:
            first.rival = None
        elif download.rival is not None:
            self.downloads[download.blob] = download.rival
        else:
            del self.downloads[download.blob]
        peer = self.peers.get(download.connection)
        if peer is not None:
            peer.supplier.end(download, is_delivered=is_delivered)
        return peer

    def retry(self) -> None:
        """Resume downloads, and ask the peers again that failed to deliver."""
        self.is_held = False
        self.must_choose = True
        for peer in self.peers.values():
            failed, peer.failed = peer.failed, {}
            for blob in failed.keys() & self.wants.keys():
                self.queue_notice(peer, blob, -self.wants[blob].hops)

    def _free(self, blob: BlobId) -> None:
        """Make a blob available for another download, if it is still wanted."""
        self.must_choose = True
        want = self.wants.get(blob)
        if want is not None and want.claims and blob not in self.downloads:
            self._ready[blob] = None
        if want is not None:
            self._drop_unwanted(blob)

    def stored(self, event: BlobStored) -> tuple[list[Download], bool]:
        """Record a stored blob, and notify the peers that want it.

        Return its downloads that are still running, and whether the want was our own.
        """
        blob = event.blob
        size = event.size
        self._offer_stored(event)
        self._own.pop(blob, None)
        for sought in self._sought.values():
            sought.stored(blob, size)
        self._ready.pop(blob, None)
        self.must_choose = True
        want = self.wants.pop(blob, None)
        if want is not None and not want.is_own:
            nearest = min(want.askers, key=want.askers.__getitem__, default=None)
            if nearest in self.peers:
                feed = self.peers[nearest].peer
                self._spent[feed] = self._spent.get(feed, 0) + size
        for peer in self.peers.values():
            peer.asked.pop(blob, None)
            peer.failed.pop(blob, None)
            if blob in peer.wants and peer.their_call and self.disclosure.may_give(blob, peer.peer):
                del peer.wants[blob]
                self.queue_notice(peer, blob, size)
        downloads = self._downloads_of(blob)
        for download in downloads:
            is_delivered = (download.connection, download.call) == (event.connection, event.call)
            self._end(download, is_delivered=is_delivered)
        running = [download for download in downloads if not download.is_finishing]
        return running, want is not None and want.is_own

    def _offer_stored(self, event: BlobStored) -> None:
        """Offer a blob that we push or wanted for others, since that want may have been a push."""
        want = self.wants.get(event.blob, Want())
        if want.askers or event.blob in self.pushes:
            for peer in self.peers.values():
                if peer.connection not in want.claims and self._may_seek_at(peer, event.blob):
                    self.offer(peer, event.blob)
