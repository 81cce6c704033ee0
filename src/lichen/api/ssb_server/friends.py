"""The methods of ssb-friends 4. An edge is true (follows), false (blocks) or null (neither)."""

import asyncio
from collections.abc import AsyncIterator, Iterable

from lichen.api.call import OwnCall
from lichen.api.ssb_server.calls import SETTLE_S, changes_of, is_on, parse_count, parse_feed
from lichen.feed.canonical import JsonValue
from lichen.feed.content import Contact
from lichen.feed.message import FeedId
from lichen.gossip.exchange.replication import BLOCK, FOLLOW, FollowGraph
from lichen.node.interface.app import Item
from lichen.node.runtime.service import Service

_LEGACY: dict[int | None, bool] = {FOLLOW: True, BLOCK: False}

Edges = dict[str, JsonValue]


def _edges(service: Service, source: FeedId) -> Edges:
    edges = service.shell.core.graph.edges(source)
    return {target: _LEGACY.get(value) for target, value in edges.items()}


def _graph(service: Service, sources: Iterable[FeedId]) -> dict[str, Edges]:
    return {source: edges for source in sources if (edges := _edges(service, source))}


async def get(call: OwnCall) -> JsonValue:
    """Return the whole graph, the edges from ``source`` or to ``dest``, or the one between them."""
    service = call.service
    options = call.options()
    source, dest = (
        parse_feed(id_) if id_ else None for id_ in map(options.get, ("source", "dest"))
    )
    if source:
        edges = _edges(service, source)
        return edges.get(dest) if dest and edges else edges
    feeds = service.store.log.clock()
    if dest:
        values = {feed: service.shell.core.graph.value(feed, dest) for feed in feeds}
        return {feed: _LEGACY.get(value) for feed, value in values.items() if value is not None}
    return {**await asyncio.to_thread(_graph, service, feeds)}


async def stream(call: OwnCall) -> AsyncIterator[Item]:
    """Stream the whole graph, and then ``{from, to, value}`` for each edge that changes."""
    service = call.service
    growth = service.hub.growth()
    clock = service.store.log.clock()
    known = await asyncio.to_thread(_graph, service, clock)
    yield {**known}
    # The graph briefly lags behind the log, so a feed that grew is read in two rounds.
    recent = set(clock)
    while True:
        await growth.wait()
        await asyncio.sleep(SETTLE_S)
        growth, before, clock = service.hub.growth(), clock, service.store.log.clock()
        grown = {feed for feed, _ in clock.items() - before.items()}
        for source, edges in (await asyncio.to_thread(_graph, service, grown | recent)).items():
            old = known.get(source, {})
            known[source] = edges
            for target, value in edges.items():
                if target not in old or old[target] != value:
                    yield {"from": source, "to": target, "value": value}
        recent = grown


async def hops(call: OwnCall) -> JsonValue:
    """Return the hops from ``start`` to each feed, up to ``max``; negative: blocked or unfollowed.

    With ``reverse`` the edges are followed backwards: to followers, and to theirs.
    """
    service = call.service
    options = call.options()
    start = parse_feed(options.get("start") or call.peer.id)
    hops_max = parse_count("max", options.get("max"), 0) or service.hops_max
    is_reverse = options.get("reverse") is True
    if start == call.peer.id and hops_max <= service.hops_max and not is_reverse:
        distances = service.shell.core.hops()
    else:
        distances = await asyncio.to_thread(_distances, service, start, hops_max, is_reverse)
    return {str(feed): distance for feed, distance in distances.items() if distance <= hops_max}


def _distances(
    service: Service, start: FeedId, hops_max: int, is_reverse: bool
) -> dict[FeedId, float]:
    graph = FollowGraph()  # a copy: the event loop changes the original meanwhile
    for feed in service.store.log.clock():
        for other, value in service.shell.core.graph.edges(feed).items():
            source, target = (other, feed) if is_reverse else (feed, other)
            graph.add(Contact(source=source, target=target, value=value, sequence=1))
    return graph.distances(start, hops_max)


async def _hop_changes(call: OwnCall) -> AsyncIterator[tuple[bool, dict[FeedId, float]]]:
    """Yield ``(True, hops by feed)``, and with ``live`` then ``(False, changed hops)``.

    With ``live``, ``old: false`` leaves out the first item. A feed that goes out of reach changes
    to -1.
    """
    options = call.options()
    changes = changes_of(call, call.service.shell.core.hops, -1.0)
    first, is_live = await anext(changes), options.get("live") is True
    if not is_live or is_on(options.get("old")):
        yield True, first
    while is_live:
        yield False, await anext(changes)


async def hop_stream(call: OwnCall) -> AsyncIterator[Item]:
    """Stream ``{FEED: hops}``; with ``live`` also the feeds whose hops change."""
    async for _, changed in _hop_changes(call):
        yield {str(feed): distance for feed, distance in changed.items()}


async def create_friend_stream(call: OwnCall) -> AsyncIterator[Item]:
    """Stream the feeds within reach; with ``live`` also changes, with ``meta`` ``{id, hops}``."""
    async for is_first, changed in _hop_changes(call):
        for feed, distance in changed.items():
            if distance >= 0 or not is_first:
                yield {"id": feed, "hops": distance} if call.options().get("meta") else feed
