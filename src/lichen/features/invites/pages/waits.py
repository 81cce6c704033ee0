"""The page on which a newcomer waits to get into a circle. ``joining.py`` routes to it.

A newcomer can wait for a circle in several ways, even at once:

- After a short friend link, for its maker to confirm them (``own_requests``).
- After that, or after a long link, for the circle's key and messages (``CircleLinks``).
- After a poster (a reusable link), or an open invitation on a Wi-Fi (``is_nearby``), for a member
  who takes requests ("door", a helper), then for the steward, who admits, and then for the circle's
  messages (``Applications``).
- As a member whose peer runs at a host, for those messages alone (``Admissions``).

The last three are ``PendingCircle`` values. The page shows one ``Wait``, and is loaded again when
the text of ``watch_wait`` changes. A ``code`` is six digits by which the other side recognises the
newcomer, since anybody can claim a name.

A pending circle's ``awaits`` names its stage, such as "door", "steward" or "circle", and its
``status`` is the sentence for that, or for its ``refusal``. ``Moved`` is a redirect.
"""

import asyncio

import msgspec

from lichen.api.client import OfflineClient
from lichen.features.invites import api
from lichen.features.invites.circle_links import CircleLinks
from lichen.features.invites.join import application_row, outcome
from lichen.features.invites.own_requests import own_requests
from lichen.features.invites.pages.parameters import circle_path, circle_title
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
    """What the page tells a newcomer: the state as ``text``, and what to do as ``advice``."""

    circle: LinkedCircle
    text: str
    advice: str
    code: str = ""
    """The six digits; empty unless somebody may want to compare them."""
    has_failed: bool = False
    """The request was refused or has expired. The page offers another link, or to hide the wait."""
    room: FeedId | None = None
    """For a helper who has lost their messages: the room (a relay server) with other members."""


def waiting_path(circle: MsgId) -> str:
    """Return the path of the page that waits for a circle, and then leads into it."""
    return f"/network/connect?circle={segment_of(circle)}"


async def show_wait(visit: OwnVisit, circle: MsgId) -> Answer:
    """Say what is awaited, or lead into the circle."""
    wait = _wait_for(visit, circle)
    known_circle = await asyncio.to_thread(visit.peer.circles.get, circle)
    # Without a wait or a known circle, there is nothing to show. That happens after "Stop waiting",
    # since the open page is loaded again as soon as the wait is over.
    if wait is None and known_circle is None:
        return Moved("/circles")
    # A failed attempt does not matter if the owner has joined in another way.
    if wait is None or (
        wait.has_failed and known_circle and known_circle.has_joined(visit.peer.id)
    ):
        return Moved(circle_path(circle))
    data = {
        "wait": wait,
        "title": await circle_title(visit, wait.circle),
        "asked": _editable_request(visit, wait),
    }
    return Shown("web/invites/waiting.html", data)


def _editable_request(visit: OwnVisit, wait: Wait) -> api.ApplicationRow | None:
    """Return the request behind a wait, if it was made with a poster and correcting it can help.

    A declined request can be corrected too: the steward then sees it as a new one.
    """
    application = Applications.of(visit.service).get(wait.circle.id)
    # The wait may be about another attempt for the same circle, such as a friend link. Like the
    # wait, ``with_removal`` says "removed" for "declined" if a steward has removed the owner.
    if not application or with_removal(visit.service.context, application.circle) != wait.circle:
        return None
    row = application_row(application)
    is_editable = not row.is_nearby and row.state in {"door", "steward", "declined"}
    return row if is_editable else None


async def watch_wait(visit: OwnVisit) -> JsonValue:
    """Return what is awaited, or null if nothing is."""
    circle_id = message_in(visit.query.get("circle", ""))
    wait = _wait_for(visit, circle_id) if circle_id else None
    return {"text": visit.words.translate(wait.text)} if wait else None


