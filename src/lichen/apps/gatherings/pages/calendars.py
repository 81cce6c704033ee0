"""Reminders and calendars: their settings, the feeds, and the file of one gathering."""

import asyncio
import time

from lichen.apps.gatherings import icalendar, reminders
from lichen.apps.gatherings.pages.shared import gathering_at, path_of
from lichen.apps.gatherings.reading import folded
from lichen.feed.canonical import JsonValue
from lichen.node.page import Answer, Moved, Sent, Shown, Visit

FEEDS = {"attending": "/gatherings/attending.ics", "upcoming": "/gatherings/all.ics"}
MEDIA_TYPE = "text/calendar; charset=utf-8"
_DOWNLOAD = {"content-disposition": "attachment"}


async def show_settings(visit: Visit) -> Answer:
    """Show when reminders are due, and the addresses of the feeds."""
    data = {
        "lead": reminders.lead_of(visit.peer),
        "paths": FEEDS,
        "addresses": {which: visit.feed_url(path) for which, path in FEEDS.items()},
        "is_saved": "saved" in visit.query,
    }
    return Shown("gatherings/calendar.html", data)


async def save_settings(visit: Visit) -> Answer:
    """Keep when reminders are due."""
    reminders.set_lead(visit.peer, visit.form.get("lead"))
    return Moved("/gatherings/calendar?saved")


async def dismiss(visit: Visit) -> Answer:
    """End the reminder of a gathering."""
    gathering = await gathering_at(visit)
    reminders.dismiss(visit.peer, [gathering])
    return Moved(path_of(gathering.id) if visit.form.get("back") == "one" else "/gatherings")


async def watch_due(visit: Visit) -> JsonValue:
    """Tell how many reminders are due."""
    # The visit of an open page keeps the time at which the page was opened.
    return len(await asyncio.to_thread(reminders.due, visit.peer, time.time() * 1000))


async def send_feed(which: str, visit: Visit) -> Answer:
    """Send a list as a calendar."""
    peer, now_ms = visit.peer, visit.now * 1000
    await folded(peer)
    text = await asyncio.to_thread(icalendar.encode_feed, peer, which, now_ms, visit.words)
    return Sent(text.encode(), MEDIA_TYPE, _DOWNLOAD)


async def send_file(visit: Visit) -> Answer:
    """Send one gathering as a calendar."""
    text = icalendar.encode_file(visit.peer, await gathering_at(visit), visit.words)
    return Sent(text.encode(), MEDIA_TYPE, _DOWNLOAD)
