"""Home's line of notices and the checklist, by keyboard and with an audit."""

import pytest
from audit import audit_page
from playwright.sync_api import expect

from windows import MakeWebPeer, OpenWindow

pytestmark = pytest.mark.slow


def test_a_warning_is_put_off_and_stays_in_the_checklist(
    open_window: OpenWindow, make_web_peer: MakeWebPeer
) -> None:
    peer = make_web_peer()
    peer.call("publish", {"type": "post", "text": "Something to lose"})
    window = open_window(peer)
    page = window.page
    window.go("/")
    line = page.locator("#notice-line")
    expect(line).to_contain_text("Write down your recovery words")
    audit_page(page)

    window.go("/checklist")
    audit_page(page)
    with page.expect_navigation():
        page.get_by_role("button", name="Remind me in a week").press("Enter")
    expect(line).to_be_hidden()
    window.go("/checklist")
    with page.expect_navigation():
        page.get_by_role("button", name="Dismiss").press("Enter")
    window.go("/checklist")
    expect(page.get_by_role("heading", name="Nothing to look after")).to_be_visible()
    audit_page(page)
