"""Argument parsing and change polling for the methods of ssb-server."""

import asyncio
from collections.abc import AsyncIterator, Callable, Mapping

from lichen.api.call import OwnCall
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.feed.pasted import clean_pasted
from lichen.feed.refs import is_feed_id
from lichen.gossip.limits import GRAPH_DEBOUNCE_S
from lichen.node.errors import ApiError, ServerError
from lichen.node.tasks import wait_at_most
from lichen.words import N_

UNDEFINED = False
"""What a program receives when a method of ssb-server returns nothing."""
SETTLE_S = GRAPH_DEBOUNCE_S + 0.05
"""The delay between a new message and the next poll, by which hops are up to date."""
POLL_S_MAX = 0.8
"""The longest wait for a new message: settings and connections change tables without one."""


def arguments(call: OwnCall, *names: str) -> list[JsonValue]:
    """Return the named arguments, given either in this order or as members of an object."""
    if call.options():
        return [call.options().get(name) for name in names]
    return [call.arg(at) for at in range(len(names))]


def parse_feed(value: JsonValue) -> FeedId:
    """Return a feed id. Raises ApiError."""
    feed = clean_pasted(value) if isinstance(value, str) else value
    if not is_feed_id(feed):
        error = ApiError("usage", N_("{id} is not a feed id.", id=repr(value)))
        raise ServerError(error, "TypeError")
    return feed


def parse_count(name: str, value: JsonValue, default: int) -> int:
    """Return a non-negative integer, or ``default`` for null. Raises ApiError."""
    if value is None:
        return default
    if type(value) is not int or value < 0:
        raise ApiError("usage", N_("{name} must be a whole number.", name=name))
    return value


def is_on(value: JsonValue) -> bool:
    """Parse a flag that is on by default. The command line of ssb-server sends it as text."""
    return value not in (False, "false")


async def changes_of[Key: str, Value](
    call: OwnCall, read: Callable[[], Mapping[Key, Value]], gone: Value
) -> AsyncIterator[dict[Key, Value]]:
    """Yield a table, and then the entries that have changed; removed ones have the value ``gone``.

    Only the last table is retained, so a program that does not read uses no extra memory.
    """
    growth = call.service.hub.growth()
    before = dict(read())
    yield before
    while True:
        await wait_at_most(POLL_S_MAX, growth.wait())
        growth = call.service.hub.growth()
        await asyncio.sleep(SETTLE_S)
        now = dict(read())
        if now != before:
            changed = {key: value for key, value in now.items() if before.get(key) != value}
            yield changed | dict.fromkeys(before.keys() - now.keys(), gone)
            before = now
