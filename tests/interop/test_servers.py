"""The JavaScript clients of rooms, invites and sign-in, against our room and our pub."""

import html
import os
import re
from pathlib import Path
from typing import Any

import pytest
from lichen_room import LichenRoom
from peers import JsPeer, PeerError, wait_until

pytestmark = pytest.mark.slow


def app_link(page: str) -> str:
    return html.unescape(re.findall(r'href="(ssb:[^"]+)"', page)[0])


def test_javascript_peers_join_meet_and_sign_in(make_peer: Any, tmp_path: Path) -> None:
    with LichenRoom(tmp_path / "room") as room, room.browser() as browser:
        member, guest = (
            make_peer("modern", invites=True, environment=room.environment) for _ in range(2)
        )
        invite = room.invite()
        member.connect(member.call("invoke", "httpInviteClient", "claim", invite))
        wait_until(lambda: room.metric("attendants") == 1)
        with pytest.raises(PeerError, match="404"):
            guest.call("invoke", "httpInviteClient", "claim", invite)

        alias = member.call("invoke", "roomClient", "registerAlias", room.feed, "bakery")
        member.follow(guest.feed)
        guest.follow(member.feed)
        guest.call("invoke", "roomClient", "consumeAliasUri", alias)
        member.wait_for({guest.feed: 1})
        guest.wait_for({member.feed: 1})
        data = os.urandom(1_000_000)
        blob = member.add_blob(data)
        guest.want_blob(blob)
        wait_until(lambda: guest.has_blob(blob))
        assert room.metric("tunnel_bytes_total") > len(data)

        guest.call("invoke", "httpInviteClient", "claim", app_link(browser.get(room.invite()).text))
        assert room.metric("attendants") == 2
        assert member.call("invoke", "roomClient", "revokeAlias", room.feed, "bakery") is True
        assert browser.get(alias).status_code == 404
        sign_in_both_ways(room, member)
        guest.kill()
        wait_until(lambda: guest.feed not in member.connected())
        assert (room.stop(), room.complaints) == (0, [])


def sign_in_both_ways(room: LichenRoom, member: JsPeer) -> None:
    with room.browser() as browser:
        uri = app_link(browser.get("/login").text)
        assert member.call("invoke", "httpAuthClient", "consumeSignInSsbUri", uri) is True
        assert member.feed in browser.post("/login").text
        member.call("invoke", "httpAuthClient", "invalidateAllSessions", room.feed)
        assert browser.get("/admin").url.path == "/login"
        link = member.call("invoke", "httpAuthClient", "produceSignInWebUrl", room.feed)
        path = link.removeprefix("https://127.0.0.1")  # the client knows no other port than 443
        assert member.feed in browser.get(path).text
        assert browser.get(path).status_code == 403


def test_pub_carries_messages_between_peers_that_never_meet(make_peer: Any, tmp_path: Path) -> None:
    with LichenRoom(tmp_path / "pub", "pub") as pub:
        writer = make_peer("legacy", invites=True)
        reader = make_peer("modern", invites=True)
        used = pub.invite()
        writer.call("invoke", "invite", "accept", used)
        with pytest.raises(PeerError, match="not accepted by the pub"):
            reader.call("invoke", "invite", "accept", used)
        writer.publish({"type": "post", "text": "left at the pub"})
        writer.connect(pub.address)
        wait_until(lambda: pub.metric("messages") == 5)  # two of its own, three of the writer
        written = writer.messages(writer.feed)
        writer.kill()
        assert pub.stop() == 0

        pub.start()
        reader.call("invoke", "invite", "accept", pub.invite())
        reader.connect(pub.address)
        reader.wait_for({writer.feed: 3})
        assert reader.messages(writer.feed) == written
        assert (pub.stop(), pub.complaints) == (0, [])
