"""A reused browser context keeps nothing of an earlier window."""

from contexts import Contexts
from playwright.sync_api import Browser

from windows import MakeWebPeer, Window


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
