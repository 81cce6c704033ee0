"""The form for a new poll: first its kind, then its fields, and for dates a preview.

One function, ``ask``, serves every stage at /questions/new. The pressed button is the field
``act``: "preview", "ask" to publish, or "edit" to return from the preview. With the query
``again``, the form starts as a copy of an earlier poll.

Date polls and sign-ups get a preview, since their lines are read freehand, with guesses. What is
published is what the preview showed, even if "tomorrow" has become another day. For that its form
carries the fields ``exact-options`` and ``exact-until``, and in ``seen`` a fingerprint of the
times.

``with_ranges`` makes "2031-01-09 14:00-05:00" a start and an end. The method behind the form would
read it as a time with an offset, as scripts expect.
"""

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
    poll_to_ask_again,
    with_ranges,
    zone_for,
)
from lichen.apps.circles.kinds import Kind, kind_named
from lichen.apps.circles.membership import results
from lichen.apps.circles.pages.frame import percent_in, shown_page
from lichen.apps.circles.pages.picker import calendar_of, order_in, shown_preview
from lichen.apps.circles.pages.switcher import chosen_circle
from lichen.apps.circles.paths import circle_path, poll_path
from lichen.apps.circles.polls import actions, moves
from lichen.feed.statements import group_of_readers
from lichen.sdk import ApiError, FeedId, local_zone
from lichen.sdk.web import Answer, Moved, Visit, digest_of, message_in, number_in, segment_of
from lichen.text.lines import split_commas

PLACES = ("circle", "group", "conversation")
"""The fields that say where a poll is asked; without any, in public."""
_BULLET = re.compile(r"^\s*(?:[•◦▪‣·]|[-*\u2013](?=\s+[^\d\s]))")
"""The mark of a pasted list. A dash or a star before a number stays, as in "- 5 degrees"."""
_NUMBERED = re.compile(r"\(?(\d\d?)[.)]\s+(.+)")
_COMMA_IN_NUMBER = re.compile(r"\d,\d")
"""A line such as "1,5 l" is not split, since a choice has no preview that would show a mistake."""


async def ask(visit: Visit) -> Answer:
    """Show the kinds, the form or the preview, or publish the poll. An error shows the form."""
    peer = visit.peer
    error = None
    typed = dict(visit.form) or await _initial_fields(visit)
    circle = await peer.circles.find(typed["circle"]) if typed.get("circle") else None
    # Only a circle or a kind was chosen. A browser's Back cannot return to a posted page, so both
    # move into the query. A group or a conversation stays in the posted form.
    if visit.form and {*visit.form} <= {"circle", "kind"}:
        query = {"circle": segment_of(circle.id) if circle else "", "kind": typed.get("kind", "")}
        return Moved(f"/questions/new?{urlencode(query, errors='replace')}")
    people = [
        feed for feed in parse_people(typed.get("conversation", "").split()) if feed != peer.id
    ]
    kind = kind_named(typed.get("kind", ""))
    place_fields = {name: typed[name] for name in PLACES if typed.get(name)}
    readers = {
        "is_private": bool(circle.group if circle else place_fields),
        "details": results.circle_summary(peer, circle) if circle else None,
    }
    try:
        if typed.get("act") == "preview":
            return await _preview(visit, readers, people)
        if typed.get("act") == "ask":
            published = await actions.ask(peer, _confirmed_request(typed, visit.now * 1000))
            # A new task is shown on its circle's board.
            if circle is not None and kind and kind.traits.is_on_board:
                return Moved(f"{circle_path(circle.id)}#board")
            return Moved(poll_path(published.id))
    except ApiError as refusal:
        error = refusal
    data = {
        "kind": kind,
        "typed": {"zone": local_zone().name, **typed},
        "place": place_fields,
        **readers,
        # The key under which ``draft.js`` keeps what is typed across a reload.
        "draft": digest_of([peer.id, place_fields, typed.get("kind"), typed.get("again")]),
        # The page answers a sent form, so ``draft.js`` must not restore an older draft over it.
        "is_answer": "act" in typed,
        "is_unfolded": _has_unusual_field(typed, kind),
        "calendar": calendar_of(visit, typed.get("zone", "")),
        # The circle's own rule and quorum, which the asker can only make stricter.
        "least": (circle.rule, circle.quorum) if circle else None,
        # With seats, the poll can be asked of everybody in the circles that hold them.
        "has_seats": bool(circle and circle.seats),
        "people": people,
        "fault": error,
    }
    return await shown_page(visit, "ask", data, people, 400 if error else 200)


async def _preview(visit: Visit, readers: Mapping[str, object], people: Sequence[FeedId]) -> Answer:
    """Show the options as they are understood, with a notice for each guess. Raises ApiError.

    ``readers`` has the page's data about who can read the poll, and ``people`` the others in a
    conversation.
    """
    request = _request(visit.form)
    now_ms = visit.now * 1000
    reader = Reader(
        zone_for(request), now_ms, order_in(visit.words.locale), is_weekly=request.weeks > 1
    )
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
    # The template also serves a change, for which ``old`` has the earlier options.
    data = {"path": "/questions/new", "title": poll.title, "notices": reading.notices, "old": None}
    return await shown_preview(visit, poll, exact, {**data, **readers}, people)


