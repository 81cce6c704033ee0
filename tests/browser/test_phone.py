"""Chromium as a phone on another machine: a network namespace, with real TLS in between."""

import io
import re
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

import pytest
from audit import audit_page
from nginx import run_nginx
from pebble import run_pebble
from PIL import Image
from playwright.sync_api import Browser, Page, expect
from playwright.sync_api import Error as BrowserError
from whole_browser import launch_whole

from lichen.node.interface.paths import segment_of
from windows import FLAGS, NARROW, PATIENCE_MS, MakeWebPeer, OpenWindow, WebPeer

sys.path.append(str(Path(__file__).parent.parent / "namespaces"))

from networks import Machine, network

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


PUBLIC_NAME = "anna.example.org"
Friends = tuple[WebPeer, WebPeer]


@pytest.fixture(scope="module")
def machines() -> Iterator[list[Machine]]:
    """Return the computer and the phone."""
    with network(2) as machines:
        yield machines


@contextmanager
def phone_on(machine: Machine, browser: Browser, folder: Path, names_host: str) -> Iterator[Page]:
    """Start a browser with a touch screen on a machine, where ``names_host`` has all names."""
    rules = f"--host-resolver-rules=MAP *.local {names_host}, MAP {PUBLIC_NAME} {names_host}"
    phone = launch_whole(browser, [*FLAGS, rules], within=machine.within, home=folder)
    try:
        context = phone.new_context(viewport=NARROW, is_mobile=True, has_touch=True, locale="en-GB")
        context.set_default_timeout(PATIENCE_MS)
        yield context.new_page()
    finally:
        phone.close()


@pytest.fixture
def friends(machines: list[Machine], make_web_peer: MakeWebPeer) -> Iterator[Friends]:
    """Return two connected peers on the computer. The first listens on its network."""
    machine = machines[0]
    anna = make_web_peer(within=machine.within, serving=("--no-lan", "--no-pubs"))
    cleo = make_web_peer(within=machine.within)
    anna.call("social.undoTime", {"seconds": 0})
    anna.follow(cleo.feed)
    cleo.follow(anna.feed)
    anna.connect(cleo.address)
    yield anna, cleo
    anna.kill()  # the next test needs its port


def pair(phone: Page, anna: WebPeer, link: str) -> None:
    """Open the link of the QR code, click through the warning, and confirm on the computer."""
    with pytest.raises(BrowserError, match="ERR_CERT_AUTHORITY_INVALID"):
        phone.goto(link)
    phone.locator("#details-button").tap()
    phone.locator("#proceed-link").tap()
    connect(phone, anna)


def connect(phone: Page, anna: WebPeer) -> None:
    phone.get_by_label("A name for this device").fill("Pocket")
    phone.get_by_role("button", name="Connect").tap()
    number = phone.locator("#number").inner_text()
    assert anna.call("web.confirmDevice", number)["name"] == "Pocket"
    phone.wait_for_url(re.compile(r"/(welcome)?$"))


def chat_post_and_be_revoked(phone: Page, origin: str, anna: WebPeer, cleo: WebPeer) -> None:
    phone.goto(f"{origin}/write")
    photo = io.BytesIO()
    Image.effect_noise((1600, 1200), 80).convert("RGB").save(photo, "PNG")
    assert photo.tell() > 1 << 20, "more than nginx accepts by default"
    file: Any = {"name": "garden.png", "mimeType": "image/png", "buffer": photo.getvalue()}
    phone.locator("input[capture]").set_input_files(file)
    phone.get_by_label("What does this picture show?").fill("Gravel")
    phone.get_by_label("Your text").fill("From the garden")
    phone.get_by_role("button", name="Publish").tap()
    expect(phone.get_by_alt_text("Gravel")).not_to_have_js_property("naturalWidth", 0)
    cleo.wait_for({anna.feed: 2})
    assert "![Gravel](&" in cleo.messages(anna.feed)[-1][1]

    phone.goto(f"{origin}/private/{segment_of(cleo.feed)}")
    phone.locator("#text").fill("Tea at four?")
    phone.get_by_role("button", name="Send encrypted").tap()
    cleo.wait_for({anna.feed: 3})
    assert "Tea at four?" in str(cleo.command("private", anna.feed))
    cleo.publish({"type": "post", "text": "Gladly", "recps": [anna.feed, cleo.feed]})
    expect(phone.get_by_text("Gladly").first).to_be_in_viewport()

    anna.call("lichen.revokeDevice", "Pocket")
    expect(phone.get_by_role("heading", name="Connect to your Lichen")).to_be_visible()
    with suppress(BrowserError):
        phone.go_back()
    expect(phone.get_by_role("heading", name="Connect to your Lichen")).to_be_visible()


