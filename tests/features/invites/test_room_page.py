"""The buttons on the page of a joined room."""

from typing import Any
from unittest.mock import AsyncMock

from lichen.lab.world.peers import lab_feed_id
from lichen.node.interface.paths import segment_of
from lichen.node.invites.rooms import JoinedRoom

ROOM = lab_feed_id(1)
PATH = f"/network/room/{segment_of(ROOM)}"


def test_each_button_shows_its_result(visit: Any) -> None:
    async def scene(site: Any) -> None:
        rooms = site.service.rooms
        link = "https://room.example/login"
        rooms.joined[ROOM] = JoinedRoom(ROOM, f"net:127.0.0.1:8008~shs:{ROOM[1:45]}")
        rooms.sign_in_link = AsyncMock(return_value=link)
        rooms.sign_out = AsyncMock()

        assert link in (await site.post(PATH, {"act": "sign-in"})).text
        assert "are signed out" in (await site.post(PATH, {"act": "sign-out"})).text
        refused = await site.post(PATH, {"act": "alias", "alias": "two words"})
        assert refused.status_code == 400
        assert "cannot be part of a web address" in refused.text
        assert (await site.post(PATH, {"act": "leave"})).headers["location"] == "/network"
        assert rooms.joined == {}

    visit(scene)
