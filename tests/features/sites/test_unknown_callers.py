"""A restored host takes signed messages from any caller, and gives strangers nothing.

``tests/street`` has the real restores, in which such a caller turns out to be a member.
"""

from typing import Any

import msgspec
import pytest
from hosts import Street
from laptops import Laptops, failures, feed_of, is_connected

from lichen.features.hosting import limits
from lichen.feed.sites import site_address
from lichen.gossip.calls.ebt import EBT_REPLICATE
from lichen.gossip.calls.history import HISTORY
from lichen.gossip.exchange.notes import encode_note, encode_notes
from lichen.node.net.dialer import Dialer
from lichen.node.net.links import Handshakes, Link, LinkOwner
from lichen.wire.events import (
    BodyType,
    CallKind,
    CallReceived,
    Command,
    EndCall,
    MuxrpcEvent,
    OpenCall,
    SendItems,
)

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]


class Stranger(LinkOwner):
    """A caller with a new key at Ana's site, which sends what a test says."""

    link: Link

    def __init__(self, laptops: Laptops, number: int) -> None:
        ana = laptops.ana
        self.events: list[MuxrpcEvent] = []
        self.end = ""
        """Why the connection has failed or ended."""
        keyring = ana.service.keyring.for_invite(bytes([number]) * 32)
        self.id = keyring.id
        self._dialer = Dialer(
            keyring, self, Handshakes(), self._failed, ana.service.shell.transports
        )
        self._dialer.begin(site_address(ana.origin, feed_of(ana)), feed_of(ana))

    def _failed(self, _address: str, _peer: str, reason: str) -> None:
        self.end = reason

    def identified(self, link: Link, peer: str) -> bool:
        return True

    def ready(self, link: Link) -> None:
        self.link = link

    def received(self, link: Link, event: MuxrpcEvent) -> None:
        self.events.append(event)

    def lost(self, link: Link, reason: str) -> None:
        self.end = self.end or reason

    def send(self, *commands: Command) -> None:
        for command in commands:
            self.link.perform(command)
        self.link.flush()

    def asked_feeds(self) -> list[str]:
        """Return the feeds that the host has asked for. It must have sent nothing else."""
        assert all(isinstance(event, CallReceived) for event in self.events), self.events
        assert {event.name for event in self.events} <= {HISTORY}
        return [msgspec.json.decode(event.args)[0]["id"] for event in self.events]


async def restart_guarded(laptops: Laptops) -> Street:
    """Start Ana's computer again with the publishing guard up, as a restore leaves it."""
    before = laptops.ana
    before.service.store.local.save_guard(True, ())
    await laptops.stop(before)
    laptops.ana = await laptops.start("Ana")
    laptops.ana.origin = before.origin
    return laptops.ana


async def test_a_stranger_gets_nothing_counts_for_nothing_and_goes_with_the_guard(
    laptops: Laptops, until: Any
) -> None:
    dan = await laptops.join("Dan")
    ana = await restart_guarded(laptops)
    own = feed_of(ana)
    guard = ana.service.shell.core.own_feed
    newest = ana.service.store.log.received(own)
    strangers = [Stranger(laptops, number) for number in (1, 2)]
    # One claims to have more, which would hold the guard, and one nothing newer.
    for stranger, claim in zip(strangers, (newest + 5, newest), strict=True):
        await until(lambda stranger=stranger: stranger.events)
        notes = encode_notes({own: encode_note(claim, receives=True)})
        stranger.send(
            OpenCall(1, EBT_REPLICATE, b'[{"version":3}]', CallKind.DUPLEX),
            SendItems(1, BodyType.JSON, (notes,)),
            OpenCall(2, HISTORY, msgspec.json.encode([{"id": own}]), CallKind.SOURCE),
            OpenCall(3, ("blobs", "createWants"), b"[]", CallKind.SOURCE),
            OpenCall(4, ("ebt", "clock"), b"[]", CallKind.ASYNC),
        )
    # A member's message arrives meanwhile, and is offered to every peer of the core.
    [post] = await dan.service.publish([{"type": "post", "text": "For neighbours"}])
    await until(lambda: ana.service.store.log.get(post.key))
    ids = {stranger.id for stranger in strangers}
    assert ids.isdisjoint([*guard.claims, *guard.asked, *ana.service.peer_for("").neighbours()])
    assert not any(stranger.end for stranger in strangers)

    await ana.call("lichen.liftGuard")
    await until(lambda: all(stranger.end for stranger in strangers))
    assert [stranger.asked_feeds() for stranger in strangers] == [[own], [own]]
    assert is_connected(ana, dan)
    late = Stranger(laptops, 3)
    assert await until(lambda: late.end) == "site-stranger"


@pytest.mark.parametrize("kind", ["forged", "another feed", "no message"])
async def test_a_caller_who_gives_anything_but_the_hosts_messages_is_disconnected(
    laptops: Laptops, until: Any, kind: str
) -> None:
    ana = await restart_guarded(laptops)
    log = ana.service.store.log
    zed = await laptops.start("Zed")
    [foreign] = await zed.service.publish([{"type": "post", "text": "Fetch me"}])
    newest = log.at(feed_of(ana), log.received(feed_of(ana)))
    next_one = msgspec.json.decode(newest.signed.data)
    next_one |= {"previous": newest.key, "sequence": newest.sequence + 1}
    items = {
        "forged": msgspec.json.encode(next_one),
        "another feed": zed.service.store.log.get(foreign.key).signed.data,
        "no message": b"[[[",
    }
    stored_count = log.count()
    stranger = Stranger(laptops, 1)
    [request] = await until(lambda: stranger.events)
    stranger.send(SendItems(request.call, BodyType.JSON, (items[kind],)), EndCall(request.call))
    await until(lambda: stranger.end)
    assert (log.count(), log.forked()) == (stored_count, set())
    assert ana.service.shell.is_guarded


async def test_strangers_displace_neither_each_other_nor_a_member(
    laptops: Laptops, until: Any
) -> None:
    await laptops.stop(await laptops.join("Dan"))
    await restart_guarded(laptops)
    early = [Stranger(laptops, number) for number in range(limits.UNKNOWN_CALLERS_PER_ADDRESS_MAX)]
    await until(lambda: all(stranger.events for stranger in early))
    late = Stranger(laptops, 99)
    assert await until(lambda: late.end) == "site-stranger"
    dan = await laptops.start("Dan")
    await until(lambda: is_connected(laptops.ana, dan))
    assert not any(stranger.end for stranger in early)
    assert failures(dan) == {None}


async def test_a_silent_stranger_makes_room(
    laptops: Laptops, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(limits, "UNKNOWN_CALLER_S_MAX", 0.01)
    monkeypatch.setattr(limits, "UNKNOWN_CALLER_CHECK_S", 0.01)
    monkeypatch.setattr(limits, "UNKNOWN_CALLERS_MAX", 1)
    await restart_guarded(laptops)
    stranger = Stranger(laptops, 1)
    assert await until(lambda: stranger.end) == "closed-by-peer"
    await until(lambda: laptops.ana.host.unknown_callers.is_free("127.0.0.1"))
