"""The values read from the log: stored messages and fork proofs."""

from typing import TYPE_CHECKING, Literal

import msgspec

from lichen.feed.message import FeedId, MsgId


class Stored(msgspec.Struct, frozen=True):
    """A message in the log.

    ``key`` is its id, ``author`` its feed, and ``sequence`` its position there, from 1.
    ``received_no`` numbers all messages in the order in which this peer received them; use it for
    paging, but never publish it. ``received_ms`` is the time of receipt in milliseconds since the
    epoch. ``data`` is the message value as compact JSON, with private content still encrypted.
    ``feed`` is the same as ``author``.
    """

    received_no: int
    key: MsgId
    feed: FeedId
    sequence: int
    received_ms: float
    data: bytes
    format: str = "classic"

    if TYPE_CHECKING:

        @property
        def author(self) -> FeedId:
            """The feed that published the message."""

    @property
    def signed(self) -> "Stored":
        """The message as it was signed, before any edit or deletion."""
        return self


# The field's own slot descriptor: unlike a property, it costs no call.
Stored.author = Stored.feed  # type: ignore[assignment, method-assign]


class Revised(Stored, frozen=True, kw_only=True):
    """A message as apps see it after its author edited or deleted it ``by`` a later one.

    ``data`` has the current content and no signature.
    """

    original: Stored
    by: Stored
    change: Literal["edited", "deleted"]

    @property
    def signed(self) -> Stored:
        """The message as it was signed."""
        return self.original


class StoredFork(msgspec.Struct, frozen=True):
    """Two conflicting messages of one feed: the one in the log, and the other."""

    feed: FeedId
    sequence: int
    first_key: MsgId
    first: bytes
    second_key: MsgId
    second: bytes
