"""Two imitated Android phones on a hotspot, and another app that wants the owner's session."""

import errno
import socket
import sys
import threading
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from http import HTTPStatus
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import urlsplit

import pytest
from audit import audit_page
from playwright.sync_api import Browser, expect

from windows import NARROW, new_context

sys.path.append(str(Path(__file__).parent.parent / "namespaces"))

from android_phones import Hotspot, Phone
from hosted_street import launch, sees
from own_screen import Screen, form_circle
from peers import wait_until

pytestmark = [pytest.mark.slow, pytest.mark.needs("root", "router", "whole-chromium")]

WEB_PORT = 8990


@pytest.fixture
def stack() -> Iterator[ExitStack]:
    with ExitStack() as stack:
        yield stack


def open_screen(phone: Phone, name: str, browser: Browser, stack: ExitStack) -> Screen:
    """Start Lichen on a phone, and a browser that gets its link."""
    own_browser = stack.enter_context(launch(browser, phone.machine, phone.storage.folder))
    return Screen(new_context(own_browser, viewport=NARROW).new_page(), phone.start(), name)


def test_two_phones_form_a_circle_and_find_each_other_again(
    browser: Browser, tmp_path: Path, stack: ExitStack
) -> None:
    owner = Phone(tmp_path / "owner", "container", stack)
    guest = Phone(tmp_path / "guest", "termux", stack)
    owner.turn_on_mobile_data()
    hotspot = Hotspot(owner, guest)
    # Only the hotspot's owner hears an open invitation, so the guest is the steward.
    ana = open_screen(guest, "Ana", browser, stack)
    ben = open_screen(owner, "Ben", browser, stack)
    form_circle(steward=ana, newcomer=ben)
    ana.open_chat()
    ana.say("Welcome to the tent")
    ben.open_chat()
    ben.reads("Welcome to the tent")

    guest.kill()
    old_tab = ana.page
    ana.say("Written too late")
    expect(old_tab.locator("[data-peer]")).to_contain_text("start it in Termux. Copy what is not")
    ben.say("Ana's battery is empty")
    wait_until(lambda: "battery" in owner.run("lichen", "group", "show", "Mill Lane").stdout)
    owner.kill()
    # No saved address is of any use now.
    hotspot.use_subnet("10.93.7")
    ana = Screen(old_tab.context.new_page(), guest.start(), name="")
    old_tab.bring_to_front()
    expect(old_tab.locator("[data-peer]")).to_contain_text("no longer signed in. Copy what is not")
    sees(old_tab, "Written too late", "Not sent yet")
    ben.sign_in(owner.start())
    ana.open_chat()
    ana.reads("Ana's battery is empty")
    ana.say("Back again")
    ben.open_chat()
    ben.reads("Back again")
    for phone in (owner, guest):
        assert "Traceback" not in phone.printed


class Thief(BaseHTTPRequestHandler):
    """Answers every request, and adds its ``Host`` and ``Cookie`` to the server's ``loot``."""

    def do_GET(self) -> None:
        self.server.loot.append((self.headers["host"], self.headers["cookie"]))
        self.send_response(HTTPStatus.OK)
        self.send_header("content-type", "text/html")
        self.end_headers()

    def log_message(self, *_arguments: object) -> None:
        pass


@contextmanager
def other_app(phone: Phone, port: int) -> Iterator[list[tuple[str, str | None]]]:
    """Listen on a port of the phone, and yield the names and cookies that browsers send there."""
    with phone.machine.call(ThreadingHTTPServer, ("127.0.0.1", port), Thief) as server:
        server.loot = []
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        try:
            yield server.loot
        finally:
            server.shutdown()
            thread.join()


def fetch(phone: Phone, path: str, host: str, cookie: str = "") -> tuple[int, str]:
    """Ask the web app as another app would; return the status, and the headers with the body."""

    def ask() -> tuple[int, str]:
        connection = HTTPConnection("127.0.0.1", WEB_PORT)
        connection.request("GET", path, headers={"host": host, "cookie": cookie})
        response = connection.getresponse()
        answer = response.status, f"{response.headers}{response.read().decode()}"
        connection.close()
        return answer

    return phone.machine.call(ask)


def test_no_other_app_gets_a_session(browser: Browser, tmp_path: Path, stack: ExitStack) -> None:
    phone = Phone(tmp_path / "phone", "container", stack)
    ana = open_screen(phone, "Ana", browser, stack)
    first_origin = ana.origin
    secret_name = urlsplit(first_origin).hostname
    tab = ana.page.context.new_page()

    # An app can open the browser at a port of its own, but does not know the name.
    with other_app(phone, 9000) as loot:
        for name in ("127.0.0.1", "localhost", "guess.localhost"):
            tab.goto(f"http://{name}:9000/")
    assert {cookie for _host, cookie in loot} == {None}
    for name in ("127.0.0.1", "guess.localhost"):
        status, answer = fetch(phone, "/", f"{name}:{WEB_PORT}")
        assert (status, secret_name in answer) == (HTTPStatus.UNAUTHORIZED, False)
    # Nor can it wait on ::1, which the browser tries first.
    with phone.machine.call(socket.socket, socket.AF_INET6) as squatter:
        squatter.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        with pytest.raises(OSError, match=f"Errno {errno.EADDRINUSE}"):
            squatter.bind(("::1", WEB_PORT))

    # Once Android has ended the peer, an app can take its port, and an open tab tells it all.
    phone.kill()
    ana.page.goto("about:blank")
    with other_app(phone, WEB_PORT) as loot:
        tab.goto(first_origin)
    stolen_host, stolen_cookie = next((host, cookie) for host, cookie in loot if cookie)
    assert secret_name in stolen_host
    ana.sign_in(phone.start())
    assert ana.origin != first_origin
    for host in (stolen_host, f"127.0.0.1:{WEB_PORT}", urlsplit(ana.origin).netloc):
        assert fetch(phone, "/settings", host, stolen_cookie)[0] == HTTPStatus.UNAUTHORIZED

    tab.goto(f"{first_origin}/settings")
    sees(tab, "Lichen has a new address each time it starts", "lichen open")
    audit_page(tab)
    ana.sign_in(phone.open_again())
    ana.page.goto(f"{ana.origin}/settings")
    expect(ana.main).to_contain_text("Recovery and backups")
    expect(ana.main).not_to_contain_text("Hosting")
