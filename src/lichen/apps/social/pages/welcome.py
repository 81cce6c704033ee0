"""The welcome page: a checklist of first steps that updates while it is open."""

import asyncio
from contextlib import suppress

import msgspec

from lichen.apps.social.api import SetName
from lichen.apps.social.names import set_name
from lichen.apps.social.pages import drafts
from lichen.apps.social.pages.threads import WELCOMED
from lichen.features.invites.join import joined_in, outcome
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.people.faces import faces
from lichen.sdk import ApiError, Face, LogPage, StoreError, network_of
from lichen.sdk.web import Answer, Moved, Shown, Visit, digest_of

ONE = LogPage(limit=1)
FACES_MAX = 8
"""The number of followed people shown: one row on a phone."""


class Steps(msgspec.Struct, frozen=True):
    """The progress of the first steps, and the data that the open ones show."""

    name: str
    has_picture: bool
    lan: str
    door: tuple[tuple[FeedId, str], ...]
    """The peers discovered on the local network, with their addresses."""
    near: tuple[FeedId, ...]
    """The connected peers."""
    follows: tuple[FeedId, ...]
    has_written: bool
    is_guarded: bool
    has_met: bool = False
    """Whether a peer has ever connected, or other people's messages were imported."""
    has_proxy: bool = False
    rooms: tuple[tuple[FeedId, str], ...] = ()
    """The joined rooms, each with its name."""
    has_device: bool = False
    has_checked_words: bool = False
    is_unused: bool = False
    """The key has published nothing, here or elsewhere, so an existing identity can replace it."""


async def show_retry(visit: Visit, address: str, error: ApiError) -> Answer:
    """Show the steps with a failed address in its field, and the error."""
    return await show_welcome(visit, error, address)


async def show_welcome(
    visit: Visit,
    error: ApiError | None = None,
    address: str | None = None,
    start_error: ApiError | None = None,
) -> Answer:
    """Show the steps."""
    await visit.peer.folded()
    steps = await read_steps(visit)
    draft = drafts.find_draft(visit, visit.peer.id)
    seen = await _faces_of(visit, steps)
    joined = joined_in(visit.query, dict(steps.rooms))
    autostart = None if visit.device else visit.peer.autostart
    return Shown(
        "social/welcome.html",
        {
            "steps": steps,
            "version": _version_of(steps, seen),
            "fault": error,
            "joined": joined,
            "outcome": outcome,
            "bad_address": address,
            "shown_follows": steps.follows[:FACES_MAX],
            "typed": dict(visit.form) or (draft.fields if draft else {}),
            "own": visit.peer.id,
            "faces": seen | await visit.peer.faces([joined.peer] if joined else []),
            "reachable": visit.peer.status().addresses,
            "autostart": autostart and await asyncio.to_thread(autostart.state),
            "is_in_menu": autostart and await asyncio.to_thread(autostart.is_in_menu),
            "start_fault": start_error,
        },
        400 if error or start_error else 200,
    )


async def read_steps(visit: Visit) -> Steps:
    """Return the owner's progress."""
    peer, own = visit.peer, visit.peer.id
    status = peer.status()
    near = tuple(visit.peer.neighbours())
    face = (await asyncio.to_thread(faces, peer, own, [own]))[own]
    network = await asyncio.to_thread(network_of, peer, own)
    return Steps(
        name=face.name or "",
        has_picture=face.image is not None,
        lan=status.lan_mode,
        door=tuple(each for each in status.nearby if each[0] not in near),
        near=near,
        follows=tuple(sorted(network.follows)),
        has_written=bool(peer.views.by_author(own, ONE, kind="post")),
        is_guarded=status.is_guarded and not status.is_paused,
        has_met=bool(near) or status.has_met or peer.log.count() > peer.log.received(own),
        has_proxy=status.has_proxy,
        rooms=status.rooms,
        has_device=status.device_count > 0,
        has_checked_words=status.has_checked_words,
        is_unused=not peer.log.received(own) and not status.is_guarded,
    )


async def _faces_of(visit: Visit, steps: Steps) -> dict[FeedId, Face]:
    return await visit.peer.faces({*steps.near, *steps.follows[:FACES_MAX], *dict(steps.door)})


def _version_of(steps: Steps, seen: dict[FeedId, Face]) -> str:
    return digest_of((steps, sorted((feed, face.name, face.image) for feed, face in seen.items())))


async def watch_welcome(visit: Visit) -> JsonValue:
    """Return a version that changes with the steps, the nearby peers and their names."""
    steps = await read_steps(visit)
    return {"version": _version_of(steps, await _faces_of(visit, steps))}


async def save_own_name(visit: Visit) -> Answer:
    """Publish the owner's name."""
    name, own = visit.form.get("name", ""), visit.peer.id
    with suppress(StoreError):
        drafts.save(visit, own, {"name": name})
    async with visit.peer.lock(SetName.LOCK):
        await set_name(visit.peer, SetName(own, name))
    with suppress(StoreError):
        drafts.drop(visit, own)
    return Moved("/welcome")


async def set_autostart(visit: Visit) -> Answer:
    """Install or remove the service that starts the peer at login, or the menu entry."""
    step = "menu" if "menu" in visit.form else "start"
    if autostart := visit.peer.autostart:
        turn = autostart.turn_menu if step == "menu" else autostart.turn
        try:
            async with visit.peer.lock("autostart"):
                await asyncio.to_thread(turn, visit.form.get(step) == "on")
        except ApiError as error:
            return await show_welcome(visit, start_error=error)
    return Moved(f"/welcome#{step}-step")


async def leave_welcome(visit: Visit) -> Answer:
    """Redirect to Home, and stop showing the welcome page automatically."""
    visit.peer.set_note(WELCOMED, True)
    return Moved("/")
