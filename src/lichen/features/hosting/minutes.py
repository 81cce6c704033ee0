"""Keeps a member from writing to a circle before they know what their host knows of it.

Otherwise they could write under a key that a removed person has. A steward's feed has the minutes
and the keys, so comparing feeds also covers the circles that the host cannot read.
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
    await member.peer_for("").circles.folded()
    return bool(_missing(member, host, await _circles_of(member)))


async def wait_for_minutes(member: Service, host: Service) -> Minutes:
    """Wait briefly for what a member lacks, before a message is signed.

    The message has its key already, so the result also says if a removal has arrived meanwhile.
    """
    before = await _circles_of(member)
    if not (missing := _missing(member, host, before)):
        return "current"
    if not await wait_at_most(limits.MINUTES_S_MAX, _arrival(member, missing)):
        return "lacking"
    await member.peer_for("").circles.folded()
    after = {each.id: _access(each) for each in await _circles_of(member)}
    is_same = all(after.get(each.id) == _access(each) for each in before)
    return "current" if is_same else "changed"


async def expect_circle(member: Service, host: Service, circle: str) -> None:
    """Tell a newcomer's peer how much the host holds of a circle's members."""
    found = await asyncio.to_thread(host.peer_for("").circles.get, circle)
    people = found.remaining() if found else []
    if member.keyring.id in people:
        feeds = (feed for feed in people if _can_arrive(feed, member, host))
        member.context.catch_up.expect({feed: host.store.log.received(feed) for feed in feeds})


def _access(circle: Circle) -> object:
    """Return what decides a circle's key. A new steward's feed may have more of it."""
    return circle.steward, circle.removals.excluded, circle.removals.keys


async def _circles_of(member: Service) -> list[Circle]:
    return await asyncio.to_thread(member.peer_for("").circles.joined)


def _missing(member: Service, host: Service, circles: list[Circle]) -> dict[FeedId, int]:
    """Return the last sequence that the host holds of each steward who is ahead there."""
    held = {each.steward: host.store.log.received(each.steward) for each in circles}
    return {
        feed: last
        for feed, last in held.items()
        if last > member.store.log.received(feed) and _can_arrive(feed, member, host)
    }


def _can_arrive(feed: FeedId, member: Service, host: Service) -> bool:
    """Return False for a feed that is never passed on, which would silence a member for good."""
    is_withheld = feed != host.keyring.id and host.shell.core.blocks_publicly(
        feed, member.keyring.id
    )
    is_blocked = is_withheld or member.shell.core.is_stopped_by_block(feed)
    is_forked = host.store.log.is_forked(feed) or member.store.log.is_forked(feed)
    return not (is_blocked or is_forked or feed in member.feed_limit.feeds())


async def _arrival(member: Service, missing: dict[FeedId, int]) -> None:
    while True:
        grown = member.hub.growth()
        if all(member.store.log.received(feed) >= last for feed, last in missing.items()):
            return
        await grown.wait()
