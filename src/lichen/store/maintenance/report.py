"""The findings, progress and results of maintenance."""

from enum import IntEnum

import msgspec

from lichen.feed.message import BlobId, FeedId
from lichen.words import N_


class Depth(IntEnum):
    """How thoroughly a directory is checked; each depth includes the ones before it."""

    QUICK = 0
    """The structure of the files, and gaps in feeds; only indexes are read."""
    CHAIN = 1
    """Every message's text, id and chain, and the newest signature of each feed."""
    FULL = 2
    """Every signature, and every blob."""


class Damage(msgspec.Struct, frozen=True):
    """One finding of a check.

    ``place`` is a file (``log``, ``local``, ``views``, ``private``) or ``feed``, ``fork`` or
    ``blob``. For a feed, ``sequence`` is the first invalid message. ``words`` is a phrase that says
    what is wrong.
    """

    place: str
    words: str
    feed: FeedId | None = None
    sequence: int = 0
    blob: BlobId | None = None


class Progress(msgspec.Struct, frozen=True):
    """The progress of a long task. ``stage`` is a slug, which the interface translates."""

    stage: str
    count: int
    total: int


class Report(msgspec.Struct):
    """What a check examined and found. It is updated while the check runs."""

    depth: Depth
    messages: int = 0
    feeds: int = 0
    signatures: int = 0
    forks: int = 0
    blobs: int = 0
    damages: list[Damage] = []
    omitted: int = 0
    """How many more damages were found than are listed."""

    @property
    def is_whole(self) -> bool:
        """Whether nothing is damaged."""
        return not self.damages


class RestoredMembers(msgspec.Struct, frozen=True):
    """The members that came back with their host.

    ``empty`` of the ``count`` have only their key. The saved keys of ``lost`` others are damaged.
    """

    count: int
    empty: int
    lost: int

    def describe(self) -> list[str]:
        """Return phrases for the host."""
        back = N_(
            "Members restored: {count}. Each must sign in again, with their words or a link from "
            "you, and check their newest message.",
            count=self.count,
        )
        empty = N_(
            "Members without a usable backup: {count}. They have their keys, and their messages "
            "are fetched again.",
            count=self.empty,
        )
        lost = N_(
            "Members whose saved key is damaged: {count}. They need their own words to come back.",
            count=self.lost,
        )
        none = N_(
            "The members that you host were not restored. To get them from your automatic "
            "backups: lichen host restore FOLDER"
        )
        counted = ((back, self.count), (empty, self.empty), (lost, self.lost))
        return [phrase for phrase, count in counted if count] or [none]


class Cut(msgspec.Struct, frozen=True):
    """A feed truncated before ``sequence``; ``count`` of its messages were set aside."""

    feed: FeedId
    sequence: int
    count: int


class RepairResult(msgspec.Struct, frozen=True):
    """What a repair did. ``kept`` is the folder with the removed data, if any.

    ``unread`` counts messages that could not be read at all. ``is_guarded``: publishing waits
    until peers were asked for the own feed.
    """

    kept: str = ""
    messages: int = 0
    aside: int = 0
    unread: int = 0
    cuts: tuple[Cut, ...] = ()
    blobs: int = 0
    is_log_new: bool = False
    is_local_new: bool = False
    are_views_dropped: bool = False
    is_guarded: bool = False
