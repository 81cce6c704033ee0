"""The methods ``gatherings.*`` of the local API. Each takes one object; see docs/gatherings.md."""

import asyncio
import time
from collections.abc import AsyncIterator

from lichen.apps.gatherings import actions, icalendar, reminders
from lichen.apps.gatherings.queries import (
    LISTS,
    attendees_of,
    folded,
    host_version,
    list_gatherings,
    open_gathering,
)
from lichen.feed.canonical import JsonValue
from lichen.node.app import Call, answer, finish, source, to_json
from lichen.node.errors import ApiError
from lichen.words import LANGUAGES, N_, words_for

PAGE_MAX = 200
"""Gatherings of one call."""
PIECE_CHARACTERS = 50_000
"""A calendar can be larger than one packet of the local socket; a piece is not."""


async def list_some(call: Call) -> AsyncIterator[JsonValue]:
    """Yield a page of a list: ``{list, limit, after}``."""
    peer, options = call.peer, call.options()
    which, limit = str(options.get("list", "upcoming")), options.get("limit")
    if which not in LISTS:
        raise ApiError("usage", N_("Choose one of: {choices}", choices=", ".join(LISTS)))
    count = max(0, min(limit, PAGE_MAX)) if isinstance(limit, int) else PAGE_MAX
    await folded(peer)
    after = await open_gathering(peer, options["after"]) if options.get("after") else None
    for each in await asyncio.to_thread(list_gatherings, peer, which, _now_ms(), count, after):
        yield to_json(each)


async def get(call: Call) -> JsonValue:
    """Return a gathering with its ``attendees`` and its ``hostVersion``: ``{id}``."""
    gathering = await open_gathering(call.peer, call.options().get("id"))
    told = to_json(gathering)
    assert isinstance(told, dict), "a struct is an object"
    told["hostVersion"] = to_json(await asyncio.to_thread(host_version, call.peer, gathering))
    return {**told, "attendees": [*await asyncio.to_thread(attendees_of, call.peer, gathering.id)]}


async def create(call: Call) -> JsonValue:
    """Announce a gathering: ``{title, start, …, dryRun}``."""
    work = actions.create(call.peer, _details(call), is_dry_run=_is_dry_run(call))
    return to_json(await finish(work))


async def edit(call: Call) -> JsonValue:
    """Change a gathering: ``{id, title, start, …, dryRun}``."""
    key, details = call.options().get("id"), _details(call)
    return to_json(await actions.change(call.peer, key, details, is_dry_run=_is_dry_run(call)))


async def attend(call: Call) -> JsonValue:
    """Say whether the owner attends: ``{id, attending, dryRun}``."""
    key, is_attending = call.options().get("id"), bool(call.options().get("attending", True))
    return to_json(await actions.attend(call.peer, key, is_attending, is_dry_run=_is_dry_run(call)))


async def remind(call: Call) -> JsonValue:
    """Return the gatherings whose reminder is due: ``{before, dismiss}``."""
    peer, options = call.peer, call.options()
    if options.get("before") is not None:
        reminders.set_lead(peer, options["before"])
    await folded(peer)
    due = await asyncio.to_thread(reminders.due, peer, _now_ms())
    if options.get("dismiss"):
        reminders.dismiss(peer, due)
    return to_json(due)


async def calendar(call: Call) -> AsyncIterator[JsonValue]:
    """Yield iCalendar text of one gathering or many, in pieces: ``{id, attending, language}``."""
    peer, options = call.peer, call.options()
    language = str(options.get("language"))
    words = words_for(language if language in LANGUAGES else "en")
    if options.get("id") is not None:
        text = icalendar.encode_file(peer, await open_gathering(peer, options["id"]), words)
    else:
        await folded(peer)
        which = "attending" if options.get("attending") else "upcoming"
        text = await asyncio.to_thread(icalendar.encode_feed, peer, which, _now_ms(), words)
    for start in range(0, len(text), PIECE_CHARACTERS):
        yield text[start : start + PIECE_CHARACTERS]


def _details(call: Call) -> actions.Details:
    options = call.options()
    if options.get("recps") is not None:
        raise ApiError("usage", N_("Gatherings are public; they cannot have recipients."))
    details = {}
    for name in actions.DETAILS:
        given = options.get(name)
        if isinstance(given, str):
            details[name] = given
        elif given is not None:
            raise ApiError("usage", N_("{name} must be a text.", name=name))
    return details


def _is_dry_run(call: Call) -> bool:
    return bool(call.options().get("dryRun"))


def _now_ms() -> float:
    return time.time() * 1000


METHODS = {
    "gatherings.list": source(list_some, reads="always"),
    "gatherings.get": answer(get, reads="always"),
    "gatherings.create": answer(create),
    "gatherings.edit": answer(edit),
    "gatherings.attend": answer(attend),
    "gatherings.reminders": answer(remind, reads="without arguments"),
    "gatherings.calendar": source(calendar, reads="always"),
}
