"""The question before a public post names somebody as only their circle knows them."""

import pytest
from audit import audit_page
from playwright.sync_api import expect

from windows import MakeWebPeer, OpenWindow

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("has_scripts", [True, False])
def test_the_composer_asks_and_writes_the_public_name(
    open_window: OpenWindow, make_web_peer: MakeWebPeer, has_scripts: bool
) -> None:
    peer = make_web_peer()
    peer.call("social.setName", peer.feed, {"name": "moth"})
    circle = peer.call("circles.create", {"name": "Mill Lane", "private": True})["id"]
    peer.call("circles.setProfile", {"circle": circle, "name": "Maria Lopez"})
    page = open_window(peer, java_script_enabled=has_scripts).page
    page.goto(f"{peer.origin}/write")
    page.get_by_label("Your text").fill("Seeds from @Maria Lopez, as promised")
    page.get_by_role("button", name="Publish").click()
    expect(page.get_by_role("group", name="Publish the name @Maria Lopez?")).to_be_visible()
    if has_scripts:
        audit_page(page)
    page.get_by_label("No, write @moth").check()
    page.get_by_role("button", name="Publish").click()
    expect(page.locator("main")).to_contain_text("Seeds from @moth, as promised")
