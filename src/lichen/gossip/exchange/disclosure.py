"""Which blobs a peer may learn of.

Confidants (``connections/confidants.py``) may learn of all blobs. Other peers learn only of those
that own messages link for them, and can fetch those and the offered ones. To them, every other blob
appears neither stored nor wanted.
"""

from lichen.feed.message import BlobId, FeedId
from lichen.gossip.events import BlobsNamed, BlobsOffered


class Disclosure:
    """The connected confidants, and the blobs that other peers may get too."""

    __slots__ = ("_offered", "_public", "_readers", "confidants", "offers_all")

    def __init__(self) -> None:
        self.confidants: set[FeedId] = set()
        self.offers_all = False
        """True on a pub, which offers every stored blob."""
        self._public: set[BlobId] = set()
        self._readers: dict[BlobId, set[FeedId]] = {}
        self._offered: dict[str, set[BlobId]] = {}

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
        if self.offers_all or self.may_mention(blob, peer):
            return True
        return any(blob in offered for offered in self._offered.values())
