"""The page on which the steward confirms a removal for good from a private circle.

Such a removal cannot be undone. It hides the person's new messages at once, and gives the circle a
new key as soon as all remaining members have a Lichen that can change keys. The new key also shuts
out everybody else who reads without being a member.
"""

import asyncio
from functools import partial

from lichen.appkit.forms import read_form
from lichen.apps.circles import api
from lichen.apps.circles.membership import access, actions, removal, results
from lichen.apps.circles.membership.key_change import side_effects
from lichen.apps.circles.pages.frame import circle_at, report_warnings, shown_page
from lichen.apps.circles.paths import circle_path
from lichen.sdk import ApiError
from lichen.sdk.web import Answer, Moved, Visit, feed_at


async def show(visit: Visit, error: ApiError | None) -> Answer:
    """Say what the removal does and whom it waits for, or why it is not offered.

    ``error`` is that of a refused form.
    """
    peer = visit.peer
    feed = feed_at(visit)
    circle = await actions.stewarded(peer, (await circle_at(visit)).id)
    change = await asyncio.to_thread(removal.key_change, peer, circle, [feed])
    # A note on why nobody can be removed for good here, as in a public circle; otherwise None.
    obstacle = change.obstacle
    status = await asyncio.to_thread(access.key_status, peer, circle)
    readers = await asyncio.to_thread(access.other_readers, peer, circle)
    other_readers = [reader for reader in readers if reader != feed]
    # The members whose update the new key waits for. The removed person's is not needed.
    awaited = [member for member in status.awaited if member != feed] if status else []
    # A host can still read through the members whose keys they have.
    host_warnings = await asyncio.to_thread(access.host_notes, peer, circle, [feed])
    data = {
        "details": results.circle_summary(peer, circle),
        "feed": feed,
        "obstacle": obstacle,
        "waiting": [api.Note("awaited", awaited)] if awaited else [],
        "warnings": host_warnings + await report_warnings(peer, circle, feed),
        "others": other_readers,
        # The template calls this with its function for names, to say who else loses or gets the
        # key.
        "side_effects": partial(side_effects, change, [feed]),
        # Open matters such as debts, which the steward has to override with the box ``anyway``.
        "unsettled": [] if obstacle else await removal.unsettled(peer, circle, [feed]),
        "fault": error,
    }
    # Removing a deputy undoes their new circle, so keys that it replaced are ``returning``.
    people = [feed, *other_readers, *awaited, *change.returning.get(feed, ())]
    return await shown_page(visit, "removal", data, people, 400 if error else 200)


async def submit(visit: Visit) -> Answer:
    """Remove the person, and go to the minutes."""
    circle_id = (await circle_at(visit)).id
    request = read_form(
        visit, api.RemoveForGood, "anyway", circle=circle_id, people=[feed_at(visit)]
    )
    await removal.remove_for_good(visit.peer, request)
    return Moved(f"{circle_path(circle_id)}/minutes")
