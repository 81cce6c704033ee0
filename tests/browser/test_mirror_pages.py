"""The pages of a mirror, by forms without scripts."""

import pytest
from audit import audit_page
from playwright.sync_api import expect
from sizes import sized

from lichen.lab.world.peers import lab_feed_id
from windows import MakeWebPeer, OpenWindow

pytestmark = pytest.mark.slow


HOSTILE = '"><img src=x onerror=alert(1)>{name}' + "W" * 24


def test_from_a_name_to_a_published_list(
    make_web_peer: MakeWebPeer, open_window: OpenWindow
) -> None:
    ada = make_web_peer()
    bo = make_web_peer()
    ada.follow(bo.feed)
    bo.publish({"type": "about", "about": bo.feed, "name": HOSTILE})
    bo.publish({"type": "mirror", "feeds": {lab_feed_id(1): 12}})
    ada.connect(bo.address)
    ada.wait_for({bo.feed: 2})
    plain = open_window(ada, java_script_enabled=False)
    scripted = open_window(ada).page
    page = plain.page

    def look(text: str) -> None:
        expect(page.get_by_text(text).first).to_be_visible()
        scripted.goto(page.url)
        expect(scripted.locator("img[src=x]")).to_have_count(0)
        audit_page(scripted)

    plain.go("/mirror")
    page.get_by_label("Name or id").fill(HOSTILE)
    page.get_by_role("button", name="Keep a copy").click()
    page.get_by_role("link", name="Copies: 1").click()
    if sized(False, True):
        look("Messages: 12")
    page.get_by_role("button", name="Follow their list").click()
    page.get_by_role("button", name="Publish now and daily").click()
    look("The published list is up to date.")
