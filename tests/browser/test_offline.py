"""A member's phone while the host cannot be reached: the worker, and the page that it keeps."""

import os
import signal
import ssl
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread

import local_sites
import pytest
from audit import audit_page
from peers import wait_until
from playwright.sync_api import Browser, Page, expect
from ports import HOST, reserve_port
from public_sites import own_address, trusting
from whole_browser import launch_whole

from lichen.web.guard import OWN_FAULT
from windows import FLAGS, NARROW, MakeWebPeer, WebPeer, new_context

pytestmark = [
    pytest.mark.slow,
    pytest.mark.unix("Windows cannot host"),
    pytest.mark.needs("whole-chromium"),
]

GONE = "Ana's computer cannot be reached."
COPY = "caches.match('/-/offline').then((page) => page?.text() ?? '')"
WORKER = "navigator.serviceWorker.getRegistration().then((found) => found?.active?.scriptURL)"
OLD_WORKER = "/static/000000000000/worker.js?lang=en"
HURRY = "{ const wait = setTimeout; self.setTimeout = (step, ms) => wait(step, ms / 10); }"


class HostOnWifi(WebPeer):
    program = (str(Path(__file__).parent / "wifi_peer.py"),)


class StandIn(BaseHTTPRequestHandler):
    """A proxy without its host. Three paths answer as a host would."""

    def do_GET(self) -> None:
        status, headers = {
            OLD_WORKER: (200, {"content-type": "text/javascript", "service-worker-allowed": "/"}),
            "/starting": (503, {OWN_FAULT: "lichen"}),
            "/file": (200, {"content-disposition": "attachment"}),
        }.get(self.path, (502, {}))
        body = f"// {status}".encode()
        self.send_response(status)
        for name, value in {"content-length": str(len(body)), **headers}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)


@contextmanager
def standing_in(port: int, certificate: str) -> Iterator[None]:
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    tls.load_cert_chain(certificate)
    with ThreadingHTTPServer((HOST, port), StandIn) as server:
        server.socket = tls.wrap_socket(server.socket, server_side=True)
        Thread(target=server.serve_forever, args=(0.05,)).start()
        try:
            yield
        finally:
            server.shutdown()


@pytest.fixture
def stack() -> Iterator[ExitStack]:
    with ExitStack() as opened:
        yield opened


def test_a_phone_gets_through_an_outage(
    browser: Browser, make_web_peer: MakeWebPeer, tmp_path: Path, stack: ExitStack
) -> None:
    port = stack.enter_context(reserve_port())
    address = own_address(tmp_path, "ana.localhost", port)
    origin = f"https://{address.domain}"
    flags = [*FLAGS, "--no-sandbox", trusting(Path(address.certificate))]
    whole = launch_whole(browser, flags)
    page = new_context(stack.enter_context(whole), viewport=NARROW).new_page()
    errors: list[object] = []
    page.on("pageerror", lambda error: errors.append(error.stack))
    with standing_in(port, address.certificate):
        page.goto(origin)
        page.evaluate("(path) => navigator.serviceWorker.register(path, {scope: '/'})", OLD_WORKER)

    ana = make_web_peer(HostOnWifi)
    ana.publish({"type": "about", "about": ana.feed, "name": "Ana"})
    fields = {"domain": address.domain, "certificate": address.certificate}
    ana.call("lichen.startHosting", {"address": fields})
    chat = origin + join(page, ana)
    ana.call("lichen.hostOnWifi", {"port": stack.enter_context(reserve_port())})
    follow_link_from_elsewhere(page, chat)
    wait_until(lambda: "on-wifi" in page.evaluate(COPY))

    ana.kill()
    page.get_by_role("textbox").fill("Is the internet down?")
    page.keyboard.press("Control+Enter")
    expect(page.locator("[data-peer]")).to_contain_text(GONE)
    page.context.new_cdp_session(page).send("Network.clearBrowserCache")
    page.locator("main a[href^='/']:visible").first.click()
    sees(page, GONE, "Outbox", "Is the internet down?")
    audit_page(page)
    page.set_viewport_size({"width": 360, "height": 300})
    page.keyboard.press("Shift")  # only a user may scroll at first
    assert page.evaluate("scrollTo(0, 200), scrollY") > 0
    page.reload()
    sees(page, GONE)
    wait_until(lambda: page.evaluate("scrollY") == 0)
    page.set_viewport_size(NARROW)  # type: ignore[arg-type]
    with standing_in(port, address.certificate):
        assert page.goto(f"{origin}/starting").text() == "// 503"
        with page.expect_download() as download:
            page.evaluate("location.href = '/file'")
        assert download.value.path().read_text() == "// 200"
        page.goto(chat)
        sees(page, GONE)
    ana.start()
    expect(page.get_by_role("textbox")).to_be_visible()
    sees(page, "Is the internet down?")
    assert page.url == chat

    wait_out_silence(page, ana, origin)
    go_to_wifi(page, origin)
    sign_out(page, origin)
    assert errors == []


