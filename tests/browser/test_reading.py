"""Reading a feed: folded posts, names, directions, zoom, reactions, unfollowing, shortcuts."""

import re

import pytest
from audit import ZOOMED, audit_page
from peers import wait_until
from playwright.sync_api import Locator, expect

from windows import NARROW, MakeWebPeer, OpenWindow, WebPeer

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


Pair = tuple[WebPeer, WebPeer]
LINES = "e => e.getBoundingClientRect().height / parseFloat(getComputedStyle(e).lineHeight)"
SIDES = """elements => elements.map((element) => {
  const range = new Range();
  range.selectNodeContents(element);
  const gap = range.getBoundingClientRect().left - element.getBoundingClientRect().left;
  return gap < 2 ? "left" : "right";
})"""


@pytest.fixture(scope="module")
def pair(make_web_peer: MakeWebPeer) -> Pair:
    """Return a reader, and the connected peer whose two posts it has."""
    reader = make_web_peer()
    author = make_web_peer()
    author.publish({"type": "about", "about": author.feed, "name": "A very long name " * 6})
    author.publish({"type": "post", "text": "Peace\n\nשבת\n\n- سلام"})
    author.publish({"type": "post", "text": "A line\n" * 40})
    author.follow(reader.feed)
    reader.follow(author.feed)
    reader.connect(author.address)
    wait_until(lambda: reader.received(author.feed) == 4)
    return reader, author


def lines_of(element: Locator) -> int:
    return round(float(element.evaluate(LINES)))


def test_a_feed_without_scripts(pair: Pair, open_window: OpenWindow) -> None:
    reader, author = pair
    window = open_window(reader, java_script_enabled=False)
    page = window.page
    page.set_viewport_size(NARROW)
    long = page.get_by_role("article").first
    mixed = page.get_by_role("article").last
    assert lines_of(long.locator(".name")) == 1
    assert lines_of(long.locator(".voice")) == 12
    long.get_by_text("Show more").click()
    assert lines_of(long.locator(".voice")) == 40
    assert mixed.locator(".voice :is(p, li)").evaluate_all(SIDES) == ["left", "right", "right"]
    expect(mixed.get_by_role("list")).to_have_css("direction", "rtl")

    page.set_viewport_size(ZOOMED)
    long.get_by_role("link", name="Reactions").click()
    page.get_by_label("Any other emoji").fill("🦔")
    page.keyboard.press("Enter")
    expect(page).to_have_url(re.compile(r"\d/#m-"))
    expect(page.get_by_role("banner")).not_to_be_in_viewport()
    expect(page.get_by_role("navigation", name="Main menu")).not_to_be_in_viewport()
    wait_until(lambda: author.received(reader.feed) == reader.received(reader.feed))
    expect(open_window(author).page.get_by_role("link", name="🦔 1")).to_be_visible()

    window.go("/people")
    published = reader.received(reader.feed)
    page.locator("summary", has_text="Friends").click()
    page.get_by_role("button", name="Unfollow", exact=True).click()
    expect(page.get_by_text("You are not following anybody yet")).to_be_visible()
    assert reader.received(reader.feed) == published + 1
    reader.follow(author.feed)


def test_a_feed_by_keyboard(pair: Pair, open_window: OpenWindow) -> None:
    window = open_window(pair[0])
    page = window.page
    keyboard = window.page.keyboard
    mixed = page.get_by_role("article").last
    keyboard.type("jjkj")
    expect(mixed).to_be_focused()
    for pressed in ("true", "false", "true"):
        keyboard.press("l")
        expect(mixed.get_by_role("button")).to_have_attribute("aria-pressed", pressed)
    mixed.get_by_role("link", name="Reactions").press("Enter")
    field = page.get_by_role("dialog").get_by_label("Any other emoji")
    field.fill('"><b>' * 9)
    keyboard.press("Enter")
    expect(page.get_by_role("alert")).to_contain_text("at most 32 characters")
    expect(field).to_have_value('"><b>' * 9)
    page.get_by_role("button", name="🌱").press("Enter")
    expect(mixed.get_by_role("button", name="Reacted 🌱 1")).to_be_focused()
    expect(page).to_have_url(window.peer.origin + "/")

    keyboard.press("o")
    page.wait_for_url("**/thread/*")
    keyboard.type("jr")
    page.wait_for_url("**/*#reply")
    expect(page.get_by_label("Your text")).to_be_focused()
    keyboard.type("gh jkorl/?")
    expect(page.get_by_label("Your text")).to_have_value("gh jkorl/?")
    page.get_by_label("Your text").blur()
    keyboard.type("gh")
    page.wait_for_url(window.peer.origin + "/")
    keyboard.press("?")
    expect(page.get_by_role("dialog", name="Keyboard shortcuts")).to_be_visible()
    audit_page(page)
    keyboard.press("Escape")
    keyboard.press("Control+k")
    keyboard.type("set\n")
    page.wait_for_url("**/settings")
    keyboard.press("/")
    expect(page.get_by_role("searchbox")).to_be_focused()
    page.get_by_role("link", name="Appearance").click()
    page.get_by_role("button", name="Off", exact=True).click()
    page.wait_for_url("**/settings/appearance#shortcuts")
    keyboard.press("/")
    expect(page.get_by_role("searchbox")).not_to_be_focused()
