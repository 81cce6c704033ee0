"""Tells a newcomer why the messages of a circle do not come: every dial for them has failed.

After using a link, or being admitted by poster, the owner waits for the circle's key or messages.
They come from the inviter, the circle's creator, its stewards, or the poster's helpers (``doors``:
the members who take its requests), often by a tunnel through the poster's room. The waiting page
and ``poster.waiting`` show the reason.
"""

from lichen.feed.rooms import room_of
from lichen.node.invites.pending_circles import PendingCircle, applications
from lichen.node.runtime.service import Service


def why_unreached(service: Service, pending: PendingCircle) -> str:
    """Return why the circle's people cannot be dialled, as a key of ``net.failures.FAILURES``.

    Return "" if the request was refused, if the owner waits for something other than messages, if
    one of those people is connected, or if an address is still to be tried.
    """
    if pending.refusal or pending.awaits not in ("key", "circle"):
        return ""
    sources = {pending.inviter, pending.creator}
    room_id = None
    for application in applications(service.context):
        if application.circle.id == pending.id:
            room_id = application.room.peer
            sources |= {room_id, *application.doors, *application.stewards}
    status = service.shell.core.snapshot()
    # A poster does not name all its helpers, but each is dialled through the poster's room.
    sources |= {
        entry.peer for entry in status.addresses if room_id and room_of(entry.address) == room_id
    }
    connected = {link.peer for link in status.peers}
    # A room that only relays brings no messages, so being connected to it does not count.
    exchanging = {link.peer for link in status.peers if not service.rooms.is_only_room(link)}
    if sources & exchanging:
        return ""
    dialled = [entry for entry in status.addresses if entry.peer in sources - connected]
    if not dialled or not all(entry.failures for entry in dialled):
        return ""
    # A direct address comes first. If the room itself is out of reach, its failure explains those
    # of the tunnels through it.
    return min(dialled, key=lambda entry: room_of(entry.address) is not None).last_error or ""
