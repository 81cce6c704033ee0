"""The app's items in Activity: new and moved gatherings of circles and polls, and cancellations."""

import asyncio

from lichen.apps.gatherings import polls, queries
from lichen.apps.gatherings.api import Gathering
from lichen.apps.gatherings.app import path_of
from lichen.apps.gatherings.content import CANCELLED, START
from lichen.apps.gatherings.view import PRIVATE_VIEW, PUBLIC_VIEW
from lichen.sdk import ActivityItem, Peer, Stored, network_of
from lichen.words import N_, Phrase

_HOUR_MS = 3_600_000


class _Memory:
    """The last result, since every page counts the items."""

    def __init__(self, _peer: Peer) -> None:
        self.basis: object = None
        self.found: list[tuple[Gathering, ActivityItem]] = []


async def items(peer: Peer, now_ms: float) -> list[ActivityItem]:
    """Return the latest news of each gathering that concerns the owner, until it is over."""
    await queries.folded(peer)
    memory = peer.shared(_Memory)
    hour_ms = now_ms - now_ms % _HOUR_MS
    views = peer.views.changes(PUBLIC_VIEW.name), peer.private.views.changes(PRIVATE_VIEW.name)
    people = peer.known(), network_of(peer, peer.id), peer.private.views.changes("groups")
    basis = hour_ms, views, people, peer.circles.version(), polls.version(peer)
    if basis != memory.basis:
        memory.found = await asyncio.to_thread(_read, peer, hour_ms)
        memory.basis = basis
    return [item for one, item in memory.found if not one.is_over(now_ms)]


def _read(peer: Peer, now_ms: float) -> list[tuple[Gathering, ActivityItem]]:
    found = (each for each in queries.newsworthy(peer, now_ms) if _concerns_owner(peer, each))
    return [(each, item) for each in found if (item := _item(peer, each))]


def _item(peer: Peer, one: Gathering) -> ActivityItem | None:
    cause = peer.log.get(one.sources.get(START, one.id))
    step = peer.log.get(one.sources[CANCELLED]) if CANCELLED in one.sources else None
    if cause is None:
        return None
    name = f"{one.id} {one.start_ms}"  # a move is news again: a yes to the date is lost
    sentence = _about_start(peer, one, cause)
    if step and (one.cancelled or step.received_no > cause.received_no):
        cause = step
        name = step.key
        sentence = N_("{name} says that a gathering takes place after all", name="{name}")
        if one.cancelled:
            sentence = N_("{name} cancelled a gathering", name="{name}")
    if sentence is None or cause.author == peer.id:
        return None
    return ActivityItem(
        id=name,
        message=one.id,
        author=cause.author,
        sentence=sentence,
        text=one.title,
        path=path_of(one.id),
        at_ms=cause.received_ms,
        is_private=one.group is not None,
    )


def _about_start(peer: Peer, one: Gathering, start: Stored) -> Phrase | None:
    """Say what the message with the start is. In public, the first details follow the root."""
    root = peer.log.get(one.id)
    offset = 0 if one.group else 1
    if not (one.poll or one.circle or one.group):
        return None
    if root and start.author == root.author and start.sequence <= root.sequence + offset:
        return N_("{name} announced a gathering", name="{name}")
    if not one.group and (one.is_attending or one.host == peer.id):
        return None  # Activity finds this public change by itself
    return N_("{name} changed the time of a gathering", name="{name}")


def _concerns_owner(peer: Peer, one: Gathering) -> bool:
    if queries.cause_of(network_of(peer, peer.id), one):
        return False
    if CANCELLED in one.sources and one.is_expected:
        return True
    if one.circle and (circle := peer.circles.get(one.circle)):
        return circle.has_joined(peer.id) and {peer.id, one.host} <= {*circle.members}
    if one.group and (group := peer.groups.get(one.group)):
        return not group.is_left
    return one.is_expected
