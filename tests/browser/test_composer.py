"""Suggestions, a content warning, undo and search as you type, between two peers."""

import json

import pytest
from audit import audit_page
from playwright.sync_api import Page, expect
from scenes import befriend

from lichen.node.interface.paths import segment_of
from windows import MakeWebPeer, OpenWindow

pytestmark = pytest.mark.slow


HOSTILE = '"><img src=x onerror=alert(1)>'


def choose(page: Page, typed: str, option: str) -> None:
    page.keyboard.insert_text(typed)
    expect(page.get_by_role("option").first).to_contain_text(option)
    if "@" not in typed:
        page.keyboard.press("ArrowDown")
    expect(page.get_by_label("Your text")).to_have_attribute(
        "aria-activedescendant", "suggestion-0"
    )


def test_a_post_is_suggested_undone_published_and_found(
    open_window: OpenWindow, make_web_peer: MakeWebPeer
) -> None:
    anna = make_web_peer()
    bert = make_web_peer()
    befriend(anna, bert)
    bert.publish({"type": "about", "about": bert.feed, "name": f"Bert {HOSTILE}"})
    bert.publish({"type": "post", "text": "Hello", "channel": "garden"})
    anna.connect(bert.address)
    anna.wait_for({bert.feed: 3})
    window = open_window(anna)
    plain = open_window(anna, java_script_enabled=False)
    page = window.page
    text = window.page.get_by_label("Your text")
    plain.go("/settings/writing")
    plain.page.get_by_role("button", name="300 seconds").click()
    expect(plain.page.get_by_role("button", name="300 seconds", pressed=True)).to_be_visible()
    window.go("/settings/writing")
    audit_page(page)

    window.go("/write")
    page.get_by_label("Content warning").fill(HOSTILE)
    text.focus()
    choose(page, "Spiders @be", HOSTILE)
    audit_page(page)
    page.keyboard.press("Enter")
    choose(page, "#ga", "#garden")
    page.keyboard.press("Tab")
    choose(page, ":seedl", "🌱")
    page.keyboard.press("Escape")
    expect(page.get_by_role("listbox")).to_have_count(0)
    page.keyboard.insert_text("ing:")
    page.get_by_role("button", name="Publish").click()
    expect(page.get_by_role("button", name="Undo")).to_be_focused()
    audit_page(page)

    plain.go("/")
    plain.page.get_by_role("button", name="Undo").click()
    expect(plain.page.get_by_label("Content warning")).to_have_value(HOSTILE)
    assert anna.received(anna.feed) == 1
    plain.page.get_by_role("button", name="Publish").click()
    plain.page.get_by_role("button", name="Publish now").click()
    bert.wait_for({anna.feed: 2})
    post = json.loads(bert.messages(anna.feed)[-1][1])["content"]
    assert post["contentWarning"] == HOSTILE
    assert post["text"].endswith(f"]({bert.feed}) #garden 🌱")

    window.go("/write")
    window.end_session()
    text.fill("Woodlice, too")
    expect(page.get_by_text("Your session has ended.")).to_be_visible()
    page.get_by_role("button", name="Publish").click()
    expect(page.get_by_text("Your text is still here")).to_be_visible()
    anna.undo_s = 1
    window.sign_in_again()
    page.get_by_role("button", name="Send").click()
    expect(page.get_by_role("heading", name="Woodlice, too")).to_be_visible()

    window.go("/search")
    page.get_by_role("main").get_by_role("searchbox").press_sequentially("woodl")
    expect(page.get_by_role("article")).to_contain_text(["Woodlice, too"])

    window.go(f"/private/{segment_of(bert.feed)}")
    addresses: list[str] = []
    page.on("request", lambda request: addresses.append(request.url))
    text.fill("Secret :seedl")
    page.get_by_role("option").click()
    page.keyboard.insert_text(":tada:")
    page.get_by_role("button", name="Send encrypted").click()
    expect(page.get_by_text("Secret 🌱 🎉").first).to_be_visible()
    assert "seedl" not in f"{addresses} {anna.printed}"
