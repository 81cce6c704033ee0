"""Forms work as without scripts when a script fails, and menus work without scripts."""

import io
from typing import Any

import pytest
from old_browser import assert_old, make_old
from PIL import Image
from playwright.sync_api import Route, expect

from lichen.sdk.web import segment_of
from windows import NARROW, MakeWebPeer, OpenWindow, WebPeer

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


HANDLER = "document.addEventListener('submit', %s, true);"
SWALLOWS = "(event) => { event.preventDefault(); event.stopPropagation(); absent(); }"


@pytest.fixture(scope="module")
def peer(make_web_peer: MakeWebPeer) -> WebPeer:
    return make_web_peer()


@pytest.mark.parametrize(
    "script",
    ["const = 1;", HANDLER % "() => absent()", HANDLER % SWALLOWS, HANDLER % f"async {SWALLOWS}"],
    ids=["syntax", "handler", "prevented", "promise"],
)
def test_one_press_sends_once(script: str, open_window: OpenWindow, peer: WebPeer) -> None:
    window = open_window(peer)
    page = window.page
    page.route(
        "**/page.js", lambda route: route.fulfill(body=script, content_type="text/javascript")
    )
    window.go(f"/private/{segment_of(peer.feed)}")
    page.unroute("**/page.js")  # or the next page's error could be reported after the last check
    before = peer.received(peer.feed)
    page.get_by_label("Your text").fill(f"After {before}")
    with page.expect_navigation():
        page.get_by_role("button", name="Send encrypted").click()
    expect(page.get_by_role("log")).to_contain_text(f"After {before}")
    assert peer.received(peer.feed) == before + 1
    assert window.faults
    window.faults.clear()


def test_a_photo_is_sent_if_its_script_does_not_load(
    open_window: OpenWindow, peer: WebPeer
) -> None:
    window = open_window(peer)
    page = window.page
    page.route("**/files.js", lambda route: route.abort())
    window.go(f"/private/{segment_of(peer.feed)}")
    expect(page.get_by_role("link", name="Reload the page")).to_be_in_viewport()
    photo = io.BytesIO()
    Image.new("RGB", (40, 30)).save(photo, "JPEG")
    file: Any = {"name": "yard.jpg", "mimeType": "image/jpeg", "buffer": photo.getvalue()}
    expect(page.locator("#files")).to_have_css("opacity", "1")
    page.locator("#files").set_input_files(file)
    page.get_by_role("button", name="Send encrypted").click()
    page.get_by_label("What does this picture show?").fill("Night")
    page.get_by_role("button", name="Send encrypted").click()
    expect(page.get_by_role("log").get_by_alt_text("Night")).to_be_visible()


def test_after_an_update_a_page_reloads_unless_it_holds_text(
    open_window: OpenWindow, peer: WebPeer
) -> None:
    window = open_window(peer)
    page = window.page

    def update(route: Route) -> None:
        response = route.fetch()
        folder = response.headers["static-folder"].replace("/static/", "/static/0")
        route.fulfill(response=response, headers=response.headers | {"static-folder": folder})

    def reconnect() -> None:
        page.route("**/-/poll", update, times=1)
        page.evaluate("dispatchEvent(new Event('online'))")

    window.go(f"/private/{segment_of(peer.feed)}")
    with page.expect_navigation():
        reconnect()
    page.get_by_label("Your text").fill("Half a")
    reconnect()
    expect(page.get_by_text("Lichen has been updated.")).to_be_in_viewport()
    with page.expect_navigation():
        page.get_by_role("link", name="Reload the page").click()
    expect(page.get_by_label("Your text")).to_have_value("Half a")


@pytest.mark.needs("js-lint")
@pytest.mark.parametrize("has_scripts", [True, False])
def test_menus_open_and_close_in_an_old_browser(
    has_scripts: bool, open_window: OpenWindow, peer: WebPeer
) -> None:
    peer.publish({"type": "post", "text": "Hello", "recps": [peer.feed]})
    window = open_window(peer, java_script_enabled=has_scripts)
    page = window.page
    page.set_viewport_size(NARROW)
    make_old(page)
    window.go(f"/private/{segment_of(peer.feed)}")
    menu = page.locator(".popup:visible")
    for name in "Options for this message", "More to send", "About this chat":
        opener = page.get_by_role("button", name=name).last
        opener.press("Enter")
        expect(menu).to_be_in_viewport(ratio=1)
        page.keyboard.press("Tab")
        expect(menu.locator(":focus")).to_be_visible()
        if has_scripts:
            assert_old(page)
            page.keyboard.press("Escape")
            expect(opener).to_be_focused()
        else:
            menu.get_by_role("button", name="Close").click()
        expect(menu).to_have_count(0)
