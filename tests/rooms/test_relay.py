"""What peers see of a room: attendants, tunnels, aliases, and the limits on all of them."""

import asyncio
import json
from typing import Any

import pytest
from callers import Caller
from peers import PeerError

from lichen.feed.rooms import alias_claim
from lichen.rooms import limits
from lichen.rooms.relay.calls import METHODS
from lichen.wire.events import EndCall

pytestmark = pytest.mark.slow


async def test_tunnel_names_the_true_origin_and_ends_at_both_ends(at: Any) -> None:
    member, stranger = await at.caller(), await at.caller(None)
    near = stranger.open("tunnel.connect", "duplex", {"target": member.id, "origin": member.id})
    far = await member.called("tunnel.connect")
    assert json.loads(far.args)[0]["origin"] == stranger.id
    member.send(far.call, b"hello")
    assert await stranger.take(near) == b"hello"
    stranger.perform(EndCall(near))
    await member.until(lambda: far.call in member.ended)
    for target in (stranger, member, Caller()):
        with pytest.raises(PeerError, match="could not connect"):
            await member.ask("tunnel.connect", {"target": target.id}, kind="duplex")
    assert at.room.tunnels.count == 0


async def test_only_members_see_attendants_and_a_ban_removes_one(at: Any) -> None:
    member, newcomer = await at.caller(), await at.caller(None)
    notices = member.open("room.attendants", "source")
    await member.until(lambda: len(member.items[notices]) == 2)
    member.items.clear()
    attendants_call = newcomer.open("room.attendants", "source")
    assert json.loads(await newcomer.take(attendants_call))["ids"] == []
    at.db.members.add(newcomer.id)
    assert json.loads(await newcomer.take(attendants_call))["ids"] == [member.id]
    assert json.loads(await member.take(notices)) == {"type": "joined", "id": newcomer.id}
    at.db.members.ban(newcomer.id)
    assert json.loads(await member.take(notices)) == {"type": "left", "id": newcomer.id}
    with pytest.raises(PeerError):
        await at.caller(None, newcomer)


async def test_changes_wait_for_their_batch(at: Any, monkeypatch: Any) -> None:
    for name in ("NOTICES_S", "LISTS_S"):
        monkeypatch.setattr(limits, name, 1e6)
    first = await at.caller()
    calls = [first.open(name, "source") for name in ("room.attendants", "tunnel.endpoints")]
    for count in range(2, 8):
        assert len(await (await at.caller()).ask("tunnel.endpoints", kind="source")) == count
    await first.ask("whoami")
    assert all(1 <= len(first.items[call]) <= 2 for call in calls)


@pytest.mark.parametrize(("mode", "inviters"), [("open", 3), ("community", 2), ("restricted", 1)])
async def test_mode_decides_who_invites(at: Any, mode: str, inviters: int) -> None:
    at.db.settings.change({"mode": mode})
    for rank, role in enumerate(("moderator", "member", None)):
        if (mode, role) == ("restricted", None):
            with pytest.raises(PeerError, match="disconnected"):
                await at.caller(role)
            continue
        caller = await at.caller(role)
        features = (await caller.ask("room.metadata"))["features"]
        assert ("createInvite" in features) == (rank < inviters)
        if rank < inviters:
            assert (await at.browser().get(await caller.ask("room.createInvite"))).is_success
        else:
            with pytest.raises(PeerError, match="may not"):
                await caller.ask("room.createInvite")
    assert (await at.browser().post("/create-invite")).is_success == (mode == "open")


async def test_aliases_cannot_be_squatted(at: Any) -> None:
    async def register(who: Caller, name: str, signer: Caller) -> str:
        signature = signer.sign(alias_claim(at.site.id, who.id, name))
        return await who.ask("room.registerAlias", name, signature)

    at.db.settings.change({"aliases": 1})
    owner, other, stranger = await at.caller(), await at.caller(), await at.caller(None)
    url = await register(owner, "mill", owner)
    for who, name, signer, complaint in (
        (other, "mill", other, "taken"),
        (other, "admin", other, "taken"),
        (other, "Mill", other, "letters"),
        (other, "free", owner, "signature"),
        (owner, "free", owner, "too many"),
        (stranger, "free", stranger, "Only members"),
    ):
        with pytest.raises(PeerError, match=complaint):
            await register(who, name, signer)
    with pytest.raises(PeerError, match="not yours"):
        await other.ask("room.revokeAlias", "mill")
    assert (await at.browser().get(f"{url}?encoding=json")).json()["userId"] == owner.id
    at.db.settings.change({"mode": "restricted"})
    assert (await at.browser().get(url)).status_code == 404


