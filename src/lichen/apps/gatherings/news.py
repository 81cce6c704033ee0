"""The app's items in Activity: the gatherings that others have made of a date poll."""

import asyncio

from lichen.apps.gatherings import queries
from lichen.apps.gatherings.api import Gathering
from lichen.apps.gatherings.app import path_of
from lichen.apps.gatherings.content import START
from lichen.sdk import ActivityItem, Peer, Stored, network_of
from lichen.words import N_, Phrase


async def items(peer: Peer, now_ms: float) -> list[ActivityItem]:
    """Return an item for each such gathering that concerns the owner, until it is over."""
    await queries.folded(peer)
    return await asyncio.to_thread(_items, peer, now_ms)


def _items(peer: Peer, now_ms: float) -> list[ActivityItem]:
    return [
        ActivityItem(
            id=f"{each.id} {each.start_ms}",  # a move is news again: a yes to the date is lost
            message=each.id,
            author=stored.author,
            sentence=_sentence(peer, each, stored),
            text=each.title,
            path=path_of(each.id),
            at_ms=stored.received_ms,
            is_private=each.group is not None,
        )
        for each in queries.made_of_polls(peer, now_ms)
        if _concerns_owner(peer, each)
        and (stored := peer.log.get(each.sources.get(START, each.id)))
        and stored.author != peer.id
    ]


def _sentence(peer: Peer, one: Gathering, start: Stored) -> Phrase:
    """Say what the message with the start is. In public, the first details follow the root."""
    root = peer.log.get(one.id)
    offset = 0 if one.group else 1
    if root and start.author == root.author and start.sequence <= root.sequence + offset:
        return N_("{name} announced a gathering", name="{name}")
    return N_("{name} changed the time of a gathering", name="{name}")


def _concerns_owner(peer: Peer, one: Gathering) -> bool:
    if one.host == peer.id or queries.cause_of(network_of(peer, peer.id), one):
        return False
    if one.circle and (circle := peer.circles.get(one.circle)):
        return circle.has_joined(peer.id) and {peer.id, one.host} <= {*circle.members}
    if one.group and (group := peer.groups.get(one.group)):
        return not group.is_left
    return one.is_expected