def _confirmed_request(form: Mapping[str, str], now_ms: float) -> api.Ask:
    """Return the request of a form; after a preview, with the dates that were shown.

    Raises ApiError if these no longer give the times of the preview.
    """
    request = _request(form)
    if "seen" not in form:
        return with_ranges(request)
    options = form.get("exact-options", "").splitlines()
    until = form.get("exact-until", "")
    # The exact options list every week already.
    request = with_ranges(replace(request, options=options, until=until, weeks=1))
    preview.check_unchanged(parse_new_poll(request, now_ms), form["seen"])
    return request


def _has_unusual_field(form: Mapping[str, str], kind: Kind | None) -> bool:
    """Return whether a field under "More" differs from its default, so that it must be in view."""
    defaults = dict.fromkeys(("body", "until", "weeks", "unit", "quorum", "count-people"), "")
    defaults |= {"rule": "majority", "zone": local_zone().name}
    # The form of a sign-up has its deadline outside "More".
    if kind and kind.traits.has_slots:
        del defaults["until"]
    return any(form.get(name, default) != default for name, default in defaults.items())


def _options_in(form: Mapping[str, str]) -> list[str]:
    """Return the lines of the field for options. Those of a choice lose their list marks.

    The preview removes those of dates and slots.
    """
    lines = form.get("options", "").splitlines()
    kind = kind_named(form.get("kind", ""))
    match kind:
        case Kind.CHOICE:
            return _choice_options(lines)
        case Kind.PROPOSAL | Kind.DATE | Kind.PLEDGE | Kind.SIGN_UP | Kind.TASK | None:
            return lines
        case _:
            assert_never(kind)


def _choice_options(lines: Sequence[str]) -> list[str]:
    """Return the options in a typed or pasted list, without its bullets or numbers.

    A choice needs two options, so a single line is a list with commas. Numbers are removed only if
    they count up from 1 in all entries.
    """
    entries = [_BULLET.sub("", line).strip() for line in lines if line.strip()]
    if len(entries) == 1 and not _COMMA_IN_NUMBER.search(entries[0]):
        entries = [part.strip() for part in split_commas(entries[0]) if part.strip()]
    matches = [*filter(None, map(_NUMBERED.fullmatch, entries))]
    counts_up = [int(match[1]) for match in matches] == [*range(1, len(entries) + 1)]
    # In "1. Mai" and "2. Mai", the numbers are what tells the options apart.
    is_distinct = len({match[2] for match in matches}) == len(entries)
    return [match[2] for match in matches] if counts_up and is_distinct else entries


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
        # An empty field gives an empty id, which is refused; an empty list would ask in public.
        to=(form["conversation"].split() or [""]) if "conversation" in form else [],
    )


def _weeks_in(form: Mapping[str, str]) -> int:
    """Return the number of weeks: 1 if it is empty, and 0, which is refused, if it is no number."""
    return (number_in(form, "weeks") or 0) if form.get("weeks") else 1


async def _initial_fields(visit: Visit) -> dict[str, str]:
    """Return the initial fields from the query, which names a circle, a kind, or a poll to copy.

    A copy goes into the named circle, or else where the old poll was asked. If the owner has
    followed that circle into a continuation, the copy goes there. Raises ApiError if the circle has
    other readers than the old poll, unless the query names it and it is private.
    """
    circle_id = message_in(visit.query.get("circle", ""))
    again = message_in(visit.query.get("again", ""))
    typed = {"kind": visit.query.get("kind", ""), "circle": circle_id or ""}
    if again is None:
        # A poll without a place would be public. With the public network off, it goes into the
        # circle that Home shows.
        if circle_id is None and not visit.has_public_network:
            await visit.peer.circles.folded()
            chosen = await asyncio.to_thread(chosen_circle, visit.peer)
            typed["circle"] = chosen.id if chosen else ""
        return typed
    tally = await queries.open_tally(visit.peer, again)
    # Only what the asker required beyond the circle's rules is copied.
    old = proposals.without_copied_rules(tally)
    readers = old.statement.readers
    target_id = circle_id or await asyncio.to_thread(
        moves.circle_to_ask_again_in, visit.peer, tally
    )
    target = await visit.peer.circles.find(target_id) if target_id else None
    if target is not None:
        actions.check_readers(old, target, is_chosen=circle_id is not None)
        typed["circle"] = target.id
    elif readers:
        typed["group" if group_of_readers(readers) else "conversation"] = readers
    keeps_shifts = await asyncio.to_thread(moves.keeps_shifts, visit.peer, tally, target)
    options = _options_again(old, visit.now * 1000, keeps_shifts=keeps_shifts)
    zone = zone_of(old.zone)
    old_deadline_ms = moves.kept_deadline_ms(tally, target, visit.now * 1000)
    # An open poll that moves to another circle keeps its deadline, if that is later than the
    # default.
    if old_deadline_ms > max(visit.now * 1000, default_deadline(old, zone, visit.now * 1000)):
        typed["until"] = moment_in(old_deadline_ms, zone).date().isoformat()
    # As with ``polls.again``, people are counted again only in a circle that has seats.
    if old.counts_people and target is not None and target.seats:
        typed["count-people"] = "on"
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
    """Return the lines of the field for options, for asking a poll again.

    There are none if the kind has fixed options, or all dates have passed. Dated shifts move on to
    their next round, unless ``keeps_shifts`` says that the coming ones need people again.
    """
    if old.kind.traits.fixed_options or (old.kind.traits.has_dates and max(old.times) <= now_ms):
        return []
    return preview.exact_options(poll_to_ask_again(old, now_ms, keeps_shifts=keeps_shifts))
