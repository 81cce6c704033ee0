"""A reused browser context keeps no state of an earlier window, and reaches no other host."""

import pytest
from contexts import Contexts
from playwright.sync_api import Browser

from windows import MakeWebPeer, OpenWindow, Window

pytestmark = pytest.mark.slow


def test_cookies_storage_and_clock_are_not_inherited(
    browser: Browser, contexts: Contexts, make_web_peer: MakeWebPeer
) -> None:
    peer = make_web_peer()
    first = Window(browser, peer, contexts.lend()).come_in()
    first.page.evaluate(
        "localStorage.a = 1; addEventListener('pagehide', () => localStorage.b = 1)"
    )
    first.close()

    second = Window(browser, peer, contexts.lend())
    assert second.context is first.context
    assert second.go("/").status == 401
    assert second.page.evaluate("localStorage.length") == 0
    second.page.clock.install()
    second.close()
    assert second.context not in browser.contexts


def test_a_request_to_another_host_is_a_fault(
    open_window: OpenWindow, make_web_peer: MakeWebPeer
) -> None:
    window = open_window(make_web_peer())
    elsewhere = window.peer.origin.replace("127.0.0.1", "localhost") + "/"
    with window.page.expect_event("load"):
        window.page.evaluate("(url) => location.assign(url)", elsewhere)
    assert f"request: {elsewhere}" in window.faults
    window.faults.clear()
