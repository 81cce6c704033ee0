"""Answers shaped like those of go-ssb-room, and answers of rooms that lie."""

import asyncio
from typing import Any

import pytest

from lichen.feed.identity import generate_identity
from lichen.feed.invites import Alias, PeerAddress, RoomInvite
from lichen.feed.rooms import alias_claim, encode_signature
from lichen.node.errors import ApiError
from lichen.node.invites.websites import claim, look_up

MEMBER = generate_identity(b"m" * 32)
ROOM = generate_identity(b"r" * 32).id
SITE = "https://room.example"
ADDRESS = f"net:room.example:8008~shs:{ROOM[1:45]}"
ALIAS = {
    "status": "successful",
    "multiserverAddress": ADDRESS,
    "roomId": ROOM,
    "userId": MEMBER.id,
    "alias": "anna",
    "signature": encode_signature(MEMBER.sign(alias_claim(ROOM, MEMBER.id, "anna")))[:88],
}
INVITE = {"status": "success", "invite": "T", "postTo": f"{SITE}/invite/consume"}
ANSWERS = {
    "POST /create-invite": {"url": f"{SITE}/join?token=T"},
    "POST /invite/consume": {"status": "successful", "multiserverAddress": ADDRESS},
    "GET /join?token=T&encoding=json": INVITE,
    "GET /join?token=elsewhere&encoding=json": INVITE | {"postTo": "https://other.example/"},
    "GET /join?token=used&encoding=json": {"status": "error", "error": "invite\x1b not found"},
    "GET /join?token=odd&encoding=json": {"status": [], "invite": 1},
    "GET /alias/anna?encoding=json": ALIAS,
    "GET /alias/replayed?encoding=json": ALIAS,
    "GET /alias/rewritten?encoding=json": ALIAS | {"alias": "rewritten"},
}


class Website:
    async def request_json(self, url: str, *, method: str = "GET", body: object = None) -> Any:
        assert body == ({"id": MEMBER.id, "invite": "T"} if url.endswith("consume") else None)
        answer = ANSWERS.get(f"{method} {url.removeprefix(SITE)}")
        return 200 if answer else 404, answer


@pytest.mark.parametrize("path", ["/join?token=T", "/join/?token=T", "/", ""])
def test_an_invite_or_an_open_room_is_claimed(path: str) -> None:
    invite = asyncio.run(look_up(Website(), SITE + path))
    assert isinstance(invite, RoomInvite)
    assert asyncio.run(claim(Website(), invite, MEMBER.id)) == PeerAddress(ADDRESS, ROOM)


def test_an_alias_with_a_bare_signature() -> None:
    alias = asyncio.run(look_up(Website(), f"{SITE}/alias/anna"))
    assert alias == Alias("anna", MEMBER.id, PeerAddress(ADDRESS, ROOM))


@pytest.mark.parametrize(
    ("path", "words"),
    [
        ("/alias/replayed", "signature"),
        ("/alias/rewritten", "signature"),
        ("/join?token=elsewhere", "another website"),
        ("/join?token=used", "“invite not found”"),
        ("/join?token=odd", "no invite"),
        ("/blog", "no invite"),
    ],
)
def test_failures_name_the_next_step(path: str, words: str) -> None:
    with pytest.raises(ApiError, match=words) as raised:
        asyncio.run(look_up(Website(), SITE + path))
    assert raised.value.hint