async def stop_waiting(visit: OwnVisit, circle: MsgId) -> Answer:
    """Give up a circle, by whichever way it was asked for. This also hides a failed wait."""
    client = OfflineClient(visit.service)
    for sent in own_requests(visit.service.context):
        if sent.link.circle and sent.link.circle.id == circle:
            await api.Refuse(sent.code).call(client)  # with an own code, this drops the request
    await CircleLinks.of(visit.service).forget(circle)
    await Admissions.of(visit.service).forget(circle)
    # Whatever is still pending is a request by poster or open invitation.
    if any(pending.id == circle for pending in visit.peer.circles.pending()):
        await api.CancelApplication(circle).call(client)
    return Moved("/circles")


def _wait_for(visit: OwnVisit, circle_id: MsgId) -> Wait | None:
    """Return the wait to show, or None. An attempt that goes on comes before a failed one."""
    pending = (candidate for candidate in visit.peer.circles.pending() if candidate.id == circle_id)
    waits = [
        *_confirmation_waits(visit, circle_id),
        *(_pending_wait(visit, candidate) for candidate in pending),
    ]
    return min(waits, key=lambda wait: wait.has_failed, default=None)


def _confirmation_waits(visit: OwnVisit, circle_id: MsgId) -> list[Wait]:
    """Return the wait for the maker of the latest short friend link into a circle, as a list.

    It is empty if there is no such link, or its maker has confirmed.
    """
    for sent in reversed(own_requests(visit.service.context)):
        linked = sent.link.circle
        if linked is None or linked.id != circle_id:
            continue
        if sent.state == "waiting":
            name = clean_line(sent.link.name, NAME_CHARACTERS_MAX)
            unnamed = N_("Waiting for your friend to confirm that it is you.")
            text = outcome("waiting", name) if name else unnamed
            return [Wait(linked, text, N_("Tell them this number:"), sent.code)]
        if sent.state == "refused":
            text = N_("Your request was not confirmed.")
            return [Wait(linked, text, ASK_AGAIN, has_failed=True)]
        break  # confirmed: an older link's state is out of date
    return []


def _pending_wait(visit: OwnVisit, pending: PendingCircle) -> Wait:
    """Return the wait for a pending circle, with the advice that fits it best."""
    if pending.refusal:
        ask_again = _OPEN_AGAIN if pending.is_nearby else ASK_AGAIN
        # A new link does not help against the steward's decision.
        advice = "" if pending.refusal in ("declined", "removed") else ask_again
        return Wait(pending, pending.status, advice, has_failed=True)
    # Only a request by poster or open invitation has a code. It is shown while the steward has the
    # request, and may ask for the number.
    part = Applications.of(visit.service) if pending.code else CircleLinks.of(visit.service)
    code = pending.code if pending.awaits == "steward" else ""
    # An error of the last background step is no failed wait, since the step is repeated.
    if error := part.faults.get(pending.id):
        return Wait(pending, error.message, error.hint, code)
    # Messages are awaited, but dialling fails for everybody who could bring them.
    if reason := why_unreached(visit.service, pending):
        return Wait(pending, *unreached_texts(reason))
    if pending.is_nearby:
        advice = N_("Tell whoever invited you this number:") if code else N_("Keep Lichen running.")
        return Wait(pending, pending.status, advice, code)
    if visit.peer.host:  # the host keeps the peer running
        advice = N_("You may be asked for this number:") if code else ""
        return Wait(pending, pending.status, advice, code)
    if code:
        advice = N_("Keep Lichen running. You may be asked for this number:")
        return Wait(pending, pending.status, advice, code)
    application = Applications.of(visit.service).get(pending.id)
    # The owner is one of the poster's helpers, and is asking after a restore. There may be no other
    # helper to answer, but any member can give the owner their messages back.
    if application and pending.awaits == "door" and visit.peer.id in application.doors:
        advice = N_("To get your circle back, connect to a member in the room.")
        return Wait(pending, pending.status, advice, room=application.room.peer)
    if pending.awaits == "door":  # the helpers of a replaced poster may all be gone
        advice = N_("Keep Lichen running. If this takes days, ask a member for a new link.")
        return Wait(pending, pending.status, advice)
    return Wait(pending, pending.status, N_("Keep Lichen running."))
