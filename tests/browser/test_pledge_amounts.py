"""The question before an amount completes a pledge: with scripts, without them, and offline."""

import pytest
from playwright.sync_api import expect

from lichen.sdk.web import segment_of
from windows import NARROW, MakeWebPeer, OpenWindow

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


ROOF = {"kind": "pledge", "title": "A new roof", "options": ["200"], "unit": "EUR"}
QUESTION = "completes this. Is that right?"


@pytest.mark.parametrize("has_scripts", [True, False])
def test_a_slip_is_corrected_before_it_is_sent(
    open_window: OpenWindow, make_web_peer: MakeWebPeer, has_scripts: bool
) -> None:
    peer = make_web_peer()
    circle = peer.call("circles.create", {"name": "Lane", "private": True})["id"]
    key = peer.call("polls.ask", {**ROOF, "circle": circle})["id"]
    window = open_window(peer, java_script_enabled=has_scripts)
    page = window.page
    page.set_viewport_size(NARROW)
    window.go("/")
    page.get_by_role("link", name="A new roof").first.click()
    page.get_by_label("How much you give").fill("250")
    page.locator(".poll-row").click()
    expect(page.get_by_role("heading", level=1)).to_contain_text(QUESTION)
    assert peer.call("polls.get", key)["answers"] == []

    page.get_by_label("How much you give").fill("25")
    page.get_by_role("button", name="Send this amount").click()
    expect(page.locator(".poll-card")).to_contain_text("25 of 200")
    expect(page.locator(".outbox-list li")).to_have_count(0)

    window.go(f"/questions/{segment_of(key)}")
    page.get_by_label("How much you give").fill("2000")
    page.locator(".poll-row").click()
    page.get_by_role("link", name="Cancel").click()
    expect(page.locator(".poll-card")).to_contain_text("25 of 200")

    page.get_by_label("How much you give").fill("200")
    page.get_by_label("How much you give").press("Enter")
    page.get_by_role("button", name="Send this amount").click()
    expect(page.locator(".poll-card")).to_contain_text("200 of 200")


def test_an_amount_from_the_outbox_is_asked_about_after_a_reload(
    open_window: OpenWindow, make_web_peer: MakeWebPeer
) -> None:
    peer = make_web_peer()
    key = peer.call("polls.ask", {**ROOF, "to": [peer.feed]})["id"]
    window = open_window(peer)
    page = window.page
    path = f"/questions/{segment_of(key)}"
    window.go(path)
    page.route("**/card?*", lambda route: route.abort())
    page.get_by_label("How much you give").fill("250")
    page.locator(".poll-row").click()
    expect(page.locator(".poll-fault")).to_contain_text("Not")
    window.go(path)
    page.unroute("**/card?*")
    expect(page.locator(".outbox-list").first).to_contain_text("completes the pledge")
    assert peer.call("polls.get", key)["answers"] == []

    page.get_by_role("button", name="Send again").click()
    page.get_by_role("button", name="Send this amount").click()
    expect(page.locator(".poll-card")).to_contain_text("250 of 200")
    expect(page.locator(".outbox-list li")).to_have_count(0)
