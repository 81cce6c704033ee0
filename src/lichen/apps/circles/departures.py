"""What the minutes say about members who came late, left or were removed. Pure functions."""

from collections.abc import Iterator, Sequence
from itertools import pairwise

from lichen.feed.circles import Circle, feeds_in
from lichen.feed.communities import Community
from lichen.feed.message import FeedId
from lichen.feed.statements import Statement


def admitted_after(circle: Circle | None, at_ms: float | None) -> set[FeedId]:
    """Return who was no member at a time, such as a deadline, but became one later."""
    if circle is None or at_ms is None:
        return set()
    added: set[FeedId] = set()
    for entry in reversed(circle.minutes):
        said = entry.statement
        if min(said.claimed_ms, said.received_ms) <= at_ms:
            return added.difference(entry.state.members)
        added.update(feeds_in(said.content.get("add")))
    return set()


def new_people_after(circle: Circle | None, at_ms: float | None) -> set[FeedId]:
    """Return those admitted after a time, except in the place of somebody who came before it."""
    later = admitted_after(circle, at_ms)
    if circle is None or not circle.replaced:
        return later
    earlier = circle.ever_members - later
    return {feed for feed in later if earlier.isdisjoint(circle.earlier_keys(feed))}


def is_after(statement: Statement, deadline_ms: int | None) -> bool:
    """Return whether a message was both dated and received after a deadline."""
    at_ms = min(statement.claimed_ms, statement.received_ms)
    return deadline_ms is not None and deadline_ms < at_ms


def unrecorded_leaves(
    circle: Circle | None, deadline_ms: int | None = None
) -> dict[FeedId, Statement]:
    """Return the leaves that the minutes still lack, except those after a deadline."""
    leaves = [circle.requests[feed].statement for feed in circle.leavers()] if circle else []
    return {each.author: each for each in leaves if not is_after(each, deadline_ms)}


def cause_of(circle: Circle, feed: FeedId, entry: Statement) -> Statement:
    """Return the leave that an entry records, or else the entry."""
    request = circle.requests.get(feed)
    if request and not request.is_joined and entry.content.get("left") is True:
        return request.statement
    return entry


def last_departures(circle: Circle) -> dict[FeedId, Statement]:
    """Return the last entry that ended each person's membership, even if they are back."""
    return dict(all_departures(circle))


def last_ends(circle: Circle) -> dict[FeedId, Statement]:
    """Return the last message that ended each person's membership: an entry or their own leave."""
    return last_departures(circle) | unrecorded_leaves(circle)


def all_departures(circle: Circle) -> Iterator[tuple[FeedId, Statement]]:
    """Return each end of a membership with its entry, the earliest first."""
    return (
        (feed, entry.statement)
        for before, entry in pairwise(circle.minutes)
        for feed in feeds_in(entry.statement.content.get("remove"))
        if feed in before.state.members and feed not in entry.state.members
    )


def removal_of(circle: Circle, feed: FeedId) -> Statement | None:
    """Return the entry by which a former member was removed, but neither for good nor replaced."""
    if feed in circle.members or feed in circle.replaced or feed in circle.removals.excluded:
        return None
    entry = last_departures(circle).get(feed)
    if entry is None or entry.author == feed or entry.content.get("left") is True:
        return None
    return entry


def removal_from(community: Community, circle: Circle, feed: FeedId) -> Statement | None:
    """Return ``removal_of``, or the entry that removes somebody who had yet to follow a deputy."""
    if feed in circle.ever_members:
        return removal_of(circle, feed)
    if feed not in circle.refused or feed in circle.replaced:
        return None
    if last_listing(community.before(circle), feed) is None:
        return None  # an applicant who was declined
    entries = (entry.statement for entry in reversed(circle.minutes))
    return next((entry for entry in entries if feed in feeds_in(entry.content.get("remove"))), None)


def last_listing(circles: Sequence[Circle], feed: FeedId) -> Circle | None:
    """Return the latest of some circles that lists somebody, unless a later one has removed them.

    ``circles`` has the latest first, and each continues the next. Unlike ``Community.member``, this
    reads only their minutes, so it can decide an admission.
    """
    for circle in circles:
        if feed in circle.members:
            return circle
        if feed in circle.refused or feed in circle.ever_members:
            break
    return None


def stewards_without(circle: Circle | None, feed: FeedId) -> set[FeedId]:
    """Return who was the steward at a time when somebody was a former member."""
    was_member = False
    stewards = set()
    for entry in circle.minutes if circle else ():
        if feed in entry.state.members:
            was_member = True
        elif was_member:
            stewards.add(entry.state.steward)
    return stewards
