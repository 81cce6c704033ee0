"""The ways to be reached are switched by forms, and the open pages follow their state.

The peers listen only on loopback, so no router is asked.
"""

import pytest
from audit import audit_page
from playwright.sync_api import expect

from windows import MakeWebPeer, OpenWindow

pytestmark = pytest.mark.slow


def test_the_switches_work_without_scripts(
    open_window: OpenWindow, make_web_peer: MakeWebPeer
) -> None:
    own = make_web_peer()
    window = open_window(own, java_script_enabled=False)
    page = window.page
    window.go("/network")
    page.get_by_role("link", name="Choose how friends reach you").click()
    router = page.locator("#mapping")
    serving = page.locator("#introducer")
    expect(router).to_contain_text("Anybody who scans")
    router.get_by_role("button", name="Switch on").click()
    expect(router).to_contain_text("Start it without --host.")
    router.get_by_role("button", name="Switch off").click()
    expect(router.locator(".chip")).to_have_text("off")

    limit = page.get_by_label("Limit per day")
    limit.fill("lots")
    limit.press("Enter")
    expect(page.get_by_role("alert")).to_contain_text("is not a size")
    expect(limit).to_have_value("lots")
    limit.fill("0,25 gb")
    limit.press("Enter")
    expect(limit).to_have_value("250 MB")
    assert own.call("lichen.reach")["introducer"]["limit"] == 250_000_000
    limit.fill("lots")
    serving.get_by_role("button", name="Switch off").click()
    expect(serving.locator(".chip")).to_have_text("off")


def test_the_pages_follow_a_friend_who_introduces(
    open_window: OpenWindow, make_web_peer: MakeWebPeer
) -> None:
    own = make_web_peer()
    ana = make_web_peer()
    ana.publish({"type": "about", "about": ana.feed, "name": "Ana"})
    ana.follow(own.feed)
    own.follow(ana.feed)
    own.connect(ana.address)
    own.wait_for({ana.feed: 2})
    window = open_window(own)
    page = window.page
    window.go("/network")
    ana.call("lichen.setReach", {"way": "introducer", "on": True})
    expect(page.locator("#reach").get_by_role("link", name="Ana")).to_be_visible()
    audit_page(page)

    window.go("/network/reach")
    page.get_by_label("Limit per day").fill("7")
    own.call("lichen.setReach", {"way": "mapping", "on": True})
    expect(page.locator("#mapping").get_by_role("button", name="Try now")).to_be_visible()
    expect(page.get_by_label("Limit per day")).to_have_value("7")
    audit_page(page)
    own.call("lichen.proxy", "socks5://127.0.0.1:1")
    expect(page.locator("#mapping")).to_contain_text("With a proxy")
    expect(page.locator("#mapping").get_by_role("button")).to_have_text(["Switch off"])
