"""What the owner's circles add to the notices of Home. ``app.py`` declares this hook.

The *owner* is the person who uses this peer. A notice's ``Urgency`` decides whether Home may show
it as a banner; a checklist has all of them. The first argument of a ``Notice`` is a name that tells
it from the others. ``is_everyday`` says that a button's page also works on a paired phone.
"""

import asyncio
from collections.abc import Iterator, Sequence

from lichen.appkit.forks import apart_in_circles, fork_warnings
from lichen.appkit.member_names import member_faces
from lichen.appkit.moving_away import read_plan
from lichen.apps.circles.expiry import STALE_MS
from lichen.apps.circles.membership.blocks import request_notes
from lichen.apps.circles.pages.frame import wording_of
from lichen.sdk import Circle
from lichen.sdk.web import Button, Notice, Urgency, Visit, segment_of
from lichen.words import N_


async def home_notices(visit: Visit) -> list[Notice]:
    """Return the notices about the circles that the owner is in, or has asked to join."""
    return await asyncio.to_thread(lambda: [*_notices(visit)])


def _notices(visit: Visit) -> Iterator[Notice]:
    plan = read_plan(visit.peer)
    # The owner is moving away from a circle, and wants their posts deleted. If that was asked on
    # the Wi-Fi, the host who runs their peer has to confirm it.
    if plan is not None and plan.stage == "awaits host":
        title = N_("Your move waits for your host to confirm.")
        button = Button(N_("Show"), "/circles/moving-away", is_everyday=True)
        yield Notice("own-move", Urgency.CANNOT_WAIT, title, button=button, icon="clock")
    circles = visit.peer.circles.current()
    yield from _about_forks(visit, circles)
    for circle in circles:
        if visit.has_public_network:  # otherwise Home is the circle's page, which says it
            yield from _about_blocked_request(visit, circle)
        yield from _about_lost_office(visit, circle)


def _about_forks(visit: Visit, circles: Sequence[Circle]) -> Iterator[Notice]:
    """Yield a notice if a fork keeps messages from passing between the owner and other members.

    A fork is two different messages at one position of a feed. ``apart.forked`` has the members
    whose feeds have one, and ``apart.unreached`` those who have another branch of the owner's.
    """
    peer = visit.peer
    apart = apart_in_circles(peer, {feed for circle in circles for feed in circle.members})
    if any(apart):
        say = wording_of(visit, member_faces(peer, [*apart.forked, *apart.unreached]))
        text = " ".join(fork_warnings(peer, apart, visit.words, say.people))
        yield Notice("forks", Urgency.LOSES_DATA, N_("Some messages do not arrive"), text)


def _about_blocked_request(visit: Visit, circle: Circle) -> Iterator[Notice]:
    """Yield a notice if a public block keeps the owner's request to join from the steward."""
    if notes := request_notes(visit.peer, circle):
        say = wording_of(visit, member_faces(visit.peer, [circle.steward]))
        title = N_("Your request to a circle does not arrive")
        text = " ".join(map(say.note, notes))
        name = f"request-{segment_of(circle.id)}"
        yield Notice(name, Urgency.STOPS_SENDING, title, text, _show_button(circle))


def _about_lost_office(visit: Visit, circle: Circle) -> Iterator[Notice]:
    """Yield a notice if a deputy has lately taken the owner's place as steward.

    A deputy does so by founding a new circle that continues the old one. So the time is that at
    which the founding, the first entry of its minutes, reached this peer.
    """
    peer = visit.peer
    is_recent = visit.now * 1000 < circle.minutes[0].statement.received_ms + STALE_MS
    if circle.steward == peer.id or not is_recent:
        return
    directly_before = peer.circles.community(circle).before(circle)[:1]
    if any(old.steward == peer.id for old in directly_before):
        say = wording_of(visit, member_faces(peer, [circle.steward]))
        text = N_("{name} has taken your place as the steward.", name=say.people([circle.steward]))
        name = f"steward-{segment_of(circle.id)}"
        title = N_("Your circle has a new steward")
        yield Notice(name, Urgency.WARNING, title, text, _show_button(circle), icon="people")


def _show_button(circle: Circle) -> Button:
    return Button(N_("Show"), f"/circles/{segment_of(circle.id)}", is_everyday=True)
