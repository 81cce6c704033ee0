"""A phone's browser: notifications, the app on the home screen, and a change of its user."""

import json
from collections.abc import Iterator
from typing import Any

import pytest
from audit import audit_page
from peers import wait_until
from playwright.sync_api import Browser, BrowserContext, Page, Route, expect
from public_sites import trusting
from push import PushService, push_service
from whole_browser import launch_whole

from lichen.node.runtime.devices import Devices
from lichen.sdk.web import segment_of
from windows import FLAGS, NARROW, MakeWebPeer, WebPeer, new_context

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


SHOWN = "async () => (await registration.getNotifications()).map(({ title }) => title)"
TAP = """async () => {
  const [notification] = await registration.getNotifications();
  const opened = new Promise((resolve) => (clients.openWindow = resolve));
  const event = new NotificationEvent("notificationclick", { notification });
  dispatchEvent(Object.assign(event, { waitUntil() {} }));
  return opened;
}"""
SHARE_SHEET = """
Object.assign(window, { saved: [], refusals: [], opened: [], open: (url) => opened.push(url) });
Object.assign(navigator, {
  standalone: true,
  canShare: () => true,
  async share({ files: [file] }) {
    if (refusals.length) throw new DOMException("", refusals.shift());
    saved.push([file.name, await file.slice(0, 5).text()]);
  },
});"""
DOWNLOADS = f"""<h1>Files</h1><a class="btn" href="/gatherings/all.ics">Calendar</a>
<a class="btn" href="/blob/{"A" * 43}">Missing</a>
<a class="btn" href="/activity" download>Only a page</a>
<form method="post" action="/backup.zip"><button class="btn" name="act" value="all">Backup</button>
</form>"""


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


@pytest.mark.vital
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
    whole = launch_whole(browser, flags)
    with whole, push_service() as mock:
        context = new_context(whole, viewport=NARROW, permissions=["notifications"])
        context.add_init_script(mock.init_script)
        page = signed_in(context, origin)
        form = page.locator("#push")
        page.goto(f"{origin}/activity/settings")
        form.get_by_role("button", name="Turn on notifications").click()
        expect(form.get_by_text("Notifications are on")).to_be_visible()
        audit_page(page)
        notification = mock.read()
        assert mock.sender_key == page.evaluate("localStorage.getItem('mock-push')")

        (worker,) = context.service_workers
        tools = context.new_cdp_session(page)
        tools.send("ServiceWorker.enable")
        message = {"origin": origin, "registrationId": "0", "data": json.dumps(notification)}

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

        check_renewal(page, peer, origin, mock)


def check_renewal(page: Page, peer: WebPeer, origin: str, mock: PushService) -> None:
    devices = Devices(peer.home / "devices")
    device = devices.id_of("secret")
    notice = page.locator("#push-stopped")

    def store(**changes: object) -> None:
        stored = json.loads(devices.subscriptions()[device])
        devices.set_subscription(device, json.dumps(stored | changes).encode())

    def visit(path: str, endpoint: str) -> None:
        page.goto(origin + path)
        wait_until(lambda: endpoint.encode() in devices.subscriptions()[device])

    store(address="")  # as after a 410
    visit("/people", "/to/12")
    store(is_renewed=False)  # as after a notification
    page.evaluate("localStorage.setItem('mock-push-count', 5)")  # the browser has changed it
    visit("/people", "/to/15")
    assert mock.received.empty()

    page.evaluate("localStorage.removeItem('mock-push')")  # lost before any notification came
    page.goto(origin)
    mock.status = 503
    notice.get_by_role("button", name="Turn on again").click()
    expect(notice.get_by_text("cannot be reached")).to_be_visible()
    audit_page(page)
    mock.status = 201
    notice.get_by_role("button", name="Turn on again").click()
    expect(notice).to_have_count(0)
    assert b"/to/16" in devices.subscriptions()[device]

    store(address="", is_renewed=True)
    page.reload()
    notice.get_by_role("button", name="Turn off notifications").click()
    expect(notice).to_have_count(0)

    # All that the browser holds is now somebody else's.
    page.evaluate("localStorage.setItem('mock-push', 'another key')")
    page.evaluate(f"localStorage.setItem('draft {'A' * 43} post', 'Only for me.')")
    page.goto(f"{origin}/people")
    wait_until(lambda: page.evaluate("localStorage.getItem('mock-push')") is None)
    assert "Only for me" not in page.evaluate("JSON.stringify(localStorage)")
    assert devices.subscriptions() == {}


def test_the_home_screen_app_saves_through_the_share_sheet(
    browser: Browser, served: tuple[WebPeer, str]
) -> None:
    origin = served[1]
    with new_context(browser, ignore_https_errors=True, has_touch=True, viewport=NARROW) as context:
        context.add_init_script(SHARE_SHEET)
        page = signed_in(context, origin)
        page.goto(f"{origin}/people")
        page.locator("main").evaluate("(main, html) => (main.innerHTML = html)", DOWNLOADS)
        dialog = page.get_by_role("dialog")

        def says(text: str, button: str) -> None:
            expect(dialog).to_contain_text(text, use_inner_text=True)
            dialog.get_by_role("button", name=button).click()

        page.get_by_role("link", name="Calendar").click()
        assert page.evaluate("[opened, saved]") == [[f"{origin}/gatherings/all.ics"], []]
        audit_page(page)
        says("If your calendar did not open", "Send the file")
        wait_until(lambda: page.evaluate("saved.length"))
        assert page.evaluate("saved.pop()") == ["all.ics", "BEGIN"]
        page.get_by_role("link", name="Missing").click()
        says("has not arrived yet", "Cancel")

        routes: list[Route] = []
        page.route("**/backup.zip", lambda route: routes.append(route))  # noqa: PLW0108 (no builtin)

        def request() -> Route:
            wait_until(lambda: dialog.get_by_text("Getting the file").is_visible() and routes)
            return routes.pop()

        page.evaluate("refusals.push('NotAllowedError', 'AbortError')")
        page.get_by_role("button", name="Backup").click()
        request().abort()
        says("Check your connection", "Try again")
        route = request()
        assert route.request.post_data == "act=all"
        headers = {"content-disposition": "attachment; filename*=UTF-8''my%20backup.zip"}
        route.fulfill(body="PK", content_type="application/zip", headers=headers)
        says("not saved yet", "Save")
        audit_page(page)
        says("was not saved", "Save")
        expect(dialog).to_have_count(0)
        assert page.evaluate("saved") == [["my backup.zip", "PK"]]

        page.evaluate("() => { navigator.canShare = () => false; }")
        page.get_by_role("link", name="Calendar").click()
        says("If your calendar did not open", "Send the file")
        says("Open Lichen in Safari", "Cancel")
        assert page.url == f"{origin}/people"
        page.get_by_role("link", name="Only a page").click()
        page.wait_for_url(f"{origin}/activity")
