"""The form for a new poll: first its kind, then its fields, and for dates a preview."""

import asyncio
import re
from collections.abc import Mapping, Sequence
from typing import assert_never
from urllib.parse import urlencode

from msgspec.structs import replace

from lichen.apps.circles import api, preview, proposals, queries
from lichen.apps.circles.content import Poll
from lichen.apps.circles.dates import moment_in, zone_of
from lichen.apps.circles.freehand.lists import Reader, Reading
from lichen.apps.circles.input import (
    default_deadline,
    parse_new_poll,
    parse_people,
    repeated,
    with_ranges,
    zone_for,
)
from lichen.apps.circles.kinds import Kind, kind_named
from lichen.apps.circles.membership import results
from lichen.apps.circles.pages.frame import percent_in, shown
from lichen.apps.circles.pages.picker import calendar_of, order_in, shown_preview
from lichen.apps.circles.pages.switcher import chosen_circle
from lichen.apps.circles.paths import circle_path, poll_path
from lichen.apps.circles.polls import actions, moves
from lichen.feed.statements import group_of_readers
from lichen.sdk import ApiError, FeedId, local_zone
from lichen.sdk.web import Answer, Moved, Visit, digest_of, message_in, number_in, segment_of

PLACES = ("circle", "group", "conversation")
"""The fields that say where a poll is asked; without any, in public."""
_BULLET = re.compile(r"^\s*(?:[•◦▪‣·]|[-*\u2013](?=\s+[^\d\s]))")


async def ask(visit: Visit) -> Answer:
    """Show the kinds, the form or the preview, or publish the poll. An error shows the form."""
    peer = visit.peer
    error = None
    typed = dict(visit.form) or await _initial(visit)
    circle = await peer.circles.find(typed["circle"]) if typed.get("circle") else None
    if visit.form and {*visit.form} <= {"circle", "kind"}:  # Back cannot return to a posted page
        query = {"circle": segment_of(circle.id) if circle else "", "kind": typed.get("kind", "")}
        return Moved(f"/questions/new?{urlencode(query, errors='replace')}")
    people = [
        each for each in parse_people(typed.get("conversation", "").split()) if each != peer.id
    ]
    kind = kind_named(typed.get("kind", ""))
    place = {name: typed[name] for name in PLACES if typed.get(name)}
    readers = {
        "is_private": bool(circle.group if circle else place),
        "details": results.circle_summary(peer, circle) if circle else None,
    }
    try:
        if typed.get("act") == "preview":
            return await _preview(visit, readers, people)
        if typed.get("act") == "ask":
            asked = await actions.ask(peer, _confirmed(typed, visit.now * 1000))
            if circle is not None and kind and kind.traits.is_on_board:
                return Moved(f"{circle_path(circle.id)}#board")
            return Moved(poll_path(asked.id))
    except ApiError as refusal:
        error = refusal
    data = {
        "kind": kind,
        "typed": {"zone": local_zone().name, **typed},
        "place": place,
        **readers,
        "draft": digest_of([peer.id, place, typed.get("kind"), typed.get("again")]),
        "is_answer": "act" in typed,
        "is_unfolded": _has_more(typed, kind),
        "calendar": calendar_of(visit, typed.get("zone", "")),
        "least": (circle.rule, circle.quorum) if circle else None,
        "has_seats": bool(circle and circle.seats),
        "people": people,
        "fault": error,
    }
    return await shown(visit, "ask", data, people, 400 if error else 200)


async def _preview(visit: Visit, readers: Mapping[str, object], people: Sequence[FeedId]) -> Answer:
    request = _request(visit.form)
    now_ms = visit.now * 1000
    reader = Reader(zone_for(request), now_ms, order_in(visit.words.locale), request.weeks > 1)
    kind = kind_named(request.kind)
    match kind:
        case Kind.DATE:
            reading = await asyncio.to_thread(reader.read_dates, request.options)
        case Kind.SIGN_UP:
            reading = await asyncio.to_thread(reader.read_slots, request.options)
        case Kind.PROPOSAL | Kind.CHOICE | Kind.PLEDGE | Kind.TASK | None:
            reading = Reading([*request.options], [])
        case _:
            assert_never(kind)
    poll = parse_new_poll(with_ranges(replace(request, options=reading.options)), now_ms)
    exact = {
        "exact-options": "\n".join(preview.exact_options(poll)),
        "exact-until": preview.exact_deadline(poll),
    }
    data = {"path": "/questions/new", "title": poll.title, "notices": reading.notices, "old": None}
    return await shown_preview(visit, poll, exact, {**data, **readers}, people)