def test_on_the_wifi_a_page_stays_while_a_new_tab_shows_the_browsers_warning(
    browser: Browser, make_web_peer: MakeWebPeer, tmp_path: Path, stack: ExitStack
) -> None:
    port = stack.enter_context(reserve_port())
    flags = [*FLAGS, "--no-sandbox"]
    whole = launch_whole(browser, flags)
    page = new_context(stack.enter_context(whole), viewport=NARROW).new_page()
    ana = make_web_peer(HostOnWifi)
    ana.publish({"type": "about", "about": ana.feed, "name": "Ana"})
    ana.call("lichen.hostOnWifi", {"port": port})
    circle = ana.call("circles.create", {"name": "Mill Lane", "private": True})["id"]
    poster = ana.call("poster.make", circle)["host_link"]
    page.evaluate("(url) => void (location.href = url)", poster)
    page.locator("#details-button").click()
    page.locator("#proceed-link").click()
    page.get_by_label("Your name").wait_for()
    local_sites.join(page, poster, ana, circle, "Bea")
    page.get_by_role("navigation").get_by_role("link", name="Me", exact=True).click()
    page.get_by_role("link", name="Settings").click()
    page.get_by_role("link", name="This device").click()
    sees(page, "This browser cannot keep pages at this address.")

    # With another certificate, requests fail as they do once Chrome has forgotten the exception.
    ana.kill()
    with standing_in(port, own_address(tmp_path, "ana.localhost", port).certificate):
        strip = page.locator("[data-peer]")
        expect(strip).to_have_text(GONE)
        page.get_by_role("navigation").get_by_role("link", name="Chats").click()
        expect(strip).to_contain_text(f"{GONE} If it is on, check in a new tab")
        audit_page(page)
        with page.context.expect_page() as opened:
            strip.get_by_role("link", name="Check").click()
        expect(opened.value.locator("#details-button")).to_be_visible()
        sees(page, "This browser cannot keep pages at this address.")


def sees(page: Page, *texts: str) -> None:
    for text in texts:
        expect(page.get_by_role("main")).to_contain_text(text, use_inner_text=True)


def join(page: Page, ana: WebPeer) -> str:
    """Become a member under the worker of an earlier version. Return the path of the chat."""
    circle = ana.call("circles.create", {"name": "Mill Lane", "private": True})["id"]
    # This script would remove that worker.
    page.route("**/signed_out.js", lambda route: route.fulfill(content_type="text/javascript"))
    page.goto(ana.call("poster.make", circle)["host_link"])
    page.get_by_label("Your name").fill("Bea")
    page.get_by_role("button", name="Ask to join").click()
    code = page.locator(".number").inner_text()
    wait_until(lambda: ana.call("poster.requests", circle))
    assert page.evaluate(WORKER).endswith(OLD_WORKER)
    ana.call("poster.admit", circle, [code], {"shareHistory": True})
    chat = str(page.locator("#circle-chat > a").get_attribute("href")).partition("#")[0]
    page.unroute("**/signed_out.js")
    wait_until(lambda: page.evaluate(COPY) and page.evaluate(WORKER).endswith("/worker.js"))
    return chat


def follow_link_from_elsewhere(page: Page, url: str) -> None:
    page.goto(f"data:text/html,<a href='{url}'>Link</a>")
    with page.expect_navigation() as arrival:
        page.get_by_role("link").click()
    assert arrival.value.from_service_worker
    assert arrival.value.ok


def wait_out_silence(page: Page, ana: WebPeer, origin: str) -> None:
    page.context.service_workers[-1].evaluate(HURRY)
    os.kill(ana.pid, signal.SIGSTOP)
    page.goto(f"{origin}/?start")
    sees(page, "The connection may be slow.")
    os.kill(ana.pid, signal.SIGCONT)
    expect(page.locator("#reach")).to_have_count(0)
    sees(page, "Mill Lane")


def go_to_wifi(page: Page, origin: str) -> None:
    """Follow the offline page's link, and pass the browser's warning."""
    page.route(f"{origin}/-/poll", lambda route: route.abort())
    page.goto(f"{origin}/-/offline")
    page.get_by_role("link", name="Open on the Wi-Fi").click()
    page.locator("#details-button").click()
    page.locator("#proceed-link").click()
    page.wait_for_url(f"https://{HOST}:*/")
    sees(page, "Mill Lane", "Back to the address")
    page.unroute(f"{origin}/-/poll")


def sign_out(page: Page, origin: str) -> None:
    """The copy follows the language, drops files of other versions, and goes in the end."""
    page.goto(f"{origin}/wait/version")  # it runs no script, so no renewal is cut short below
    stale = "(await caches.open('static files')).put('/static/0/a.js', new Response())"
    page.evaluate(f"async () => {stale}")
    page.evaluate(
        "fetch('/settings/look', {method: 'POST', body: new URLSearchParams('language=ar')})"
    )
    page.goto(f"{origin}/leave")
    wait_until(lambda: 'dir="rtl"' in page.evaluate(COPY))
    wait_until(lambda: page.evaluate("caches.match('/static/0/a.js')") is None)
    page.evaluate("localStorage.setItem('draft', 'Only for me.')")
    page.locator("main form button").first.click()
    expect(page.locator("script[src$='signed_out.js']")).to_be_attached()
    assert page.url.endswith("/sign-in")
    wait_until(lambda: not page.evaluate(COPY) and not page.evaluate(WORKER))
    assert page.evaluate("localStorage.length") == 0
    assert page.evaluate("async () => (await (await caches.open('static files')).keys()).length")
