"""A modem is set up by its form, and the open page follows what happens on air."""

from contextlib import closing

import pytest
from audit import audit_page
from mock_air import Air
from playwright.sync_api import expect

from lichen.feed.identity import generate_identity
from windows import MakeWebPeer, OpenWindow

pytestmark = pytest.mark.slow


FAR = generate_identity(bytes(32)).id


def test_the_page_follows_the_station(open_window: OpenWindow, make_web_peer: MakeWebPeer) -> None:
    own = make_web_peer()
    own.publish({"type": "contact", "contact": FAR, "following": True})
    own.call("lichen.setHops", 1)
    window = open_window(own)
    page = window.page
    window.go("/network/radio")
    page.get_by_role("button", name="Allow my messages on air").click()
    expect(page.get_by_text("Your messages may go on air.")).to_be_visible()
    with closing(Air()) as air:
        page.get_by_text("Add a modem").click()
        page.get_by_label("Modem", exact=True).fill(air.device)
        page.get_by_text("Settings of a LoRa board", exact=True).click()
        for label, value in ("Spreading factor", "7"), ("Bandwidth", "250"), ("Coding rate", "5"):
            page.get_by_label(label).fill(value)
        page.get_by_label("Share of airtime").fill("10 %")
        page.get_by_role("button", name="Save").click()
        expect(page.get_by_text("Ready.")).to_be_visible()
        air.ask(FAR, 500)
        expect(page.get_by_text("Too far behind for radio.")).to_be_visible()
        expect(page.get_by_text("#0001")).to_be_visible()
        expect(page.locator(".bar-state")).to_have_text("Radio only")
        page.get_by_text(air.device).last.click()
        audit_page(page)
        window.go("/network")
        expect(page.get_by_role("heading", level=1)).to_have_text("Radio only")
        expect(page.get_by_text("1 station heard.")).to_be_visible()
    expect(page.get_by_role("heading", level=1)).to_have_text("Nobody is connected")
    window.go("/network/radio")
    expect(page.locator("#modems .notice.bad")).to_be_visible()
