"""Naming a deputy, continuing as one, and following one.

A deputy never writes the old minutes: silence cannot be told from being apart, so the steward may
still be writing them. The continuation is a circle of its own, and members stay in both.
"""

import asyncio
from contextlib import suppress

from lichen.apps.circles import api
from lichen.apps.circles.departures import last_listing
from lichen.apps.circles.input import parse_people
from lichen.apps.circles.membership import actions, finality, pins, results
from lichen.apps.circles.membership.stewardship import present
from lichen.apps.circles.polls import actions as poll_actions
from lichen.apps.circles.polls.moves import left_behind
from lichen.apps.circles.view import folded
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import ApiError, Circle, Peer
from lichen.words import N_

CONTINUATION_LOCK = "continue circle"


async def name_deputy(peer: Peer, request: api.NameDeputy) -> api.Done:
    """Name a deputy, or none."""
    deputy = None if request.deputy is None else parse_people([request.deputy])[0]
    async with peer.circles.lock:
        circle = await actions.stewarded(peer, request.circle)
        if deputy == circle.deputy:
            return api.Done(circle.id, [])
        await asyncio.to_thread(finality.check_entries, peer, circle, [{"deputy": deputy}])
        if deputy is not None:
            await asyncio.to_thread(_check_deputy, peer, circle, deputy)
        return await actions.record(peer, circle, [{"deputy": deputy}])


async def continue_circle(peer: Peer, request: api.Continue) -> api.Done:
    """Continue a circle as its deputy. A second call only does what the first left undone."""
    async with peer.lock(CONTINUATION_LOCK):
        old = await deputised(peer, request.circle)
        new = await asyncio.to_thread(peer.circles.continuation, old)
        made: list[MsgId] = []
        if new is not None and new.founder != peer.id:
            raise ApiError("refused", finality.CONTINUED)
        if new is None:
            founding = api.Create(results.name_of(old), group=old.group, continues=old.id)
            founded = await actions.create(peer, founding)
            made += founded.messages
            new = await peer.circles.find(founded.id)
        made += (await follow(peer, old, new)).messages
        made += (await pins.carry_over(peer, old, new.id)).messages
        made += await _ask_again(peer, new)
        return api.Done(new.id, made)


def to_follow(peer: Peer, old: Circle) -> Circle | None:
    """Return the deputy's continuation, unless the owner has ever joined it or been declined."""
    community = peer.circles.community(old)
    later = community.after(old)
    if not later or any(_has_decided(each, peer.id) for each in later):
        return None
    listing = last_listing([old, *community.before(old)], peer.id)
    if listing is None:
        return None
    # Without the seat, a delegate who is out of their own circle would vote as a person.
    child = peer.circles.get(listing.seats.get(peer.id, ""))
    return None if child and not peer.circles.community(child).is_here(peer.id) else later[0]


def _has_decided(new: Circle, feed: FeedId) -> bool:
    """Return whether somebody has founded, joined or left a circle, or was removed or replaced."""
    return feed == new.founder or feed in new.requests or feed in new.refused


async def follow(peer: Peer, old: Circle, new: Circle) -> api.Done:
    """Ask to join a continuation. A delegate asks for the same seat, so that it keeps one vote."""
    seat = await asyncio.to_thread(_own_seat, peer, old)
    return await actions.join(peer, api.Join(new.id, seat))


def _own_seat(peer: Peer, old: Circle) -> MsgId | None:
    listing = last_listing([old, *peer.circles.community(old).before(old)], peer.id)
    child = peer.circles.get(listing.seats.get(peer.id, "")) if listing else None
    return child.id if child and peer.circles.community(child).is_here(peer.id) else None


def _check_deputy(peer: Peer, circle: Circle, feed: FeedId) -> None:
    if feed == peer.id or feed not in present(peer, circle) or not circle.has_joined(feed):
        raise ApiError("refused", N_("Only another member can become the deputy."))
    for new in peer.circles.successors(circle):
        if new.founder == feed and new.group == circle.group and new.remaining():
            words = N_("This person already continues the circle, so everybody would move at once.")
            raise ApiError("refused", words)


async def deputised(peer: Peer, name: str) -> Circle:
    """Return the circle whose deputy the owner is. Raises ApiError."""
    circle = await actions.indexed(peer, name)
    if circle.founder == peer.id and circle.deputy != peer.id:  # both have the same name
        old = await asyncio.to_thread(peer.circles.get, circle.continues or "")
        circle = old or circle
    if circle.deputy != peer.id or not circle.has_joined(peer.id):
        raise ApiError("refused", N_("Only the deputy of the circle can do this."))
    await asyncio.to_thread(finality.check_not_undone, peer, circle)
    return circle


async def _ask_again(peer: Peer, new: Circle) -> list[MsgId]:
    """Ask the open votes, dates and sign-ups again, except what spans several circles."""
    await folded(peer)
    now_ms = poll_actions.now_ms()
    tallies = await asyncio.to_thread(left_behind, peer, new, now_ms)
    made = []
    for poll in (each.poll for each in reversed(tallies)):
        is_past = bool(poll.times) and max(poll.times) <= now_ms
        if poll.kind.traits.is_asked_again and not (poll.counts_people or is_past):
            with suppress(ApiError):  # it must not hold up the others, and the page still lists it
                again = api.AskAgain(poll.key, circle=new.id)
                made += (await poll_actions.ask_again(peer, again)).messages
    return made
