"""The inputs, results and dependencies of validation."""

from collections.abc import Sequence
from typing import Protocol

import msgspec

from lichen.feed.content import Contact
from lichen.feed.formats import FeedFormat
from lichen.feed.message import (
    Candidate,
    ChainedMessage,
    FeedId,
    FeedState,
    ForkProof,
    Message,
    MsgId,
    Rejected,
)
from lichen.store.verification.signatures import Verdict

Kept = Message | ChainedMessage
"""An accepted message: a ``ChainedMessage`` if unaudited, a ``Message`` if verified."""


class HeldLog(Protocol):
    """The stored log, as validation sees it."""

    def state(self, feed: FeedId) -> FeedState | None:
        """Return the state of a feed, None if it is empty."""

    def is_forked(self, feed: FeedId) -> bool:
        """Return whether a fork of a feed is proved."""

    def is_audited(self, feed: FeedId, sequence: int) -> bool:
        """Return whether the signature of a message in the log was checked."""

    def held(self, feed: FeedId, sequence: int) -> tuple[MsgId, bytes] | None:
        """Return key and text of a message, None if it is not here."""


class Pass(Protocol):
    """The signatures of one transaction."""

    def add(self, number: int, feed_format: FeedFormat, message: ChainedMessage) -> None:
        """Queue a signature for verification."""

    def finish(self) -> dict[int, Verdict]:
        """Return all verdicts by number."""


class Signatures(Protocol):
    """Verifies signatures: a thread pool in the store, a stand-in in the lab."""

    def begin(self) -> Pass:
        """Begin a transaction."""


class Claimed(msgspec.Struct, frozen=True):
    """A received batch, its sender, and whether all signatures are verified at once.

    ``source`` is blamed if the audit finds an invalid signature; None for a file or an unknown
    sender. ``is_from_host``: this process has verified the signatures, so none needs an audit.
    """

    batch: Sequence[Candidate]
    source: FeedId | None = None
    verifies_all: bool = True
    is_from_host: bool = False


class Unaudited(msgspec.Struct, frozen=True):
    """A range of a feed with unverified signatures, and who sent it.

    Both ends are unverified; some messages between them may be verified.
    """

    feed: FeedId
    first: int
    last: int
    source: FeedId | None = None


class Grown(msgspec.Struct, frozen=True):
    """A feed has grown: ``first`` to ``last`` are new in the log, ``key`` is the last's."""

    feed: FeedId
    first: int
    last: int
    key: MsgId


class IngestResult(msgspec.Struct, frozen=True):
    """The result of one batch. The messages in ``progress`` are in the log."""

    count: int
    progress: tuple[Grown, ...] = ()
    rejected: tuple[Rejected, ...] = ()
    forks: tuple[ForkProof, ...] = ()
    contacts: tuple[Contact, ...] = ()
    duplicates: tuple[tuple[FeedId, int], ...] = ()


class Decided(msgspec.Struct, frozen=True):
    """All that one transaction will write, and each batch's answer once it is written.

    ``unaudited``: the ranges of ``messages`` whose signatures are left to the audit. ``doubted``:
    positions of stored or accepted messages that look forged, to be audited at once.
    """

    messages: list[Kept]
    forks: list[ForkProof]
    results: list[IngestResult]
    unaudited: list[Unaudited] = []
    doubted: list[tuple[FeedId, int]] = []
