"""The page on which a newcomer waits for a circle, after a poster or a friend link."""

import asyncio

import msgspec

from lichen.api.client import OfflineClient
from lichen.features.invites import api
from lichen.features.invites.circle_links import CircleLinks
from lichen.features.invites.join import application_row, outcome
from lichen.features.invites.own_requests import own_requests
from lichen.features.invites.pages.network import circle_path, circle_title
from lichen.features.invites.posters.admissions import Admissions
from lichen.features.invites.posters.applications import Applications
from lichen.features.invites.rendezvous import NAME_CHARACTERS_MAX
from lichen.features.invites.unreached import why_unreached
from lichen.feed.canonical import JsonValue
from lichen.feed.invites import LinkedCircle
from lichen.feed.message import FeedId, MsgId
from lichen.node.interface.page import Answer, Moved, OwnVisit, Shown
from lichen.node.interface.paths import segment_of
from lichen.node.invites.pending_circles import PendingCircle, unreached_texts, with_removal
from lichen.sdk.forms import message_in
from lichen.text.lines import clean_line
from lichen.words import N_

ASK_AGAIN = N_("Ask a member for a new link.")
_OPEN_AGAIN = N_("Ask whoever invited you to do so again.")


class Wait(msgspec.Struct, frozen=True):
    """What a newcomer is told. ``code`` is empty unless somebody may want to compare it."""

    circle: LinkedCircle
    text: str
    advice: str
    code: str = ""
    has_failed: bool = False
    room: FeedId | None = None
    """Where the owner, who is a helper and has lost their messages, finds the other members."""


def waiting_path(circle: MsgId) -> str:
    """Return the path of the page that waits for a circle, and then leads into it."""
    return f"/network/connect?circle={segment_of(circle)}"


async def show_wait(visit: OwnVisit, circle: MsgId) -> Answer:
    """Say what is awaited, or lead into the circle."""
    wait = _wait_for(visit, circle)
    known = await asyncio.to_thread(visit.peer.circles.get, circle)
    # "Stop waiting" can end here too, since the page is loaded again as soon as the wait is over.
    if wait is None and known is None:
        return Moved("/circles")
    if wait is None or (wait.has_failed and known and known.has_joined(visit.peer.id)):
        return Moved(circle_path(circle))
    data = {
        "wait": wait,
        "title": await circle_title(visit, wait.circle),
        "asked": _editable(visit, wait),
    }
    return Shown("web/invites/waiting.html", data)


def _editable(visit: OwnVisit, wait: Wait) -> api.ApplicationRow | None:
    """Return the request that was made with a poster, while correcting it can help."""
    found = Applications.of(visit.service).get(wait.circle.id)
    is_awaited = found and with_removal(visit.service.context, found.circle) == wait.circle
    row = application_row(found) if found and is_awaited else None
    return (
        row if row and not row.is_nearby and row.state in {"door", "steward", "declined"} else None
    )


async def watch_wait(visit: OwnVisit) -> JsonValue:
    """Return what is awaited, or null if nothing is."""
    circle = message_in(visit.query.get("circle", ""))
    wait = _wait_for(visit, circle) if circle else None
    return {"text": visit.words.translate(wait.text)} if wait else None


async def stop_waiting(visit: OwnVisit, circle: MsgId) -> Answer:
    """Give up a circle, by whichever way it was asked for."""
    client = OfflineClient(visit.service)
    for sent in own_requests(visit.service.context):
        if sent.link.circle and sent.link.circle.id == circle:
            await api.Refuse(sent.code).call(client)
    await CircleLinks.of(visit.service).forget(circle)
    await Admissions.of(visit.service).forget(circle)
    if any(each.id == circle for each in visit.peer.circles.pending()):
        await api.CancelApplication(circle).call(client)
    return Moved("/circles")


def _wait_for(visit: OwnVisit, circle: MsgId) -> Wait | None:
    """Return the state of a circle. An attempt that goes on comes before one that has failed."""
    pending = (each for each in visit.peer.circles.pending() if each.id == circle)
    waits = [*_confirmation(visit, circle), *(_admission(visit, each) for each in pending)]
    return min(waits, key=lambda wait: wait.has_failed, default=None)


def _confirmation(visit: OwnVisit, circle: MsgId) -> list[Wait]:
    """Return the wait for the maker of the latest short friend link, unless they have confirmed."""
    for sent in reversed(own_requests(visit.service.context)):
        linked = sent.link.circle
        if linked is None or linked.id != circle:
            continue
        if sent.state == "waiting":
            name = clean_line(sent.link.name, NAME_CHARACTERS_MAX)
            unnamed = N_("Waiting for your friend to confirm that it is you.")
            text = outcome("waiting", name) if name else unnamed
            return [Wait(linked, text, N_("Tell them this number:"), sent.code)]
        if sent.state == "refused":
            text = N_("Your request was not confirmed.")
            return [Wait(linked, text, ASK_AGAIN, has_failed=True)]
        break
    return []


def _admission(visit: OwnVisit, pending: PendingCircle) -> Wait:
    if pending.refusal:
        ask_again = _OPEN_AGAIN if pending.is_nearby else ASK_AGAIN
        advice = "" if pending.refusal in ("declined", "removed") else ask_again
        return Wait(pending, pending.status, advice, has_failed=True)
    part = Applications.of(visit.service) if pending.code else CircleLinks.of(visit.service)
    code = pending.code if pending.awaits == "steward" else ""
    if fault := part.faults.get(pending.id):
        return Wait(pending, fault.message, fault.hint, code)
    if reason := why_unreached(visit.service, pending):
        return Wait(pending, *unreached_texts(reason))
    if pending.is_nearby:
        advice = N_("Tell whoever invited you this number:") if code else N_("Keep Lichen running.")
        return Wait(pending, pending.status, advice, code)
    if visit.peer.host:
        advice = N_("You may be asked for this number:") if code else ""
        return Wait(pending, pending.status, advice, code)
    if code:
        advice = N_("Keep Lichen running. You may be asked for this number:")
        return Wait(pending, pending.status, advice, code)
    asked = Applications.of(visit.service).get(pending.id)
    if asked and pending.awaits == "door" and visit.peer.id in asked.doors:
        advice = N_("To get your circle back, connect to a member in the room.")
        return Wait(pending, pending.status, advice, room=asked.room.peer)
    if pending.awaits == "door":  # the helpers of a replaced poster may all be gone
        advice = N_("Keep Lichen running. If this takes days, ask a member for a new link.")
        return Wait(pending, pending.status, advice)
    return Wait(pending, pending.status, N_("Keep Lichen running."))
