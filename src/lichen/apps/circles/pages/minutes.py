"""The page of a circle's minutes, the steward's record of members and decisions, and their CSV.

``circles/minutes.py`` makes the rows. The page also lists the members and the requests to join.
Removal *for good* shuts somebody out of a private circle by changing its key.
"""

import asyncio

from lichen.apps.circles import api, minutes
from lichen.apps.circles.membership import access, results
from lichen.apps.circles.pages.frame import (
    circle_at,
    current_version,
    people_in_details,
    shown_page,
)
from lichen.apps.circles.pages.members import by_name
from lichen.apps.circles.view import folded
from lichen.apps.circles.wording import Wording
from lichen.feed.message import FeedId
from lichen.sdk import Circle, Peer
from lichen.sdk.web import Answer, Download, Visit, query_number


async def show_minutes(visit: Visit) -> Answer:
    """Show the requests to join, the members, and a page of changes and decisions.

    The page has the last rows, or those that precede the position in the query ``before``.
    """
    peer = visit.peer
    version = await current_version(visit)
    circle = await circle_at(visit)
    details = await asyncio.to_thread(results.circle_details, peer, circle)
    before = query_number(visit, "before")
    start, rows = await asyncio.to_thread(minutes.page_of, peer, circle, before, visit.now * 1000)
    is_steward = circle.steward == peer.id
    readers = await asyncio.to_thread(access.outside_readers, peer, circle)
    invited_or_asking = {*details.invited, *(applicant.feed for applicant in details.applicants)}
    members = await by_name(peer, circle.remaining())
    # The steward comes first, and then the deputy.
    members.sort(key=lambda feed: (feed != circle.steward, feed != circle.deputy))
    community = await asyncio.to_thread(peer.circles.community, circle)
    data = {
        "version": version,
        "details": details,
        "members": members,
        "later_members": community.latest.remaining() if community.after(circle) else [],
        # The names with which people asked by poster.
        "asked_names": {} if visit.is_twin else circle.names,
        "rows": rows,
        "earlier": start,
        "is_steward": is_steward,
        "has_sites": bool(circle.sites()),
        "has_invited": "invited" in visit.query,
        "other_readers": [feed for feed in readers if feed not in invited_or_asking],
        # Those who were invited, but cannot read new messages.
        "keyless": [feed for feed in details.invited if circle.group and feed not in readers],
        "removable": await asyncio.to_thread(_removable, peer, circle) if is_steward else [],
    }
    people = [
        *people_in_details(details),
        *members,
        *invited_or_asking,
        *readers,
        *_people_in_minutes(rows),
    ]
    return await shown_page(visit, "minutes", data, people)


async def download_minutes(visit: Visit) -> Answer:
    """Send the minutes as CSV. A file is passed on, so it lacks the owner's private names.

    A person gets the name that they gave themselves in the circle, or else their public one.
    """
    peer = visit.peer
    now_ms = visit.now * 1000
    circle = await circle_at(visit)
    await folded(peer)
    rows = await asyncio.to_thread(minutes.rows_of, peer, circle, now_ms)
    faces = await peer.faces(_people_in_minutes(rows))
    names_in_circle = await asyncio.to_thread(peer.circles.names_in, circle)

    def name(feed: FeedId) -> str:
        public = faces[feed].public_name if feed in faces else None
        return names_in_circle.get(feed) or public or f"{feed[:9]}…"

    wording = Wording(visit.words, name)
    lines = minutes.encode_csv(rows, visit.words, wording, now_ms)
    return Download((line.encode() for line in lines), "text/csv; charset=utf-8", "minutes.csv")


def _removable(peer: Peer, circle: Circle) -> list[FeedId]:
    """Return who is not a member, but has the circle's key, and can be removed for good."""
    return [] if access.removal_obstacle(peer, circle) else access.other_readers(peer, circle)


def _people_in_minutes(rows: list[api.MinutesRow]) -> list[FeedId]:
    return [feed for row in rows for feed in (row.author, *row.people)]
