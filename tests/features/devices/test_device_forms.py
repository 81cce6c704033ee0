"""What a paired device cannot do through the forms that are open to it."""

from typing import Any

import pytest

from lichen.features.invites import device_invites, join
from lichen.features.invites.api import Joined
from lichen.feed.invites import FriendLink, PeerAddress, encode_friend_link
from lichen.feed.rooms import tunnel_address
from lichen.feed.short_links import ShortLink, box_link
from lichen.gossip import events
from lichen.node.interface.paths import segment_of
from lichen.node.invites import websites
from lichen.node.invites.rooms import JoinedRoom

pytestmark = pytest.mark.slow


OWN_HOST = "192.168.7.2"
NEARBY_HOST = "192.168.7.3"
PUBLIC_HOST = "93.184.216.34"


def at(host: str, feed: Any, port: int = 8008) -> PeerAddress:
    return PeerAddress(f"net:{host}:{port}~shs:{feed[1:45]}", feed)


@pytest.fixture
def used(monkeypatch: pytest.MonkeyPatch) -> list[Any]:
    """Record the invites that would be used, so that nothing is dialled."""
    invites: list[Any] = []

    async def record(service: Any, invite: Any, *_short: Any, **_options: Any) -> Joined:
        invites.append(invite)
        return Joined("peer", service.keyring.id)

    monkeypatch.setattr(join, "join", record)
    monkeypatch.setattr(join, "befriend", record)
    monkeypatch.setattr(device_invites, "interface_addresses", lambda: {OWN_HOST})
    return invites


async def paste(browser: Any, text: str) -> Any:
    return await browser.post("/network/connect", {"address": text, "confirmed": "yes"})


def test_no_form_removes_a_feed_or_a_room(visit: Any, phones: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        ben, phone = writer(1), await phones.paired(site)
        ben.write(type="post", text="Hello")
        await site.receive(ben)
        person = f"/moderation/{segment_of(ben.id)}"
        for path in (person, f"/people/{segment_of(ben.id)}"):
            assert "/remove" not in (await phone.get(path)).text
        for path in ("/moderation", person, f"{person}/list", f"{person}/remove", "/storage"):
            for act in ("remove", "limit", "compact"):
                form = {"act": act, "id": ben.id, "megabytes": "1"}
                assert (await phone.post(path, form)).status_code == 403, (path, act)
        assert (site.service.store.log.received(ben.id), site.own_messages()) == (1, [])
        assert (await phone.post(person, {"act": "block"})).status_code == 303

        room = at("127.0.0.1", writer(2).id)
        site.service.rooms.joined[room.peer] = JoinedRoom(room.peer, room.address)
        path = f"/network/room/{segment_of(room.peer)}"
        assert "Leave this room" not in (await phone.get(path)).text
        for act in ("leave", "alias", "revoke"):
            assert (await phone.post(path, {"act": act, "alias": "anna"})).status_code == 403

    visit(scene)


def test_no_kind_of_invite_leads_to_a_local_port(
    visit: Any, phones: Any, writer: Any, used: list[Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        ben, room, phone = writer(1).id, writer(2).id, await phones.paired(site)
        seed = "A" * 43 + "="
        tunnel = PeerAddress(tunnel_address(room, ben), ben)

        async def open_link(*_args: Any) -> FriendLink:
            return FriendLink(at(OWN_HOST, ben), bytes(32))

        monkeypatch.setattr(websites, "open_link", open_link)
        site.service.shell.deliver(events.PeerSeen(at(OWN_HOST, ben).address, ben, True))
        texts = [ShortLink("https://room.example", box_link("")[0]).text]
        texts += [at(host, ben).address for host in ("localhost", "::1", "0.0.0.0", NEARBY_HOST)]
        for host in ("127.0.0.1", OWN_HOST):
            texts += [
                at(host, ben).address,
                f"{host}:8008:{ben}",
                f"ws://{host}:8008~shs:{ben[1:45]}",
                f"{host}:8008:{ben}~{seed}",
                f"{at(host, ben).address}:SSB+Room+PSK3TLYC2T86EHQCUHBUHASCASE18JBV24=",
                encode_friend_link(FriendLink(at(host, ben), bytes(32))),
                encode_friend_link(FriendLink(tunnel, bytes(32), at(host, room))),
            ]
        for text in texts:
            assert "Use it on the computer" in (await paste(phone, text)).text, text
        assert used == []
        await paste(site, at("127.0.0.1", ben).address)
        assert used == [at("127.0.0.1", ben)]

    visit(scene)


def test_public_and_known_addresses_are_used(
    visit: Any, phones: Any, writer: Any, used: list[Any]
) -> None:
    async def scene(site: Any) -> None:
        ben, room, phone = writer(1).id, at("127.0.0.1", writer(2).id), await phones.paired(site)
        public = at(PUBLIC_HOST, ben)
        nearby = at(NEARBY_HOST, ben)
        site.service.shell.deliver(events.PeerSeen(nearby.address, ben, True))
        site.service.rooms.joined[room.peer] = JoinedRoom(room.peer, f"127.0.0.1:8008:{room.peer}")
        for target in (public, nearby, room, PeerAddress(tunnel_address(room.peer, ben), ben)):
            await paste(phone, target.address)
            assert used.pop() == target
        both = PeerAddress(f"{at(NEARBY_HOST, ben, 22).address};{public.address}", ben)
        await paste(phone, encode_friend_link(FriendLink(both, bytes(32))))
        assert used == [FriendLink(public, bytes(32))]

    visit(scene)
