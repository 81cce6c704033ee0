"""A newcomer mistypes an address, meets somebody, and reads the guide from right to left."""

import pytest
from audit import audit_page
from playwright.sync_api import expect

from windows import MakeWebPeer, OpenWindow

pytestmark = pytest.mark.slow


HOSTILE = '"><img src=x onerror=alert(1)>'


def test_the_first_hour(make_web_peer: MakeWebPeer, open_window: OpenWindow) -> None:
    live = open_window(make_web_peer())
    plain = open_window(make_web_peer(), java_script_enabled=False)
    for page in (live.page, plain.page):
        page.get_by_label("What is your name?").fill("Maren")
        page.keyboard.press("Enter")
        page.locator("#address").fill(HOSTILE)
        page.get_by_role("button", name="Join", exact=True).click()
        expect(page.get_by_role("alert")).to_be_visible()
        expect(page.locator("#address")).to_have_value(HOSTILE)
        expect(page.locator("#nearby")).to_be_hidden()

    page = live.page
    page.locator("#address").fill("half typed")
    plain.page.locator("#address").fill(live.peer.address)
    plain.page.get_by_role("button", name="Join").click()
    expect(page.locator("#nearby")).to_contain_text("connected")
    live.peer.follow(plain.peer.feed)
    expect(page.locator("#nearby")).to_contain_text("Following")
    plain.peer.publish({"type": "about", "about": plain.peer.feed, "name": "Usnea"})
    expect(page.locator("#nearby")).to_contain_text("Usnea")
    expect(page.locator("#address")).to_have_value("half typed")
    expect(page.locator("#address")).to_be_focused()
    audit_page(page)

    plain.peer.call("conn.disconnect", live.peer.feed)
    expect(page.locator("#nearby")).not_to_contain_text("Usnea")

    live.go("/settings/language")
    page.get_by_role("button", name="العربية").click()
    expect(page.locator("html")).to_have_attribute("dir", "rtl")
    live.go("/settings/public-network")
    expect(page.locator("#you p.id")).to_have_css("direction", "ltr")
    live.go("/guide")
    audit_page(page)
