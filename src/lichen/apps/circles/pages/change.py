"""The form that corrects, extends or withdraws a poll."""

import asyncio

from lichen.apps.circles import api
from lichen.apps.circles.dates import zone_of
from lichen.apps.circles.pages.frame import shown
from lichen.apps.circles.pages.poll import tally_at
from lichen.apps.circles.paths import poll_path
from lichen.apps.circles.polls import changes, results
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
        "zone": zone_of(poll.zone).name,
        "keeps_original": tally.poll.keeps_original,
        "typed": {"title": tally.title, "body": tally.body, **typed},
        "fault": error,
    }
    return await shown(visit, "change", data, status=400 if error else 200)


async def submit(visit: Visit) -> Answer:
    """Publish the changes, or the withdrawal."""
    form, key = visit.form, message_at(visit, "poll")
    if form.get("act") == "withdraw":
        done = await changes.withdraw(visit.peer, api.WithdrawPoll(key))
        return Moved(poll_path(done.id))
    request = api.ChangePoll(
        key,
        title=form.get("title"),
        body=form.get("body"),
        until=form.get("until", ""),
        add_dates=form.get("dates", "").splitlines(),
        drop_dates=[number for name, number in form.items() if name.startswith("drop-")],
    )
    return Moved(poll_path((await changes.change(visit.peer, request)).id))
