"""What a peer reports when its tunnel through a room ends during the handshake."""

from functools import partial
from typing import Any

import pytest
from running_peers import open_peer, umask, until

from lichen.api.client import OfflineClient
from lichen.features.invites.guest_call import redeem
from lichen.feed.invites import PeerAddress
from lichen.feed.rooms import tunnel_address
from lichen.gossip import events
from lichen.node.errors import ApiError
from lichen.node.net.connect import reach
from lichen.node.runtime.service import Service
from lichen.rooms.policy import Role

__all__ = ["open_peer", "umask", "until"]

UNKNOWN_SEED = bytes(range(32))


@pytest.fixture
def peer(open_peer: Any) -> Any:
    return partial(open_peer, allows_loopback=True, has_lan=False, has_pubs=False)


async def meet(at: Any, until: Any, caller: Service, target: Service) -> PeerAddress:
    """Let two strangers join the room, and return the target's address there."""
    for service in (caller, target):
        at.db.members.add(service.keyring.id, Role("member"))
        await OfflineClient(service).call("lichen.join", at.site.address)
    (room,) = caller.rooms.joined
    feed = target.keyring.id
    await until(lambda: not caller.shell.core.is_absent(room, feed))
    return PeerAddress(tunnel_address(room, feed), feed)


async def test_a_refused_stranger_is_told_what_to_ask_for(at: Any, peer: Any, until: Any) -> None:
    async with peer("ana") as ana, peer("ben") as ben:
        target = await meet(at, until, ben, ana)
        with pytest.raises(ApiError, match="does not accept you") as refusal:
            await reach(ben.context, events.Address(target.address, target.peer))
        assert refusal.value.slug == "unreachable"
        assert "Ask them to follow you" in str(refusal.value.hint)


async def test_an_unknown_invite_is_refused(at: Any, peer: Any, until: Any) -> None:
    async with peer("ana") as ana, peer("ben") as ben:
        target = await meet(at, until, ben, ana)
        with pytest.raises(ApiError, match="does not know it") as refusal:
            await redeem(ben.context, target, UNKNOWN_SEED, "")
        assert refusal.value.slug == "refused"


async def test_an_inviter_who_loses_the_room_has_not_refused(
    at: Any, peer: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with peer("ana") as ana, peer("ben") as ben:
        target = await meet(at, until, ben, ana)

        def lose_the_room(_key: str) -> bool:
            at.room.visitors[target.peer].abort("done")
            return False

        monkeypatch.setattr(ana.shell.guests, "expects", lose_the_room)
        with pytest.raises(ApiError, match=r"it closed the connection\.") as failure:
            await redeem(ben.context, target, UNKNOWN_SEED, "")
        assert failure.value.slug == "unreachable"
