"""The ``gatherings.*`` methods of the local API, which the commands and scripts call.

``api.py`` documents them. ``method_table`` finds each method's name in the class of its handler's
request. The handlers read through ``queries.py`` and publish through ``actions.py``.
``queries.folded`` waits for the index, so that a result includes the newest messages.
"""

import asyncio
import time
from collections.abc import AsyncIterator

import msgspec

from lichen.apps.gatherings import actions, api, icalendar, queries, reminders
from lichen.apps.gatherings.doubts import doubts_of
from lichen.sdk import ApiError, Peer, finish, method_table
from lichen.words import LANGUAGES, N_, words_for

PIECE_CHARACTERS = 50_000
"""A calendar is sent in pieces, each of which fits into a packet of the local socket."""


async def _list(peer: Peer, request: api.List) -> AsyncIterator[api.Gathering]:
    if request.list not in queries.LISTS:
        raise ApiError("usage", N_("Choose one of: {choices}", choices=", ".join(queries.LISTS)))
    limit = max(0, min(request.limit, api.PAGE_MAX))
    await queries.folded(peer)
    after = await queries.open_gathering(peer, request.after) if request.after else None
    circle = None if request.circle is None else await peer.circles.find(request.circle)
    page = queries.ListPage(
        request.list, _now_ms(), limit, after=after, circle=circle.id if circle else None
    )
    for gathering in await asyncio.to_thread(queries.list_gatherings, peer, page):
        yield gathering


async def _get(peer: Peer, request: api.Get) -> api.GatheringWithAttendees:
    gathering = await queries.open_gathering(peer, request.id)
    attendees = await asyncio.to_thread(queries.attendees_of, peer, gathering)
    community = await asyncio.to_thread(queries.community_of, peer, gathering.circle)
    named_people = {gathering.host, *gathering.editors, *attendees, *gathering.said_yes}
    return api.GatheringWithAttendees(
        **msgspec.structs.asdict(gathering),
        host_version=await asyncio.to_thread(queries.host_version, peer, gathering),
        attendees=attendees,
        old_identities=sorted(named_people.intersection(community.replaced)) if community else [],
    )


async def _create(peer: Peer, request: api.Create) -> api.Published:
    details = _details(request)
    origin = await actions.find_origin(peer, request.circle, request.poll)
    # ``finish`` goes on if the caller goes away, so the files of a published gathering are shared.
    published = await finish(actions.create(peer, details, origin, is_dry_run=request.dry_run))
    return await _with_notices(request, published)


async def _edit(peer: Peer, request: api.Edit) -> api.Published:
    details = _details(request)
    published = await actions.change(peer, request.id, details, is_dry_run=request.dry_run)
    return await _with_notices(request, published)


async def _with_notices(request: api.WriteRequest, published: api.Published) -> api.Published:
    """Add a warning, in English, for each typed time that may have been meant otherwise."""
    notices = await asyncio.to_thread(doubts_of, request, published)
    return msgspec.structs.replace(published, notices=[*map(str, notices)])


async def _reminders(peer: Peer, request: api.Reminders) -> list[api.Gathering]:
    if request.before is not None:
        reminders.set_lead(peer, request.before)
    await queries.folded(peer)
    due = await asyncio.to_thread(reminders.due, peer, _now_ms())
    if request.dismiss:
        reminders.dismiss(peer, due)
    return due


async def _calendar(peer: Peer, request: api.Calendar) -> AsyncIterator[str]:
    words = words_for(request.language if request.language in LANGUAGES else "en")
    if request.id is not None:
        text = icalendar.encode_file(peer, await queries.open_gathering(peer, request.id), words)
    else:
        await queries.folded(peer)
        which = "attending" if request.attending else "upcoming"
        text = await asyncio.to_thread(
            icalendar.encode_feed, peer, which, _now_ms(), words, is_public=False
        )
    for start in range(0, len(text), PIECE_CHARACTERS):
        yield text[start : start + PIECE_CHARACTERS]


def _details(request: api.WriteRequest) -> actions.Details:
    """Return the details that a request gives; one that it leaves out stays absent.

    Raises ApiError for ``recps``: whoever names recipients expects privacy, and would not get it.
    """
    if request.recps is not None:
        raise ApiError(
            "usage",
            N_("A gathering cannot have recipients."),
            N_("To keep it private, announce it in a private circle."),
        )
    members = msgspec.to_builtins(request)
    return {name: members[name] for name in actions.DETAILS if name in members}


def _now_ms() -> float:
    return time.time() * 1000


METHODS = method_table(
    _list, _get, _create, _edit, actions.attend, actions.cancel, _reminders, _calendar
)
