"""The values that features exchange with the code below them. ``feature.py`` declares the hooks.

The API, commands and pages must not import a feature such as radio, hosting or recovery. They call
the functions (*hooks*) in its declaration instead, which return the types of this module.
"""

from collections.abc import Iterator
from typing import TYPE_CHECKING, NamedTuple, Protocol

import msgspec

from lichen.feed.message import FeedId

if TYPE_CHECKING:
    from lichen.store.maintenance.encrypted import BackupKind
    from lichen.store.maintenance.report import Progress


class Finding(msgspec.Struct, frozen=True):
    """The result of one check of ``lichen doctor``, and the feeds that it concerns."""

    check: str
    """The name of the check."""
    verdict: str
    """``ok``, ``warn`` or ``fail``."""
    words: str
    """What was found, as a sentence for people."""
    remedy: str = ""
    """What to do about it, or an empty text."""
    feeds: tuple[FeedId, ...] = ()


class HealthProblem(Protocol):
    """Something that the owner has to attend to, which ``lichen health`` reports."""

    @property
    def is_failure(self) -> bool:
        """Whether the peer counts as failing."""


class Broadcast(NamedTuple):
    """The state of the radio modems, which send without a connection and confirm nothing."""

    is_open: bool = False
    """At least one modem works."""
    sends_public: bool = False
    """At least one sends the owner's public messages."""
    sends_private: bool = False
    """At least one sends encrypted messages too."""
    has_call_sign: bool = False
    """At least one of those that send uses a call sign, so it must leave encrypted messages out."""


class HostedSite(NamedTuple):
    """The web address at which a host's members sign in."""

    origin: str
    is_lent: bool
    """A room (a relay server) lends the site's name to the owner's present key."""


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
