"""Picking dates in the calendar, and their preview."""

import pytest
from audit import audit_page
from playwright.sync_api import expect

from windows import MakeWebPeer, OpenWindow

pytestmark = pytest.mark.slow


def test_dates_are_picked_and_previewed(
    make_web_peer: MakeWebPeer, open_window: OpenWindow
) -> None:
    peer = make_web_peer()
    page = open_window(peer).page
    page.goto(f"{peer.origin}/questions/new?kind=date")
    page.get_by_label("Title").fill("Walk")
    expect(page.locator(".calendar th").first).to_have_attribute("abbr", "Monday")
    today = page.locator("[aria-current=date]")
    today.press("ArrowUp")
    expect(today).to_be_focused()
    for key in "PageDown", "PageDown", "Space", "ArrowRight", "Enter":
        page.keyboard.press(key)

    page.get_by_role("button", name="Add a time").first.click()
    page.get_by_label("Ends", exact=True).select_option("20:00")
    page.get_by_label("Starts").select_option("07:30")
    page.get_by_role("button", name="Same times for all days").click()
    page.get_by_text("Type dates").click()
    lines = page.get_by_role("textbox", name="Dates")
    lines.fill(lines.input_value() + "\n3/4/2071")
    page.locator(".calendar [aria-pressed=false]").last.click()
    audit_page(page)

    typed = lines.input_value()
    (draft,) = page.evaluate("Object.values(sessionStorage).map(atob)")
    assert "Walk" not in draft
    page.reload()
    expect(lines).to_have_value(typed)
    expect(page.locator(".picker-day")).to_have_count(3)

    preview = page.get_by_role("dialog", name="Preview")
    for button in "Back", "Ask":
        page.get_by_role("button", name="Preview").click()
        expect(preview.get_by_text("07:30 (in the morning) \N{EN DASH} 09:30")).to_have_count(3)
        expect(preview).to_contain_text("3 April 2071")
        preview.get_by_role("button", name=button).click()
    expect(page.get_by_role("radiogroup")).to_have_count(4)
    assert page.evaluate("sessionStorage.length") == 0
