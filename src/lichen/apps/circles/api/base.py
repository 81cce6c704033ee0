"""The results that the methods of circles and of polls share.

A *circle* is a set of people who decide together. Its *steward* admits and removes members, and
records that in the *minutes*. If the steward is gone, the *deputy* can carry on with a new circle,
a *continuation*. The *owner* is the person whose peer answers the call. In JSON the fields have
camelCase names, and scripts rely on them.
"""

from typing import TYPE_CHECKING

import msgspec

from lichen.feed.message import FeedId, MsgId

if TYPE_CHECKING:
    from lichen.apps.circles import codes

    NoteCode = codes.NoteCode
    RefusalCode = codes.Refusal
else:
    # Only mypy checks the codes. A client also decodes the results of a peer of another version,
    # which has other codes.
    NoteCode = str
    RefusalCode = str


class Result(msgspec.Struct, frozen=True, rename="camel"):
    """The base of results. A ``repr`` shows no field, since they may be private."""

    def __repr__(self) -> str:
        return f"{type(self).__name__}(...)"


class Done(Result, frozen=True):
    """The result of a method that publishes."""

    id: MsgId
    """The id of the circle or the poll."""
    messages: list[MsgId]
    """The ids of the published messages; empty if nothing had to change."""


class Note(Result, frozen=True):
    """Something that the reader should know about a result, such as a feed that cannot arrive."""

    code: NoteCode
    """Which note it is, such as "unheard". Another version of Lichen may have other codes."""
    people: list[FeedId] = []
    """Whom it is about, if anybody."""
    count: int = 0
    """The number in its sentence, if that has one, such as how many answers are not counted."""


class CircleSummary(Result, frozen=True):
    """A circle in a list."""

    id: MsgId
    name: str
    group: str | None
    """The private group that it lives in, or null if it is public."""
    steward: FeedId
    member_count: int
    """How many members the minutes list, including those whose leaving is not recorded yet."""
    role: str
    """The owner's role: steward, member, applicant, listed (in the minutes without having asked to
    join), or outsider.
    """
    parent: MsgId | None
    """The wider circle in which it says that it has a seat. This gives no rights."""
    is_continued: bool = False
    """The circle's deputy continues it as a new circle."""
    reverted_to: MsgId | None = None
    """If it is a continuation that was undone by removing the deputy for good: the circle that
    holds again.
    """
    remaining_count: int = 0
    """How many members have not left, whether or not the minutes record each leave yet."""
    is_removed_later: bool = False
    """The owner was removed from its continuation, whatever their ``role`` is here."""
    is_replaced: bool = False
    """Another key has the owner's place, here or in an earlier or later circle."""
