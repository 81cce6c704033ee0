"""A newcomer mistypes an address, meets somebody, and reads the guide from right to left."""

from audit import audit_page
from playwright.sync_api import expect

from windows import MakeWebPeer, OpenWindow

HOSTILE = '"><img src=x onerror=alert(1)>'


def test_the_first_hour(make_web_peer: MakeWebPeer, open_window: OpenWindow) -> None:
    live = open_window(make_web_peer())
    plain = open_window(make_web_peer(), java_script_enabled=False)
    for page in (live.page, plain.page):
        page.locator("#address").fill(HOSTILE)
        page.get_by_role("button", name="Connect", exact=True).click()
        expect(page.locator("#steps").get_by_role("alert")).to_be_visible()
        expect(page.locator("#address")).to_have_value(HOSTILE)
        expect(page.locator("#step-meet")).not_to_contain_text("(done)")

    page = live.page
    page.locator("#address").fill("half typed")
    plain.page.locator("#address").fill(live.peer.address)
    plain.page.get_by_role("button", name="Try again").click()
    expect(page.locator("#step-meet")).to_contain_text("(done)")
    live.peer.follow(plain.peer.feed)
    expect(page.locator("#step-follow")).to_contain_text("(done)")
    plain.peer.publish({"type": "about", "about": plain.peer.feed, "name": "Usnea"})
    expect(page.locator("#nearby")).to_contain_text("Usnea")
    expect(page.locator("#address")).to_have_value("half typed")
    expect(page.locator("#address")).to_be_focused()
    audit_page(page)

    # This peer follows nobody: it remembers the meeting itself.
    expect(plain.page.locator("#step-meet")).to_contain_text("(done)")
    plain.peer.call("conn.disconnect", live.peer.feed)
    expect(page.locator("#nearby")).not_to_contain_text("Usnea")
    plain.go("/welcome")
    expect(plain.page.locator("#step-meet")).to_contain_text("(done)")

    live.go("/settings")
    page.get_by_label("Language of Lichen").select_option(label="العربية")
    page.get_by_role("button", name="Save language").click()
    expect(page.locator("html")).to_have_attribute("dir", "rtl")
    expect(page.locator("#you p.id")).to_have_css("direction", "ltr")
    live.go("/guide")
    audit_page(page)
