"""The list of circles with what waits for the owner, and lists of polls."""

import asyncio
from collections.abc import Iterable

from msgspec.structs import replace

from lichen.apps.circles import api, lists, queries
from lichen.apps.circles.departures import removal_from
from lichen.apps.circles.hierarchy import nest
from lichen.apps.circles.membership import results as circle_results
from lichen.apps.circles.membership.stewardship import is_undone
from lichen.apps.circles.pages.frame import begin, circle_at, people_in, shown
from lichen.apps.circles.polls import moves
from lichen.apps.circles.polls import results as poll_results
from lichen.apps.circles.rules import Tally
from lichen.apps.circles.view import recent
from lichen.feed.message import FeedId
from lichen.sdk import Circle, JsonValue, Peer, network_of
from lichen.sdk.web import Answer, Visit, circle_parts, faces_in, query_number

PAGE_ROWS = 50
FACES_MAX = 3
"""The members who are pictured beside the name of a circle."""
OTHERS_MAX = 20
"""The most circles that are suggested."""


async def show(visit: Visit) -> Answer:
    """Show what waits, the owner's promises and circles, and circles to join."""
    peer = visit.peer
    now_ms = visit.now * 1000
    version = await begin(visit)

    def read() -> tuple[list[api.PollSummary], list[api.PollSummary], list[Circle], list[Circle]]:
        visible = _visible(peer, now_ms)
        tallies = [each for each in visible if not moves.is_answered_again(peer, each)]
        hidden = network_of(peer, peer.id).hidden
        waiting, promises = (
            summaries(peer, queries.select(peer, tallies, which, now_ms)[:PAGE_ROWS], now_ms)
            for which in ("waiting", "promises")
        )
        others = [each for each in peer.circles.others() if each.steward not in hidden]
        others = [each for each in others if _is_joinable(peer, each)]
        joined = peer.circles.current()
        return waiting, promises, joined, others[:OTHERS_MAX]

    waiting, promises, joined, others = await asyncio.to_thread(read)
    parts = await circle_parts(visit, None)
    awaited = await asyncio.to_thread(peer.circles.awaited)
    pending = peer.circles.pending()
    first_members = {each.id: each.members[:FACES_MAX] for each in (*joined, *others)}
    data = {
        "version": version,
        "first_members": first_members,
        "waiting": waiting,
        "promises": promises,
        "circles": [circle_results.circle_summary(peer, each) for each in joined],
        "others": [circle_results.circle_summary(peer, each) for each in others],
        "removed_from": [
            each.id for each in others if removal_from(peer.circles.community(each), each, peer.id)
        ],
        "requests": await asyncio.to_thread(
            lambda: {each.id: circle_results.request_count(peer, each) for each in joined}
        ),
        "nesting": await asyncio.to_thread(nest, peer, joined),
        "awaited": awaited,
        "pending": pending,
        "parts": parts,
        "circle": None,
    }
    stewards = [each.steward for each in (*joined, *others)]
    people = [*people_in([*waiting, *promises]), *stewards, *faces_in(parts)]
    people += [feed for each in first_members.values() for feed in each]
    people += [*awaited.values(), *(each.inviter for each in pending)]
    page = await shown(visit, "all", data, people)
    invitations = await peer.nearby_invitations()
    offers = {(invitation.steward, invitation.title) for invitation in invitations}
    offered = [circle.id for circle in others if (circle.steward, circle.name) in offers]
    return replace(page, template_only={"invitations": invitations, "offered": offered})


async def show_polls(visit: Visit) -> Answer:
    """Show a page of the polls of one circle, or of all that concern the owner."""
    peer = visit.peer
    now_ms = visit.now * 1000
    version = await begin(visit)
    circle = await circle_at(visit) if "circle" in visit.path else None
    which = visit.query["list"] if visit.query.get("list") in queries.LISTS else "open"
    start = query_number(visit, "from") or 0

    def read() -> list[api.PollSummary]:
        if circle is None:
            own = lists.concerning_owner(peer, which, now_ms)
            found = _not_hidden(peer, queries.wanted(peer, own))
        else:
            found = lists.in_street(peer, circle, which, now_ms)
        return summaries(peer, lists.page(found, start, start + PAGE_ROWS + 1), now_ms)

    polls = await asyncio.to_thread(read)
    data = {
        "version": version,
        "circle": circle_results.circle_summary(peer, circle) if circle else None,
        "which": which,
        "polls": polls[:PAGE_ROWS],
        "next_from": start + PAGE_ROWS if len(polls) > PAGE_ROWS else None,
    }
    return await shown(visit, "polls", data, people_in(polls))


async def watch_waiting(visit: Visit) -> JsonValue:
    """Return how many polls and requests to join wait for the owner."""
    return await recent(visit.peer, _count_waiting, visit.now * 1000) or 0


def _count_waiting(peer: Peer, now_ms: float) -> int:
    waiting = queries.select(peer, _visible(peer, now_ms), "waiting", now_ms)
    stewarded = (circle for circle in peer.circles.current() if circle.steward == peer.id)
    return len(waiting) + sum(len(_expected_applicants(peer, each)) for each in stewarded)


def _expected_applicants(peer: Peer, circle: Circle) -> set[FeedId]:
    """Return who asks to join, except strangers who had neither an invitation nor the poster."""
    asking = circle_results.applicants_of(peer, circle)
    known = {feed for feed in asking if not circle_results.is_unasked(peer, circle, feed)}
    return known.union(each.feed for each in peer.circles.poster_requests(circle))


def summaries(peer: Peer, tallies: Iterable[Tally], now_ms: float) -> list[api.PollSummary]:
    """Return the summaries of these polls."""
    return [poll_results.poll_summary(peer, each, now_ms) for each in tallies]


def _visible(peer: Peer, now_ms: float) -> Iterable[Tally]:
    return _not_hidden(peer, queries.without_requests(peer, now_ms))


def _not_hidden(peer: Peer, tallies: Iterable[Tally]) -> Iterable[Tally]:
    """Leave out the polls of hidden people, except in circles."""
    hidden = network_of(peer, peer.id).hidden
    return (each for each in tallies if each.circle or each.poll.asker not in hidden)


def _is_joinable(peer: Peer, circle: Circle) -> bool:
    is_over = is_undone(peer, circle) or peer.circles.is_continued(circle)
    return peer.circles.is_open(circle) and not is_over
