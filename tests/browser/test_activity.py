"""Activity between two peers: the number, a notification, the list, muting without scripts."""

import re
from pathlib import Path

import pytest
from audit import audit_page
from peers import wait_until
from playwright.sync_api import expect
from village import Person, bring

from lichen.node.interface.paths import segment_of
from windows import NARROW, MakeWebPeer, OpenWindow

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


HOSTILE = "<img src=x onerror=alert(1)>{detail}" + "W" * 20
DESKTOP = """window.told = [];
window.Notification = class extends EventTarget {
  static permission = "granted";
  static requestPermission = async () => "granted";
  constructor(title) { super(); told.push(title); }
};"""
"""A browser without a screen has no notifications."""
HIDE = """(value) => {
  Object.defineProperty(document, "hidden", { value, configurable: true });
  document.dispatchEvent(new Event("visibilitychange"));
}"""
"""Puts the tab in the background, or brings it back."""


def test_from_a_reply_to_a_muted_thread(
    make_web_peer: MakeWebPeer, open_window: OpenWindow
) -> None:
    ada = make_web_peer()
    bo = make_web_peer()
    root = ada.call("publish", {"type": "post", "text": "The oven is dry"})["key"]
    ada.follow(bo.feed)
    bo.follow(ada.feed)
    for feed in (bo.feed, ada.feed):
        bo.publish({"type": "about", "about": feed, "name": HOSTILE})
    ada.connect(bo.address)
    ada.wait_for({bo.feed: 3})

    window = open_window(ada)
    page = window.page
    page.add_init_script(DESKTOP)
    page.clock.install()
    window.go("/activity/settings")
    page.get_by_role("button", name="Turn on notifications").click()
    expect(page.get_by_text("Notifications are on")).to_be_visible()
    page.mouse.move(0, 0)  # a button under the pointer changes its colour gradually
    bo.publish({"type": "post", "text": f"Saturday? {HOSTILE}", "root": root})
    number = page.locator('[data-watch="activity.unread"]')
    expect(number).to_have_text("3")
    expect(page).to_have_title("(3) Notifications · Lichen")
    assert "<title>(3) Home · Lichen" in window.context.request.get(ada.origin).text()
    page.clock.fast_forward(10_000)
    wait_until(lambda: page.evaluate("told"))
    assert page.evaluate("told") == [f"{HOSTILE} replied"]
    audit_page(page)
    ada.call("activity.markRead", {"kind": "reply"})  # like a reminder, it comes without a message
    page.clock.fast_forward(60_000)
    expect(number).to_have_text("2")
    page.evaluate(HIDE, True)
    bo.publish({"type": "post", "text": "Or Sunday?", "root": root})
    ada.wait_for({bo.feed: 5})
    wait_until(lambda: page.clock.fast_forward(10_000) or page.title().startswith("(3) N"))
    page.evaluate(HIDE, False)

    number.click()
    # Both now have this name, so his id is shown too.
    expect(page.get_by_text(f"{bo.feed[:8]}… calls you “{HOSTILE}”")).to_be_visible()
    expect(number).to_be_hidden()
    expect(page).to_have_title("Activity · Lichen")
    audit_page(page)
    page.set_viewport_size(NARROW)
    expect(page.locator(".nav > ul > li:visible")).to_have_count(5)

    plain = open_window(ada, java_script_enabled=False)
    plain.go("/activity?kind=reply")
    plain.page.get_by_role("link", name="Saturday?").click()
    plain.page.get_by_role("link", name="Follow or mute").click()
    plain.page.get_by_role("radio", name="Mute").check()
    plain.page.get_by_role("button", name="Save").click()
    expect(plain.page.get_by_text("You muted this thread.")).to_be_visible()
    page.goto(plain.page.url)
    audit_page(page)
    plain.go("/activity?kind=reply")
    expect(plain.page.get_by_text("No recent activity")).to_be_visible()


def test_requests_are_opened_dismissed_and_followed_without_scripts(
    make_web_peer: MakeWebPeer, open_window: OpenWindow, tmp_path: Path
) -> None:
    ada = make_web_peer()
    file = tmp_path / "strangers.jsonl"
    ana = Person(1, "Ana")
    eve = Person(2, HOSTILE)
    zed = Person(3, "Zed")
    ada.follow(ana.id)
    ana.follow(eve, zed)
    window = open_window(ada)
    window.go("/activity")
    for stranger in (eve, zed):
        stranger.follow(ada.feed)
        stranger.post(0, "Buy this", mentions=[ada.feed])
    bring(ada, file, ana, eve, zed)
    expect(window.page.get_by_role("link", name="Requests")).to_have_text("Requests 2")
    expect(window.page).to_have_title("Activity · Lichen")
    window.page.set_viewport_size(NARROW)
    for path in ("/requests", f"/requests/{segment_of(eve.id)}"):
        window.go(path)
        audit_page(window.page)

    plain = open_window(ada, java_script_enabled=False)
    plain.go("/requests")
    page = plain.page
    expect(page.get_by_text("Buy this")).to_have_count(0)
    page.get_by_role("button", name=re.compile("^Dismiss.*onerror")).click()
    page.get_by_role("link", name="1 mention, follows you").click()
    expect(page.get_by_text("Buy this")).to_be_visible()
    page.get_by_role("button", name=re.compile("^Follow.*Zed")).click()
    expect(page.get_by_text("No requests")).to_be_visible()
    plain.go("/activity")
    expect(page.get_by_text("Zed mentioned you")).to_be_visible()
