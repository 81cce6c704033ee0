"""An answered card on Home shrinks with the next load, and never under a finger."""

import pytest
from audit import audit_page
from playwright.sync_api import expect

from lichen.sdk.web import segment_of
from windows import NARROW, MakeWebPeer, OpenWindow


def test_a_card_shrinks_only_with_the_next_load(
    open_window: OpenWindow, make_web_peer: MakeWebPeer
) -> None:
    peer = make_web_peer()
    circle = peer.call("circles.create", {"name": "Lane", "private": True})["id"]
    jobs = ["Cake for the long table in the yard", "Tea and coffee for everybody", "Soup"]
    asked = {"kind": "sign-up", "title": "Party", "options": jobs, "circle": circle}
    peer.call("polls.ask", asked)
    window = open_window(peer)
    page = window.page
    page.set_viewport_size(NARROW)
    window.go(f"/circles/{segment_of(circle)}")
    card = page.locator(".poll-card", has_text="Party")
    rows = card.locator(".poll-row")
    summary = card.locator("summary")
    card.scroll_into_view_if_needed()  # or the click would move it
    whole = card.bounding_box()

    rows.nth(0).click()
    expect(rows.nth(0)).to_have_attribute("aria-pressed", "true")
    peer.call("polls.ask", {**asked, "title": "Later"})
    expect(page.locator(".poll-card")).to_have_count(2)
    assert card.bounding_box() == pytest.approx(whole, abs=1)

    page.reload()
    expect(summary).to_contain_text("Cake")
    expect(rows.first).to_be_hidden()
    assert card.bounding_box()["height"] < whole["height"] / 2

    summary.press("Enter")
    size = card.bounding_box()["height"]
    rows.nth(1).click()
    expect(summary).to_contain_text("Tea")
    rows.nth(0).click()
    expect(summary).not_to_contain_text("Cake")
    assert card.bounding_box()["height"] == pytest.approx(size, abs=1)
    expect(page.locator(".poll-card")).to_have_count(2)
    audit_page(page)