def _confirmed(form: Mapping[str, str], now_ms: float) -> api.Ask:
    """Return the request of a form; after a preview, with the dates that were shown."""
    request = _request(form)
    if "seen" not in form:
        return with_ranges(request)
    options = form.get("exact-options", "").splitlines()
    until = form.get("exact-until", "")
    request = with_ranges(replace(request, options=options, until=until, weeks=1))
    preview.check_unchanged(parse_new_poll(request, now_ms), form["seen"])
    return request


def _has_more(form: Mapping[str, str], kind: Kind | None) -> bool:
    """Return whether a field that is usually folded away has been filled in."""
    usual = dict.fromkeys(("body", "until", "weeks", "unit", "quorum", "count-people"), "")
    usual |= {"rule": "majority", "zone": local_zone().name}
    if kind and kind.traits.has_slots:
        del usual["until"]
    return any(form.get(name, value) != value for name, value in usual.items())


def _options_in(form: Mapping[str, str]) -> list[str]:
    """Return the lines of the field for options; plain texts without the bullets of a list."""
    lines = form.get("options", "").splitlines()
    kind = kind_named(form.get("kind", ""))
    match kind:
        case Kind.CHOICE:
            return [_BULLET.sub("", each) for each in lines]
        case Kind.PROPOSAL | Kind.DATE | Kind.PLEDGE | Kind.SIGN_UP | Kind.TASK | None:
            return lines
        case _:
            assert_never(kind)


def _request(form: Mapping[str, str]) -> api.Ask:
    return api.Ask(
        kind=form.get("kind", ""),
        title=form.get("title", ""),
        body=form.get("body", ""),
        options=_options_in(form),
        until=form.get("until", ""),
        zone=form.get("zone", ""),
        weeks=_weeks_in(form),
        unit=form.get("unit", ""),
        rule=form.get("rule", "majority"),
        quorum=percent_in(form),
        count_people="count-people" in form,
        circle=form.get("circle"),
        group=form.get("group"),
        to=form.get("conversation", "").split(),
    )


def _weeks_in(form: Mapping[str, str]) -> int:
    """Return the number of weeks, or 0, which is refused, for anything but a number."""
    return (number_in(form, "weeks") or 0) if form.get("weeks") else 1


async def _initial(visit: Visit) -> dict[str, str]:
    """Return the initial fields from the query, which names a circle, a kind, or a poll to copy."""
    circle, again = (message_in(visit.query.get(name, "")) for name in ("circle", "again"))
    typed = {"kind": visit.query.get("kind", ""), "circle": circle or ""}
    if again is None:
        if circle is None and not visit.has_public_network:
            await visit.peer.circles.folded()
            chosen = await asyncio.to_thread(chosen_circle, visit.peer)
            typed["circle"] = chosen.id if chosen else ""
        return typed
    tally = await queries.open_tally(visit.peer, again)
    old = proposals.without_copied_rules(tally)
    readers = old.statement.readers
    key = circle or await asyncio.to_thread(moves.place_again, visit.peer, tally)
    place = await visit.peer.circles.find(key) if key else None
    if place is not None:
        actions.check_readers(old, place, is_chosen=circle is not None)
        typed["circle"] = place.id
    elif readers:
        typed["group" if group_of_readers(readers) else "conversation"] = readers
    keeps_shifts = await asyncio.to_thread(moves.keeps_shifts, visit.peer, tally, place)
    options = _options_again(old, visit.now * 1000, keeps_shifts=keeps_shifts)
    zone = zone_of(old.zone)
    kept_ms = moves.kept_deadline_ms(tally, place, visit.now * 1000)
    if kept_ms > max(visit.now * 1000, default_deadline(old, zone, visit.now * 1000)):
        typed["until"] = moment_in(kept_ms, zone).date().isoformat()
    return typed | {
        "again": again,
        "kind": old.kind,
        "title": tally.title,
        "body": tally.body,
        "options": "\n".join(options),
        "unit": old.unit,
        "zone": zone.name,
        "rule": old.rule,
        "quorum": str(old.quorum or ""),
    }


def _options_again(old: Poll, now_ms: float, *, keeps_shifts: bool) -> list[str]:
    """Return the lines of the field for options, for asking a poll again."""
    if old.kind.traits.fixed_options or (old.kind.traits.has_dates and max(old.times) <= now_ms):
        return []
    return preview.exact_options(repeated(old, now_ms, keeps_shifts=keeps_shifts))