@pytest.mark.vital
@pytest.mark.needs("root", "whole-chromium")
def test_with_lichens_own_certificate(
    machines: list[Machine], browser: Browser, friends: Friends, tmp_path: Path
) -> None:
    computer, mobile = machines
    anna, cleo = friends
    links = anna.call("web.pairDevice")["pairing"]["links"]
    assert any(link.startswith(f"https://{computer.host}:8992/") for link in links)
    (link,) = (link for link in links if ".local:" in link)
    with phone_on(mobile, browser, tmp_path, computer.host) as phone:
        pair(phone, anna, link)
        anna.kill()
        expect(phone.get_by_text("cannot be reached").first).to_be_visible()
        anna.start()
        anna.connect(cleo.address)
        chat_post_and_be_revoked(phone, link.partition("/pair")[0], anna, cleo)
        audit_page(phone)


@pytest.mark.needs("root", "whole-chromium", "nginx")
def test_through_nginx(
    machines: list[Machine], browser: Browser, friends: Friends, tmp_path: Path
) -> None:
    computer, mobile = machines
    anna, cleo = friends
    anna.call("web.deviceListener", {"url": PUBLIC_NAME, "isProxied": True, "port": 8992})
    (link,) = anna.call("web.pairDevice")["pairing"]["links"]
    with (
        run_nginx(tmp_path, prefix=computer.within),
        phone_on(mobile, browser, tmp_path, computer.host) as phone,
    ):
        with pytest.raises(BrowserError, match="ERR_CONNECTION_REFUSED"):
            phone.context.new_page().goto(f"http://{computer.host}:8992/")
        phone.bring_to_front()
        pair(phone, anna, link)
        chat_post_and_be_revoked(phone, f"https://{PUBLIC_NAME}", anna, cleo)


@pytest.mark.needs("root", "whole-chromium", "pebble")
def test_under_a_public_name(
    machines: list[Machine],
    browser: Browser,
    make_web_peer: MakeWebPeer,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    computer, mobile = machines
    with run_pebble(tmp_path, 443, target=computer.host, prefix=computer.within) as pebble:
        monkeypatch.setenv("SSL_CERT_FILE", str(pebble.trusted))
        anna = make_web_peer(within=computer.within, serving=("--no-lan", "--no-pubs"))
        address = {"domain": PUBLIC_NAME, "authority": pebble.directory, "agreesToTerms": True}
        anna.call("web.deviceSite", {"address": address})
    pebble.trust_in(tmp_path)
    with phone_on(mobile, browser, tmp_path, computer.host) as phone:
        phone.goto(anna.call("web.pairDevice")["pairing"]["links"][0])
        connect(phone, anna)
        phone.goto(f"data:text/html,<a href='https://{PUBLIC_NAME}/people'>In a messenger</a>")
        with phone.expect_response("**/people") as arrival:
            phone.get_by_role("link").tap()
        assert arrival.value.status == 200
    anna.kill()  # the next test needs its ports


def test_the_page_of_the_computer_follows_the_phone(
    make_web_peer: MakeWebPeer, open_window: OpenWindow
) -> None:
    """The phone has no JavaScript, and types the code."""
    anna = make_web_peer()
    computer = open_window(anna)
    computer.go("/settings/devices")
    computer.page.get_by_role("button", name="Show a code").click()
    code = computer.page.locator(".pair-code").inner_text()
    computer.page.get_by_text("The fingerprint of the certificate").click()
    computer.page.get_by_text("A public name, without a warning").click()
    audit_page(computer.page)
    settings = {"ignore_https_errors": True, "java_script_enabled": False}
    phone = open_window(anna, is_let_in=False, **settings).page
    phone.goto(computer.page.locator(".pair-way .id").inner_text())
    phone.get_by_label("Code").fill(code.lower())
    phone.get_by_role("button", name="Connect").click()
    expect(computer.page.locator("#number")).to_have_text(phone.locator("#number").inner_text())
    audit_page(computer.page)
    computer.page.get_by_role("button", name="Yes, the same number").click()
    expect(computer.page.get_by_role("button", name="Revoke Linux")).to_be_visible()
    phone.get_by_role("link", name="I have confirmed it").click()
    phone.wait_for_url(re.compile(r"/(welcome)?$"))
    expect(phone.get_by_role("heading", name="What is your name?")).to_be_visible()
