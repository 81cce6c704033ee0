"""What local programs may ask and do about activity: the ``activity.`` methods."""

import asyncio

from lichen.apps.activity import hook, queries, threads
from lichen.apps.activity.inbox import inbox_of
from lichen.apps.activity.rules import DEFAULT, thread_of
from lichen.feed.canonical import JsonValue
from lichen.feed.refs import is_msg_id
from lichen.node.app import Call, Method, answer, to_json
from lichen.node.errors import ApiError
from lichen.node.facts import FactsView
from lichen.node.hub import content_of
from lichen.words import N_

LIMIT_MAX = 200
"""Items that are given at once."""


async def list_items(call: Call) -> JsonValue:
    """Return what concerns the owner, newest first: ``{kind, unread, limit, before}``.

    Answers ``{items, unread, upTo}``: ``unread`` counts by kind, ``upTo`` is for ``markRead``.
    """
    peer, options = call.peer, call.options()
    kinds, before = queries.parse_kinds(options.get("kind")), _number(call, "before", 0)
    limit = _number(call, "limit", queries.PAGE_ITEMS)
    if not 1 <= limit <= LIMIT_MAX:
        raise ApiError("usage", N_("limit is a whole number up to {most}.", most=LIMIT_MAX))
    inbox = await inbox_of(peer)
    fresh = queries.unread_by_kind(peer, inbox)
    events = queries.newest(fresh if options.get("unread") else inbox.events, kinds, limit, before)
    return {
        "items": to_json(await asyncio.to_thread(queries.items_of, peer, events, fresh)),
        "unread": {kind: len(each) for kind, each in fresh.items()},
        "upTo": inbox.newest_no,
    }


async def mark_read(call: Call) -> JsonValue:
    """Mark everything as read, or a part: ``{kind, upTo}``. Answers null."""
    kinds = queries.parse_kinds(call.options().get("kind"))
    queries.mark_read(call.peer, kinds, _number(call, "upTo", call.peer.log.last_no))
    return None


async def list_threads(call: Call) -> JsonValue:
    """Return the followed and muted threads: ``[{thread, state, text}]``."""
    await call.peer.private.folded(FactsView.name)
    choices = await asyncio.to_thread(threads.choices_of, call.peer)
    texts = await asyncio.to_thread(queries.excerpts, call.peer, choices)
    return [
        {"thread": key, "state": each.state, "text": texts.get(key, "")}
        for key, each in choices.items()
    ]


async def set_thread(call: Call) -> JsonValue:
    """Follow or mute a thread: ``{id, state, reason, until}``.

    Answers ``{thread, state, changed}``.
    A reply stands for its thread, unless a side thread that is followed or muted begins at it.
    """
    key, state = call.options().get("id"), call.options().get("state")
    if not is_msg_id(key):
        raise ApiError("usage", N_("{id} is not a message id.", id=repr(key)))
    thread, stored = key, call.peer.log.get(key)
    if stored is not None and await threads.state_of(call.peer, key) == DEFAULT:
        thread = thread_of(key, content_of(stored))
    is_changed = await threads.choose(call.peer, thread, call.options())
    return {"thread": thread, "state": state, "changed": is_changed}


async def use_hook(call: Call) -> JsonValue:
    """Show, set or try the hook: ``{command, test}``. Answers ``{command, failure}``.

    ``failure``: ``{code, errors}`` if its last run failed; ``code`` is null if a limit ended it.
    """
    peer, options = call.peer, call.options()
    if "command" in options:
        hook.set_command(peer, options["command"])
    if options.get("test"):
        await hook.try_hook(peer)
    return {"command": [*hook.command_of(peer)], "failure": peer.note(hook.FAILURE_NOTE)}


def _number(call: Call, name: str, default: int) -> int:
    number = call.options().get(name)
    if number is None:
        return default
    if not isinstance(number, int) or number < 0:
        raise ApiError("usage", N_("{name} is a whole number, 0 or more.", name=name))
    return number


METHODS: dict[str, Method] = {
    "activity.list": answer(list_items),
    "activity.markRead": answer(mark_read),
    "activity.threads": answer(list_threads),
    "activity.setThread": answer(set_thread),
    "activity.hook": answer(use_hook),
}
