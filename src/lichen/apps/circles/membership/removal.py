"""Removal for good, in a group's own circle.

    1. An entry of the minutes removes the person, and hides their later messages.
    2. ``group/exclude-member`` tells peers that know only the first key.
    3. Once all remaining members have updated, the key changes.

The last two follow from the minutes, so the steward's peer takes them later if they have to wait
or are interrupted.
"""

import asyncio
from collections.abc import Sequence
from contextlib import suppress

from lichen.apps.circles import api
from lichen.apps.circles.content import Content
from lichen.apps.circles.input import parse_people
from lichen.apps.circles.membership import access, actions
from lichen.apps.circles.membership.key_change import refusal_of
from lichen.apps.circles.membership.wording import joined
from lichen.feed.circles import MEMBER, READS
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import ApiError, Circle, Peer
from lichen.words import N_, Phrase

_FEED_MISSING = N_(
    "You do not have their messages, so all that they wrote here would be hidden for everybody. "
    "Unblock them and sync first."
)


async def remove_for_good(peer: Peer, request: api.RemoveForGood) -> api.Done:
    """Remove and silence people, and change the key if nobody is awaited."""
    named = parse_people(request.people)
    async with peer.circles.lock:
        circle = await actions.stewarded(peer, request.circle)
        people = [feed for feed in named if feed not in circle.removals.excluded]
        await asyncio.to_thread(_check, peer, circle, people)
        if not request.anyway:
            check_settled(await unsettled(peer, circle, people, are_replaced=request.is_replaced))
        entries: list[Content] = []
        # Their host must sign them out now, although the new keys may not come for days.
        theft = {"stolen": True} if request.is_replaced else {}
        for part in actions.parts(people, actions.PEOPLE_PER_ENTRY):
            until = await asyncio.to_thread(peer.groups.keys.until, circle.readers, part)
            entries.append({"remove": [*part], "until": until, **theft})
        made = (await actions.record(peer, circle, entries)).messages
    with suppress(ApiError):  # the person is removed, and the duties try the rest again
        made += (await finish(peer, circle.id)).messages
    return api.Done(circle.id, made)


def key_change(peer: Peer, circle: Circle, people: Sequence[FeedId] = ()) -> api.KeyChange:
    """Return what removing people for good would mean for others. Thread-safe."""
    if obstacle := access.removal_obstacle(peer, circle, people):
        return api.KeyChange(obstacle)
    later = peer.circles.community(circle).after(circle)
    removable = [feed for feed in circle.remaining() if feed != circle.steward]
    returning = {
        new.founder: [old for old in removable if any(old in e.replaced for e in later[at:])]
        for at, new in enumerate(later)
    }
    return api.KeyChange(None, access.other_readers(peer, circle), returning)


async def finish(peer: Peer, key: MsgId) -> api.Done:
    """Take the steps that follow the entry, as far as they are possible."""
    async with peer.circles.lock:
        circle = await actions.stewarded(peer, key)
        status = await asyncio.to_thread(peer.groups.keys.status, circle.readers)
        made: list[MsgId] = []
        if status.unannounced:
            made += await peer.groups.exclude(circle.readers, status.unannounced)
        if status.is_change_due and not status.awaited:
            made += await peer.groups.keys.change(circle.readers)
        return api.Done(key, made)


async def say_updated(peer: Peer, key: MsgId) -> api.Done:
    """Tell a circle, once, that this peer can follow a change of key."""
    async with peer.circles.lock:
        circle = await actions.indexed(peer, key)
        if peer.id in circle.updated:
            return api.Done(key, [])
        stored = await peer.circles.publish({"type": MEMBER, "reads": READS}, circle)
        return api.Done(key, [stored.key])


async def unsettled(
    peer: Peer, circle: Circle, people: Sequence[FeedId], *, are_replaced: bool = False
) -> list[Phrase]:
    """Return a sentence for each open matter of those who would lose the key with some people.

    These include the readers who are no members. Whoever stays with a new key is left out, and so
    are the people themselves if they ``are_replaced``.
    """
    others = await asyncio.to_thread(access.other_readers, peer, circle)
    staying = {*circle.members, *people} if are_replaced else {*circle.members} - {*people}
    losing = [f for f in dict.fromkeys((*people, *others)) if circle.newest_key(f) not in staying]
    faces = await peer.faces(losing, circle=circle)
    # The matters of a newest key include those of the keys that it has replaced.
    by_person = {
        (circle.newest_key(feed), matter): faces[feed].name or f"{feed[:9]}…"
        for feed in losing
        for matter in await peer.groups.unsettled_of(circle.readers, feed)
    }
    matters = [
        Phrase("{name}: {matter}", {"name": name, "matter": matter})
        for (_person, matter), name in by_person.items()
    ]
    if any(feed in circle.ever_members and not peer.log.received(feed) for feed in people):
        matters.append(_FEED_MISSING)
    return matters


def check_settled(matters: Sequence[Phrase]) -> None:
    """Raise an ApiError that lists the open matters, if there are any."""
    if matters:
        raise ApiError("refused", joined(matters), N_("Settle it first, or add --anyway."))


def check_obstacle(peer: Peer, circle: Circle, people: Sequence[FeedId] = ()) -> None:
    """Raise ApiError if there is a ``removal_obstacle``."""
    if obstacle := access.removal_obstacle(peer, circle, people):
        raise refusal_of(obstacle, circle.id)


def _check(peer: Peer, circle: Circle, people: Sequence[FeedId]) -> None:
    if peer.id in people:
        words = N_("You are the steward of this circle.")
        raise ApiError("refused", words, N_("Hand it over to another member first."))
    check_obstacle(peer, circle, people)
    holders = peer.groups.keys.status(circle.readers).holders
    if not {*people} <= {*holders, *circle.ever_members, *circle.requests}:
        raise ApiError("refused", N_("This person has never been in the circle."))
