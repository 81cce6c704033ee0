"""Sends the keys of a private circle to those who were admitted by poster.

The minutes and the invitations say who lacks them, so a steward who was stopped in between, or an
heir, finishes the work.
"""

import asyncio

from lichen.feed.boxes.groups import INVITED_MAX
from lichen.feed.circles import Circle
from lichen.feed.message import FeedId
from lichen.node.errors import ApiError
from lichen.node.interface.circles import INVITATIONS_MAX
from lichen.node.runtime.service import Service
from lichen.store.views.groups import additions_of
from lichen.words import N_

STEWARDS_MAX = 50
"""The feeds that a helper can have a newcomer fetch."""


def stewards_of(service: Service, circle: Circle) -> list[FeedId]:
    """Return who has written the minutes of a circle or named its keys, the steward first."""
    access = service.groups.memberships.access
    keeping = access.restrictions(circle.group).circles if circle.group else ()
    entries = (entry for each in (circle, *keeping) for entry in reversed(each.minutes))
    return [*dict.fromkeys(each.state.steward for each in entries)][:STEWARDS_MAX]


def keyless(service: Service, circle: Circle) -> list[FeedId]:
    """Return who was admitted by poster, and has not been sent the key."""
    awaited = {*circle.names}.intersection(circle.members).difference(circle.requests)
    if circle.group is None or not awaited:
        return []
    # A newcomer fetches only the stewards, and so gets nobody else's invitation.
    stewards = set(stewards_of(service, circle))
    return [
        feed
        for feed in sorted(awaited)
        if stewards.isdisjoint(_inviters(service, circle.group, feed))
        and service.groups.why_not_invite(circle.group, feed, is_lichen=True) is None
    ]


async def send_keys(service: Service, circle: Circle) -> None:
    """Send the first key and any later ones to those who lack them. Raises ApiError."""
    groups = service.groups
    if not await groups.memberships.caught_up():  # the key may have been sent already
        raise ApiError("refused", N_("Some messages of this circle are not indexed yet."))
    people = await asyncio.to_thread(keyless, service, circle)
    for start in range(0, len(people), INVITED_MAX):
        some = people[start : start + INVITED_MAX]
        await groups.invite(circle.readers, some, circle.name, is_lichen=True)
    await groups.keys.send(circle.readers)


def _inviters(service: Service, group: str, feed: FeedId) -> list[FeedId]:
    numbers = additions_of(service.peer_for("").private.views, group, feed, INVITATIONS_MAX)
    return [each.author for each in service.store.log.at_numbers(numbers)]
