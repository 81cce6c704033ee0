"""Lichen as a client: of ssb-room, of a legacy pub, and of its own room beside JavaScript peers."""

import html
import os
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from lichen_room import LichenRoom
from peers import PeerError, wait_until
from sizes import sized

from lichen.feed.invites import ROOM_SEED
from lichen.feed.rooms import tunnel_address

pytestmark = pytest.mark.slow


POST = {"type": "post", "text": "through the room " * 20}


@pytest.fixture(autouse=True)
def loopback(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("LICHEN_ALLOW_LOOPBACK", "1")


@pytest.fixture
def own_room(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[LichenRoom]:
    with LichenRoom(tmp_path / "room") as room:
        for name, value in room.environment.items():
            monkeypatch.setenv(name, value)
        yield room


def reasons(peer: Any) -> dict[str, str]:
    return {attendant["peer"]: attendant["reason"] for attendant in peer.call("rooms.attendants")}


@pytest.mark.main_path("interop")
def test_friends_and_a_javascript_peer_meet_in_ssb_room(make_peer: Any) -> None:
    room = make_peer("room")
    host = make_peer("lichen")
    guest = make_peer("lichen")
    assert host.call("lichen.join", f"{room.address}:{ROOM_SEED}")["kind"] == "room"
    guest.command("join", "-", input_text=f'Come: "{host.call("invite.friend")["link"]}"')
    host.wait_for({guest.feed: 1})
    guest.wait_for({host.feed: 1})

    script = make_peer("modern", invites=True)
    script.follow(host.feed)
    script.connect(room.address)
    wait_until(lambda: script.feed in reasons(host))
    with pytest.raises(PeerError):
        script.connect(tunnel_address(room.feed, host.feed))
    assert reasons(host) == {guest.feed: "connected", script.feed: "asked"}
    host.follow(script.feed)
    host.wait_for({script.feed: 1})
    script.wait_for({host.feed: 2})

    room.kill()
    guest.stop()
    host.publish(POST)
    room.start()
    guest.start().wait_for({host.feed: 3})


def test_a_legacy_pub(make_peer: Any) -> None:
    pub = make_peer("legacy", invites=True, host="127.0.0.1")
    peer = make_peer("lichen")
    code = pub.call("invoke", "invite", "create", 1)
    assert peer.call("lichen.join", f'"{code}"')["kind"] == "pub"
    pub.wait_for({peer.feed: 2})
    peer.wait_for({pub.feed: 1})
    with pytest.raises(PeerError, match="used up"):
        peer.call("lichen.join", code)
    with pytest.raises(PeerError, match="not a room"):
        peer.call("lichen.join", f"{pub.address}:{ROOM_SEED}")
    assert peer.call("rooms.list") == []


def test_a_friend_link_makes_a_member_and_carries_much(own_room: Any, make_peer: Any) -> None:
    host = make_peer("lichen")
    guest = make_peer("lichen")
    host.call("lichen.join", own_room.invite())
    link = host.call("invite.friend")["link"]
    last = [host.publish_many([POST] * 1000) for _ in range(sized(2, 6))][-1]
    blob = host.add_blob(os.urandom(4 << 20))
    host.stop()
    with pytest.raises(PeerError, match="not in the room"):
        guest.call("lichen.join", link)
    host.start()
    wait_until(lambda: host.feed in reasons(guest))
    guest.call("lichen.join", link)
    assert guest.call("rooms.list")[0]["is_member"]
    guest.want_blob(blob)
    guest.wait_for({host.feed: last + 1})
    wait_until(lambda: guest.has_blob(blob), 60)

    guest.publish(POST)
    guest.stop()
    host.publish(POST)
    guest.command("sync", "--once", "--replicas", "1")
    assert host.received(guest.feed) == 2
    host.stop()
    assert guest.start().received(host.feed) == last + 2


def test_aliases_and_signing_in(own_room: Any, make_peer: Any) -> None:
    member = make_peer("lichen")
    visitor = make_peer("lichen")
    member.call("lichen.join", own_room.invite())
    link = member.call("rooms.registerAlias", "", "Anna", True)["link"]
    script = make_peer("modern", invites=True)
    script.call("consumeAlias", link)
    assert visitor.call("lichen.join", link)["peer"] == member.feed
    wait_until(lambda: {script.feed, visitor.feed} <= set(member.connected()))
    with pytest.raises(PeerError, match="guest in this room"):
        visitor.call("invite.friend")
    visitor.follow(member.feed)
    visitor.wait_for({member.feed: 1})
    visitor.call("rooms.leave", own_room.feed)
    wait_until(lambda: visitor.call("rooms.find") == [{"peer": member.feed, "link": link}])
    visitor.call("lichen.join", own_room.invite())
    with pytest.raises(PeerError, match="The room refused"):
        visitor.call("rooms.registerAlias", "", "anna")

    sign_in = member.call("rooms.signIn")["link"]
    with own_room.browser() as first, own_room.browser() as second:
        assert "Sign out" in first.get(sign_in).text
        assert "Sign out" not in second.get(sign_in).text
        member.call("rooms.signOut")
        assert "Sign out" not in first.get("/").text
        uri = html.unescape(re.findall(r'"(ssb:[^"]+)"', second.get("/login").text)[0])
        with pytest.raises(PeerError, match="--sign-in"):
            member.command("join", uri)
        assert member.call("lichen.join", uri)["kind"] == "sign-in"
    member.call("rooms.revokeAlias", "", "anna")
    assert '"revoked"' in member.messages(member.feed)[-1][1]
    with pytest.raises(PeerError, match="The room refused"):
        visitor.call("lichen.join", link)
