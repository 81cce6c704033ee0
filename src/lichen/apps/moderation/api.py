"""Requests and results of the ``moderation.`` methods.

A *mute* hides a person, a thread or a word from the owner, in private. A *block* also stops
fetching the person's messages, unless the owner's circles need them, and is public or private.
Other people's public blocks hide somebody if the owner subscribes to them as a *block list*, or if
enough followed people block that person: the *threshold*. Neither hides anybody whom the owner
follows or has chosen to show.

The two requests that remove a feed are in ``service.py``, because their results are types of the
peer.
"""

import msgspec

from lichen.feed.message import FeedId, MsgId
from lichen.sdk import Cause, Published, Request, StreamRequest


class Person(msgspec.Struct, frozen=True, rename="camel"):
    """A hidden person."""

    feed: FeedId
    cause: Cause
    """A cause of kind ``block``, ``mute``, ``list`` or ``network`` (blocked by enough follows)."""
    reasons: dict[FeedId, str]
    """The reason given by each person who blocked or muted them."""
    is_private: bool = False
    """The owner's mute or block is encrypted."""
    until_ms: float | None = msgspec.field(default=None, name="until")
    """The end of a mute, in milliseconds since 1970."""


class ListHidden(StreamRequest[Person]):
    """Stream the hidden people, beginning with those whom the owner has muted or blocked."""

    METHOD = "moderation.hidden"
    id: str | None = None
    """Only this person."""


class MutedWord(msgspec.Struct, frozen=True):
    """A muted word or phrase. ``until`` is in milliseconds since 1970."""

    word: str
    reason: str
    until: float | None


class MutedThread(msgspec.Struct, frozen=True):
    """A muted thread with its first words. ``until`` is in milliseconds since 1970."""

    thread: MsgId
    text: str
    reason: str
    until: float | None


class Settings(msgspec.Struct, frozen=True):
    """The owner's moderation choices, apart from blocked and muted people."""

    words: list[MutedWord]
    threads: list[MutedThread]
    lists: list[FeedId]
    """The people whose block lists the owner subscribes to."""
    shown: list[FeedId]
    """The people whom blocks by others do not hide."""
    threshold: int | None
    """How many blocks by followed people hide somebody; null if they are ignored."""


class GetSettings(Request[Settings]):
    """Return muted words and threads, subscribed block lists, exemptions and the threshold."""

    METHOD = "moderation.settings"


class Listed(msgspec.Struct, frozen=True):
    """A person on a block list."""

    feed: FeedId
    effect: str
    """``new``: the list hides them. ``hidden``: they are hidden anyway. ``spared``: the owner's
    choices keep them visible."""
    reason: str


class PreviewList(StreamRequest[Listed]):
    """Stream somebody's public blocks, each with the effect of subscribing to them."""

    METHOD = "moderation.preview"
    id: str


class Block(Request[Published]):
    """Block somebody, publicly or privately."""

    METHOD = "moderation.block"
    id: str
    reason: str = ""
    """As public as the block; at most 300 characters."""
    private: bool = False
    dry_run: bool = False


class CircleName(msgspec.Struct, frozen=True):
    """One of the owner's circles."""

    id: MsgId
    name: str


class BlockPreview(msgspec.Struct, frozen=True, rename="camel"):
    """What a public block or the removal of a feed affects. A private block affects none of it.

    "The other" is the person to block. A host is somebody whose computer runs other people's peers.
    """

    is_blocked: bool
    """The owner blocks the other already."""
    is_own_host: bool
    """The other hosts the owner. The block then withholds nothing until the owner moves out."""
    shared: list[CircleName]
    """The circles of both. A public block keeps the owner's answers from the other."""
    stewarded: list[CircleName]
    """The shared circles whose steward is the owner.

    A public block cuts the other off from them.
    """
    handed_over: list[CircleName]
    """The shared circles whose steward the owner was earlier.

    A public block can keep their minutes from the other on a new computer.
    """
    cut_off: list[FeedId]
    """The people hosted by one of the two, whom a public block cuts off from the other."""
    cuts_off_later: bool
    """One of the two is a host, so people who join or move out later can be cut off too."""
    lost: list[CircleName]
    """The circles whose steward the other is or was. Removing the feed loses them here."""
    stranded: list[FeedId]
    """The further members of those circles in ``lost`` whose steward the owner is now."""
    as_steward: list[CircleName] = []
    """The shared circles whose steward the other is."""
    as_deputy: list[CircleName] = []
    """The shared circles whose deputy the other is.

    After a public block, the other cannot admit the owner to a circle that continues one of them.
    """


class PreviewBlock(Request[BlockPreview]):
    """Return the circles and people that a public block, or a removal, would affect."""

    METHOD = "moderation.previewBlock"
    id: str


class Changed(msgspec.Struct, frozen=True):
    """Whether a decision changed anything. If not, nothing was published."""

    changed: bool


class Unblock(Request[Changed]):
    """End a block. A private one ends privately and restores an earlier follow."""

    METHOD = "moderation.unblock"
    id: str


class MuteRequest(Request[Changed]):
    """A request about the mute of a person, a thread or a word."""

    IS_PRIVATE = True
    id: str | None = None
    """A feed, or any message of a public thread."""
    word: str | None = None
    """Instead of ``id``: a word, phrase or #channel of at most 100 characters."""


class Mute(MuteRequest):
    """Hide a person, a thread or messages with a word. The mute is private."""

    METHOD = "moderation.mute"
    reason: str = ""
    until: str | int = ""
    """The last day, or a span such as ``7d``."""


class Unmute(MuteRequest):
    """End the mute of a person, a thread or a word."""

    METHOD = "moderation.unmute"


class SetList(Request[Changed]):
    """Subscribe privately to somebody's block list, or unsubscribe."""

    METHOD = "moderation.setList"
    IS_PRIVATE = True
    id: str
    on: bool = True


class SetShown(Request[Changed]):
    """Show a person even if others block them, or end that exemption."""

    METHOD = "moderation.setShown"
    IS_PRIVATE = True
    id: str
    on: bool = True


class SetThreshold(Request[Changed]):
    """Set whether somebody is hidden when enough followed people block them."""

    METHOD = "moderation.setThreshold"
    IS_PRIVATE = True
    on: bool = True
