"""The pages of Requests: the rows, and what one person sent. They show no sender's picture."""

import asyncio
import re
from collections.abc import Sequence

from lichen.apps.activity import requests, sentences
from lichen.apps.activity.api import RequestRow
from lichen.feed.canonical import JsonValue
from lichen.sdk import Face, FeedId
from lichen.sdk.web import Answer, Moved, Shown, Visit, feed_at, number_in, query_number

PAGE_ROWS = 30
_may_go_back_to = re.compile(r"/requests\?before=\d{1,18}", re.ASCII).fullmatch


async def show_rows(visit: Visit) -> Answer:
    """Show a page of the people who are waiting, or of the dismissed ones."""
    before = query_number(visit, "before")
    is_dismissed = "dismissed" in visit.query
    found = await requests.requests_of(visit.peer)
    people = await asyncio.to_thread(found.listed, is_dismissed=is_dismissed)
    read = await asyncio.to_thread(found.rows, people, PAGE_ROWS + 1, before)
    rows = read[:PAGE_ROWS]
    first = "/requests?dismissed" if is_dismissed else "/requests"
    if before and not rows:
        return Moved(first)
    data = {
        "rows": rows,
        "sent": [sentences.sent_by_one(visit.words, row.counts) for row in rows],
        "count": len(people),
        "newest_no": max(people.values(), default=0),
        "older": rows[-1].received_no if read[PAGE_ROWS:] else None,
        "is_dismissed": is_dismissed,
        "back": f"/requests?before={before}" if before and not is_dismissed else first,
        "faces": await _faces(visit, rows),
    }
    return Shown("activity/requests.html", data)


async def show_person(visit: Visit) -> Answer:
    """Show what one person sent."""
    feed = feed_at(visit)
    before = query_number(visit, "before")
    found = await requests.requests_of(visit.peer)
    person = {feed: found.people[feed]} if feed in found.people else {}
    rows = await asyncio.to_thread(found.rows, person, 1, None)
    if not rows:
        return Moved("/requests")
    items = await asyncio.to_thread(found.items, feed, PAGE_ROWS + 1, before)
    data = {
        "row": rows[0],
        "sent": sentences.sent_by_one(visit.words, rows[0].counts),
        "is_dismissed": feed not in await asyncio.to_thread(found.listed),
        "items": items[:PAGE_ROWS],
        "sentences": [sentences.sentence(visit.words, each) for each in items],
        "older": items[PAGE_ROWS - 1].received_no if items[PAGE_ROWS:] else None,
        "faces": await _faces(visit, rows),
    }
    return Shown("activity/request.html", data)


async def dismiss(visit: Visit) -> Answer:
    """Dismiss one row or all, up to the newest message that the page counted."""
    feed = feed_at(visit) if "feed" in visit.path else None
    back = visit.form.get("back", "")
    requests.dismiss(visit.peer, feed, number_in(visit.form, "newest") or 0)
    return Moved(back if _may_go_back_to(back) else "/requests")


async def watch_count(visit: Visit) -> JsonValue:
    """Return the number of people who are waiting."""
    return await requests.count_waiting(visit.peer)


async def _faces(visit: Visit, rows: Sequence[RequestRow]) -> dict[FeedId, Face]:
    named = {feed for row in rows for feed in (row.author, *row.followed_by)}
    return await visit.peer.faces(named, unpictured=named)
