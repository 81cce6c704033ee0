"""The notes in a circle's chat that say who has joined or left."""

from collections.abc import Iterable, Iterator
from itertools import pairwise

import msgspec

from lichen.feed.circles import Circle, feeds_in, replaced_by
from lichen.feed.message import FeedId, MsgId
from lichen.people.rules import believable_ms


class Join(msgspec.Struct, frozen=True):
    """People whom the entry ``key`` has admitted, or it and the next ones; or who have left."""

    key: MsgId
    at_ms: float
    people: tuple[FeedId, ...]
    day: str = ""
    """The name of its day, if it is the first line of that."""
    is_leave: bool = False
    """``key`` is a notice of leaving instead."""


def joins_in(circles: Iterable[Circle], since_ms: float, until_ms: float) -> Iterator[Join]:
    """Yield the admissions of a period. ``circles`` are one and its continuations, in order.

    Left out are a member's new key, a member who follows a continuation, and whoever was listed
    without having asked.
    """
    carried: tuple[FeedId, ...] = ()
    for circle in circles:
        for before, entry in pairwise(circle.minutes):
            said = entry.statement
            at_ms = believable_ms(said.claimed_ms, said.received_ms)
            if "add" not in said.content or not since_ms <= at_ms < until_ms:
                continue
            known = {*before.state.members, *carried, *replaced_by(entry).values()}
            added = (feed for feed in feeds_in(said.content["add"]) if feed in entry.state.members)
            asked = (feed for feed in added if feed in circle.first_asked or feed in circle.names)
            if people := tuple(feed for feed in asked if feed not in known):
                yield Join(said.key, at_ms, people)
        carried = circle.members


def leaves_in(circles: Iterable[Circle], since_ms: float, until_ms: float) -> Iterator[Join]:
    """Yield the leaves of a period. Whoever leaves a circle and its continuation has one."""
    notices = {feed: notice for circle in circles for feed, notice in circle.leaves().items()}
    for feed, notice in notices.items():
        at_ms = believable_ms(notice.claimed_ms, notice.received_ms)
        if since_ms <= at_ms < until_ms:
            yield Join(notice.key, at_ms, (feed,), is_leave=True)
