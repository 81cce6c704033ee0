"""Which circle Home and People show while the public network is off, and the list of the others.

The owner of this peer can switch off the pages of the public network. Home is then the page of one
circle, and the tab People lists its members. That *chosen* circle is the one that was opened last.
The heading of these pages lists the other circles, each with a count of what waits there.
"""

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
"""The name under which this peer stores the id of the chosen circle. It is not published."""


class Other(msgspec.Struct, frozen=True):
    """A circle to switch to."""

    circle: api.CircleSummary
    waiting: int
    """The number beside its name: unread messages or waiting polls, plus requests to join."""


def chosen_circle(peer: Peer) -> Circle | None:
    """Return the circle that was opened last; None if the owner has no circle.

    Without such a circle, it is the oldest private one, or else the oldest. Call this in a thread.
    """
    chosen_id = peer.note(CHOSEN)
    circles = peer.circles.current()
    return min(circles, key=lambda circle: (circle.id != chosen_id, not circle.group), default=None)


async def show_people(visit: Visit) -> Answer:
    """Lead to the members of the chosen circle or, without one, to the list of circles."""
    await visit.peer.circles.folded()
    circle = await asyncio.to_thread(chosen_circle, visit.peer)
    return Moved(f"{circle_path(circle.id)}/people" if circle else "/circles")


async def switcher(visit: Visit, circle: Circle) -> list[Other]:
    """Remember a circle as the chosen one, and return the owner's other circles.

    It is remembered only while the public network is off, and if the owner has joined it.
    """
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
        other for other in await asyncio.to_thread(peer.circles.current) if other.id != circle.id
    ]
    if not others:
        return []
    chats = await chat_items(visit)
    # ``recent`` reuses its result for a short time. Its None, while catching up, counts nothing.
    waiting = Counter(await recent(peer, _waiting_polls, visit.now * 1000))
    # A new poll is an unread message too, so they are not added: ``|`` takes the larger number.
    waiting |= Counter({circle_id: chat.unread for chat in chats for circle_id in chat.circles})

    def read(other: Circle) -> Other:
        count = waiting[other.id] + results.request_count(peer, other)
        return Other(results.circle_summary(peer, other), count)

    return await asyncio.to_thread(lambda: [read(other) for other in others])


def _waiting_polls(peer: Peer, now_ms: float) -> list[MsgId | None]:
    """Return the id of the circle under which each waiting poll is shown; None outside circles."""
    waiting = queries.select(peer, queries.without_requests(peer, now_ms), "waiting", now_ms)
    return [shown_in(peer, tally) for tally in waiting]
