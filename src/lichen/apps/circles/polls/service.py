"""The ``polls.*`` methods of the local API. ``api/polls.py`` documents them."""

import asyncio
from collections.abc import AsyncIterator

from msgspec.structs import replace

from lichen.apps.circles import api, lists, queries
from lichen.apps.circles.input import one_of
from lichen.apps.circles.polls import absences, actions, changes, closes, keep, results, slots
from lichen.apps.circles.view import folded
from lichen.sdk import Peer, check_limit, method_table


async def _list_polls(peer: Peer, request: api.ListPolls) -> AsyncIterator[api.PollSummary]:
    which = one_of(request.list, queries.LISTS)
    now_ms = actions.now_ms()
    start = check_limit(request.offset, 2**31, 0)
    end = start + check_limit(request.limit, api.PAGE_MAX)
    circle = None if request.circle is None else await peer.circles.find(request.circle)
    await folded(peer)

    def read() -> list[api.PollSummary]:
        if circle is None:
            found = lists.concerning_owner(peer, which, now_ms)
        else:
            found = lists.in_circle(peer, circle, which, now_ms)
        chosen = lists.page(found, start, end)
        wanted = {each.poll.key for each in (chosen if circle else queries.wanted(peer, chosen))}
        summaries = (results.poll_summary(peer, each, now_ms) for each in chosen)
        return [replace(each, is_request=each.id not in wanted) for each in summaries]

    for each in await asyncio.to_thread(read):
        yield each


async def _get_poll(peer: Peer, request: api.GetPoll) -> api.PollDetails:
    tally = await queries.open_tally(peer, request.id)
    now_ms = actions.now_ms()
    details = await asyncio.to_thread(results.poll_details, peer, tally, now_ms)
    if details.duty != queries.CLOSE:
        return details
    absent = await asyncio.to_thread(absences.missing, peer, tally, now_ms)
    missing = [feed for each in absent for feed in each.people]
    unheard = [feed for feed in closes.awaited_people(peer, tally, now_ms) if feed not in missing]
    return replace(details, missing=missing, unheard=unheard)


METHODS = method_table(
    _list_polls,
    _get_poll,
    actions.ask,
    actions.answer,
    keep.keep_answers,
    closes.close,
    closes.write_outcome,
    actions.ask_again,
    actions.pass_down,
    changes.change,
    changes.withdraw,
    changes.take_over,
    slots.give_up,
)
