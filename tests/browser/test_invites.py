"""Two people meet through a room with a friend link; one of them has no JavaScript."""

from pathlib import Path
from urllib.parse import quote

import pytest
from audit import audit_page
from lichen_room import LichenRoom
from peers import wait_until
from playwright.sync_api import expect

from lichen.node.interface.paths import segment_of
from windows import MakeWebPeer, OpenWindow

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


NOTE = "<script>alert(1)</script> {name} see you"


def test_from_no_room_to_friends(
    make_web_peer: MakeWebPeer,
    open_window: OpenWindow,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    with LichenRoom(tmp_path) as room:
        monkeypatch.setenv("LICHEN_ALLOW_LOOPBACK", "1")
        monkeypatch.setenv("SSL_CERT_FILE", str(room.authority))
        host = open_window(make_web_peer())
        guest = open_window(make_web_peer(), java_script_enabled=False)
        page = host.page
        host.go("/network")
        page.get_by_role("link", name="Invite a friend").first.click()
        expect(page.get_by_text("works only on this Wi-Fi")).to_be_visible()
        audit_page(page)
        page.get_by_label("Invite or address").fill(room.invite(days=-1))
        page.keyboard.press("Enter")
        expect(page.get_by_role("alert")).to_contain_text("expired")
        page.get_by_label("Invite or address").fill(f"Here: {room.invite()} Have fun")
        page.keyboard.press("Enter")
        expect(page.get_by_text("You have joined the room")).to_be_visible()
        page.get_by_label("Your name in the link").fill("<b>Host")
        page.get_by_label("Note for your friend").fill(NOTE)
        page.get_by_role("button", name="Make a link").click()
        expect(page.get_by_alt_text("QR code")).to_be_visible()
        audit_page(page)
        link = page.get_by_label("Link", exact=True).input_value()
        long = host.peer.call("invite.list")[0]["link"]
        with page.expect_download() as download:
            page.get_by_role("link", name="Save as a file").click()

        with room.browser() as preview:
            assert "You are invited" in preview.get(link).text

        guest.go("/network")
        guest.page.get_by_text("I have it as a file").click()
        guest.page.get_by_label("File with the invite").set_input_files(download.value.path())
        guest.page.get_by_role("button", name="Connect", exact=True).click()
        expect(guest.page.get_by_text(NOTE)).to_be_visible()
        assert guest.peer.call("rooms.list") == []
        guest.page.get_by_role("button", name="Accept and follow").click()
        number = guest.page.locator(".number").inner_text()
        expect(page.locator(".number")).to_have_text(number)
        audit_page(page)
        host.go("/network/rooms")
        expect(page.get_by_role("heading", name="Run your own room")).to_be_visible()
        audit_page(page)
        page.get_by_role("link", name="waits for your answer").click()
        page.get_by_role("button", name="Same number: confirm").click()
        wait_until(lambda: guest.peer.call("invite.requests")[0]["state"] == "confirmed")
        guest.page.get_by_role("link", name="Check again").click()
        expect(guest.page.get_by_text("now follow each other")).to_be_visible()
        expect(page.get_by_text("has used this link")).to_be_visible()
        expect(page.get_by_alt_text("QR code")).to_be_hidden()

        host.go(f"/network/connect?address={quote(long)}")
        expect(page.get_by_role("heading", name="<b>Host invites you")).to_be_visible()
        audit_page(page)
        host.peer.wait_for({guest.peer.feed: 1})
        host.go("/network")
        audit_page(page)
        page.locator("#rooms a").first.click()
        page.get_by_label("Name for a new web address").fill("host")
        page.keyboard.press("Enter")
        expect(page.locator("#aliases li")).to_contain_text(room.url)
        page.get_by_role("button", name="Sign in to its website").click()
        expect(page.get_by_role("link", name="Open the website")).to_be_visible()
        page.get_by_text("Leave", exact=True).click()
        audit_page(page)
        page.get_by_role("button", name="Leave this room").click()
        expect(page.get_by_role("link", name="Find a room")).to_be_visible()


def test_a_room_joined_on_welcome_is_confirmed_and_shown(
    make_web_peer: MakeWebPeer,
    open_window: OpenWindow,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    with LichenRoom(tmp_path) as room:
        monkeypatch.setenv("LICHEN_ALLOW_LOOPBACK", "1")
        monkeypatch.setenv("SSL_CERT_FILE", str(room.authority))
        window = open_window(make_web_peer(), java_script_enabled=False)
        page = window.page
        window.go("/welcome")
        page.get_by_label("What is your name?").fill("Ana")
        page.keyboard.press("Enter")
        page.get_by_label("Join with a link").fill(room.invite())
        page.keyboard.press("Enter")
        expect(page.get_by_text("You have joined the room")).to_be_visible()
        expect(page.get_by_role("link", name="See who is there")).to_be_visible()
        window.go("/network")
        expect(page.get_by_role("heading", name="Connected to one room")).to_be_visible()
        expect(page.get_by_text("Connect to somebody in your room")).to_be_visible()
        expect(page.get_by_role("link", name="In a room")).to_be_visible()
        expect(page.get_by_text("You are on your own")).to_have_count(0)


@pytest.mark.vital
def test_a_link_leads_into_a_private_circle(
    make_web_peer: MakeWebPeer, open_window: OpenWindow, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("LICHEN_ALLOW_LOOPBACK", "1")
    host = open_window(make_web_peer(), java_script_enabled=False)
    guest = open_window(make_web_peer())
    group = host.peer.call("groups.create", {"name": "Street"})["id"]
    circle = host.peer.call("publish", {"type": "circle", "name": "Mill Lane", "recps": [group]})
    segment = segment_of(circle["key"])
    host.go(f"/network/invite?circle={segment}")
    expect(host.page.get_by_text("can read everything ever written")).to_be_visible()
    host.page.get_by_role("button", name="Make a link").click()
    link = host.page.get_by_label("Link", exact=True).input_value()

    guest.go(f"/network/connect?address={quote(link)}")
    guest.page.get_by_role("button", name="Not now").click()
    expect(guest.page.get_by_role("heading", name="invites you to Mill Lane")).to_be_visible()
    expect(guest.page.get_by_text("follow each other, which is public")).to_be_visible()
    audit_page(guest.page)
    guest.page.get_by_role("button", name="Follow and join").click()
    guest.page.wait_for_url(f"**/circles/{segment}")
