"""Which blobs a peer may learn of.

Confidants (``connections/confidants.py``) may learn of all. Anybody else hears only of blobs that
own messages name for them, and gets those and the offered ones on request. For them, every other
blob is neither here nor wanted.
"""

from lichen.feed.message import BlobId, FeedId
from lichen.gossip.events import BlobsNamed, BlobsOffered


class Disclosure:
    """The connected confidants, and the blobs that are not for them alone."""

    __slots__ = ("_offered", "_public", "_readers", "confidants", "offers_all")

    def __init__(self) -> None:
        self.confidants: set[FeedId] = set()
        self.offers_all = False
        """This is a pub: every blob that is here is offered."""
        self._public: set[BlobId] = set()
        self._readers: dict[BlobId, set[FeedId]] = {}
        self._offered: dict[str, set[BlobId]] = {}

    def name(self, event: BlobsNamed) -> None:
        """Take in the blobs of further own messages."""
        self._public.update(event.public)
        for blob, readers in event.private.items():
            self._readers.setdefault(blob, set()).update(readers)

    def offer(self, event: BlobsOffered) -> None:
        """Change what one holder offers."""
        offered = self._offered.setdefault(event.holder, set())
        offered.difference_update(event.withdrawn)
        offered.update(event.added)

    def may_mention(self, blob: BlobId, peer: FeedId) -> bool:
        """Tell whether a peer may hear of a blob without asking for it."""
        is_named = blob in self._public or peer in self._readers.get(blob, ())
        return is_named or peer in self.confidants

    def may_give(self, blob: BlobId, peer: FeedId) -> bool:
        """Tell whether a peer that asks for a blob may have it."""
        if self.offers_all or self.may_mention(blob, peer):
            return True
        return any(blob in offered for offered in self._offered.values())
