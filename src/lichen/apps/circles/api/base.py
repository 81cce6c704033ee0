"""The results that the methods of circles and of polls share."""

from typing import TYPE_CHECKING

import msgspec

from lichen.feed.message import FeedId, MsgId

if TYPE_CHECKING:
    from lichen.apps.circles import codes

    NoteCode = codes.NoteCode
    RefusalCode = codes.Refusal
else:  # a client also decodes the results of a peer of another version, which has other codes
    NoteCode = str
    RefusalCode = str


class Result(msgspec.Struct, frozen=True, rename="camel"):
    """The base of results. A ``repr`` shows no member, since they may be private."""

    def __repr__(self) -> str:
        return f"{type(self).__name__}(...)"


class Done(Result, frozen=True):
    """The result of a method that publishes."""

    id: MsgId
    """The circle or the poll."""
    messages: list[MsgId]
    """What was published; empty if nothing had to change."""


class Note(Result, frozen=True):
    """Something that the reader should know about a result, such as a feed that cannot arrive."""

    code: NoteCode
    people: list[FeedId] = []
    count: int = 0


class CircleSummary(Result, frozen=True):
    """A circle in a list."""

    id: MsgId
    name: str
    group: str | None
    """The private group that it lives in, or null if it is public."""
    steward: FeedId
    member_count: int
    """As the minutes list them."""
    role: str
    """The owner's: steward, member, applicant, listed (without having asked), or outsider."""
    parent: MsgId | None
    is_continued: bool = False
    """Its deputy continues it as a new circle."""
    reverted_to: MsgId | None = None
    """If it is a continuation that was undone: the circle that holds again."""
    remaining_count: int = 0
    """The members without those who have left, even if the minutes do not record that yet."""
    is_removed_later: bool = False
    """The owner was removed from its continuation, whatever their ``role`` is here."""
    is_replaced: bool = False
    """Another key has the owner's place, here or in an earlier or later circle."""
