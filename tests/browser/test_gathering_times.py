"""The times of a gathering, typed in words or chosen in the calendar."""

import pytest
from audit import audit_page
from playwright.sync_api import expect

from windows import MakeWebPeer, OpenWindow

pytestmark = pytest.mark.slow


def test_a_typed_time_is_confirmed_and_the_calendar_moves_it(
    open_window: OpenWindow, make_web_peer: MakeWebPeer
) -> None:
    peer = make_web_peer()
    page = open_window(peer).page
    page.goto(f"{peer.origin}/gatherings/new")
    page.get_by_label("Title").fill("Seed swap")
    page.get_by_label("Starts").fill("17 May 2099 10 and 12")
    page.get_by_role("button", name="Publish").click()
    expect(page.get_by_role("alert")).to_contain_text("read as a start and an end")
    audit_page(page)
    expect(page.get_by_role("alert")).to_be_in_viewport()
    expect(page.get_by_role("button", name="publish")).to_have_count(1)
    page.get_by_role("button", name="Yes, publish").click()
    expect(page.get_by_text("You are attending.")).to_be_visible()

    page.goto(f"{page.url.partition('?')[0]}/edit")
    calendar = page.locator(".gathering-picker input").first
    calendar.dispatch_event("pointerdown")
    expect(calendar).to_have_value("2099-05-17T10:00")
    calendar.fill("2099-05-24T11:00")
    expect(page.get_by_label("Starts")).to_have_value("2099-05-24 11:00")
    expect(page.locator("#end")).to_have_value("2099-05-24 13:00")
