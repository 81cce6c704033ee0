"""An open chat follows the steward's hiding, and shows a hidden message on request."""

import pytest
from audit import audit_page
from playwright.sync_api import expect

from lichen.node.interface.paths import segment_of
from windows import MakeWebPeer, OpenWindow

pytestmark = pytest.mark.slow


def test_an_open_chat_hides_and_shows(open_window: OpenWindow, make_web_peer: MakeWebPeer) -> None:
    peer = make_web_peer()
    circle = peer.call("circles.create", {"name": "Lane", "private": True})["id"]
    key = peer.call("groups.write", {"group": "Lane", "text": "Turnip"})["message"]["key"]
    peer.call("groups.write", {"group": "Lane", "text": "Call 07700 900123", "quote": key})
    window = open_window(peer)
    window.go(f"/thread/{segment_of(key)}")
    lines = window.page.get_by_role("log")
    expect(lines.get_by_text("Turnip")).to_have_count(2)

    peer.call("circles.hide", {"circle": circle, "message": key})
    expect(lines.get_by_text("Turnip")).to_have_count(0)
    audit_page(window.page)
    lines.get_by_role("link", name="Show").click()
    peer.call("groups.write", {"group": "Lane", "text": "Later"})
    expect(lines.get_by_text("Later")).to_be_visible()
    expect(lines.get_by_text("Turnip")).to_have_count(1)

    lines.get_by_role("button", name="Undo").click()
    expect(lines.get_by_text("Turnip")).to_have_count(2)
