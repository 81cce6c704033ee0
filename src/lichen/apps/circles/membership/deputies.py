"""Naming a deputy, continuing as one, and following one.

A deputy never writes the old minutes: silence cannot be told from being apart, so the steward may
still be writing them. The continuation is a circle of its own, and members stay in both.
"""

import asyncio

from lichen.apps.circles import api
from lichen.apps.circles.content import CHOICE, PROPOSAL
from lichen.apps.circles.input import parse_people
from lichen.apps.circles.membership import actions, pins, results
from lichen.apps.circles.membership.stewardship import continuation, present
from lichen.apps.circles.polls import actions as poll_actions
from lichen.apps.circles.polls.moves import left_behind
from lichen.apps.circles.view import folded
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import BLOCKS, ApiError, Circle, Peer
from lichen.words import N_

CONTINUATION_LOCK = "continue circle"


async def name_deputy(peer: Peer, request: api.NameDeputy) -> api.Done:
    """Name a deputy, or none."""
    deputy = None if request.deputy is None else parse_people([request.deputy])[0]
    async with peer.circles.lock:
        circle = await actions.stewarded(peer, request.circle)
        if deputy == circle.deputy:
            return api.Done(circle.id, [])
        if deputy is not None:
            await asyncio.to_thread(_check_deputy, peer, circle, deputy)
        return await actions.record(peer, circle, [{"deputy": deputy}])


async def continue_circle(peer: Peer, request: api.Continue) -> api.Done:
    """Continue a circle as its deputy. A second call only does what the first left undone."""
    async with peer.lock(CONTINUATION_LOCK):
        old = await deputised(peer, request.circle)
        new = await asyncio.to_thread(continuation, peer, old)
        made: list[MsgId] = []
        if new is None:
            founding = api.Create(results.name_of(old), group=old.group, continues=old.id)
            founded = await actions.create(peer, founding)
            made += founded.messages
            new = await peer.circles.find(founded.id)
        made += (await follow(peer, old, new)).messages
        made += (await pins.carry_over(peer, old, new.id)).messages
        made += await _ask_votes_again(peer, old, new)
        return api.Done(new.id, made)


def to_follow(peer: Peer, old: Circle) -> Circle | None:
    """Return the deputy's continuation, unless the owner has ever joined it or been declined."""
    new = continuation(peer, old) if peer.id in old.members else None
    if new is None or peer.relation(new.founder) == BLOCKS:
        return None
    is_decided = peer.id == new.founder or peer.id in new.requests or peer.id in new.refused
    return None if is_decided else new


async def follow(peer: Peer, old: Circle, new: Circle) -> api.Done:
    """Ask to join a continuation. A delegate asks for the same seat, so that it keeps one vote."""
    child = await asyncio.to_thread(peer.circles.get, old.seats.get(peer.id, ""))
    seat = child.id if child and peer.id in child.remaining() else None
    return await actions.join(peer, api.Join(new.id, seat))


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
    return circle


async def _ask_votes_again(peer: Peer, old: Circle, new: Circle) -> list[MsgId]:
    """Ask what only the steward could close, except what spans several circles."""
    await folded(peer)
    tallies = await asyncio.to_thread(left_behind, peer, old, new, poll_actions.now_ms())
    made = []
    for poll in (each.poll for each in reversed(tallies)):
        if poll.kind in (PROPOSAL, CHOICE) and not poll.counts_people:
            again = api.AskAgain(poll.key, circle=new.id)
            made += (await poll_actions.ask_again(peer, again)).messages
    return made
