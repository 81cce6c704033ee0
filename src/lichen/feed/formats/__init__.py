"""The interface of feed formats.

A feed format defines how a message is parsed, identified, chained, verified and created. The layers
above (store, gossip, node) see only the values of ``lichen.feed.message``. Only the classic format
is implemented; others (metafeeds, index feeds) would plug in here.
"""

from collections.abc import Mapping
from typing import Protocol

from lichen.feed.identity import Identity
from lichen.feed.message import (
    ChainedMessage,
    FeedId,
    FeedState,
    Message,
    RawMessage,
    Reason,
    Rejected,
)


class ContentError(ValueError):
    """Content that cannot be published; ``reason`` is as for a received message.

    Errors that apply only to own messages have a ``template`` and ``values``, for translation.
    """

    def __init__(
        self, reason: Reason, template: str = "", values: Mapping[str, str] | None = None
    ) -> None:
        self.reason = reason
        self.template = template or reason.value
        self.values = values or {}
        super().__init__(self.template.format_map(self.values))


class TooLongError(ContentError):
    """Content that makes a message too long, by ``excess`` characters of the message's text."""

    def __init__(self, excess: int) -> None:
        super().__init__(Reason.TOO_LONG)
        self.excess = excess


class FeedFormat(Protocol):
    """A feed format. All methods are pure, and rejections are returned as values."""

    @property
    def name(self) -> str:
        """The format's name in the log and between peers."""
        ...

    def parse(self, data: bytes) -> RawMessage | Rejected:
        """Read the claimed author and sequence cheaply, without validating."""
        ...

    def chain(self, raw: RawMessage, state: FeedState | None) -> ChainedMessage | Rejected:
        """Check all but the signature; ``state`` is that of the author's feed, None if empty."""
        ...

    def chain_alone(self, raw: RawMessage) -> ChainedMessage | Rejected:
        """Check all but the signature and the position (for fetches by id, fork proofs)."""
        ...

    def chain_text(self, data: bytes) -> ChainedMessage | Rejected:
        """Parse and check all but the signature and the position, in one step."""
        ...

    def verify(self, message: ChainedMessage) -> Message | Rejected:
        """Verify the signature, the last step of validation."""
        ...

    def is_signed(self, author: FeedId, data: bytes) -> bool:
        """Verify only the signature of a text that was validated on receipt."""
        ...

    def has_key(self, data: bytes, key: bytes) -> bool:
        """Return whether a stored text still hashes to this id, given as bytes."""
        ...

    def create(
        self, content: bytes, identity: Identity, state: FeedState | None, timestamp: float
    ) -> Message:
        """Make the next message of one's own feed; raises ``ContentError``."""
        ...
