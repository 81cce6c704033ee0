"""The page on which a steward admits or declines those who have asked by poster or nearby.

The list never changes while it is shown, so that nobody is admitted unseen.
"""

import asyncio
from functools import partial
from urllib.parse import urlencode

from msgspec.structs import replace

from lichen.api.client import OfflineClient
from lichen.appkit.forms import shown_form
from lichen.features.invites import api
from lichen.features.invites.pages.network import circle_at, circle_path, ticked
from lichen.features.invites.posters.wording import WARNINGS, cautions, may_be_known
from lichen.feed.canonical import JsonValue
from lichen.feed.message import MsgId
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, OwnVisit, digest_of
from lichen.node.interface.paths import segment_of
from lichen.sdk.forms import message_in
from lichen.words import N_

SHOWN_MAX = 300
"""The requests on the page: all that the helpers of one poster take."""


async def show_requests(visit: OwnVisit, error: ApiError | None) -> Answer:
    """List the waiting requests, or with ``?declined`` the declined ones."""
    circle = await visit.peer.circles.find(circle_at(visit))
    path = circle_path(circle.id)
    if circle.steward != visit.peer.id:
        return Moved(path)
    request = api.ListPosterRequests(circle.id, with_declined=True)
    rows = await request.call(OfflineClient(visit.service))
    waiting = [row for row in rows if not row.is_declined]
    declined = [row for row in reversed(rows) if row.is_declined]
    if circle.applicants() and not (rows or visit.query or error):
        return Moved(f"{path}/minutes#requests")
    shown = (declined if "declined" in visit.query else waiting)[:SHOWN_MAX]
    admitted = visit.query.get("admitted", "")[:3]
    poster = await api.ShowPoster(circle.id).call(OfflineClient(visit.service))
    data = {
        "circle": circle.id,
        "title": circle.name,
        "path": path,
        "is_private": circle.group is not None,
        "requests": shown,
        "ticked": _ticked_among(visit, shown),
        "warning": WARNINGS.get(poster.warning or ""),
        "faces": await visit.peer.faces((row.host for row in shown if row.host), circle=circle),
        "cautions": cautions,
        "has_others": len(circle.ever_members) > 1 or circle.continues is not None,
        "replacement_path": partial(_replacement_path, circle.id),
        "shows_declined": "declined" in visit.query,
        "has_declined": bool(declined),
        "applicant_count": len(circle.applicants()),
        "admitted_count": int(admitted) if admitted.isdecimal() and not visit.form else 0,
        "version": digest_of([row.code for row in waiting]),
    }
    page = shown_form(visit, "web/invites/admission.html", data, error)
    nearby = {
        "invitation": visit.peer.own_invitation(circle.id),
        "has_poster": bool(circle.posters),
        "is_hidden": not visit.service.lan.allows_beeps,
    }
    return replace(page, template_only=nearby)


def _ticked_among(visit: OwnVisit, shown: list[api.PosterRequestRow]) -> set[str]:
    """Return who is ticked. A single request is, unless it is left over from an answer."""
    if visit.form.get("act") == "all":
        return set(visit.form.get("shown", "").split())
    is_single = not (visit.form or visit.query) and len(shown) == 1
    if is_single and not (shown[0].has_namesake or shown[0].was_removed):
        return {shown[0].feed}
    return set(ticked(visit))


async def answer_requests(visit: OwnVisit) -> Answer:
    """Admit or decline the ticked people, or tick all who were shown.

    Whoever may have been here before is not admitted yet: the steward is asked in whose place.
    """
    circle = circle_at(visit)
    people = ticked(visit)
    act = visit.form.get("act")
    if act not in {"admit", "decline"}:
        return await show_requests(visit, None)
    if not people:
        raise ApiError("usage", N_("Tick at least one person."))
    client = OfflineClient(visit.service)
    path = f"{circle_path(circle)}/requests"
    if act == "decline":
        await api.DeclineRequests(circle, people).call(client)
        return Moved(f"{path}?admitted=0")
    as_new = "as-new" in visit.form
    rows = [] if as_new else await api.ListPosterRequests(circle, with_declined=True).call(client)
    known = {row.feed: row for row in rows if row.feed in people and may_be_known(row)}
    new = [feed for feed in people if feed not in known]
    request = api.AdmitRequests(circle, new, share_history=True, as_new=as_new)
    admitted = await request.call(client)
    if known:
        first = next(iter(known.values()))
        return Moved(_replacement_path(circle, first, len(admitted.people)))
    return Moved(f"{path}?admitted={len(admitted.people)}")


def _replacement_path(circle: MsgId, row: api.PosterRequestRow, admitted_count: int = 0) -> str:
    """Return the page that admits somebody in a member's place, with the only one of that name."""
    query = {"person": segment_of(row.feed)}
    if len(row.resembles) == 1:
        query["old"] = segment_of(row.resembles[0])
    if admitted_count:
        query["admitted"] = str(admitted_count)
    return f"{circle_path(circle)}/replacement?{urlencode(query)}"


async def watch_requests(visit: OwnVisit) -> JsonValue:
    """Return a notice if the waiting requests are not those of the page's ``version``.

    A page that lists no requests has no version, and is told how many people wait.
    """
    circles = visit.peer.circles
    key = message_in(visit.query.get("circle", ""))
    await circles.folded()
    circle = await asyncio.to_thread(circles.get, key) if key else None
    waiting = await asyncio.to_thread(circles.poster_requests, circle) if circle else []
    if not waiting or digest_of([each.code for each in waiting]) == visit.query.get("version"):
        return None
    words = visit.words
    if "version" in visit.query:
        return {"text": words.gettext("Show the latest requests")}
    count = len(waiting)
    text = words.ngettext("%(num)s person wants to join", "%(num)s people want to join", count)
    return {"text": text % {"num": words.number(count)}}
