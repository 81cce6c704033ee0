"""Two people, each with a peer and a browser: from the welcome page to a block, live and by forms.

The scenario runs twice: with scripts, where the other's page updates live, and without, where it
must be reloaded.
"""

import re

import pytest
from playwright.sync_api import Page, expect

from lichen.node.interface.paths import segment_of
from windows import MakeWebPeer, OpenWindow, Window

pytestmark = pytest.mark.slow


def settle(window: Window, name: str) -> None:
    """Set a name on the welcome page."""
    window.page.get_by_label("What is your name?").fill(name)
    window.page.get_by_role("button", name="Continue").click()
    expect(window.page.get_by_label("Join with a link")).to_be_visible()


def connect(window: Window, address: str) -> None:
    """Connect on the welcome page."""
    field = window.page.get_by_label("Join with a link")
    field.fill(address)
    window.page.get_by_role("button", name="Join", exact=True).click()
    # Wait for the empty field that marks the response: an earlier reload would cancel it.
    expect(field).to_have_value("")


def follow_near(window: Window) -> None:
    """Follow the connected peer from the welcome page; with scripts, without a reload."""
    page = window.page
    if not window.has_scripts:
        window.reload()
    near = page.get_by_role("listitem").filter(has_text="connected").last
    near.get_by_role("button", name=re.compile("Follow")).click()
    expect(near.get_by_text("Following")).to_be_visible()


def say(page: Page, text: str) -> None:
    """Submit a text in the page's form."""
    page.get_by_label("Your text").fill(text)
    page.get_by_role("button", name="Publish").click()
    expect(page.get_by_role("article").filter(has_text=text)).to_be_visible()


def until_there(window: Window, text: str) -> None:
    """Open the page again until a text is on it."""
    for _attempt in range(100):
        if window.page.get_by_text(text).count():
            return
        window.page.wait_for_timeout(100)
        window.reload()
    raise AssertionError(f"{text!r} never came")


@pytest.mark.parametrize(
    "has_scripts",
    [
        pytest.param(True, id="live", marks=pytest.mark.main_path("browser")),
        pytest.param(False, id="by-forms"),
    ],
)
def test_two_people_meet_talk_and_part(
    make_web_peer: MakeWebPeer, open_window: OpenWindow, has_scripts: bool
) -> None:
    ada = open_window(make_web_peer(), java_script_enabled=has_scripts)
    bo = open_window(make_web_peer(), java_script_enabled=has_scripts)
    ada_id = segment_of(ada.peer.feed)
    bo_id = segment_of(bo.peer.feed)

    for window, name in ((ada, "Ada"), (bo, "Bo")):
        expect(window.page).to_have_url(f"{window.peer.origin}/welcome")
        settle(window, name)
    connect(ada, bo.peer.address)
    follow_near(ada)
    follow_near(bo)
    bo.go(f"/people/{ada_id}")
    until_there(bo, "You follow each other.")
    expect(bo.page.get_by_role("heading", name="Ada")).to_be_visible()

    ada.go("/write")
    for number in range(12):
        ada.peer.publish({"type": "post", "text": f"Earlier words, number {number}. " * 20})
    bo.peer.wait_for({ada.peer.feed: ada.peer.call("status")["ownSequence"]})
    bo.go("/")
    until_there(bo, "number 11")
    reading = bo.page.get_by_role("article").nth(5)
    reading.scroll_into_view_if_needed()
    box = reading.bounding_box()
    scrolled = bo.page.evaluate("scrollY")
    assert scrolled > 0
    say(ada.page, "The swifts are back.")

    fresh = bo.page.locator("[data-watch^='social.fresh']")
    if has_scripts:
        expect(fresh).to_have_text("1 new")
        expect(fresh).to_be_in_viewport()
        assert (reading.bounding_box(), bo.page.evaluate("scrollY")) == (box, scrolled)
        fresh.click()
        expect(fresh).to_be_hidden()
    until_there(bo, "The swifts are back.")
    post = bo.page.get_by_role("article").filter(has_text="The swifts are back.")
    post.get_by_role("link", name="Reply").click()
    say(bo.page, "Seven of them, over the mill.")

    replies = ada.page.locator("[data-watch^='social.replies']")
    if has_scripts:
        expect(replies).to_have_text("1 new")
        expect(replies).to_be_in_viewport()
        assert ada.page.get_by_text("Seven of them").count() == 0, "nothing moved by itself"
        replies.click()
        expect(ada.page.get_by_text("Seven of them, over the mill.")).to_be_visible()
        expect(ada.page.get_by_text("You have read up to here")).to_be_visible()
    until_there(ada, "Seven of them, over the mill.")
    reply = ada.page.get_by_role("article").filter(has_text="Seven of them")
    reply.get_by_role("button", name="Like").click()
    expect(ada.page.get_by_role("article").locator(".react.mine")).to_have_text("Like1")
    until_liked(bo)

    ada.go(f"/people/{bo_id}")
    ada.page.get_by_text("Block", exact=True).click()
    ada.page.get_by_role("button", name="Block them").click()
    expect(ada.page.get_by_role("button", name="Unblock")).to_be_visible()
    ada.go("/")
    expect(ada.page.get_by_text("1 is hidden because you block the author")).to_be_visible()
    assert ada.page.get_by_text("Seven of them").count() == 0
    ada.go("/network")
    expect(ada.page.get_by_role("heading", name="Nobody is connected")).to_be_visible()


def until_liked(window: Window) -> None:
    """Open the thread again until the other's like is there."""
    for _attempt in range(100):
        window.reload()
        if window.page.locator(".react", has_text="1").count():
            return
        window.page.wait_for_timeout(100)
    raise AssertionError("the like never came")
