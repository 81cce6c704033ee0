"""A room blames no peer for a stall of its loop, or for a pause of its own."""

import asyncio
from collections.abc import Callable
from typing import Any

import pytest
from running_peers import open_peer, umask, until
from stalls import Stalls

from lichen.api.client import OfflineClient
from lichen.feed.rooms import tunnel_address
from lichen.gossip import events
from lichen.node.net.listening import listening_time
from lichen.node.runtime import limits as node_limits
from lichen.rooms import limits
from lichen.wire.events import Answer, BodyType, CallKind, EndCall

__all__ = ["open_peer", "umask", "until"]


@pytest.fixture
def stalls(monkeypatch: pytest.MonkeyPatch) -> Stalls:
    return Stalls(monkeypatch)


async def listen_for(stalls: Stalls, seconds: float) -> None:
    """Let time pass on the listening clock."""
    ends_at = listening_time() + seconds
    while listening_time() < ends_at:
        stalls.stall(node_limits.BEAT_S)
        await asyncio.sleep(0)


async def test_a_stalled_room_drops_only_the_dead_peer(at: Any, stalls: Stalls, until: Any) -> None:
    dead, live = await at.caller(), await at.caller()
    await listen_for(stalls, limits.SILENT_S + 1)
    probe = await live.called("whoami")
    with stalls.in_every_turn():
        for _ in range(10):
            await asyncio.sleep(0)
        live.perform(EndCall(probe.call, "no such method"))
        await until(lambda: dead.id not in at.room.visitors)
    assert list(at.room.visitors) == [live.id]
    assert at.room.close_reasons() == {"idle": 1}


async def test_an_answer_to_the_room_counts_after_a_stall(at: Any, stalls: Stalls) -> None:
    caller = await at.caller()
    asking = asyncio.create_task(at.room.visitors[caller.id].ask("httpAuth.requestSolution"))
    question = await caller.called("httpAuth.requestSolution")
    stalls.stall()
    for _ in range(5):
        await asyncio.sleep(0)
    caller.perform(Answer(question.call, BodyType.TEXT, b"signed"))
    assert await asking == b"signed"


async def test_a_tunnel_is_not_blamed_while_another_has_paused_their_room(
    at: Any, stalls: Stalls, open_peer: Callable[..., Any], until: Any
) -> None:
    async with open_peer("one") as caller, open_peer("other") as callee:
        for peer in (caller, callee):
            at.db.members.add(peer.keyring.id)
            await OfflineClient(peer).call("lichen.join", at.site.address)
        await OfflineClient(callee).call(
            "publish", {"type": "contact", "contact": caller.keyring.id, "following": True}
        )
        await until(lambda: callee.keyring.id in caller.shell.core.room(at.site.id).attendants)
        await until(lambda: caller.keyring.id in callee.shell.core.wanted())
        await OfflineClient(caller).call(
            "conn.connect", tunnel_address(at.site.id, callee.keyring.id)
        )
        holder = caller.shell.relays.open(at.site.id, ("tunnel", "endpoints"), CallKind.SOURCE)
        holder.on_event = lambda _event: None
        holder.hold_back(is_held=True)
        question = asyncio.create_task(caller.shell.relays.ask(at.site.id, ("room", "metadata")))
        caller.shell.deliver(events.Resumed())
        await listen_for(stalls, 2 * node_limits.ANSWER_S_MAX)
        holder.drop()
        assert "name" in await question
        await until(lambda: caller.shell.core.is_reached(callee.keyring.id))
        assert "no-answer" not in caller.shell.close_reasons
