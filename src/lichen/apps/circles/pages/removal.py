"""The confirmation of a removal for good."""

import asyncio
from functools import partial

from lichen.appkit.forms import read_form
from lichen.apps.circles import api
from lichen.apps.circles.membership import access, actions, removal, results
from lichen.apps.circles.membership.key_change import side_effects
from lichen.apps.circles.pages.frame import circle_at, report_warnings, shown
from lichen.apps.circles.paths import circle_path
from lichen.sdk import ApiError
from lichen.sdk.web import Answer, Moved, Visit, feed_at


async def show(visit: Visit, error: ApiError | None) -> Answer:
    """Say what the removal does and whom it waits for, or why it is not offered."""
    peer = visit.peer
    feed = feed_at(visit)
    circle = await actions.stewarded(peer, (await circle_at(visit)).id)
    change = await asyncio.to_thread(removal.key_change, peer, circle, [feed])
    obstacle = change.obstacle
    status = await asyncio.to_thread(access.key_status, peer, circle)
    readers = await asyncio.to_thread(access.other_readers, peer, circle)
    others = [each for each in readers if each != feed]
    awaited = [each for each in status.awaited if each != feed] if status else []
    as_host = await asyncio.to_thread(access.host_notes, peer, circle, [feed])
    data = {
        "details": results.circle_summary(peer, circle),
        "feed": feed,
        "obstacle": obstacle,
        "waiting": [api.Note("awaited", awaited)] if awaited else [],
        "warnings": as_host + await report_warnings(peer, circle, feed),
        "others": others,
        "side_effects": partial(side_effects, change, [feed]),
        "unsettled": [] if obstacle else await removal.unsettled(peer, circle, [feed]),
        "fault": error,
    }
    people = [feed, *others, *awaited, *change.returning.get(feed, ())]
    return await shown(visit, "removal", data, people, 400 if error else 200)


async def submit(visit: Visit) -> Answer:
    """Remove the person, and go to the minutes."""
    key = (await circle_at(visit)).id
    request = read_form(visit, api.RemoveForGood, "anyway", circle=key, people=[feed_at(visit)])
    await removal.remove_for_good(visit.peer, request)
    return Moved(f"{circle_path(key)}/minutes")
