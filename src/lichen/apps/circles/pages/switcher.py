"""Which circle Home and People show while the public network is off, and the list of the others."""

import asyncio
from collections import Counter

import msgspec

from lichen.appkit.chat_list import chat_items
from lichen.apps.circles import api, queries
from lichen.apps.circles.membership import results
from lichen.apps.circles.paths import circle_path
from lichen.apps.circles.polls.moves import shown_in
from lichen.apps.circles.view import recent
from lichen.sdk import Circle, MsgId, Peer
from lichen.sdk.web import Answer, Moved, Visit

CHOSEN = "chosen-circle"
"""The note with the id of the circle that was opened last."""


class Other(msgspec.Struct, frozen=True):
    """A circle to switch to."""

    circle: api.CircleSummary
    waiting: int
    """Its unread messages, and the polls and requests to join that wait for the owner."""


def chosen_circle(peer: Peer) -> Circle | None:
    """Return the circle that was opened last, else the first, private ones preferred. Blocks."""
    chosen = peer.note(CHOSEN)
    circles = peer.circles.current()
    return min(circles, key=lambda each: (each.id != chosen, not each.group), default=None)


async def show_people(visit: Visit) -> Answer:
    """Lead to the members of the chosen circle or, without one, to the list of circles."""
    await visit.peer.circles.folded()
    circle = await asyncio.to_thread(chosen_circle, visit.peer)
    return Moved(f"{circle_path(circle.id)}/people" if circle else "/circles")


async def switcher(visit: Visit, circle: Circle) -> list[Other]:
    """Remember a circle as the chosen one, and return the others."""
    peer = visit.peer
    is_home = not visit.has_public_network and circle.has_joined(peer.id)
    if is_home and peer.note(CHOSEN) != circle.id:
        peer.set_note(CHOSEN, circle.id)
    return await others_of(visit, circle)


async def others_of(visit: Visit, circle: Circle) -> list[Other]:
    """Return the owner's circles except one; none while the public network is on."""
    if visit.has_public_network:
        return []
    peer = visit.peer
    others = [
        each for each in await asyncio.to_thread(peer.circles.current) if each.id != circle.id
    ]
    if not others:
        return []
    chats = await chat_items(visit)
    waiting = Counter(await recent(peer, _waiting_polls, visit.now * 1000))
    # A new poll is an unread message too, so the larger number counts.
    waiting |= Counter({key: chat.unread for chat in chats for key in chat.circles})

    def read(other: Circle) -> Other:
        count = waiting[other.id] + results.request_count(peer, other)
        return Other(results.circle_summary(peer, other), count)

    return await asyncio.to_thread(lambda: [read(each) for each in others])


def _waiting_polls(peer: Peer, now_ms: float) -> list[MsgId | None]:
    """Return the circle of each poll that waits for the owner."""
    waiting = queries.select(peer, queries.without_requests(peer, now_ms), "waiting", now_ms)
    return [shown_in(peer, each) for each in waiting]
