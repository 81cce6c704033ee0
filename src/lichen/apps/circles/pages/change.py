"""The form that corrects, extends or withdraws a poll."""

import asyncio
from collections.abc import Mapping

from lichen.apps.circles import api, preview, slot_names
from lichen.apps.circles.dates import encode_span, zone_of
from lichen.apps.circles.freehand.lists import Reader, Reading, jobs_in
from lichen.apps.circles.input import parse_dates
from lichen.apps.circles.membership.results import circle_summary
from lichen.apps.circles.pages.frame import shown
from lichen.apps.circles.pages.picker import calendar_of, order_in, shown_preview
from lichen.apps.circles.pages.poll import tally_at
from lichen.apps.circles.paths import poll_path
from lichen.apps.circles.polls import changes, results
from lichen.apps.circles.rules import Tally
from lichen.sdk import ApiError
from lichen.sdk.web import Answer, Moved, Visit, message_at


async def show(visit: Visit, error: ApiError | None) -> Answer:
    """Show the fields for what the owner can change."""
    tally = await tally_at(visit)
    poll = await asyncio.to_thread(results.poll_details, visit.peer, tally, visit.now * 1000)
    if not poll.can_change and error is None:
        return Moved(poll_path(poll.id))
    typed = visit.form if message_at(visit, "poll") == poll.id else {}
    data = {
        "poll": poll,
        "details": _circle_of(visit, tally),
        "is_answer": bool(typed),
        "drops": _drops_in(typed),
        "slot_names": [*dict.fromkeys(filter(None, slot_names.names_of(tally.poll)))],
        "renames": _renames_in(typed),
        "calendar": calendar_of(visit, poll.zone, preview.exact_options(tally.poll)),
        "keeps_original": tally.poll.kind.traits.keeps_original,
        "typed": {"title": tally.title, "body": tally.body, **typed},
        "fault": error,
    }
    return await shown(visit, "change", data, status=400 if error else 200)


async def submit(visit: Visit) -> Answer:
    """Show the preview or go back from it, or publish the changes or the withdrawal."""
    form = visit.form
    key = message_at(visit, "poll")
    if form.get("act") == "withdraw":
        done = await changes.withdraw(visit.peer, api.WithdrawPoll(key))
        return Moved(poll_path(done.id))
    if form.get("act") == "edit":
        return await show(visit, None)
    request = api.ChangePoll(
        key,
        title=form.get("title"),
        body=form.get("body"),
        until=form.get("until", ""),
        add_dates=form.get("exact-dates", form.get("dates", "")).splitlines(),
        drop_dates=_drops_in(form),
        rename_slots=_renames_in(form),
    )
    if form.get("act") == "preview":
        return await _preview(visit, request)
    if "seen" in form:
        poll = changes.planned(await tally_at(visit), visit.peer.id, request, visit.now * 1000)
        preview.check_unchanged(poll, form["seen"])
    return Moved(poll_path((await changes.change(visit.peer, request)).id))


def _circle_of(visit: Visit, tally: Tally) -> api.CircleSummary | None:
    return circle_summary(visit.peer, tally.circle) if tally.circle else None


def _drops_in(form: Mapping[str, str]) -> list[int | str]:
    return [number for name, number in form.items() if name.startswith("drop-")]


def _renames_in(form: Mapping[str, str]) -> dict[str, str]:
    """Return the names that were edited, by what they were when the form was shown."""
    shown_names = {key.removeprefix("was-"): was for key, was in form.items() if "was-name-" in key}
    return {was: form[key] for key, was in shown_names.items() if form.get(key, was) != was}


async def _preview(visit: Visit, request: api.ChangePoll) -> Answer:
    tally, now_ms = await tally_at(visit), visit.now * 1000
    zone = zone_of(tally.poll.zone)
    reader = Reader(zone, now_ms, order_in(visit.words.locale))
    if not tally.poll.times:
        reading = Reading(jobs_in(request.add_dates), [])
    elif tally.poll.kind.traits.has_slots:
        reading = await asyncio.to_thread(reader.read_slots, request.add_dates, needs_dates=True)
    else:
        reading = await asyncio.to_thread(reader.read_dates, request.add_dates)
    request.add_dates = reading.options
    if not tally.poll.kind.traits.has_slots:
        added = parse_dates(request.add_dates, zone, now_ms)
        request.add_dates = [encode_span(each, zone) for each in added]
    poll = changes.planned(tally, visit.peer.id, request, now_ms)
    renamed = changes.renamed(tally, visit.peer.id, request, now_ms)
    names = zip(slot_names.names_of(tally.poll), slot_names.names_of(renamed), strict=True)
    if poll.kind.traits.has_slots and any(map(str.strip, request.add_dates)):
        request.add_dates = preview.exact_slots(tally.poll, request.add_dates, now_ms)
    data = {
        "path": f"{poll_path(message_at(visit, 'poll'))}/change",
        "title": request.title or tally.title,
        "is_private": bool(poll.statement.readers),
        "details": _circle_of(visit, tally),
        "notices": reading.notices,
        "old": preview.lines_of(renamed, visit.words),
        "renames": {was: name for was, name in names if was != name},
    }
    return await shown_preview(visit, poll, {"exact-dates": "\n".join(request.add_dates)}, data)
