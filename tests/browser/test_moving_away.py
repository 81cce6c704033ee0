"""Moving away in a browser: from a hosted phone, and from a computer that is killed halfway."""

from contextlib import ExitStack
from pathlib import Path

import pytest
from audit import audit_page
from local_sites import SLOW_MS, join, open_site
from peers import wait_until
from playwright.sync_api import Browser, Page, expect
from sizes import sized

from windows import NARROW, MakeWebPeer, OpenWindow, new_context

pytestmark = pytest.mark.slow


def confirm(page: Page) -> None:
    page.get_by_label("I want to leave this circle").check()
    page.get_by_role("button", name="Move away").click()


@pytest.mark.unix("Windows cannot host")
def test_a_phone_ends_at_its_words_and_backup(
    browser: Browser, make_web_peer: MakeWebPeer, tmp_path: Path
) -> None:
    host = make_web_peer()
    host.publish({"type": "about", "about": host.feed, "name": "Ana"})
    with ExitStack() as stack:
        origin = open_site(host, "ana", tmp_path, stack)
        circle = host.call("circles.create", {"name": "Mill Lane", "private": True})["id"]
        context = new_context(browser, viewport=NARROW, ignore_https_errors=True)
        page = stack.enter_context(context).new_page()
        join(page, host.call("poster.make", circle)["host_link"], host, circle, "Bea")
        page.goto(f"{origin}/account")
        page.get_by_role("link", name="I am moving away").click()
        expect(page.get_by_role("main")).to_contain_text("stops hosting you")
        audit_page(page)
        confirm(page)
        expect(page.get_by_role("link", name="Download my backup")).to_be_visible(timeout=SLOW_MS)
        expect(page.get_by_role("main")).to_contain_text("You have left the circle")


def test_a_killed_computer_deletes_each_post_once(
    make_web_peer: MakeWebPeer, open_window: OpenWindow
) -> None:
    peer = make_web_peer()
    circle = peer.call("circles.create", {"name": "Mill Lane", "private": True})["id"]
    group = peer.call("circles.get", circle)["group"]
    count = sized(100, 1000)
    for number in range(count):
        peer.publish({"type": "post", "text": f"Message {number}", "recps": [group]})
    before = peer.received(peer.feed)
    window = open_window(peer)
    window.go("/circles/moving-away")
    window.page.get_by_label("Also delete my messages").check()
    confirm(window.page)
    wait_until(lambda: peer.received(peer.feed) > before + count // 10)
    window.page.goto("about:blank")
    peer.kill()
    peer.start()
    window.come_in().go("/circles/moving-away?begun")
    main = window.page.get_by_role("main")
    expect(main).to_contain_text("You have left the circle", timeout=SLOW_MS)
    expect(main).to_contain_text("No other computer has this news yet")
    audit_page(window.page)
    assert peer.received(peer.feed) == before + count + len(("the circle", "its chat"))
