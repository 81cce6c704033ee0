"""Rooms that refuse us or break the rules. A second peer plays the room."""

import asyncio
from typing import Any

import orjson
import pytest

from lichen.feed.invites import PeerAddress
from lichen.gossip import events
from lichen.node.errors import ApiError
from lichen.node.net.connect import reach
from lichen.wire.events import BodyType, CallKind
from lichen.wire.packets import END, STREAM, encode_request, pack_header


def frame(flags: int, body: bytes) -> bytes:
    return pack_header(STREAM | flags, len(body), 1000) + body


@pytest.mark.parametrize("name", [("tunnel", "connect"), ("gossip", "ping")])
def test_a_number_that_is_reused_ends_the_connection(open_peer: Any, name: Any) -> None:
    async def scene() -> None:
        async with open_peer("room") as room, open_peer() as peer:
            own = peer.keyring.id
            other = room.keyring.id
            peer.shell.deliver(events.RoomsChanged((other,), ()))
            await reach(room.context, events.Address(peer.listeners.addresses()[0], own, False))
            args = orjson.dumps([{"origin": other, "target": own}])
            hello = room.keyring.open_connection(own).data_to_send()
            link = room.shell.link_of(1)
            link._connection._session._outgoing += [
                frame(BodyType.JSON, encode_request(name, args, CallKind.DUPLEX)),
                frame(BodyType.BINARY, hello) if "tunnel" in name else frame(BodyType.JSON, b"1"),
                frame(END | BodyType.JSON, b"true"),
                frame(BodyType.JSON, encode_request(name, args, CallKind.SINK)),
            ]
            link.flush()
            await asyncio.wait_for(peer.hub.until(lambda: not peer.shell.remote_hosts()), 30)
            assert "call-number-reused" in peer.shell.close_reasons

    asyncio.run(scene())


def test_a_room_that_refuses_us_is_not_joined(open_peer: Any) -> None:
    async def scene() -> None:
        async with open_peer("room") as room, open_peer() as peer:
            await room.publish([{"type": "contact", "contact": peer.keyring.id, "blocking": True}])
            with pytest.raises(ApiError, match="does not let you in"):
                await peer.rooms.join(PeerAddress(room.listeners.addresses()[0], room.keyring.id))
            assert not peer.rooms.joined
            assert not peer.shell.core.snapshot().addresses

    asyncio.run(scene())
