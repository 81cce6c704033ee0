"""A host's site on this machine, and phones that join its circle by poster."""

from contextlib import ExitStack
from pathlib import Path

from peers import wait_until
from playwright.sync_api import Page
from ports import reserve_port
from public_sites import own_address

from windows import WebPeer

SLOW_MS = 90_000


def open_site(host: WebPeer, name: str, folder: Path, stack: ExitStack) -> str:
    address = own_address(folder, f"{name}.localhost", stack.enter_context(reserve_port()))
    fields = {"domain": address.domain, "certificate": address.certificate}
    return str(host.call("lichen.startHosting", {"address": fields})["site"]["origin"])


def join(page: Page, poster: str, host: WebPeer, circle: str, name: str) -> None:
    page.goto(poster)
    page.get_by_label("Your name").fill(name)
    page.get_by_role("button", name="Ask to join").click()
    code = page.locator(".number").inner_text()
    wait_until(lambda: host.call("poster.requests", circle))
    host.call("poster.admit", circle, [code], {"shareHistory": True})
    page.get_by_role("link", name="Chats").first.wait_for(timeout=SLOW_MS)
