"""The page on which a circle's steward admits or declines those who have asked to join.

It lists the requests made with a poster (a reusable link), or with an open invitation (a broadcast
on the Wi-Fi). "Applicants" are different: they have asked with a message of their own, and are
answered on the page of the circle's minutes.

A list of requests never changes while it is shown, so that nobody is admitted unseen.
``watch_requests`` offers to reload the page; only an empty page reloads by itself.

Somebody who returns with a new identity would count twice. So they are sent to the page
``replacement``, which admits them in place of their old one.

A ``visit`` is one request for a page, and ``Moved`` a redirect. ``OfflineClient`` calls the peer's
API within this process. If ``answer_requests`` raises ApiError, ``show_requests`` gets it as
``error``. A request's ``code`` is six digits that its sender sees too, since anybody can claim a
name.
"""

import asyncio
from functools import partial
from urllib.parse import urlencode

from msgspec.structs import replace

from lichen.api.client import OfflineClient
from lichen.appkit.forms import shown_form
from lichen.features.invites import api
from lichen.features.invites.pages.parameters import circle_path, required_circle_id, ticked
from lichen.features.invites.posters.wording import WARNINGS, cautions, may_be_known
from lichen.feed.canonical import JsonValue
from lichen.feed.message import MsgId
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, OwnVisit, digest_of
from lichen.node.interface.paths import segment_of
from lichen.sdk.forms import message_in
from lichen.words import N_

SHOWN_MAX = 300
"""The most requests on the page: the 100 that each of a poster's three helpers takes."""


async def show_requests(visit: OwnVisit, error: ApiError | None) -> Answer:
    """List the waiting requests, or with ``?declined`` the declined ones, newest first.

    ``?admitted=N`` says how many people the form has just admitted, and ``cleared`` that nobody
    was left waiting then.
    """
    circle = await visit.peer.circles.find(required_circle_id(visit))
    path = circle_path(circle.id)
    if circle.steward != visit.peer.id:
        return Moved(path)
    request = api.ListPosterRequests(circle.id, with_declined=True)
    rows = await request.call(OfflineClient(visit.service))
    waiting = [row for row in rows if not row.is_declined]
    declined = [row for row in reversed(rows) if row.is_declined]
    # If this page has no request, not even a declined one, lead to the applicants. A query or an
    # error means that the steward has just used this page.
    if circle.applicants() and not (rows or visit.query or error):
        return Moved(f"{path}/minutes#requests")
    listed = (declined if "declined" in visit.query else waiting)[:SHOWN_MAX]
    admitted = visit.query.get("admitted", "")[:3]  # untrusted, and ``SHOWN_MAX`` has three digits
    poster = await api.ShowPoster(circle.id).call(OfflineClient(visit.service))
    data = {
        "circle": circle.id,
        "title": circle.name,
        "path": path,
        "is_private": circle.group is not None,
        "requests": listed,
        "ticked": _ticked_among(visit, listed),
        "warning": WARNINGS.get(poster.warning or ""),
        "faces": await visit.peer.faces((row.host for row in listed if row.host), circle=circle),
        "cautions": cautions,
        # Whether there is anybody in whose place a newcomer could be admitted.
        "has_others": len(circle.ever_members) > 1 or circle.continues is not None,
        "replacement_path": partial(_replacement_path, circle.id),
        "shows_declined": "declined" in visit.query,
        "has_declined": bool(declined),
        "applicant_count": len(circle.applicants()),
        # A sent form means that this is an error or "Tick all", and nobody has just been admitted.
        "admitted_count": int(admitted) if admitted.isdecimal() and not visit.form else 0,
        # A corrected request has another code, so it changes the version too.
        "version": digest_of([row.code for row in waiting]),
    }
    page = shown_form(visit, "web/invites/admission.html", data, error)
    invitation_data = {
        "invitation": visit.peer.own_invitation(circle.id),
        "has_poster": bool(circle.posters),
        "is_hidden": not visit.service.lan.allows_beeps,  # members cannot find it on the Wi-Fi
    }
    # Scripts can fetch a page's ``data`` as JSON, where these values are null.
    return replace(page, template_only=invitation_data)


