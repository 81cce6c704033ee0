"""The notes in a circle's chat that say who has joined or left.

They are no messages of the chat. A join is read from the *minutes*, the steward's record of the
circle's members, and a leave from the member's own notice. A *continuation* is a new circle that
carries on an earlier one in the same chat.
"""

from collections.abc import Iterable, Iterator
from itertools import pairwise

import msgspec

from lichen.feed.circles import Circle, feeds_in, replaced_by
from lichen.feed.message import FeedId, MsgId
from lichen.people.rules import believable_ms


class Join(msgspec.Struct, frozen=True):
    """A note that some people have joined or, with ``is_leave``, left."""

    key: MsgId
    """The entry of the minutes or the notice of leaving; of merged notes, the first."""
    at_ms: float
    people: tuple[FeedId, ...]
    day: str = ""
    """The heading above the note if it is the first line of its day. ``chat.py`` sets it."""
    is_leave: bool = False


def joins_in(circles: Iterable[Circle], since_ms: float, until_ms: float) -> Iterator[Join]:
    """Yield the admissions from ``since_ms`` until before ``until_ms``.

    ``circles`` are a circle and its continuations, the oldest first. No note is made for a member's
    new key, a member who follows into a continuation, or somebody who was listed without having
    asked.
    """
    members_of_previous: tuple[FeedId, ...] = ()
    for circle in circles:
        for previous_entry, entry in pairwise(circle.minutes):
            statement = entry.statement
            at_ms = believable_ms(statement.claimed_ms, statement.received_ms)
            if "add" not in statement.content or not since_ms <= at_ms < until_ms:
                continue
            not_new = {
                *previous_entry.state.members,
                *members_of_previous,
                *replaced_by(entry).values(),
            }
            added = (
                feed for feed in feeds_in(statement.content["add"]) if feed in entry.state.members
            )
            # ``names`` has those who asked through a poster, a printed link for joining.
            applicants = (
                feed for feed in added if feed in circle.first_asked or feed in circle.names
            )
            if people := tuple(feed for feed in applicants if feed not in not_new):
                yield Join(statement.key, at_ms, people)
        members_of_previous = circle.members


def leaves_in(circles: Iterable[Circle], since_ms: float, until_ms: float) -> Iterator[Join]:
    """Yield the leaves of a period. Leaving both a circle and its continuation counts once."""
    notices = {feed: notice for circle in circles for feed, notice in circle.leaves().items()}
    for feed, notice in notices.items():
        at_ms = believable_ms(notice.claimed_ms, notice.received_ms)
        if since_ms <= at_ms < until_ms:
            yield Join(notice.key, at_ms, (feed,), is_leave=True)
