"""The ``circles.*`` and ``polls.*`` methods of the local API. ``api.py`` documents them."""

import asyncio
from collections.abc import AsyncIterator

from msgspec.structs import replace

from lichen.apps.circles import api, minutes, queries
from lichen.apps.circles.input import one_of
from lichen.apps.circles.membership import actions as circle_actions
from lichen.apps.circles.membership import results as circle_results
from lichen.apps.circles.polls import actions as poll_actions
from lichen.apps.circles.polls import closes
from lichen.apps.circles.polls import results as poll_results
from lichen.apps.circles.view import folded
from lichen.sdk import Peer, check_limit, method_table


async def list_circles(peer: Peer, request: api.ListCircles) -> AsyncIterator[api.CircleSummary]:
    """Yield circles by name."""
    await peer.circles.folded()
    found = await asyncio.to_thread(peer.circles.others if request.others else peer.circles.joined)
    for each in sorted(found, key=lambda each: each.name.casefold()):
        yield circle_results.circle_summary(each, peer.id)


async def _get_circle(peer: Peer, request: api.GetCircle) -> api.CircleDetails:
    circle = await peer.circles.find(request.circle)
    return await asyncio.to_thread(circle_results.circle_details, peer, circle)


async def _minutes(peer: Peer, request: api.Minutes) -> AsyncIterator[api.MinutesRow]:
    circle = await peer.circles.find(request.circle)
    await folded(peer)
    for each in await asyncio.to_thread(minutes.rows_of, peer, circle, poll_actions.now_ms()):
        yield each


async def _list_polls(peer: Peer, request: api.ListPolls) -> AsyncIterator[api.PollSummary]:
    which, now_ms = one_of(request.list, queries.LISTS), poll_actions.now_ms()
    start = check_limit(request.offset, 2**31, 0)
    page = slice(start, start + check_limit(request.limit, api.PAGE_MAX))
    circle = None if request.circle is None else await peer.circles.find(request.circle)
    await folded(peer)

    def read() -> list[api.PollSummary]:
        found = queries.in_circle(peer, circle) if circle else queries.concerning_owner(peer)
        chosen = queries.select(peer, found, which, now_ms)[page]
        wanted = {each.poll.key for each in (found if circle else queries.without_requests(peer))}
        summaries = (poll_results.poll_summary(peer, each, now_ms) for each in chosen)
        return [replace(each, is_request=each.id not in wanted) for each in summaries]

    for each in await asyncio.to_thread(read):
        yield each


async def _get_poll(peer: Peer, request: api.GetPoll) -> api.PollDetails:
    tally = await queries.open_tally(peer, request.id)
    return await asyncio.to_thread(poll_results.poll_details, peer, tally, poll_actions.now_ms())


METHODS = method_table(
    list_circles,
    _get_circle,
    _minutes,
    circle_actions.create,
    circle_actions.change,
    circle_actions.join,
    circle_actions.leave,
    circle_actions.admit,
    circle_actions.remove,
    circle_actions.unseat,
    circle_actions.hand_over,
    circle_actions.invite,
    _list_polls,
    _get_poll,
    poll_actions.ask,
    poll_actions.answer,
    closes.close,
    closes.write_outcome,
    poll_actions.ask_again,
    poll_actions.pass_down,
)
