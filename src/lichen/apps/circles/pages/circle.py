"""The page of a circle, and its minutes."""

import asyncio

from lichen.apps.circles import api, board, minutes, queries
from lichen.apps.circles.hierarchy import nest
from lichen.apps.circles.membership import access, notices, results, stewardship
from lichen.apps.circles.pages.frame import (
    begin,
    circle_at,
    faces_in,
    mark_read,
    people_in,
    shown,
    wording_of,
)
from lichen.apps.circles.pages.overview import summaries
from lichen.apps.circles.polls import moves
from lichen.apps.circles.view import folded
from lichen.feed.message import FeedId
from lichen.sdk import Circle, Peer
from lichen.sdk.web import Answer, Download, Visit, circle_parts, query_number

ROWS_MAX = {"open": 30, "closed": 5, board.NEEDED: 20, board.TAKEN: 20, board.FADED: 10}
"""The rows of each list on the page of a circle; the others are on a page of their own."""
MINUTES_ROWS = 200
FACES_MAX = 12


async def show(visit: Visit) -> Answer:
    """Show a circle with its polls, its board, and the sections of other apps."""
    peer = visit.peer
    version = await begin(visit)
    circle = await circle_at(visit)
    if circle.pin:
        await notices.folded(peer, circle)
    details = await asyncio.to_thread(results.circle_details, peer, circle)
    lists = await asyncio.to_thread(_lists, peer, circle, visit.now * 1000)
    mark_read(peer, circle.minutes[0].statement)
    parts = await circle_parts(visit, circle)
    places = ["circle", "private circle"] if circle.group else ["circle"]
    data = {
        "version": version,
        "circle": circle,
        "details": details,
        "lists": lists,
        "nesting": await asyncio.to_thread(nest, peer, [circle]),
        "parts": parts,
        "is_deputy": circle.deputy == peer.id,
        "predecessor": _predecessor(circle),
        "is_invited": "invited" in visit.query,
        "composers": peer.composers(*places),
    }
    people = [*_named(details), *circle.members[:FACES_MAX], *faces_in(parts)]
    people += people_in(poll for each in lists.values() for poll in each)
    return await shown(visit, "circle", data, people)


async def show_minutes(visit: Visit) -> Answer:
    """Show the requests to join, the members, and a page of changes and decisions."""
    peer = visit.peer
    version = await begin(visit)
    circle = await circle_at(visit)
    details = await asyncio.to_thread(results.circle_details, peer, circle)
    rows = await asyncio.to_thread(minutes.rows_of, peer, circle, visit.now * 1000)
    end = min(query_number(visit, "before") or len(rows), len(rows))
    start = max(0, end - MINUTES_ROWS)
    is_steward = circle.steward == peer.id
    readers = await asyncio.to_thread(_removable, peer, circle) if is_steward else []
    data = {
        "version": version,
        "details": details,
        "rows": rows[start:end],
        "earlier": start,
        "is_steward": is_steward,
        "other_readers": readers,
    }
    people = [*_named(details), *circle.members, *readers, *_authors(rows[start:end])]
    return await shown(visit, "minutes", data, people)


async def download_minutes(visit: Visit) -> Answer:
    """Send the minutes as CSV. A file is passed on, so it has no private names."""
    peer = visit.peer
    now_ms = visit.now * 1000
    circle = await circle_at(visit)
    await folded(peer)
    rows = await asyncio.to_thread(minutes.rows_of, peer, circle, now_ms)
    wording = wording_of(visit, await peer.faces(_authors(rows)), is_public=True)
    lines = minutes.encode_csv(rows, visit.words, wording, now_ms)
    return Download((line.encode() for line in lines), "text/csv; charset=utf-8", "minutes.csv")


def _lists(peer: Peer, circle: Circle, now_ms: float) -> dict[str, list[api.PollSummary]]:
    """Return the lists of the page, with those of a continued circle: ``left``, ``staying``."""
    tallies = queries.in_circle(peer, circle)
    found = {which: queries.select(peer, tallies, which, now_ms) for which in ("open", "closed")}
    for each in queries.select(peer, tallies, "board", now_ms):
        found.setdefault(board.task_of(each, now_ms).status, []).append(each)
    lists = {name: found.get(name, [])[:most] for name, most in ROWS_MAX.items()}
    if old := peer.circles.get(circle.continues or ""):
        lists["left"] = moves.left_behind(peer, old, circle, now_ms)
        lists["staying"] = moves.staying(peer, old, circle, now_ms)
    return {name: summaries(peer, each, now_ms) for name, each in lists.items()}


def _removable(peer: Peer, circle: Circle) -> list[FeedId]:
    """Return who is not a member, but can be removed for good."""
    return [] if access.removal_obstacle(peer, circle) else access.other_readers(peer, circle)


def _predecessor(circle: Circle) -> FeedId | None:
    """Return who handed the circle to its steward, if they are still a member."""
    handed = stewardship.last_hand_over(circle)
    feed = handed.statement.author if handed else None
    return feed if feed in circle.remaining() else None


def _named(details: api.CircleDetails) -> list[FeedId]:
    people = [details.steward, *(each.feed for each in details.applicants)]
    people += [feed for note in details.notes for feed in note.people]
    people += [feed for seat in details.seats for feed in seat.delegates]
    people += [details.deputy] if details.deputy else []
    people += [details.pin.author] if details.pin else []
    return people + [each.new.steward for each in details.moves]


def _authors(rows: list[api.MinutesRow]) -> list[FeedId]:
    return [feed for row in rows for feed in (row.author, *row.people)]
