"""The values that features exchange with the code below them. ``feature.py`` declares the hooks."""

from collections.abc import Iterator
from typing import TYPE_CHECKING, NamedTuple, Protocol

import msgspec

from lichen.feed.message import FeedId

if TYPE_CHECKING:
    from lichen.store.maintenance.encrypted import BackupKind
    from lichen.store.maintenance.report import Progress


class Finding(msgspec.Struct, frozen=True):
    """The result of one check, and the feeds that it concerns.

    ``verdict`` is ``ok``, ``warn`` or ``fail``.
    """

    check: str
    verdict: str
    words: str
    remedy: str = ""
    feeds: tuple[FeedId, ...] = ()


class HealthProblem(Protocol):
    """Something that the owner has to attend to."""

    @property
    def is_failure(self) -> bool:
        """Whether the peer counts as failing."""


class Broadcast(NamedTuple):
    """The state of the modems, which send messages without a connection and confirm nothing."""

    is_open: bool = False
    """At least one works."""
    sends_public: bool = False
    """At least one sends the owner's public messages."""
    sends_private: bool = False
    """At least one sends encrypted messages too."""
    has_call_sign: bool = False
    """At least one of those that send must leave encrypted messages out."""


class HostedSite(NamedTuple):
    """Where a host's members sign in."""

    origin: str
    is_lent: bool
    """A room lends the name to the owner's present key."""


class BackupSaver(Protocol):
    """Writes a feature's part into the folder of the automatic backups. Everything blocks."""

    def own_backup(self) -> "BackupKind":
        """Return the kind of the owner's backup, which is made first and may share files."""

    def run(self, now_ms: float) -> "Iterator[Progress]":
        """Save everything. Raises ApiError if something was not saved."""

    def run_additions(self, now_ms: float) -> "Iterator[Progress]":
        """Save what has no backup at all yet, such as a new member. Raises ApiError."""

    def save_keys(self) -> None:
        """Save only what cannot come back from other peers. Raises ApiError."""

    def free_space(self) -> None:
        """Delete what no backup needs, after one has filled the disk."""
