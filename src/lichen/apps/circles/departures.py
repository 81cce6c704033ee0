"""What the minutes say about members who came late, left or were removed. Pure functions.

The *minutes* are a circle's record of members. Only its *steward* writes them, and each *entry* can
``add`` and ``remove`` people. A membership ends in one of these ways:

- The member publishes a *leave*. It is *unrecorded* until an entry removes them with ``left``.
- The steward removes them. A removal *for good* (``removals.excluded``) also shuts them out of a
  private circle's messages.
- The steward *replaces* their key by the same person's new one.

``remove`` also declines people who have only asked to join. A *deputy* can take the steward's place
by starting a new circle that *continues* the old one, and the members then follow by joining it.

A message has the date that its author claims and the time at which this peer received it. Where the
earlier of the two is used, neither a date in the future nor a slow delivery makes a message late.
"""

from collections.abc import Iterator, Sequence
from itertools import pairwise

from lichen.feed.circles import Circle, feeds_in
from lichen.feed.communities import Community
from lichen.feed.message import FeedId
from lichen.feed.statements import Statement


def admitted_after(circle: Circle | None, at_ms: float | None) -> set[FeedId]:
    """Return who was no member at a time, such as a deadline, but became one later.

    Empty without a circle or a time, and if the circle was founded after that time.
    """
    if circle is None or at_ms is None:
        return set()
    added: set[FeedId] = set()
    for entry in reversed(circle.minutes):
        statement = entry.statement
        if min(statement.claimed_ms, statement.received_ms) <= at_ms:
            return added.difference(entry.state.members)
        added.update(feeds_in(statement.content.get("add")))
    return set()


def new_people_after(circle: Circle | None, at_ms: float | None) -> set[FeedId]:
    """Return who was admitted after a time, except the new keys of earlier members."""
    later = admitted_after(circle, at_ms)
    if circle is None or not circle.replaced:
        return later
    earlier = circle.ever_members - later
    return {feed for feed in later if earlier.isdisjoint(circle.earlier_keys(feed))}


def is_after(statement: Statement, deadline_ms: int | None) -> bool:
    """Return whether a message was both dated and received after a deadline; False without one."""
    at_ms = min(statement.claimed_ms, statement.received_ms)
    return deadline_ms is not None and deadline_ms < at_ms


def unrecorded_leaves(
    circle: Circle | None, deadline_ms: int | None = None
) -> dict[FeedId, Statement]:
    """Return the leaves that the minutes still lack, by author, except those after a deadline."""
    leaves = [circle.requests[feed].statement for feed in circle.leavers()] if circle else []
    return {leave.author: leave for leave in leaves if not is_after(leave, deadline_ms)}


def cause_of(circle: Circle, feed: FeedId, entry: Statement) -> Statement:
    """Return the person's own leave if the entry records one, or else the entry.

    ``entry`` may also be an unrecorded leave from ``last_ends``, which is returned as it is.
    """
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
    """Return the entry by which a former member was removed, but neither for good nor replaced.

    None also for somebody who left of their own accord, or a steward who removed themselves.
    """
    if feed in circle.members or feed in circle.replaced or feed in circle.removals.excluded:
        return None
    entry = last_departures(circle).get(feed)
    if entry is None or entry.author == feed or entry.content.get("left") is True:
        return None
    return entry


def removal_from(community: Community, circle: Circle, feed: FeedId) -> Statement | None:
    """Return ``removal_of``, or the entry that removes somebody who had yet to follow a deputy.

    Such a person was a member only of an earlier circle of the ``community``, the circles that
    continue each other.
    """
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

    ``circles`` has the latest first, and each continues the next. The result can decide an
    admission, so it is read from the minutes. ``Community.member`` names such a circle too, but no
    count or key may depend on a ``Community``, which differs between peers while messages travel.
    """
    for circle in circles:
        if feed in circle.members:
            return circle
        if feed in circle.refused or feed in circle.ever_members:
            break
    return None


def stewards_without(circle: Circle | None, feed: FeedId) -> set[FeedId]:
    """Return who was the steward at a time when somebody was a former member.

    These stewards may withdraw or take over that person's polls. The set only grows, so what they
    did stays valid if the person comes back.
    """
    if circle is None:
        return set()
    was_member = False
    stewards = set()
    for entry in circle.minutes:
        if feed in entry.state.members:
            was_member = True
        elif was_member:
            stewards.add(entry.state.steward)
    return stewards
