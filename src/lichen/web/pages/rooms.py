"""The page of a joined room: attendants, aliases, its website, and leaving."""

from contextlib import suppress

from lichen.api.client import OfflineClient
from lichen.api.invites import REASONS, attendants_of, room_state
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.node.invites.rooms import JoinedRoom
from lichen.node.page import Answer, Moved, OwnVisit, Shown, digest_of
from lichen.node.paths import segment_of
from lichen.web.pages.network import feed_named, rows_of

ATTENDANTS_PER_PAGE = 50
_ACTS = {
    "alias": "rooms.registerAlias",
    "revoke": "rooms.revokeAlias",
    "sign-in": "rooms.signIn",
    "sign-out": "rooms.signOut",
    "leave": "rooms.leave",
}


async def show_room(
    visit: OwnVisit, error: ApiError | None = None, done: JsonValue = None
) -> Answer:
    """Show a room; ``done`` is the answer to a sign-in or sign-out."""
    room, asked = _room(visit), visit.query.get("from", "")
    first = int(asked[:9]) if asked.isdecimal() else 0
    everybody, end = attendants_of(visit.service, room.id), first + ATTENDANTS_PER_PAGE
    data = {
        "room": room_state(visit.service, room),
        "attempts": [row for row in rows_of(visit)[1] if row.peer == room.id],
        "attendants": everybody[first:end],
        "more_from": end if end < len(everybody) else None,
        "reasons": REASONS,
        "version": _version(visit),
        "faces": await visit.peer.faces(each.peer for each in everybody[first:end]),
        "typed": dict(visit.form),
        "fault": error,
        "done": done,
    }
    return Shown("web/room.html", data, 400 if error else 200)


async def watch_room(visit: OwnVisit) -> JsonValue:
    """Return a version that changes when somebody arrives, leaves or connects."""
    with suppress(ApiError):  # the room has been left
        return {"version": _version(visit)}
    return {"version": ""}


async def act_in_room(visit: OwnVisit) -> Answer:
    """Handle the page's buttons."""
    room, act = _room(visit), visit.form.get("act", "")
    args = room.id, visit.form.get("alias", ""), bool(visit.form.get("publish"))
    try:
        done = await OfflineClient(visit.service).call(_ACTS[act], *args) if act in _ACTS else None
    except ApiError as error:
        return await show_room(visit, error)
    if act.startswith("sign-"):
        return await show_room(visit, done=done)  # a form may not redirect to another site
    return Moved("/network" if act == "leave" else f"/network/room/{segment_of(room.id)}")


def _version(visit: OwnVisit) -> str:
    return digest_of((visit.service.shell.core.room(_room(visit).id), visit.peer.neighbours()))


def _room(visit: OwnVisit) -> JoinedRoom:
    return visit.service.rooms.find(feed_named(visit, "room"))
