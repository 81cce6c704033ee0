"""The requests and results of the ``mirror.*`` methods, which ``service`` implements.

A mirror stores and serves feeds, and their blobs (files), without following them. The *owner*,
whose peer this is, lists feeds, and can *follow* other people's published lists to mirror the feeds
on those too. A published list also *claims* how many messages of each feed its author has.

``IS_PRIVATE`` marks the calls that publish nothing in public. The docstrings of the classes and
fields go into the API reference.
"""

import msgspec

from lichen.apps.mirror.rules import Quota
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import Json, Request, StreamRequest


class Holder(msgspec.Struct, frozen=True):
    """Somebody who had this many messages of a feed at a time, in milliseconds."""

    id: FeedId
    messages: int
    time: float


class Copies(msgspec.Struct, frozen=True):
    """Who holds a feed, apart from its author. Other peers' claims are not verified."""

    count: int
    """The number of holders, including this peer if it keeps a copy."""
    current: int
    """How many are as long as the longest known copy, or as the owner's own feed."""
    holders: list[Holder]


class Entry(msgspec.Struct, frozen=True, rename="camel"):
    """A feed on a list. For another peer's list, the last four members are null."""

    id: FeedId
    listed_by: FeedId
    """Whose list names the feed. The author of a followed list counts as listing their own feed."""
    messages: int
    """How many are stored here. For another peer's list, how many that peer claims to have."""
    copies: Copies
    state: str | None = None
    """``kept``, ``waiting`` (no message yet), ``full`` (a quota of bytes is reached), ``no-place``
    (too many feeds) or ``blocked``.
    """
    size: int | None = None
    """The bytes of its messages and blobs that count against the quota."""
    blobs: int | None = None
    """How many of the blobs that it names are kept."""
    blobs_missing: int | None = None


class Status(msgspec.Struct, frozen=True):
    """The mirror's usage and settings. Sizes are in bytes."""

    feeds: int
    """The number of mirrored feeds."""
    used: int
    former: int
    """The part of ``used`` taken by feeds that were removed from the lists."""
    quota: Quota
    lists: tuple[FeedId, ...]
    """The people whose lists are followed."""
    daily: bool
    """Whether changes of the list are published automatically."""


class Changed(msgspec.Struct, frozen=True):
    """Whether a call changed the owner's choices."""

    changed: bool


class Published(msgspec.Struct, frozen=True):
    """The messages that update the published list. A dry run has no ``keys``."""

    contents: list[Json]
    keys: list[MsgId]
    daily: bool


class ChangeRequest(Request[Changed]):
    """A change of which feeds are mirrored, or which lists are followed. It publishes nothing."""

    IS_PRIVATE = True
    ids: list[str]
    is_list: bool = msgspec.field(default=False, name="list")
    """Applies to the lists that these people publish, as well as to their feeds."""


class Add(ChangeRequest):
    """Mirror feeds, or follow their lists. A block or the quota refuses the whole call."""

    METHOD = "mirror.add"


class Remove(ChangeRequest):
    """Stop mirroring feeds or lists. A feed that only a followed list names is refused."""

    METHOD = "mirror.remove"


class List(StreamRequest[Entry]):
    """List what is mirrored here, or the published list of ``id``."""

    METHOD = "mirror.list"
    IS_PRIVATE = True
    id: str | None = None


class GetCopies(Request[Copies]):
    """Return the known copies of a feed; by default the owner's."""

    METHOD = "mirror.copies"
    IS_PRIVATE = True
    id: str | None = None


class SetQuota(Request[Status]):
    """Set the given quotas, if any, and return the mirror's status."""

    METHOD = "mirror.quota"
    IS_PRIVATE = True
    total: int | None = None
    """Bytes, up to 10 TB."""
    per_feed: int | None = None
    """Bytes for each feed, up to 10 TB."""
    feeds: int | None = None
    """The number of feeds, up to 5,000."""


class Publish(Request[Published]):
    """Publish the changes of the owner's list."""

    METHOD = "mirror.publish"
    daily: bool | None = None
    """True also repeats this once a day. False only ends that, and publishes nothing."""
    dry_run: bool = False
