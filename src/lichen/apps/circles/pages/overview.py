"""The list of circles with what waits for the owner, lists of polls, and the menu's counter.

The *owner* is the person who uses this peer, and a ``Tally`` is a poll with its answers counted.
Lists across circles leave out two kinds of poll from outside circles: *requests*, which strangers
have sent, and those of people whom the owner hides.

A deputy can *continue* a circle as a new one, which asks the open polls again. Together they are a
*street*. A continuation is *undone* if its deputy is removed for good. A *poster* is a reusable
link for asking to join.
"""

import asyncio
from collections.abc import Iterable

from msgspec.structs import replace

from lichen.apps.circles import api, lists, queries
from lichen.apps.circles.departures import removal_from
from lichen.apps.circles.hierarchy import nest
from lichen.apps.circles.membership import results as circle_results
from lichen.apps.circles.membership.stewardship import is_undone
from lichen.apps.circles.pages.frame import circle_at, current_version, people_in, shown_page
from lichen.apps.circles.polls import moves
from lichen.apps.circles.polls import results as poll_results
from lichen.apps.circles.rules import Tally
from lichen.apps.circles.view import recent
from lichen.feed.message import FeedId
from lichen.sdk import Circle, JsonValue, Peer, network_of
from lichen.sdk.web import Answer, Visit, circle_parts, faces_in, query_number

PAGE_ROWS = 50
FACES_MAX = 3
"""How many members are pictured beside the name of a circle."""
OTHERS_MAX = 20
"""The most circles that are suggested."""


async def show(visit: Visit) -> Answer:
    """Show what waits, the owner's promises and circles, and circles to join."""
    peer = visit.peer
    now_ms = visit.now * 1000
    version = await current_version(visit)

    def read() -> tuple[list[api.PollSummary], list[api.PollSummary], list[Circle], list[Circle]]:
        visible = _visible(peer, now_ms)
        # A promise that the owner has repeated in a continuation is listed once.
        tallies = [tally for tally in visible if not moves.is_answered_again(peer, tally)]
        hidden = network_of(peer, peer.id).hidden
        waiting, promises = (
            summaries(peer, queries.select(peer, tallies, which, now_ms)[:PAGE_ROWS], now_ms)
            for which in ("waiting", "promises")
        )
        others = [circle for circle in peer.circles.others() if circle.steward not in hidden]
        others = [circle for circle in others if _is_joinable(peer, circle)]
        joined = peer.circles.current()
        return waiting, promises, joined, others[:OTHERS_MAX]

    waiting, promises, joined, others = await asyncio.to_thread(read)
    parts = await circle_parts(visit, None)
    # ``awaited`` has the founders of joined circles whose messages are missing here. ``pending``
    # has the circles that the owner waits to enter after using a link or a poster.
    awaited = await asyncio.to_thread(peer.circles.awaited)
    pending = peer.circles.pending()
    first_members = {circle.id: circle.members[:FACES_MAX] for circle in (*joined, *others)}
    data = {
        "version": version,
        "first_members": first_members,
        "waiting": waiting,
        "promises": promises,
        "circles": [circle_results.circle_summary(peer, circle) for circle in joined],
        "others": [circle_results.circle_summary(peer, circle) for circle in others],
        "removed_from": [
            circle.id
            for circle in others
            if removal_from(peer.circles.community(circle), circle, peer.id)
        ],
        "requests": await asyncio.to_thread(
            lambda: {circle.id: circle_results.request_count(peer, circle) for circle in joined}
        ),
        "nesting": await asyncio.to_thread(nest, peer, joined),
        "awaited": awaited,
        "pending": pending,
        "parts": parts,
        # The templates of other apps' ``parts`` get the circle of their page, and this page has
        # none.
        "circle": None,
    }
    stewards = [circle.steward for circle in (*joined, *others)]
    people = [*people_in([*waiting, *promises]), *stewards, *faces_in(parts)]
    people += [feed for members in first_members.values() for feed in members]
    people += [*awaited.values(), *(wait.inviter for wait in pending)]
    page = await shown_page(visit, "all", data, people)
    # Stewards can broadcast invitations on the local network. A circle that is ``offered`` there is
    # not listed a second time. Scripts that fetch the page as JSON get neither.
    invitations = await peer.nearby_invitations()
    offers = {(invitation.steward, invitation.title) for invitation in invitations}
    offered = [circle.id for circle in others if (circle.steward, circle.name) in offers]
    return replace(page, template_only={"invitations": invitations, "offered": offered})


