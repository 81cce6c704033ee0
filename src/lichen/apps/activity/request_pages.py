"""The pages of Requests, where what unknown people send unasked waits without a notification.

The list has one *row* for each such person, which only counts their messages. Their own page shows
the messages. Neither page shows a sender's picture. A row is *waiting* until the owner dismisses
it. Both pages are ordered and paged by ``received_no``, a message's position in the log. ``pages``
has the routes.
"""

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
"""Matches the later pages of the list, so that a form cannot redirect anywhere else."""


async def show_rows(visit: Visit) -> Answer:
    """Show a page of the people who are waiting, or of the dismissed ones."""
    before = query_number(visit, "before")
    is_dismissed = "dismissed" in visit.query
    current = await requests.requests_of(visit.peer)
    people = await asyncio.to_thread(current.listed, is_dismissed=is_dismissed)
    # One row more than fits shows whether there is an older page.
    rows_and_next = await asyncio.to_thread(current.rows, people, PAGE_ROWS + 1, before)
    rows = rows_and_next[:PAGE_ROWS]
    first_path = "/requests?dismissed" if is_dismissed else "/requests"
    # An older page can have become empty, as when its last row was dismissed.
    if before and not rows:
        return Moved(first_path)
    data = {
        "rows": rows,
        "sent": [sentences.sent_by_one(visit.words, row.counts) for row in rows],
        "count": len(people),
        "newest_no": max(people.values(), default=0),
        "older": rows[-1].received_no if rows_and_next[PAGE_ROWS:] else None,
        "is_dismissed": is_dismissed,
        # The page to return to after dismissing a row.
        "back": f"/requests?before={before}" if before and not is_dismissed else first_path,
        "faces": await _faces(visit, rows),
    }
    return Shown("activity/requests.html", data)


async def show_person(visit: Visit) -> Answer:
    """Show what one person sent, or go back to the list if they have no requests."""
    feed = feed_at(visit)
    before = query_number(visit, "before")
    current = await requests.requests_of(visit.peer)
    person = {feed: current.people[feed]} if feed in current.people else {}
    rows = await asyncio.to_thread(current.rows, person, 1, None)
    if not rows:
        return Moved("/requests")
    items = await asyncio.to_thread(current.items, feed, PAGE_ROWS + 1, before)
    data = {
        "row": rows[0],
        "sent": sentences.sent_by_one(visit.words, rows[0].counts),
        "is_dismissed": feed not in await asyncio.to_thread(current.listed),
        "items": items[:PAGE_ROWS],
        "sentences": [sentences.sentence(visit.words, item) for item in items],
        "older": items[PAGE_ROWS - 1].received_no if items[PAGE_ROWS:] else None,
        "faces": await _faces(visit, rows),
    }
    return Shown("activity/request.html", data)


async def dismiss(visit: Visit) -> Answer:
    """Dismiss one row or all, up to the newest message that the page counted.

    So a message that has arrived since is not dismissed unseen.
    """
    feed = feed_at(visit) if "feed" in visit.path else None
    back = visit.form.get("back", "")
    requests.dismiss(visit.peer, feed, number_in(visit.form, "newest") or 0)
    return Moved(back if _may_go_back_to(back) else "/requests")


async def watch_count(visit: Visit) -> JsonValue:
    """Return the number of people who are waiting."""
    return await requests.count_waiting(visit.peer)


async def _faces(visit: Visit, rows: Sequence[RequestRow]) -> dict[FeedId, Face]:
    """Return the names, without pictures, of the senders and of the followers that rows name."""
    named = {feed for row in rows for feed in (row.author, *row.followed_by)}
    return await visit.peer.faces(named, unpictured=named)
