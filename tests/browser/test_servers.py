"""The website of a room in a browser. It has no scripts, and its policy allows none."""

from pathlib import Path

import pytest
from audit import audit_page
from callers import Caller
from lichen_peer import LichenPeer
from lichen_room import LichenRoom
from peers import wait_until
from playwright.sync_api import Browser, expect

from lichen.feed.message import FeedId

pytestmark = pytest.mark.slow


HOSTILE = '<img src=x> "quoted"'


def test_admin_sets_up_a_room_and_invites(browser: Browser, tmp_path: Path) -> None:
    with LichenRoom(tmp_path) as room, browser.new_context(ignore_https_errors=True) as context:
        page = context.new_page()
        page.goto(room.admin_link())
        page.get_by_role("button", name="Continue").press("Enter")
        page.get_by_role("link", name="Members").click()
        page.get_by_label("Note for moderators").fill(HOSTILE)
        page.get_by_label("Feed id").fill("@short")
        page.keyboard.press("Enter")
        expect(page.get_by_role("alert")).to_contain_text("not a feed id")
        page.get_by_label("Feed id").fill(Caller().id)
        page.keyboard.press("Enter")
        expect(page.get_by_role("listitem")).to_contain_text(HOSTILE)
        page.wait_for_load_state()
        audit_page(page)

        page.get_by_role("link", name="Settings").click()
        page.get_by_label("Name", exact=True).fill(HOSTILE)
        page.get_by_label("Open: everybody").check()
        page.get_by_role("button", name="Save").click()
        page.wait_for_url("**?saved")
        audit_page(page)

        page.get_by_role("button", name="Sign out").click()
        page.get_by_role("button", name="Get an invite").click()
        expect(page.get_by_role("main")).to_contain_text(f"member of {HOSTILE}")
        page.wait_for_load_state()
        assert page.get_by_alt_text("QR code").evaluate("image => image.naturalWidth") > 0
        audit_page(page)


def test_admin_bans_and_deletes_on_a_pub(browser: Browser, tmp_path: Path) -> None:
    spammer = LichenPeer(tmp_path / "spammer")
    with (
        LichenRoom(tmp_path, "pub") as pub,
        browser.new_context(ignore_https_errors=True) as context,
    ):
        try:
            spammer.start().publish({"type": "post", "text": "spam"})
            with pub.book() as book:
                book.members.add(FeedId(spammer.feed))
            spammer.connect(pub.address)
            wait_until(lambda: pub.metric("messages") == 3)
        finally:
            spammer.kill()
        page = context.new_page()
        page.goto(pub.admin_link())
        page.get_by_role("button", name="Continue").press("Enter")
        page.get_by_role("link", name="Bans").click()
        page.get_by_label("Feed id").fill(spammer.feed)
        page.keyboard.press("Enter")
        page.get_by_role("link", name="Delete messages and files").press("Enter")
        expect(page.get_by_role("main")).to_contain_text("Messages to delete: 1 ")
        page.wait_for_load_state()
        audit_page(page)
        page.get_by_role("button", name="Delete").press("Enter")
        expect(page.get_by_role("status")).to_contain_text("are deleted")
        page.wait_for_load_state()
        audit_page(page)
