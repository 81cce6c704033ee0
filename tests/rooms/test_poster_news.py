"""What the circles app tells a steward about a poster and about links."""

import time
from typing import Any

from running_peers import open_peer, umask

from lichen.api.client import OfflineClient
from lichen.apps.circles import api, news
from lichen.apps.circles.pages import overview
from lichen.apps.circles.view import recent
from lichen.rooms.policy import Role

__all__ = ["open_peer", "umask"]

LOCAL = {"allows_loopback": True, "has_lan": False, "has_pubs": False}


async def test_a_request_is_news_until_it_is_answered(at: Any, open_peer: Any) -> None:
    async with open_peer("ana", **LOCAL) as ana, open_peer("bea", **LOCAL) as bea:
        client: Any = OfflineClient(ana)
        peer = ana.peer_for("circles")
        now_ms = time.time() * 1000
        at.db.members.add(peer.id, Role("moderator"))
        await client.call("lichen.join", at.site.address)
        key = (await api.Create("Mill", private=True).call(client)).id
        await client.call("invite.friend", {"circle": key, "shareHistory": True})
        link = (await client.call("poster.make", key))["link"]
        await OfflineClient(bea).call("poster.ask", {"link": link, "name": "Bea"})

        details = await api.GetCircle(key).call(client)
        assert (details.poster_requests, details.unused_links) == (1, 1)
        assert [entry.text for entry in news.items(peer, now_ms)] == ["Mill: Bea"]
        assert await recent(peer, overview._count_waiting, now_ms) == 1
        await client.call("poster.decline", {"circle": key, "people": [bea.keyring.id]})
        assert await recent(peer, overview._count_waiting, now_ms) == 0
        assert news.items(peer, now_ms) == []

        await client.call("poster.revoke", key)
        events = [row.event async for row in api.Minutes(key).stream(client)]
        assert events[-2:] == ["poster", "no-poster"]
