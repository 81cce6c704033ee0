"""Sends the keys of a private circle to those who were admitted by poster.

A private circle's messages are encrypted for its group. The steward admits somebody in the minutes,
the circle's record of members, and then sends them an invitation with the group's key.
``Helper.take_steps`` on the steward's peer does that.

No list of due keys is saved: the minutes and the invitations show who lacks one. So a steward whose
peer was stopped in between, or their successor, finishes the work.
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
"""The most stewards that a helper names to a newcomer, who then fetches their feeds."""


def stewards_of(service: Service, circle: Circle) -> list[FeedId]:
    """Return whose feeds a newcomer needs: the present steward first, then earlier ones.

    Each steward's feed has the part of the minutes that they wrote. Several circles can share a
    group, so the stewards of other circles are included if their minutes name that group's keys.
    """
    access = service.groups.memberships.access
    key_circles = access.restrictions(circle.group).circles if circle.group else ()
    entries = (entry for source in (circle, *key_circles) for entry in reversed(source.minutes))
    return [*dict.fromkeys(entry.state.steward for entry in entries)][:STEWARDS_MAX]


def keyless(service: Service, circle: Circle) -> list[FeedId]:
    """Return the members admitted by poster who lack a steward's invitation, and can get one.

    A public circle has no ``group`` and no key, so its list is empty. Somebody who is blocked, or
    has left the group, can get no invitation. It blocks, so call it in a thread.
    """
    # ``names`` has those admitted by poster. Somebody in ``requests`` has written to the circle,
    # and so has the key.
    awaited = {*circle.names}.intersection(circle.members).difference(circle.requests)
    if circle.group is None or not awaited:
        return []
    # A newcomer fetches only the stewards, and so gets nobody else's invitation.
    stewards = set(stewards_of(service, circle))
    return [
        feed
        for feed in sorted(awaited)
        if stewards.isdisjoint(_inviters(service, circle.group, feed))
        # ``is_lichen``: their peer fetches the group creator's feed without following it.
        and service.groups.why_not_invite(circle.group, feed, is_lichen=True) is None
    ]


async def send_keys(service: Service, circle: Circle) -> None:
    """Send the group's first key, and any later ones, to those who lack them.

    Raises ApiError. A group gets a later key when somebody is removed for good.
    """
    groups = service.groups
    # Until the private messages are decrypted and indexed, an invitation that was sent already
    # could be missed, and be sent twice. ``Helper`` tries again later.
    if not await groups.memberships.caught_up():
        raise ApiError("refused", N_("Some messages of this circle are not indexed yet."))
    people = await asyncio.to_thread(keyless, service, circle)
    # One message can invite 15 people. ``circle.readers`` is the id of the circle's group.
    for start in range(0, len(people), INVITED_MAX):
        batch = people[start : start + INVITED_MAX]
        await groups.invite(circle.readers, batch, circle.name, is_lichen=True)
    await groups.keys.send(circle.readers)  # the later keys, to all who are owed them


def _inviters(service: Service, group: str, feed: FeedId) -> list[FeedId]:
    """Return the authors of the latest invitations of ``feed`` to a group."""
    received_nos = additions_of(service.peer_for("").private.views, group, feed, INVITATIONS_MAX)
    return [stored.author for stored in service.store.log.at_numbers(received_nos)]
