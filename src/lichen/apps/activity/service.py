"""The ``activity.`` methods of the local API, which ``api.py`` documents.

Each function checks its request and calls the module that does the work. Activity lists what
concerns the owner. What unknown people send unasked is a *request* in another sense, and has
methods of its own. The *hook* is the program that runs for notifications.
"""

import asyncio
import sys

import msgspec

from lichen.appkit.checks import check_number
from lichen.apps.activity import api, chat_levels, hook, queries, requests, threads
from lichen.apps.activity.inbox import inbox_of
from lichen.apps.activity.rules import DEFAULT, thread_of
from lichen.sdk import (
    N_,
    ApiError,
    FactsView,
    FeedId,
    Peer,
    check_limit,
    check_message_id,
    content_of,
    is_feed_id,
    method_table,
)


async def _list_items(peer: Peer, request: api.ListActivity) -> api.ActivityPage:
    kinds = queries.parse_kinds(request.kind)
    before = check_number("before", request.before)
    check_limit(request.limit, api.LIMIT_MAX)
    # Unlike the pages, this method lists requests too, each marked as such.
    inbox = (await inbox_of(peer)).with_requests()
    unread = queries.unread_by_kind(peer, inbox)
    events = queries.newest(
        unread if request.unread else inbox.events, kinds, request.limit, before
    )
    items = await asyncio.to_thread(queries.items_of, peer, events, unread)
    return api.ActivityPage(
        items=items,
        unread={kind: len(kind_events) for kind, kind_events in unread.items()},
        up_to=inbox.newest_no,
        up_to_update=inbox.newest_update_no,
    )


async def _mark_read(peer: Peer, request: api.MarkRead) -> None:
    kinds = queries.parse_kinds(request.kind)
    up_to = check_number("upTo", request.up_to)
    update_no = check_number("upToUpdate", request.up_to_update)
    # Without ``upTo`` everything is read: ``mark_read`` stops at the end of the log.
    await queries.mark_read(peer, kinds, sys.maxsize if up_to is None else up_to, update_no)


async def _list_requests(peer: Peer, request: api.ListRequests) -> api.RequestsPage:
    check_limit(request.limit, api.LIMIT_MAX)
    before = check_number("before", request.before)
    current = await requests.requests_of(peer)
    people = await asyncio.to_thread(current.listed, is_dismissed=request.dismissed)
    rows = await asyncio.to_thread(current.rows, people, request.limit, before)
    return api.RequestsPage(rows, count=len(people), up_to=max(people.values(), default=0))


async def _open_request(peer: Peer, request: api.OpenRequest) -> list[api.Item]:
    check_limit(request.limit, api.LIMIT_MAX)
    feed = _check_feed(request.id)
    before = check_number("before", request.before)
    current = await requests.requests_of(peer)
    return await asyncio.to_thread(current.items, feed, request.limit, before)


async def _dismiss_requests(peer: Peer, request: api.DismissRequests) -> None:
    feed = None if request.id is None else _check_feed(request.id)
    up_to = check_number("upTo", request.up_to)
    requests.dismiss(peer, feed, sys.maxsize if up_to is None else up_to)


def _check_feed(text: str) -> FeedId:
    if not is_feed_id(text):
        raise ApiError(
            "usage", N_("This is not a person's id. Copy all of it, from @ to .ed25519.")
        )
    return text


async def _list_threads(peer: Peer, _request: api.ListThreads) -> list[api.ChosenThread]:
    await peer.private.folded(FactsView.name)
    choices = await asyncio.to_thread(threads.choices_of, peer)
    texts = await asyncio.to_thread(queries.excerpts, peer, choices)
    return [
        api.ChosenThread(key, choice.state, texts.get(key, "")) for key, choice in choices.items()
    ]


async def _set_thread(peer: Peer, request: api.SetThread) -> api.ThreadState:
    thread = check_message_id(request.id)
    stored = peer.log.get(thread)
    # A reply stands for its thread. But one that is itself followed or muted, as the root of a side
    # thread, is taken as it is, or that choice could not be changed here.
    if stored is not None and await threads.state_of(peer, thread) == DEFAULT:
        thread = thread_of(thread, content_of(stored))
    is_changed = await threads.choose(
        peer, thread, state=request.state, reason=request.reason, until=request.until
    )
    return api.ThreadState(thread, request.state, is_changed)


async def _use_hook(peer: Peer, request: api.Hook) -> api.HookStatus:
    if request.command is not None:
        hook.set_command(peer, request.command)
    if request.test:
        await hook.try_hook(peer)
    failure = peer.note(hook.FAILURE_NOTE)
    return api.HookStatus(
        hook.command_of(peer),
        None if failure is None else msgspec.convert(failure, api.HookFailure),
    )


METHODS = method_table(
    _list_items,
    _mark_read,
    _list_requests,
    _open_request,
    _dismiss_requests,
    _list_threads,
    _set_thread,
    chat_levels.notify_chat,
    _use_hook,
)
