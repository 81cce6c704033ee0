"""Naming a deputy, continuing a circle as its deputy, and following a deputy.

Only a circle's *steward* writes its *minutes*, the record of its members. The *deputy* is the
member who may take over if the steward is gone. But a steward who is gone cannot be told from one
who is offline and still writing, so a deputy never writes the old minutes. They found a
*continuation* instead: a new circle with the same name, rules and readers, whose steward they are.

The peer of each member then *follows*, which means that it asks to join the continuation;
``duties.py`` does that without asking its owner. Members stay in the old circle too. A *delegate*,
who holds the *seat* of a smaller circle there, asks for the same seat again.
"""

import asyncio
from contextlib import suppress

from lichen.apps.circles import api
from lichen.apps.circles.departures import last_listing
from lichen.apps.circles.input import parse_people
from lichen.apps.circles.membership import actions, finality, pins, results
from lichen.apps.circles.membership.stewardship import present_members
from lichen.apps.circles.polls import actions as poll_actions
from lichen.apps.circles.polls.moves import left_behind
from lichen.apps.circles.view import folded
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import ApiError, Circle, Peer
from lichen.words import N_

CONTINUATION_LOCK = "continue circle"
"""Held while a continuation is set up. Automatic admissions in ``duties.py`` wait for it."""


async def name_deputy(peer: Peer, request: api.NameDeputy) -> api.Done:
    """Name a deputy, or leave the circle without one."""
    deputy = None if request.deputy is None else parse_people([request.deputy])[0]
    async with peer.circles.lock:
        circle = await actions.stewarded(peer, request.circle)
        if deputy == circle.deputy:
            return api.Done(circle.id, [])
        # ``record`` checks this too, but here its refusal comes before those of ``_check_deputy``.
        await asyncio.to_thread(finality.check_entries, peer, circle, [{"deputy": deputy}])
        if deputy is not None:
            await asyncio.to_thread(_check_deputy, peer, circle, deputy)
        return await actions.record(peer, circle, [{"deputy": deputy}])


async def continue_circle(peer: Peer, request: api.Continue) -> api.Done:
    """Continue a circle as its deputy. A second call only does what the first left undone."""
    async with peer.lock(CONTINUATION_LOCK):
        old = await deputised(peer, request.circle)
        new = await asyncio.to_thread(peer.circles.continuation, old)
        published: list[MsgId] = []
        if new is not None and new.founder != peer.id:
            raise ApiError("refused", finality.CONTINUED)
        if new is None:
            founding = api.Create(results.name_of(old), group=old.group, continues=old.id)
            founded = await actions.create(peer, founding)
            published += founded.messages
            new = await peer.circles.find(founded.id)
        # The founder is a member already, but a delegate still has to get their seat.
        published += (await follow(peer, old, new)).messages
        published += (await pins.carry_over(peer, old, new.id)).messages
        published += await _ask_again(peer, new)
        return api.Done(new.id, published)


def to_follow(peer: Peer, old: Circle) -> Circle | None:
    """Return the continuation that the owner's peer should ask to join, or None.

    It asks once at most: not if the owner has ever joined, left or been turned away from a later
    circle, and not if they are no longer a member of the old one.
    """
    community = peer.circles.community(old)
    later = community.after(old)
    if not later or any(_has_decided(new, peer.id) for new in later):
        return None
    # The owner may not have been admitted to ``old`` yet, and be listed only in an earlier circle.
    listing = last_listing([old, *community.before(old)], peer.id)
    if listing is None:
        return None
    # Without the seat, a delegate who is out of their own circle would vote as a person.
    child = peer.circles.get(listing.seats.get(peer.id, ""))
    if child and not peer.circles.community(child).is_here(peer.id):
        return None
    return later[0]


def _has_decided(new: Circle, feed: FeedId) -> bool:
    """Return whether somebody founded a circle, asked to join or left it, or was turned away."""
    return feed == new.founder or feed in new.requests or feed in new.refused


async def follow(peer: Peer, old: Circle, new: Circle) -> api.Done:
    """Ask to join a continuation. A delegate asks for the same seat, so that it keeps one vote."""
    seat = await asyncio.to_thread(_own_seat, peer, old)
    return await actions.join(peer, api.Join(new.id, seat))


def _own_seat(peer: Peer, old: Circle) -> MsgId | None:
    """Return the id of the circle whose delegate the owner is; None if they are no longer in it."""
    listing = last_listing([old, *peer.circles.community(old).before(old)], peer.id)
    child = peer.circles.get(listing.seats.get(peer.id, "")) if listing else None
    return child.id if child and peer.circles.community(child).is_here(peer.id) else None


def _check_deputy(peer: Peer, circle: Circle, feed: FeedId) -> None:
    """Raise ApiError unless somebody can become the deputy."""
    if feed == peer.id or feed not in present_members(peer, circle) or not circle.has_joined(feed):
        raise ApiError("refused", N_("Only another member can become the deputy."))
    # Any member can continue a circle on their own. Naming its founder would turn such a circle
    # into a deputy's continuation, which every member's peer joins.
    for new in peer.circles.successors(circle):
        if new.founder == feed and new.group == circle.group and new.remaining():
            message = N_(
                "This person already continues the circle, so everybody would move at once."
            )
            raise ApiError("refused", message)


async def deputised(peer: Peer, id_or_name: str) -> Circle:
    """Return the circle whose deputy the owner is. Raises ApiError."""
    circle = await actions.indexed(peer, id_or_name)
    # Once the owner has continued a circle, its name finds the continuation. So go back one.
    if circle.founder == peer.id and circle.deputy != peer.id:
        old = await asyncio.to_thread(peer.circles.get, circle.continues or "")
        circle = old or circle
    if circle.deputy != peer.id or not circle.has_joined(peer.id):
        raise ApiError("refused", N_("Only the deputy of the circle can do this."))
    await asyncio.to_thread(finality.check_not_undone, peer, circle)
    return circle


async def _ask_again(peer: Peer, new: Circle) -> list[MsgId]:
    """Ask the old circle's open votes, date polls and sign-ups again, the oldest first.

    It leaves out polls whose dates have all begun, and those that span several circles: copies from
    a wider circle, and polls that count the people of the circles with a seat.
    """
    await folded(peer)
    now_ms = poll_actions.now_ms()
    tallies = await asyncio.to_thread(left_behind, peer, new, now_ms)
    published = []
    for poll in (tally.poll for tally in reversed(tallies)):
        is_past = bool(poll.times) and max(poll.times) <= now_ms
        if poll.kind.traits.is_asked_again and not (poll.counts_people or is_past):
            # A refusal must not hold up the others, and the circle's page still lists the poll.
            with suppress(ApiError):
                again = api.AskAgain(poll.key, circle=new.id)
                published += (await poll_actions.ask_again(peer, again)).messages
    return published
