"""Removal for good, which shuts somebody out of a private circle and its group.

An ordinary removal leaves a person the group's key, so they can still read. That key cannot be
taken away, so the others need a new one. Only the steward of the group's *own circle*, the first
that the group's creator founded there, can arrange that:

    1. An entry of the minutes removes the person. Its ``until`` gives the last sequence of their
       feed that is still shown, and their later messages are hidden.
    2. ``group/exclude-member`` tells programs that do not read the minutes.
    3. The key changes, once every remaining member's peer has said that it can follow a change.
       One that cannot would no longer see the others' answers.

The last two follow from the minutes, so ``duties.py`` takes them later if they have to wait or are
interrupted. The new key also shuts out every other reader who is not a member.
"""

import asyncio
from collections.abc import Sequence
from contextlib import suppress

from lichen.apps.circles import api
from lichen.apps.circles.content import Content
from lichen.apps.circles.input import parse_people
from lichen.apps.circles.membership import access, actions
from lichen.apps.circles.membership.key_change import refusal_of
from lichen.apps.circles.membership.wording import join_sentences
from lichen.feed.circles import MEMBER, READS
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import ApiError, Circle, Peer
from lichen.words import N_, Phrase

_FEED_MISSING = N_(
    "You do not have their messages, so all that they wrote here would be hidden for everybody. "
    "Unblock them and sync first."
)
"""Without any message of a person, ``until`` would be 0."""


async def remove_for_good(peer: Peer, request: api.RemoveForGood) -> api.Done:
    """Remove people and hide their later messages, and change the key if no member must update."""
    named = parse_people(request.people)
    async with peer.circles.lock:
        circle = await actions.stewarded(peer, request.circle)
        people = [feed for feed in named if feed not in circle.removals.excluded]
        await asyncio.to_thread(_check_removable, peer, circle, people)
        if not request.anyway:
            check_settled(await unsettled(peer, circle, people, are_replaced=request.is_replaced))
        entries: list[Content] = []
        # ``is_replaced``: they will return with new keys, and somebody else may have the old ones.
        # Their host must sign them out now, although the new keys may not come for days.
        theft = {"stolen": True} if request.is_replaced else {}
        for batch in actions.in_batches(people, actions.PEOPLE_PER_ENTRY):
            until = await asyncio.to_thread(peer.groups.keys.until, circle.readers, batch)
            entries.append({"remove": [*batch], "until": until, **theft})
        published = (await actions.record(peer, circle, entries)).messages
    with suppress(ApiError):  # the person is removed, and the duties try the rest again
        published += (await finish(peer, circle.id)).messages
    return api.Done(circle.id, published)


def key_change(peer: Peer, circle: Circle, people: Sequence[FeedId] = ()) -> api.KeyChange:
    """Return what removing people for good would mean for others. Thread-safe."""
    if obstacle := access.removal_obstacle(peer, circle, people):
        return api.KeyChange(obstacle)
    later = peer.circles.community(circle).after(circle)
    removable = [feed for feed in circle.remaining() if feed != circle.steward]
    # Removing a deputy undoes the circle with which they continued this one, and any after that.
    # The keys that were replaced only there are then members again.
    returning = {
        new.founder: [
            old for old in removable if any(old in undone.replaced for undone in later[index:])
        ]
        for index, new in enumerate(later)
    }
    return api.KeyChange(None, access.other_readers(peer, circle), returning)


async def finish(peer: Peer, circle_id: MsgId) -> api.Done:
    """Announce the removals to the group and change its key, as far as each is due and possible."""
    async with peer.circles.lock:
        circle = await actions.stewarded(peer, circle_id)
        status = await asyncio.to_thread(peer.groups.keys.status, circle.readers)
        published: list[MsgId] = []
        if status.unannounced:
            published += await peer.groups.exclude(circle.readers, status.unannounced)
        if status.is_change_due and not status.awaited:
            published += await peer.groups.keys.change(circle.readers)
        return api.Done(circle_id, published)


async def say_updated(peer: Peer, circle_id: MsgId) -> api.Done:
    """Tell a circle, once, that this peer can follow a change of key."""
    async with peer.circles.lock:
        circle = await actions.indexed(peer, circle_id)
        if peer.id in circle.updated:
            return api.Done(circle_id, [])
        stored = await peer.circles.publish({"type": MEMBER, "reads": READS}, circle)
        return api.Done(circle_id, [stored.key])


async def unsettled(
    peer: Peer, circle: Circle, people: Sequence[FeedId], *, are_replaced: bool = False
) -> list[Phrase]:
    """Return a sentence for each open matter, such as a debt, of those who would lose the key.

    These are ``people``, and the readers who are no members. Whoever stays with a new identity is
    left out, and so are ``people`` themselves if they ``are_replaced`` by new identities. A last
    sentence warns if the messages of one of ``people`` are missing here.
    """
    others = await asyncio.to_thread(access.other_readers, peer, circle)
    staying = {*circle.members, *people} if are_replaced else {*circle.members} - {*people}
    losing = [
        feed for feed in dict.fromkeys((*people, *others)) if circle.newest_key(feed) not in staying
    ]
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
        raise ApiError("refused", join_sentences(matters), N_("Settle it first, or add --anyway."))


def check_obstacle(peer: Peer, circle: Circle, people: Sequence[FeedId] = ()) -> None:
    """Raise ApiError if the circle cannot remove people for good; see ``removal_obstacle``."""
    if obstacle := access.removal_obstacle(peer, circle, people):
        raise refusal_of(obstacle, circle.id)


def _check_removable(peer: Peer, circle: Circle, people: Sequence[FeedId]) -> None:
    """Raise ApiError unless the owner can remove these people for good."""
    if peer.id in people:
        message = N_("You are the steward of this circle.")
        raise ApiError("refused", message, N_("Hand it over to another member first."))
    check_obstacle(peer, circle, people)
    # Whoever was sent the group's key can be shut out, even if they never asked to join.
    holders = peer.groups.keys.status(circle.readers).holders
    if not {*people} <= {*holders, *circle.ever_members, *circle.requests}:
        raise ApiError("refused", N_("This person has never been in the circle."))