def _ticked_among(visit: OwnVisit, listed: list[api.PosterRequestRow]) -> set[str]:
    """Return the ids whose checkboxes are ticked.

    "Tick all" covers those whom the form listed, and nobody who has asked since. A single request
    is ticked at first, unless it is left over from an answer, has a namesake, or its sender was
    removed. Otherwise the ticks of the sent form stay, as after an error.
    """
    if visit.form.get("act") == "all":
        return set(visit.form.get("shown", "").split())
    may_be_left_over = bool(visit.query) and "cleared" not in visit.query
    is_single = not (visit.form or may_be_left_over) and len(listed) == 1
    if is_single and not (listed[0].has_namesake or listed[0].was_removed):
        return {listed[0].feed}
    return set(ticked(visit))


async def answer_requests(visit: OwnVisit) -> Answer:
    """Admit or decline the ticked people, or show the page again with all ticked.

    Somebody may have been a member before if they say so, or have a name like that of a present or
    former member. They are not admitted yet, unless the form says ``as-new``. The others are, and
    the steward is then led to the page ``replacement`` for the first of the rest.
    """
    circle_id = required_circle_id(visit)
    people = ticked(visit)
    act = visit.form.get("act")
    if act not in {"admit", "decline"}:  # the button "Tick all"
        return await show_requests(visit, None)
    if not people:
        raise ApiError("usage", N_("Tick at least one person."))
    client = OfflineClient(visit.service)
    if act == "decline":
        await api.DeclineRequests(circle_id, people).call(client)
        return await _back_to_requests(client, circle_id, 0)
    as_new = "as-new" in visit.form
    rows = (
        [] if as_new else await api.ListPosterRequests(circle_id, with_declined=True).call(client)
    )
    returning = {row.feed: row for row in rows if row.feed in people and may_be_known(row)}
    new = [feed for feed in people if feed not in returning]
    # The form of a private circle has warned that newcomers can read its history.
    request = api.AdmitRequests(circle_id, new, share_history=True, as_new=as_new)
    admitted = await request.call(client)
    if returning:
        first = next(iter(returning.values()))
        return Moved(_replacement_path(circle_id, first, len(admitted.people)))
    return await _back_to_requests(client, circle_id, len(admitted.people))


async def _back_to_requests(client: OfflineClient, circle_id: MsgId, admitted_count: int) -> Moved:
    """Lead back to the list after an answer, with the query that ``show_requests`` reads."""
    query = {"admitted": admitted_count}
    if not await api.ListPosterRequests(circle_id).call(client):
        query["cleared"] = 1
    return Moved(f"{circle_path(circle_id)}/requests?{urlencode(query)}")


def _replacement_path(circle_id: MsgId, row: api.PosterRequestRow, admitted_count: int = 0) -> str:
    """Return the path of the page that admits somebody in a member's place.

    If exactly one present or former member has a similar name, they are preselected.
    """
    query = {"person": segment_of(row.feed)}
    if len(row.resembles) == 1:
        query["old"] = segment_of(row.resembles[0])
    if admitted_count:
        query["admitted"] = str(admitted_count)
    return f"{circle_path(circle_id)}/replacement?{urlencode(query)}"


async def watch_requests(visit: OwnVisit) -> JsonValue:
    """Return a notice if the waiting requests are not those of the page's ``version``.

    An open page repeats this query when messages arrive, and hides the notice for None. The
    poster's page sends no version, and is told how many people wait.
    """
    circles = visit.peer.circles
    circle_id = message_in(visit.query.get("circle", ""))
    await circles.folded()  # wait briefly until the newest messages are indexed
    circle = await asyncio.to_thread(circles.get, circle_id) if circle_id else None
    waiting = await asyncio.to_thread(circles.poster_requests, circle) if circle else []
    if not waiting:
        return None
    if digest_of([request.code for request in waiting]) == visit.query.get("version"):
        return None
    translator = visit.words
    if "version" in visit.query:
        return {"text": translator.gettext("Show the latest requests")}
    count = len(waiting)
    text = translator.ngettext("%(num)s person wants to join", "%(num)s people want to join", count)
    return {"text": text % {"num": translator.number(count)}}
