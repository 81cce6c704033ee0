"""The form that corrects, extends or withdraws a poll.

The pressed button is the field ``act``. Changes to dates or slots first get a preview, since their
lines are read freehand, with guesses. Its form repeats the typed fields, and adds ``exact-dates``,
which mean the same on any day, and in ``seen`` a fingerprint of the times shown.

Adding or removing options publishes a new *version* of the poll, with a new id. The path may name
an earlier version, while ``tally_at`` returns the newest. Correcting a slot's name makes no new
version, and the slot keeps its people. Requests use their fields for dates for slots too.
"""

import asyncio
from collections.abc import Mapping

from lichen.apps.circles import api, preview, slot_names
from lichen.apps.circles.dates import encode_span, zone_of
from lichen.apps.circles.freehand.lists import Reader, Reading, jobs_in
from lichen.apps.circles.input import parse_dates
from lichen.apps.circles.membership.results import circle_summary
from lichen.apps.circles.pages.frame import shown_page
from lichen.apps.circles.pages.picker import calendar_of, order_in, shown_preview
from lichen.apps.circles.pages.poll import tally_at
from lichen.apps.circles.paths import poll_path
from lichen.apps.circles.polls import changes, results
from lichen.apps.circles.rules import Tally
from lichen.sdk import ApiError
from lichen.sdk.web import Answer, Moved, Visit, message_at


async def show(visit: Visit, error: ApiError | None) -> Answer:
    """Show the fields for what the owner can change; with ``error``, after a refused form."""
    tally = await tally_at(visit)
    poll = await asyncio.to_thread(results.poll_details, visit.peer, tally, visit.now * 1000)
    # With an error the page is shown anyway, since a redirect would lose it.
    if not poll.can_change and error is None:
        return Moved(poll_path(poll.id))
    # A form names options by position, which in a replaced version may stand for other ones.
    typed = visit.form if message_at(visit, "poll") == poll.id else {}
    data = {
        "poll": poll,
        "details": _circle_of(visit, tally),
        # The page answers a sent form, so ``draft.js`` must not restore an older draft over it.
        "is_answer": bool(typed),
        "drops": _drops_in(typed),
        "slot_names": [*dict.fromkeys(filter(None, slot_names.names_of(tally.poll)))],
        "renames": _renames_in(typed),
        "calendar": calendar_of(visit, poll.zone, preview.exact_options(tally.poll)),
        # The form then warns that the original wording is still what is decided.
        "keeps_original": tally.poll.kind.traits.keeps_original,
        "typed": {"title": tally.title, "body": tally.body, **typed},
        "fault": error,
    }
    return await shown_page(visit, "change", data, status=400 if error else 200)


async def submit(visit: Visit) -> Answer:
    """Show the preview or go back from it, or publish the changes or the withdrawal."""
    form = visit.form
    poll_id = message_at(visit, "poll")
    if form.get("act") == "withdraw":
        done = await changes.withdraw(visit.peer, api.WithdrawPoll(poll_id))
        return Moved(poll_path(done.id))
    if form.get("act") == "edit":
        return await show(visit, None)
    request = api.ChangePoll(
        poll_id,
        title=form.get("title"),
        body=form.get("body"),
        until=form.get("until", ""),
        add_dates=form.get("exact-dates", form.get("dates", "")).splitlines(),
        drop_dates=_drops_in(form),
        rename_slots=_renames_in(form),
    )
    if form.get("act") == "preview":
        return await _preview(visit, request)
    # Refuse if the dates or the deadline would no longer be those of the preview.
    if "seen" in form:
        poll = changes.planned(await tally_at(visit), visit.peer.id, request, visit.now * 1000)
        preview.check_unchanged(poll, form["seen"])
    return Moved(poll_path((await changes.change(visit.peer, request)).id))


def _circle_of(visit: Visit, tally: Tally) -> api.CircleSummary | None:
    return circle_summary(visit.peer, tally.circle) if tally.circle else None


def _drops_in(form: Mapping[str, str]) -> list[int | str]:
    """Return the options that are ticked for removal, as texts of their numbers from 1."""
    return [number for name, number in form.items() if name.startswith("drop-")]


def _renames_in(form: Mapping[str, str]) -> dict[str, str]:
    """Return the new names of slots, by the name that each had when the form was shown.

    Each field ``name-N`` has a hidden partner ``was-name-N`` with the old name.
    """
    old_names = {
        field.removeprefix("was-"): name for field, name in form.items() if "was-name-" in field
    }
    return {old: form[field] for field, old in old_names.items() if form.get(field, old) != old}


async def _preview(visit: Visit, request: api.ChangePoll) -> Answer:
    """Show the options and the deadline as a request would leave them. Raises ApiError."""
    tally = await tally_at(visit)
    now_ms = visit.now * 1000
    zone = zone_of(tally.poll.zone)
    reader = Reader(zone, now_ms, order_in(visit.words.locale))
    # The poll keeps its nature: a sign-up without dates gets none, and shifts need one each.
    if not tally.poll.times:
        reading = Reading(jobs_in(request.add_dates), [])
    elif tally.poll.kind.traits.has_slots:
        reading = await asyncio.to_thread(reader.read_slots, request.add_dates, needs_dates=True)
    else:
        reading = await asyncio.to_thread(reader.read_dates, request.add_dates)
    request.add_dates = reading.options
    if not tally.poll.kind.traits.has_slots:
        added = parse_dates(request.add_dates, zone, now_ms)
        request.add_dates = [encode_span(span, zone) for span in added]
    poll = changes.planned(tally, visit.peer.id, request, now_ms)
    renamed = changes.renamed(tally, visit.peer.id, request, now_ms)
    names = zip(slot_names.names_of(tally.poll), slot_names.names_of(renamed), strict=True)
    # Like the dates above, added slots are written exactly for the form of the preview.
    if poll.kind.traits.has_slots and any(map(str.strip, request.add_dates)):
        request.add_dates = preview.exact_slots(tally.poll, request.add_dates, now_ms)
    data = {
        "path": f"{poll_path(message_at(visit, 'poll'))}/change",
        "title": request.title or tally.title,
        "is_private": bool(poll.statement.readers),
        "details": _circle_of(visit, tally),
        "notices": reading.notices,
        # The old options get their new names, so that a renamed slot is not listed as removed and
        # new.
        "old": preview.lines_of(renamed, visit.words),
        "renames": {old: new for old, new in names if old != new},
    }
    return await shown_preview(visit, poll, {"exact-dates": "\n".join(request.add_dates)}, data)
