"""The ``polls.*`` methods of the local API. ``api/polls.py`` documents them.

``method_table`` finds each method's name by the type of its function's request. The two methods
that read are here, and those that publish are in the modules beside this one.

The *owner* is the person whose peer answers the call, and a *tally* is a poll with its answers and
its state. Counting reads the database, so it runs in a thread, off the event loop.
"""

import asyncio
from collections.abc import AsyncIterator

from msgspec.structs import replace

from lichen.apps.circles import api, lists, queries
from lichen.apps.circles.input import one_of
from lichen.apps.circles.polls import absences, actions, changes, closes, keep, results, slots
from lichen.apps.circles.view import folded
from lichen.sdk import Peer, check_limit, method_table


async def _list_polls(peer: Peer, request: api.ListPolls) -> AsyncIterator[api.PollSummary]:
    list_name = one_of(request.list, queries.LISTS)
    now_ms = actions.now_ms()
    # The offset is checked like a limit, except that it may be 0.
    start = check_limit(request.offset, 2**31, 0)
    end = start + check_limit(request.limit, api.PAGE_MAX)
    circle = None if request.circle is None else await peer.circles.find(request.circle)
    # Wait briefly until the index has the newest messages, such as a poll that was just asked.
    await folded(peer)

    def read() -> list[api.PollSummary]:
        # Without a circle, the list has the polls of the owner's circles, groups and conversations,
        # and those that the owner has asked or answered.
        if circle is None:
            tallies = lists.concerning_owner(peer, list_name, now_ms)
        else:
            tallies = lists.in_circle(peer, circle, list_name, now_ms)
        page = lists.page(tallies, start, end)
        # A request is a stranger's poll outside the owner's circles. It is listed, but marked. The
        # list of one circle has none, since the caller has asked for that circle.
        wanted = page if circle else queries.filter_out_requests(peer, page)
        wanted_ids = {tally.poll.key for tally in wanted}
        summaries = (results.poll_summary(peer, tally, now_ms) for tally in page)
        return [replace(summary, is_request=summary.id not in wanted_ids) for summary in summaries]

    for summary in await asyncio.to_thread(read):
        yield summary


async def _get_poll(peer: Peer, request: api.GetPoll) -> api.PollDetails:
    tally = await queries.open_tally(peer, request.id)
    now_ms = actions.now_ms()
    details = await asyncio.to_thread(results.poll_details, peer, tally, now_ms)
    # The duty is ``CLOSE`` if the poll is overdue, and the owner is the one to end it.
    if details.duty != queries.CLOSE:
        return details
    # The owner has to close the poll, and so learns whose answers may be lacking. ``missing`` could
    # not answer, and the answers of ``unheard`` may be on their way; nobody is in both.
    # ``awaited_people`` must run in the event loop, so ``poll_details`` cannot fill that in.
    absence_notes = await asyncio.to_thread(absences.missing, peer, tally, now_ms)
    missing = [feed for note in absence_notes for feed in note.people]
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
