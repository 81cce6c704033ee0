"""The page that helps to find a room, and the page of a joined room.

A room is a server that relays connections between peers. Its attendants are the peers that are in
it now, and an alias is a public link to one member. A room can have a website, to which a member's
peer signs a browser in.

``OfflineClient`` calls the peer's API within this process, ``Moved`` is a redirect, and ``faces``
are names and pictures. If ``act_in_room`` raises ApiError, ``show_room`` gets it as ``error``.
"""

from contextlib import suppress

from lichen.api.client import OfflineClient
from lichen.appkit.forms import shown_form
from lichen.features.invites import api, join, rendezvous
from lichen.features.invites.aliases import friends_aliases
from lichen.features.invites.circle_links import CircleLinks
from lichen.features.invites.pages.network import address_rows
from lichen.features.invites.pages.parameters import feed_named, optional_circle_id
from lichen.features.invites.service import REASONS, attendants_of, room_state
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, OwnVisit, Shown, digest_of
from lichen.node.interface.paths import segment_of
from lichen.node.invites.rooms import JoinedRoom

ATTENDANTS_PER_PAGE = 50


async def show_rooms(visit: OwnVisit) -> Answer:
    """Explain rooms, how to find or run one, and what works without.

    ``?circle`` names the circle to which the owner is about to invite somebody.
    """
    circle_id = optional_circle_id(visit)
    circle = await CircleLinks.of(visit.service).describe(circle_id) if circle_id else None
    return Shown("web/invites/rooms.html", await meeting_places(visit) | {"circle": circle})


async def meeting_places(visit: OwnVisit) -> dict[str, object]:
    """Return page data on where this peer can meet others. The form for friend links uses it too.

    ``joined`` is the result of an invite that was just used, or None. ``is_public`` and
    ``is_local`` say whether this peer has a public or a local address. ``suggested`` has the
    aliases of followed people in rooms that are not joined.
    """
    service = visit.service
    suggested = await friends_aliases(service)
    joined = join.joined_in(visit.query, dict(visit.peer.status().rooms))
    return {
        "joined": joined,
        "outcome": join.outcome,  # the function that puts ``joined`` into words
        "rooms": rendezvous.best_rooms(service),
        "is_public": bool(rendezvous.own_addresses(service, is_local=False)),
        "is_local": bool(rendezvous.own_addresses(service, is_local=True)),
        "suggested": suggested,
        "faces": await visit.peer.faces(entry.peer for entry in (*suggested, joined) if entry),
    }


async def show_room(
    visit: OwnVisit, error: ApiError | None, done: api.SignInLink | api.AffectedRoom | None = None
) -> Answer:
    """Show a room, with one page of its attendants, from the index ``?from``.

    ``done`` is the answer to a sign-in or sign-out that was just made.
    """
    room = _room(visit)
    from_text = visit.query.get("from", "")
    first = int(from_text[:9]) if from_text.isdecimal() else 0
    attendants = attendants_of(visit.service, room.id)
    end = first + ATTENDANTS_PER_PAGE
    data = {
        "room": room_state(visit.service, room),
        # The room's addresses, and how dialling them goes; empty while it is connected.
        "attempts": [row for row in address_rows(visit) if row.peer == room.id],
        "attendants": attendants[first:end],
        "more_from": end if end < len(attendants) else None,  # ``?from`` of the next page
        "reasons": REASONS,  # the texts for why an attendant is connected, or is not
        "version": _room_version(visit),
        "faces": await visit.peer.faces(
            [room.id, *(attendant.peer for attendant in attendants[first:end])]
        ),
        "done": done,
    }
    return shown_form(visit, "web/invites/room.html", data, error)


async def watch_room(visit: OwnVisit) -> JsonValue:
    """Return a version that changes when somebody arrives, leaves or connects.

    The open page repeats this query, and is refreshed when the version differs from its own.
    """
    with suppress(ApiError):  # the room has been left; the empty version refreshes the page
        return {"version": _room_version(visit)}
    return {"version": ""}


async def act_in_room(visit: OwnVisit) -> Answer:
    """Handle the page's buttons. The owner's paired phone (``device``) may only sign in and out."""
    room = _room(visit)
    act = visit.form.get("act", "")
    if visit.device and act not in {"sign-in", "sign-out"}:
        return Shown("web/devices/closed.html", status=403)
    client = OfflineClient(visit.service)
    alias = visit.form.get("alias", "")
    match act:
        case "sign-in":  # a form may not redirect to another site, so the page shows the link
            return await show_room(visit, None, await api.SignInToRoom(room.id).call(client))
        case "sign-out":
            return await show_room(visit, None, await api.SignOutOfRoom(room.id).call(client))
        case "leave":
            await api.LeaveRoom(room.id).call(client)
            return Moved("/network")
        case "alias":  # with ``publish``, a public message also tells the owner's followers
            await api.RegisterAlias(room.id, alias, bool(visit.form.get("publish"))).call(client)
        case "revoke":
            await api.RevokeAlias(room.id, alias).call(client)
    return Moved(f"/network/room/{segment_of(room.id)}")


def _room_version(visit: OwnVisit) -> str:
    return digest_of((visit.service.shell.core.room(_room(visit).id), visit.peer.neighbours()))


def _room(visit: OwnVisit) -> JoinedRoom:
    return visit.service.rooms.find(feed_named(visit, "room"))
