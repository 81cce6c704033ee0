"""The first page that a phone opens tells the peer the phone's time."""

import time

import pytest
from playwright.sync_api import Browser

from lichen.node.runtime.devices import Devices
from lichen.web.phone_time import BROWSER_TIME
from windows import MakeWebPeer, new_context

pytestmark = pytest.mark.slow


def test_the_first_page_sends_the_browsers_time(
    browser: Browser, make_web_peer: MakeWebPeer
) -> None:
    peer = make_web_peer()
    peer.call("social.post", {"text": "Hello"})
    origin = peer.call("web.pairDevice")["origins"][0]
    Devices(peer.home / "devices").add("secret", "Pocket", time.time())
    with new_context(browser, ignore_https_errors=True) as context:
        cookie = {"name": "__Host-a", "value": "secret", "url": origin, "secure": True}
        context.add_cookies([cookie])
        context.add_init_script("Date.now = () => 4102444800000")
        page = context.new_page()
        with page.expect_response(
            lambda response: BROWSER_TIME in response.request.headers
        ) as sent:
            page.goto(origin)
        assert sent.value.ok
        assert sent.value.request.headers[BROWSER_TIME] == "4102444800000"
