"""Keeps a hosted member from writing to a circle before they know what their host knows of it.

A circle's *minutes* are its steward's record of who is a member. Removing somebody for good changes
the circle's key, so a member who lacks that entry would write under a key that the removed person
has. The steward's feed has the minutes and the keys. So it is enough to compare how much of that
feed the host and the member hold, which also covers the circles that the host cannot read.

``Member`` calls these functions. ``member`` and ``host`` are two peers in one process, and the
member's gets its messages from the host's.
"""

import asyncio

from lichen.features.hosting import limits
from lichen.feed.circles import Circle
from lichen.feed.message import FeedId
from lichen.node.runtime.service import Service
from lichen.node.signing.rules import Minutes
from lichen.node.tasks import wait_at_most


async def lacks_minutes(member: Service, host: Service) -> bool:
    """Return whether the host holds messages of a member's stewards that the member lacks."""
    # Wait until the stored messages are indexed, so that the stewards are the present ones.
    await member.peer_for("").circles.folded()
    return bool(_missing(member, host, await _circles_of(member)))


async def wait_for_minutes(member: Service, host: Service) -> Minutes:
    """Wait briefly for the minutes that a member lacks, before a message is signed.

    Return "current" if it may be signed, and "lacking" if they did not arrive in time. The message
    has its key already, so the result is "changed" if they bring a new steward, removal or key.
    """
    before = await _circles_of(member)
    if not (missing := _missing(member, host, before)):
        return "current"
    if not await wait_at_most(limits.MINUTES_S_MAX, _arrival(member, missing)):
        return "lacking"
    await member.peer_for("").circles.folded()
    after = {circle.id: _access(circle) for circle in await _circles_of(member)}
    is_same = all(after.get(circle.id) == _access(circle) for circle in before)
    return "current" if is_same else "changed"


async def expect_circle(member: Service, host: Service, circle: str) -> None:
    """Tell a newcomer's peer how much the host holds of the feeds of a circle's members.

    The peer then knows how much it has to fetch before the circle is complete.
    """
    known_circle = await asyncio.to_thread(host.peer_for("").circles.get, circle)
    people = known_circle.remaining() if known_circle else []
    if member.keyring.id in people:
        feeds = (feed for feed in people if _can_arrive(feed, member, host))
        member.context.catch_up.expect({feed: host.store.log.received(feed) for feed in feeds})


def _access(circle: Circle) -> object:
    """Return what decides a circle's key, for comparing.

    That includes the steward, since a new steward's feed may have further removals.
    """
    return circle.steward, circle.removals.excluded, circle.removals.keys


async def _circles_of(member: Service) -> list[Circle]:
    return await asyncio.to_thread(member.peer_for("").circles.joined)


def _missing(member: Service, host: Service, circles: list[Circle]) -> dict[FeedId, int]:
    """Return the stewards' feeds that are longer at the host, each with its last sequence there."""
    host_ends = {circle.steward: host.store.log.received(circle.steward) for circle in circles}
    return {
        feed: last
        for feed, last in host_ends.items()
        if last > member.store.log.received(feed) and _can_arrive(feed, member, host)
    }


def _can_arrive(feed: FeedId, member: Service, host: Service) -> bool:
    """Return False for a feed that is blocked, forked, or stopped by the member's feed limit.

    Such a feed does not reach the member, so waiting for it would silence them for good.
    """
    # The host does not pass a feed on to somebody whom its author blocks in public.
    is_withheld = feed != host.keyring.id and host.shell.core.blocks_publicly(
        feed, member.keyring.id
    )
    is_blocked = is_withheld or member.shell.core.is_stopped_by_block(feed)
    is_forked = host.store.log.is_forked(feed) or member.store.log.is_forked(feed)
    return not (is_blocked or is_forked or feed in member.feed_limit.feeds())


async def _arrival(member: Service, missing: dict[FeedId, int]) -> None:
    """Wait until the member has each feed up to the sequence in ``missing``."""
    while True:
        growth = member.hub.growth()
        if all(member.store.log.received(feed) >= last for feed, last in missing.items()):
            return
        await growth.wait()
