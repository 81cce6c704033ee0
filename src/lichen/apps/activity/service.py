"""The ``activity.`` methods."""

import asyncio

import msgspec

from lichen.apps.activity import hook, queries, threads
from lichen.apps.activity.api import (
    ActivityPage,
    ChosenThread,
    Hook,
    HookFailure,
    HookStatus,
    ListActivity,
    ListThreads,
    MarkRead,
    SetThread,
    ThreadState,
)
from lichen.apps.activity.inbox import inbox_of
from lichen.apps.activity.rules import DEFAULT, thread_of
from lichen.sdk import ApiError, FactsView, Peer, content_of, method_table
from lichen.sdk.entries import message_id
from lichen.words import N_

LIMIT_MAX = 200
"""The most items in one answer."""


async def list_items(peer: Peer, request: ListActivity) -> ActivityPage:
    """Return a page of activity."""
    kinds, before = queries.parse_kinds(request.kind), _checked("before", request.before)
    if not 1 <= request.limit <= LIMIT_MAX:
        raise ApiError("usage", N_("limit is a whole number up to {most}.", most=LIMIT_MAX))
    inbox = await inbox_of(peer)
    fresh = queries.unread_by_kind(peer, inbox)
    events = queries.newest(fresh if request.unread else inbox.events, kinds, request.limit, before)
    items = await asyncio.to_thread(queries.items_of, peer, events, fresh)
    return ActivityPage(items, {kind: len(each) for kind, each in fresh.items()}, inbox.newest_no)


async def mark_read(peer: Peer, request: MarkRead) -> None:
    """Mark activity as read."""
    kinds, up_to = queries.parse_kinds(request.kind), _checked("upTo", request.up_to)
    queries.mark_read(peer, kinds, peer.log.last_no if up_to is None else up_to)


async def list_threads(peer: Peer, _request: ListThreads) -> list[ChosenThread]:
    """Return the followed and muted threads."""
    await peer.private.folded(FactsView.name)
    choices = await asyncio.to_thread(threads.choices_of, peer)
    texts = await asyncio.to_thread(queries.excerpts, peer, choices)
    return [ChosenThread(key, each.state, texts.get(key, "")) for key, each in choices.items()]


async def set_thread(peer: Peer, request: SetThread) -> ThreadState:
    """Follow, mute or reset the thread of a message."""
    thread = message_id(request.id)
    stored = peer.log.get(thread)
    if stored is not None and await threads.state_of(peer, thread) == DEFAULT:
        thread = thread_of(thread, content_of(stored))
    terms = {"reason": request.reason, "until": request.until}
    is_changed = await threads.choose(peer, thread, request.state, terms)
    return ThreadState(thread, request.state, is_changed)


async def use_hook(peer: Peer, request: Hook) -> HookStatus:
    """Return, set or test the hook."""
    if request.command is not None:
        hook.set_command(peer, request.command)
    if request.test:
        await hook.try_hook(peer)
    failure = peer.note(hook.FAILURE_NOTE)
    return HookStatus(
        hook.command_of(peer), None if failure is None else msgspec.convert(failure, HookFailure)
    )


def _checked(name: str, number: int | None) -> int | None:
    if number is not None and number < 0:
        raise ApiError("usage", N_("{name} is a whole number, 0 or more.", name=name))
    return number


METHODS = method_table(list_items, mark_read, list_threads, set_thread, use_hook)
