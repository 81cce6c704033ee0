"""Members of a circle who follow nobody meet in a room."""

from contextlib import AsyncExitStack
from typing import Any

from running_peers import open_peer, umask, until

from lichen.feed.circles import encode_request
from lichen.feed.invites import PeerAddress
from lichen.rooms.policy import Role

__all__ = ["open_peer", "umask", "until"]


async def test_an_admitted_member_is_met_there(at: Any, open_peer: Any, until: Any) -> None:
    async with AsyncExitStack() as stack:
        settings = {"hops": 0, "has_lan": False, "has_pubs": False, "allows_loopback": True}
        ana, ben = [await stack.enter_async_context(open_peer(n, **settings)) for n in "ab"]
        (root,) = await ana.publish([{"type": "circle", "name": "Mill Lane"}])
        await ben.publish([encode_request(root.key, ana.keyring.id, None, is_joined=True)])
        for member in (ana, ben):
            at.db.members.add(member.keyring.id, Role("member"))
            await member.rooms.join(PeerAddress(at.site.address, at.site.id))
        await until(lambda: ben.keyring.id in ana.shell.core.room(at.site.id).refused)
        entry = {"type": "circle", "circle": root.key, "after": root.key, "add": [ben.keyring.id]}
        await ana.publish([entry])
        await until(lambda: ben.store.log.received(ana.keyring.id) == 2)
        await until(lambda: ana.store.log.received(ben.keyring.id) == 1)