async def fill(at: Any, sender: Caller, call: int) -> None:
    """Send until the room stops reading, or ends the tunnel."""
    for _ in range(500):
        if call in sender.ended or at.room.tunnels._stalled:
            return
        sender.send(call, bytes(100_000))
        await asyncio.sleep(0.001)
    pytest.fail("the room takes any amount")


async def test_slow_target_loses_its_tunnel_and_others_go_on(at: Any, monkeypatch: Any) -> None:
    monkeypatch.setattr(limits, "STALL_S_MAX", 0.05)
    sender, slow, quick = [await at.caller() for _ in range(3)]
    (stuck, _), (near, far) = await sender.tunnel_to(slow), await sender.tunnel_to(quick)
    slow.link.pause_reading()
    await fill(at, sender, stuck)
    sender.send(near, b"still here")
    assert await quick.take(far) == b"still here"
    with pytest.raises(PeerError, match="too slowly"):
        await sender.take(stuck)
    assert at.room.figures()["buffered_bytes"] < limits.QUEUE_BYTES_HIGH + 1_000_000


async def test_paused_sender_goes_on_when_the_target_reads(at: Any, monkeypatch: Any) -> None:
    monkeypatch.setattr(limits, "STALL_S_MAX", 60)
    sender, slow = await at.caller(), await at.caller()
    near, far = await sender.tunnel_to(slow)
    slow.link.pause_reading()
    await fill(at, sender, near)
    sender.send(near, b"last")
    slow.link.resume_reading()
    await slow.until(lambda: b"".join(slow.items[far][-1:]).endswith(b"last"))


async def test_buffers_of_all_are_bounded(at: Any, monkeypatch: Any) -> None:
    monkeypatch.setattr(limits, "BUFFERED_BYTES_MAX", 1_000_000)
    sender, slow = await at.caller(), await at.caller()
    near, _ = await sender.tunnel_to(slow)
    slow.link.pause_reading()
    await fill(at, sender, near)
    assert at.room.close_reasons() == {"too-much-buffered": 1}


async def test_quotas(at: Any) -> None:
    at.db.settings.change({"connections": 2, "tunnels": 1, "invites": 1, "kilobytes": 1})
    member, stranger = await at.caller(), await at.caller(None)
    await member.ask("room.createInvite")
    with pytest.raises(PeerError, match="too many open invites"):
        await member.ask("room.createInvite")
    near, far = await stranger.tunnel_to(member)
    with pytest.raises(PeerError, match="too many tunnels"):
        await stranger.ask("tunnel.connect", {"target": member.id}, kind="duplex")
    stranger.send(near, bytes(20_000))
    await member.take(far)
    assert at.room.visitors[stranger.id].holds
    with pytest.raises(PeerError):
        await at.caller(None)
    await at.caller()
    await at.caller(same_as=member)
    assert at.room.close_reasons() == {"too-many-connections": 1, "gave-way": 1, "replaced": 1}


async def test_nonsense_and_floods_are_answered(at: Any) -> None:
    caller = await at.caller()
    odd = [(), (None,), ("\ud800", ""), ("a", "b", "c"), ({"target": [], "timeout": 1e308},)]
    for name, method in METHODS.items():
        for args in odd:
            caller.open(".".join(name), method.kind.value, *args)
    with pytest.raises(PeerError, match="too many calls"):  # noqa: PT012 (one of them does)
        for _ in range(1000):
            await caller.ask("room.attendants", kind="source")
    assert await caller.ask("whoami") == {"id": at.site.id}


async def test_ping_is_returned_and_silence_ends_a_connection(at: Any, monkeypatch: Any) -> None:
    caller = await at.caller()
    caller.send(ping := caller.open("gossip.ping", "duplex", {}), b"1")
    assert int(await caller.take(ping)) > 1e12
    monkeypatch.setattr(limits, "SILENT_S", 0)
    caller.perform(EndCall((await caller.called("whoami")).call, "no such method"))
    await caller.called("whoami")
    monkeypatch.setattr(limits, "SILENT_S_MAX", 0)
    await caller.disconnected()
