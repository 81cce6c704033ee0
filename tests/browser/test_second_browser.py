"""Bea asks to join inside a messenger, goes on in her usual browser, and adds a third."""

from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest
from audit import audit_page
from peers import wait_until
from playwright.sync_api import Browser, Page, expect
from ports import reserve_port
from public_sites import own_address

from windows import MakeWebPeer, new_context

pytestmark = [pytest.mark.slow, pytest.mark.unix("Windows cannot host")]

SMALL: Any = {"width": 360, "height": 667}
MESSENGER = "Mozilla/5.0 (Linux; Android 12; wv) Chrome/100.0 Mobile Safari/537.36"
SLOW_MS = 90_000
"""For the start of a member's peer."""


def test_one_member_in_three_browsers(
    browser: Browser, make_web_peer: MakeWebPeer, tmp_path: Path
) -> None:
    ana = make_web_peer()
    ana.publish({"type": "about", "about": ana.feed, "name": "Ana"})
    circle = ana.call("circles.create", {"name": "Mill Lane", "private": True})["id"]
    with ExitStack() as stack:
        address = own_address(tmp_path, "ana.localhost", stack.enter_context(reserve_port()))
        fields = {"domain": address.domain, "certificate": address.certificate}
        ana.call("lichen.startHosting", {"address": fields})
        poster = ana.call("poster.make", circle)["host_link"]

        def scan_poster(**settings: Any) -> Page:
            context = new_context(browser, viewport=SMALL, ignore_https_errors=True, **settings)
            page = stack.enter_context(context).new_page()
            page.goto(poster)
            expect(page.locator(".join-form > button")).to_be_in_viewport(ratio=1)
            return page

        german = scan_poster(locale="de")
        expect(german.locator(".join-form")).to_be_in_viewport(ratio=1)
        usual = scan_poster()
        number = ask_and_move(scan_poster(user_agent=MESSENGER), usual)
        wait_until(lambda: ana.call("poster.requests", circle))
        ana.call("poster.admit", circle, [number], {"shareHistory": True})
        usual.get_by_role("link", name="Me", exact=True).click(timeout=SLOW_MS)
        add_browser(usual, german)
        assert len(ana.call("lichen.hostedMembers")) == 1


def ask_and_move(messenger: Page, usual: Page) -> str:
    """Return the number of the request."""
    check(messenger, "This app's browser may forget you")
    messenger.get_by_label("Your name").fill("Bea")
    messenger.get_by_role("button", name="Ask to join").click()
    messenger.get_by_role("button", name="Continue in another browser").click()
    messenger.get_by_role("button", name="Copy the link").click()
    check(messenger, "Copied")
    usual.goto(messenger.locator("#link").input_value())
    usual.get_by_role("button", name="Continue in this browser").click()
    check(messenger, "Your request has moved")
    return usual.locator(".number").inner_text()


def add_browser(first: Page, new: Page) -> None:
    first.get_by_role("link", name="Settings").click()
    first.get_by_role("link", name="Add a phone or browser").click()
    check(first, "Only for a device in your own hands")
    new.locator(".join-other").click()
    new.locator("[href='/sign-in']").click()
    new.locator("#code").fill(first.locator("#code").input_value())
    new.keyboard.press("Enter")
    check(new, "Bea")
    first.get_by_label("Type the four digits").fill(new.locator("#digits").inner_text())
    first.keyboard.press("Enter")
    check(first, "A phone or browser was added")
    expect(new.get_by_role("main")).to_contain_text("Mill Lane")


def check(page: Page, text: str) -> None:
    """Wait for a text, and audit its page."""
    expect(page.get_by_role("main")).to_contain_text(text)
    page.wait_for_load_state()
    audit_page(page)
    page.set_viewport_size(SMALL)
