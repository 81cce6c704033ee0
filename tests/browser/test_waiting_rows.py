"""The rows under "Waiting for you": they take taps, also offline, and stay under the finger."""

import pytest
from audit import audit_page
from playwright.sync_api import expect

from lichen.sdk.web import segment_of
from windows import NARROW, MakeWebPeer, OpenWindow

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


def test_a_row_takes_taps_and_stays_in_place(
    open_window: OpenWindow, make_web_peer: MakeWebPeer
) -> None:
    peer = make_web_peer()
    circle = peer.call("circles.create", {"name": "Lane", "private": True})["id"]
    jobs = ["Cake for the long table in the yard", "Tea", "Soup", "Bread"]
    question = {"kind": "sign-up", "title": "Party", "options": jobs, "circle": circle}
    key = peer.call("polls.ask", question)["id"]
    window = open_window(peer)
    page = window.page
    page.set_viewport_size(NARROW)
    window.go(f"/circles/{segment_of(circle)}")
    row = page.locator(".poll-card", has_text="Party")
    buttons = row.get_by_role("button")
    expect(buttons).to_have_text(jobs[:3])
    row.scroll_into_view_if_needed()  # or the click would move it
    box = row.bounding_box()

    buttons.nth(0).click()
    expect(buttons.nth(0)).to_have_attribute("aria-pressed", "true")
    peer.call("polls.ask", {**question, "title": "Later"})
    peer.call("polls.ask", {**question, "title": "Roof", "kind": "pledge", "options": ["£5; £9"]})
    expect(page.locator("#questions .poll-title")).to_have_text(["Party", "Later", "Roof"])
    assert row.bounding_box() == pytest.approx(box, abs=1)

    page.route("**/card?*", lambda route: route.abort())
    buttons.nth(1).press("Enter")
    expect(row.locator(".poll-fault")).to_contain_text("Not")
    assert row.bounding_box() == pytest.approx(box, abs=1)
    page.unroute("**/card?*")
    expect(buttons.nth(1)).to_have_attribute("aria-pressed", "true")
    assert peer.call("polls.get", key)["answers"][0]["choices"] == [0, 1]
    audit_page(page)

    # Enter in an amount promises nothing until a step is chosen.
    page.locator("#questions").get_by_role("link", name="Roof").click()
    amount = page.get_by_label("How much you give")
    amount.fill("2")
    amount.press("Enter")
    expect(page.locator(".poll-row").first).to_be_focused()
    expect(page.locator("[aria-pressed=true]")).to_have_count(0)
    page.keyboard.press("Enter")
    saved = page.locator(".poll-foot > [aria-live=polite]")
    expect(saved).to_contain_text("Saved: £2")
    page.wait_for_timeout(500)  # or it would be a double tap
    amount.fill("3")
    amount.press("Enter")
    expect(saved).to_contain_text("Saved: £3")


def test_a_row_of_one_tap_stays_until_the_next_load(
    open_window: OpenWindow, make_web_peer: MakeWebPeer
) -> None:
    peer = make_web_peer()
    circle = peer.call("circles.create", {"name": "Lane", "private": True})["id"]
    question = {"kind": "choice", "title": "Paint", "options": ["Red", "Blue"], "circle": circle}
    peer.call("polls.ask", question)
    window = open_window(peer)
    page = window.page
    path = f"/circles/{segment_of(circle)}"
    window.go(path)
    row = page.locator(".poll-card", has_text="Paint")
    blue = row.get_by_role("button", name="Blue")
    row.scroll_into_view_if_needed()
    box = row.bounding_box()
    blue.click()
    expect(blue).to_have_attribute("aria-pressed", "true")
    expect(page.get_by_role("heading", name="Waiting for you")).to_have_count(0)
    assert row.bounding_box() == pytest.approx(box, abs=1)
    blue.blur()  # a part with the focus is not renewed
    peer.call("polls.ask", {**question, "title": "Later"})
    expect(page.locator(".poll-title")).to_have_text(["Paint", "Later"])
    assert row.bounding_box() == pytest.approx(box, abs=1)

    window.go(path)
    expect(page.locator(".poll-waiting .poll-title")).to_have_text(["Later"])