async def show_polls(visit: Visit) -> Answer:
    """Show a page of the polls of one street, or of all that concern the owner.

    The query has the name of the ``list``, and in ``from`` the position of the page's first row.
    """
    peer = visit.peer
    now_ms = visit.now * 1000
    version = await current_version(visit)
    circle = await circle_at(visit) if "circle" in visit.path else None
    which = visit.query["list"] if visit.query.get("list") in queries.LISTS else "open"
    start = query_number(visit, "from") or 0

    def read() -> list[api.PollSummary]:
        if circle is None:
            own = lists.concerning_owner(peer, which, now_ms)
            tallies = _not_hidden(peer, queries.filter_out_requests(peer, own))
        else:
            tallies = lists.in_street(peer, circle, which, now_ms)
        # One more than a page tells whether there is a next one.
        return summaries(peer, lists.page(tallies, start, start + PAGE_ROWS + 1), now_ms)

    polls = await asyncio.to_thread(read)
    data = {
        "version": version,
        "circle": circle_results.circle_summary(peer, circle) if circle else None,
        "which": which,
        "polls": polls[:PAGE_ROWS],
        "next_from": start + PAGE_ROWS if len(polls) > PAGE_ROWS else None,
    }
    return await shown_page(visit, "polls", data, people_in(polls))


async def watch_waiting(visit: Visit) -> JsonValue:
    """Return how many polls and requests to join wait for the owner, for the menu's counter.

    It is on every page, so ``recent`` reuses the result for a short time. That gives None if the
    owner has no circle or poll, or the peer is catching up.
    """
    return await recent(visit.peer, _count_waiting, visit.now * 1000) or 0


def _count_waiting(peer: Peer, now_ms: float) -> int:
    waiting = queries.select(peer, _visible(peer, now_ms), "waiting", now_ms)
    stewarded = (circle for circle in peer.circles.current() if circle.steward == peer.id)
    return len(waiting) + sum(len(_expected_applicants(peer, circle)) for circle in stewarded)


def _expected_applicants(peer: Peer, circle: Circle) -> set[FeedId]:
    """Return who asks to join, except strangers who had neither an invitation nor the poster."""
    asking = circle_results.applicants_of(peer, circle)
    known = {feed for feed in asking if not circle_results.is_unasked(peer, circle, feed)}
    return known.union(request.feed for request in peer.circles.poster_requests(circle))


def summaries(peer: Peer, tallies: Iterable[Tally], now_ms: float) -> list[api.PollSummary]:
    """Return the summaries of these polls."""
    return [poll_results.poll_summary(peer, tally, now_ms) for tally in tallies]


def _visible(peer: Peer, now_ms: float) -> Iterable[Tally]:
    return _not_hidden(peer, queries.without_requests(peer, now_ms))


def _not_hidden(peer: Peer, tallies: Iterable[Tally]) -> Iterable[Tally]:
    """Leave out the polls of hidden people, except in circles.

    Hiding a person does not hide what their circle decides.
    """
    hidden = network_of(peer, peer.id).hidden
    return (tally for tally in tallies if tally.circle or tally.poll.asker not in hidden)


def _is_joinable(peer: Peer, circle: Circle) -> bool:
    """Return whether the owner can write to a circle that is neither continued nor undone."""
    is_over = is_undone(peer, circle) or peer.circles.is_continued(circle)
    return peer.circles.is_open(circle) and not is_over
