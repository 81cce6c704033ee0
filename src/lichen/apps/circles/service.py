"""The ``circles.*`` and ``polls.*`` methods of the local API. ``api.py`` documents them."""

import asyncio
from collections.abc import AsyncIterator

from msgspec.structs import replace

from lichen.apps.circles import api, membership, minutes, polls, queries, results
from lichen.apps.circles.input import one_of
from lichen.apps.circles.view import folded
from lichen.sdk import Peer, check_limit, method_table


async def list_circles(peer: Peer, request: api.ListCircles) -> AsyncIterator[api.CircleSummary]:
    """Yield circles by name."""
    await peer.circles.folded()
    found = await asyncio.to_thread(peer.circles.others if request.others else peer.circles.joined)
    for each in sorted(found, key=lambda each: each.name.casefold()):
        yield results.circle_summary(each, peer.id)


async def _get_circle(peer: Peer, request: api.GetCircle) -> api.CircleDetails:
    circle = await peer.circles.find(request.circle)
    return await asyncio.to_thread(results.circle_details, peer, circle)


async def _minutes(peer: Peer, request: api.Minutes) -> AsyncIterator[api.MinutesRow]:
    circle = await peer.circles.find(request.circle)
    await folded(peer)
    for each in await asyncio.to_thread(minutes.rows_of, peer, circle, polls.now_ms()):
        yield each


async def _list_polls(peer: Peer, request: api.ListPolls) -> AsyncIterator[api.PollSummary]:
    which, now_ms = one_of(request.list, queries.LISTS), polls.now_ms()
    start = check_limit(request.offset, 2**31, 0)
    page = slice(start, start + check_limit(request.limit, api.PAGE_MAX))
    circle = None if request.circle is None else await peer.circles.find(request.circle)
    await folded(peer)

    def read() -> list[api.PollSummary]:
        found = queries.in_circle(peer, circle) if circle else queries.concerning_owner(peer)
        chosen = queries.select(peer, found, which, now_ms)[page]
        wanted = {each.poll.key for each in (found if circle else queries.without_requests(peer))}
        summaries = (results.poll_summary(peer, each, now_ms) for each in chosen)
        return [replace(each, is_request=each.id not in wanted) for each in summaries]

    for each in await asyncio.to_thread(read):
        yield each


async def _get_poll(peer: Peer, request: api.GetPoll) -> api.PollDetails:
    tally = await queries.open_tally(peer, request.id)
    return await asyncio.to_thread(results.poll_details, peer, tally, polls.now_ms())


METHODS = method_table(
    list_circles,
    _get_circle,
    _minutes,
    membership.create,
    membership.change,
    membership.join,
    membership.leave,
    membership.admit,
    membership.remove,
    membership.unseat,
    membership.hand_over,
    membership.invite,
    _list_polls,
    _get_poll,
    polls.ask,
    polls.answer,
    polls.close,
    polls.write_outcome,
    polls.ask_again,
    polls.pass_down,
)
