"""The page on which a founder sets a public address, and tries it with a phone."""

import httpx
import pytest
from audit import audit_page
from playwright.sync_api import expect
from ports import HOST, reserve_port

from windows import NARROW, MakeWebPeer, OpenWindow

pytestmark = pytest.mark.slow


NAME = "mill-lane.tail1234.ts.net"


def test_the_page_learns_of_the_phone(make_web_peer: MakeWebPeer, open_window: OpenWindow) -> None:
    ana = make_web_peer()
    ana.publish({"type": "about", "about": ana.feed, "name": "Ana"})
    window = open_window(ana, viewport=NARROW)
    page = window.page
    window.go("/settings/hosting/anywhere")
    expect(page.get_by_text("could pose as this computer").first).to_be_visible()
    page.get_by_text("Set this up").click()
    expect(page.get_by_text("tailscale funnel --bg")).to_be_visible()
    audit_page(page)

    # The form for any proxy, because the port in that for Tailscale is fixed.
    with reserve_port() as port:
        form = page.locator("#proxy")
        page.get_by_text("Other ways").click()
        form.get_by_text("A proxy or tunnel").click()
        form.get_by_label("Domain").fill(NAME)
        form.get_by_label("Port on this computer").fill(str(port))
        form.get_by_role("button").click()
        expect(page.get_by_text("Waiting for your phone")).to_be_in_viewport()
        headers = {"host": NAME, "tailscale-funnel-request": "?1"}
        httpx.get(f"http://{HOST}:{port}/reachable", headers=headers, trust_env=False)
        expect(page.get_by_text("Reached from outside")).to_be_visible()
        audit_page(page)
