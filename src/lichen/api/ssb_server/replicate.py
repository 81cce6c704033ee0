"""The methods of ssb-replicate and ssb-ebt. Requests and blocks last until the peer stops."""

import asyncio
from collections.abc import AsyncIterator
from math import inf

from lichen.api.call import OwnCall
from lichen.api.ssb_server.calls import UNDEFINED, arguments, changes_of, is_on, parse_feed
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.gossip import events
from lichen.node.errors import ApiError
from lichen.node.interface.app import Item
from lichen.node.interface.peer import Peer
from lichen.words import N_

REQUESTS_MAX = 10_000
"""Feeds that programs may request; each one costs a note to every peer."""


class _Requests:
    """The feeds that programs have requested. Calls that arrive together cause one update."""

    def __init__(self, peer: Peer) -> None:
        self._peer = peer
        self._feeds: set[FeedId] = set()
        self._is_applied = True

    async def change(self, feed: FeedId, *, is_wanted: bool) -> None:
        if not is_wanted:
            self._feeds.discard(feed)
        elif feed in self._feeds or len(self._feeds) < REQUESTS_MAX:
            self._feeds.add(feed)
        else:
            raise ApiError("limit", N_("At most {most} feeds can be requested.", most=REQUESTS_MAX))
        self._is_applied = False
        asyncio.get_running_loop().call_soon(self._apply)
        await asyncio.sleep(0)

    def _apply(self) -> None:
        if not self._is_applied:
            self._is_applied = True
            self._peer.replication.fetch_feeds(dict.fromkeys(self._feeds, inf))


async def request(call: OwnCall) -> JsonValue:
    """Replicate a feed outside the follow graph; ``(id, false)`` stops that."""
    feed, replicate = arguments(call, "id", "replicate")
    await call.peer.shared(_Requests).change(parse_feed(feed), is_wanted=is_on(replicate))
    return UNDEFINED


async def block(call: OwnCall) -> JsonValue:
    """Withhold a feed from a peer, or stop: ``(from, to, blocking)``. Nothing is published."""
    feed, peer, blocking = arguments(call, "from", "to", "blocking")
    is_withheld = bool(blocking) and is_on(blocking)
    call.service.shell.deliver(events.FeedWithheld(parse_feed(feed), parse_feed(peer), is_withheld))
    return UNDEFINED


async def upto(call: OwnCall) -> AsyncIterator[Item]:
    """Stream ``{id, sequence}`` of the replicated feeds; ``live``: also new and dropped (-1)."""
    core = call.service.shell.core
    log = call.service.store.log
    changed = changes_of(call, lambda: dict.fromkeys(core.wanted(), True), False)
    for feed in await anext(changed):
        yield {"id": feed, "sequence": log.received(feed)}
    if call.options().get("live"):
        yield {"sync": True}
        async for feeds in changed:
            for feed, is_wanted in feeds.items():
                yield {"id": feed, "sequence": log.received(feed) if is_wanted else -1}


async def changes(call: OwnCall) -> AsyncIterator[Item]:
    """Stream the progress of replication whenever it changes."""
    core = call.service.shell.core
    log = call.service.store.log

    def read() -> dict[str, int]:
        state = core.snapshot()
        count = log.count()
        return {
            "feeds": len(log.clock()),
            "incompleteFeeds": state.feeds_behind,
            "progress": count,
            "total": count + state.messages_behind,
        }

    clock = asyncio.get_running_loop().time
    changed = changes_of(call, read, 0)
    before, before_s = await anext(changed), clock()
    async for news in changed:
        now = before | news
        now_s = clock()
        rate = max(0, now["progress"] - before["progress"]) / (now_s - before_s)
        pending: dict[str, JsonValue] = {
            session.peer: ahead
            for session in core.ebt_sessions()
            if (ahead := sum(claim > log.received(feed) for feed, claim in session.claims.items()))
        }
        yield {"id": call.peer.id, "rate": rate, "pendingPeers": pending, **now}
        before = now
        before_s = now_s


async def peer_status(call: OwnCall) -> JsonValue:
    """Return the stored sequence of a feed, and the one that each connected peer reports."""
    feed = parse_feed(arguments(call, "id")[0] or call.peer.id)
    peers: dict[str, JsonValue] = {}
    for session in call.service.shell.core.ebt_sessions():
        claim = session.claims.get(feed)
        slot = session.slots.get(feed)
        if slot is not None:
            state: JsonValue = {"tx": slot.wants, "rx": slot.is_asked, "sent": slot.sent}
            peers[session.peer] = {"seq": claim, "replicating": state}
        elif claim is not None:
            peers[session.peer] = {"seq": claim}
    sequence = call.service.store.log.received(feed)
    return {"id": feed, "peers": peers, **({"seq": sequence} if sequence else {})}
