"""A phone's browser: notifications, the start from the home screen, and a change of its user."""

import json
from collections.abc import Iterator
from typing import Any

import pytest
from audit import audit_page
from chromium import find_windowed_browser
from peers import wait_until
from playwright.sync_api import Browser, BrowserContext, Page, expect
from public_sites import trusting
from push import push_service

from lichen.node.runtime.devices import Devices
from lichen.sdk.web import segment_of
from windows import FLAGS, NARROW, MakeWebPeer, WebPeer, new_context

SHOWN = "async () => (await registration.getNotifications()).map(({ title }) => title)"
TAP = """async () => {
  const [notification] = await registration.getNotifications();
  const opened = new Promise((resolve) => (clients.openWindow = resolve));
  const event = new NotificationEvent("notificationclick", { notification });
  dispatchEvent(Object.assign(event, { waitUntil() {} }));
  return opened;
}"""


def listen(peer: WebPeer) -> str:
    """Start the listener with one device, and return its origin."""
    origin = peer.call("web.pairDevice")["origins"][0]
    Devices(peer.home / "devices").add("secret", "Pocket", 0)
    return str(origin)


def signed_in(context: BrowserContext, origin: str) -> Page:
    context.add_cookies([{"name": "__Host-a", "value": "secret", "url": origin, "secure": True}])
    return context.new_page()


@pytest.fixture(scope="module")
def served(make_web_peer: MakeWebPeer) -> Iterator[tuple[WebPeer, str]]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("LICHEN_ALLOW_LOOPBACK", "1")
        peer = make_web_peer()
        peer.call("social.post", {"text": "Hello"})
        yield peer, listen(peer)


@pytest.mark.parametrize(
    ("settings", "script", "words"),
    [
        ({"java_script_enabled": False}, "", "need JavaScript"),
        ({}, "delete window.PushManager", "cannot notify you"),
        ({"user_agent": "iPhone", "has_touch": True}, "delete window.PushManager", "home screen"),
        ({}, "window.Notification = { permission: 'denied' }", "blocks notifications"),
        ({}, "window.Notification = { permission: 'default' }", "need a certificate"),
    ],
)
def test_the_page_says_why_it_cannot_notify(
    browser: Browser, served: tuple[WebPeer, str], settings: Any, script: str, words: str
) -> None:
    devices = Devices(served[0].home / "devices")
    devices.set_subscription(devices.id_of("secret"), None)  # another test may have made one
    with new_context(browser, ignore_https_errors=True, **settings) as context:
        context.add_init_script(script or ";")
        page = signed_in(context, served[1])
        page.goto(f"{served[1]}/activity/settings")
        expect(page.locator("#push")).to_contain_text(words, use_inner_text=True)
        expect(page.locator("#push").get_by_role("button")).to_have_count(0)


def test_a_page_of_the_previous_user_sends_nothing(
    browser: Browser, served: tuple[WebPeer, str]
) -> None:
    peer, origin = served
    with new_context(browser, ignore_https_errors=True) as context:
        page = signed_in(context, origin)
        former = page.goto(f"{origin}/write").text().replace(segment_of(peer.feed), "A" * 43)
        page.route("**/write", lambda route: route.fulfill(body=former, content_type="text/html"))
        page.add_init_script("window.EventSource = class extends EventTarget { close() {} }")
        page.reload()
        page.unroute("**/write")
        page.get_by_label("Your text").fill("Only for me.")
        page.keyboard.press("Control+Enter")
        page.wait_for_url(f"{origin}/")
        assert "Only for me" not in page.goto(f"{origin}/write").text()
        assert page.evaluate("localStorage.length") == 0
        assert len(peer.messages(peer.feed)) == 1


@pytest.mark.needs("js-programs", "whole-chromium")
def test_a_push_reaches_the_worker(browser: Browser, served: tuple[WebPeer, str]) -> None:
    peer, origin = served
    flags = [*FLAGS, "--no-sandbox", trusting(peer.home / "devices" / "own.pem")]
    whole = browser.browser_type.launch(executable_path=find_windowed_browser(), args=flags)
    with whole, push_service() as mock:
        context = new_context(whole, viewport=NARROW, permissions=["notifications"])
        context.add_init_script(mock.init_script)
        page = signed_in(context, origin)
        form = page.locator("#push")
        page.goto(f"{origin}/activity/settings")
        form.get_by_role("button", name="Turn on notifications").click()
        expect(form.get_by_text("Notifications are on")).to_be_visible()
        audit_page(page)
        told = mock.read()
        assert mock.sender_key == page.evaluate("localStorage.getItem('mock-push')")

        (worker,), tools = context.service_workers, context.new_cdp_session(page)
        tools.send("ServiceWorker.enable")
        message = {"origin": origin, "registrationId": "0", "data": json.dumps(told)}

        def deliver() -> list[str]:
            tools.send("ServiceWorker.deliverPushMessage", message)
            page.wait_for_timeout(100)
            return worker.evaluate(SHOWN)

        wait_until(lambda: deliver() == ["Notifications work."])
        page.goto(f"{origin}/?start")
        assert page.url == f"{origin}/"
        assert worker.evaluate(TAP) == f"{origin}/activity/settings"

        # A link on another site still passes the guard.
        page.goto(f"data:text/html,<a href='{origin}/people'>Link</a>")
        page.get_by_role("link").click()
        expect(page.locator(".brand")).to_be_visible()

        # All that the browser holds is now somebody else's.
        page.evaluate(f"localStorage.removeItem('subscribed {segment_of(peer.feed)}')")
        page.evaluate(f"localStorage.setItem('draft {'A' * 43} post', 'Only for me.')")
        page.goto(f"{origin}/people")
        wait_until(lambda: page.evaluate("localStorage.getItem('mock-push')") is None)
        assert "Only for me" not in page.evaluate("JSON.stringify(localStorage)")

        peer.kill()
        page.goto(f"{origin}/?start")
        expect(page.get_by_role("main")).to_contain_text("Your computer is out of reach")
        peer.start()
