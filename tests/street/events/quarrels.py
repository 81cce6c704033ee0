"""Blocks and mutes, between any two people who are or were members."""

import deeds
import excuses
from computers import call
from state import Refused, Street

from events.registry import event, hosted, present
from lichen.apps.activity.api import ListActivity
from lichen.apps.market.deals.api import AcceptOffer
from lichen.apps.market.offers.api import AddOffer
from lichen.node.runtime.service import Service


def _pairs(street: Street) -> list[str]:
    model = street.model
    names = sorted(model.members() | model.former_members())
    actors = [name for name in names if street.people[name].peer]
    pairs = [(actor, target) for actor in actors for target in names if actor != target]
    return [" ".join(pair) for pair in pairs if pair not in model.blocks()]


def _blocked_pairs(street: Street) -> list[str]:
    pairs = [pair for pair in street.model.blocks() if pair[0] in present(street)]
    return [" ".join(pair) for pair in pairs if not excuses.has_changed_key(street, *pair)]


@event(_pairs, 4)
async def block(street: Street, name: str, other: str) -> None:
    """Block in public, unless the product warns that this cuts off other people."""
    peer = await _ready_with_circle(street, name)
    preview = await call(peer, "moderation.previewBlock", id=street.people[other].feed)
    others = {*map(street.name_of, preview["cutOff"])} - {name, other}
    if others or preview["cutsOffLater"]:
        await block_privately(street, name, other)
    else:
        await call(peer, "moderation.block", id=street.people[other].feed)
        street.note("block", peer, other)


@event(_pairs, 4)
async def block_privately(street: Street, name: str, other: str) -> None:
    peer = await _ready_with_circle(street, name)
    await call(peer, "moderation.block", id=street.people[other].feed, private=True)
    street.note("block_privately", peer, other)


@event(hosted, 0)
async def block_host(street: Street, name: str) -> None:
    """Block one's own host in public, which withholds no more than a private block."""
    peer = await _ready_with_circle(street, name)
    await call(peer, "moderation.block", id=street.people[street.host_name].feed)
    street.note("block_privately", peer, street.host_name)


@event(_blocked_pairs, 4)
async def unblock(street: Street, name: str, other: str) -> None:
    peer = await _ready_with_circle(street, name)
    await call(peer, "moderation.unblock", id=street.people[other].feed)
    street.note("unblock", peer, other)


@event(_pairs)
async def mute(street: Street, name: str, other: str) -> None:
    peer = await _ready_with_circle(street, name)
    await call(peer, "moderation.mute", id=street.people[other].feed)
    street.note("mute", peer, other)


@event(_pairs, 0)
async def lend(street: Street, name: str, other: str) -> None:
    """One offers a thing and the other asks for it, which no mute may hide."""
    lender = await deeds.ready(street, street.people[name])
    borrower = await deeds.ready(street, street.people[other])
    offer = await call(lender, AddOffer.METHOD, title="Ladder", way="lend", circle=street.circle)
    await street.settle()
    await call(borrower, AcceptOffer.METHOD, offer=offer["id"])
    await street.settle()
    news = await call(lender, ListActivity.METHOD)
    if not any("asks to borrow" in entry["detail"] for entry in news["items"]):
        street.faults.append(f"7: {name} does not see that {other} asks to borrow")


async def _ready_with_circle(street: Street, name: str) -> Service:
    peer = await deeds.ready(street, street.people[name])
    if excuses.lacks_circle(street, peer):
        raise Refused("the circle has not come back to their computer")
    return peer
