"""Channels, a block list and mutes between two peers, by forms without scripts."""

import pytest
from audit import audit_page
from playwright.sync_api import expect

from lichen.lab.world.peers import lab_feed_id
from lichen.node.interface.paths import segment_of
from windows import MakeWebPeer, OpenWindow

pytestmark = pytest.mark.slow


HOSTILE = '"><img src=x onerror=alert(1)>{people}' + "W" * 24


def test_from_a_channel_to_a_mute(make_web_peer: MakeWebPeer, open_window: OpenWindow) -> None:
    ada = make_web_peer()
    bo = make_web_peer()
    ada.follow(bo.feed)
    bo.follow(lab_feed_id(1))
    bo.publish({"type": "about", "about": bo.feed, "name": HOSTILE})
    bo.publish({"type": "contact", "contact": lab_feed_id(2), "blocking": True, "reason": HOSTILE})
    bo.publish({"type": "post", "text": "The oven is dry", "channel": HOSTILE})
    ada.connect(bo.address)
    ada.wait_for({bo.feed: 4})
    plain = open_window(ada, java_script_enabled=False)
    scripted = open_window(ada).page
    page = plain.page

    def press(button: str, then: str) -> None:
        page.get_by_role("button", name=button, exact=True).first.click()
        expect(page.get_by_text(then).first).to_be_visible()
        look()

    def look() -> None:
        scripted.goto(page.url)
        expect(scripted.locator("img[src=x]")).to_have_count(0)
        audit_page(scripted)

    plain.go("/channels")
    page.get_by_label("Name of a channel").fill(HOSTILE)
    press("Subscribe", "Unsubscribe")
    plain.go(f"/moderation/{segment_of(bo.feed)}")
    page.get_by_label("Reason for the mute").fill(HOSTILE)
    page.get_by_label("Last day").fill("2100-01-31")
    press("Mute", "Muted by you.")
    page.get_by_role("link", name="Their block list").click()
    press("Subscribe", "This list hides 1 person")
    plain.go("/moderation")
    page.get_by_label("Word, phrase").fill(HOSTILE)
    press("Mute", "Unmute")
    plain.go("/?show=channels")
    expect(page.get_by_text("The oven is dry")).to_have_count(0)
    page.get_by_role("link", name="Show hidden messages").click()
    expect(page.get_by_text("The oven is dry")).to_be_visible()
    look()
    plain.go("/storage")
    look()
    page.get_by_role("link", name="Remove…").click()
    look()
    press("Block privately and remove", "none of their messages")
