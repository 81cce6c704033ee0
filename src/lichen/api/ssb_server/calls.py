"""What the methods share: reading arguments, and following a table as it changes."""

import asyncio
from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import suppress
from typing import TypeVar

from lichen.api.call import OwnCall
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.feed.pasted import clean_pasted
from lichen.feed.refs import is_feed_id
from lichen.gossip.limits import GRAPH_DEBOUNCE_S
from lichen.node.errors import ApiError, ServerError
from lichen.words import N_

Key = TypeVar("Key", bound=str)
Value = TypeVar("Value")

UNDEFINED = False
"""What a program receives when a method of ssb-server returns nothing."""
CALM_S = GRAPH_DEBOUNCE_S + 0.05
"""From a new message to the next look at a table: hops are up to date by then."""
LOOK_S_MAX = 0.8
"""How long a new message is waited for: settings and connections change tables without one."""


def arguments(call: OwnCall, *names: str) -> list[JsonValue]:
    """Return arguments that are given in this order, or by these names in an object."""
    if call.options():
        return [call.options().get(name) for name in names]
    return [call.args[at] if at < len(call.args) else None for at in range(len(names))]


def parse_feed(value: JsonValue) -> FeedId:
    """Return a feed id. Raises ApiError."""
    feed = clean_pasted(value) if isinstance(value, str) else value
    if not is_feed_id(feed):
        fault = ApiError("usage", N_("{id} is not a feed id.", id=repr(value)))
        raise ServerError(fault, "TypeError")
    return feed


def parse_count(name: str, value: JsonValue, default: int) -> int:
    """Return a whole number that is not negative. Raises ApiError."""
    if value is None:
        return default
    if not isinstance(value, int) or isinstance(value, bool) or value < 0:
        raise ApiError("usage", N_("{name} must be a whole number.", name=name))
    return value


def is_on(value: JsonValue) -> bool:
    """Read a switch that is on by default. The command line of ssb-server sends it as text."""
    return value not in (False, "false")


async def changes_of(
    call: OwnCall, read: Callable[[], Mapping[Key, Value]], gone: Value
) -> AsyncIterator[dict[Key, Value]]:
    """Yield a table, and then the entries that have changed; removed ones have the value ``gone``.

    Only the last table is kept, so a program that does not read costs no more memory.
    """
    growth, before = call.service.hub.growth(), dict(read())
    yield before
    while True:
        with suppress(TimeoutError):
            async with asyncio.timeout(LOOK_S_MAX):
                await growth.wait()
        growth = call.service.hub.growth()
        await asyncio.sleep(CALM_S)
        now = dict(read())
        if now != before:
            changed = {key: value for key, value in now.items() if before.get(key) != value}
            yield changed | dict.fromkeys(before.keys() - now.keys(), gone)
            before = now
