"""The paths of this peer's pages for feeds, messages, blobs and channels."""

from urllib.parse import quote

from lichen.feed.message import BlobId, FeedId, MsgId
from lichen.node.paths import segment_of
from lichen.text.references import Links


class PathLinks:
    """Maps references to the paths of this peer's pages."""

    __slots__ = ()

    def feed(self, feed: FeedId, /) -> str:
        """Return the path of a person's page."""
        return f"/people/{segment_of(feed)}"

    def message(self, key: MsgId, /) -> str:
        """Return the path of the thread around a message."""
        return f"/thread/{segment_of(key)}"

    def blob(self, blob: BlobId, unbox: str = "", /) -> str:
        """Return the path of a blob, with its decryption key if it is boxed."""
        query = f"?unbox={quote(unbox, safe='')}.boxs" if unbox else ""
        return f"/blob/{segment_of(blob)}{query}"

    def channel(self, name: str, /) -> str:
        """Return the path of a channel's page."""
        return f"/channel/{quote(name.encode('utf-8', 'replace'), safe='')}"


PATHS: Links = PathLinks()
