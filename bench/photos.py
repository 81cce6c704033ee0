"""What photos cost a hosted member's data plan, in Chromium: ``make bench-photos``.

A relay counts all bytes between the phone and the host, in both directions and with TLS, so pages,
scripts and live updates are included. It fails if a target is missed.
"""

import socket
import statistics
import sys
import tempfile
import threading
from collections.abc import Callable
from contextlib import ExitStack, suppress
from pathlib import Path
from urllib.parse import urljoin, urlsplit

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests" / "js"))
sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests" / "support"))

import figures
from browsers import launch_chromium
from figures import Row
from playwright.sync_api import Page, expect, sync_playwright
from sample_photos import camera_photo, stored_photo
from scale import IS_SMALL, sized
from street_history import POLL

from street import DOMAIN, Street

TARGETS = {"scrolled_kb": 2500, "again_kb": 250, "sending_kb": 600}
PHOTOS = sized(30, 2)
MESSAGES = sized(100, 20)
QUIET_MS = 3000
WAIT_MS_MAX = 120_000
PICTURES = "#chat-lines .photo img"


class Relay:
    """Passes connections on to a port on loopback, and counts their bytes."""

    def __init__(self, stack: ExitStack, port: int) -> None:
        self._target = "127.0.0.1", port
        self._listener = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        self.port = self._listener.getsockname()[1]
        self.sizes: list[int] = []
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self) -> None:
        with suppress(OSError):
            while True:
                ends = self._listener.accept()[0], socket.create_connection(self._target)
                for direction in (ends, ends[::-1]):
                    threading.Thread(target=self._copy, args=direction, daemon=True).start()

    def _copy(self, source: socket.socket, sink: socket.socket) -> None:
        with suppress(OSError):
            while data := source.recv(1 << 16):
                self.sizes.append(len(data))
                sink.sendall(data)
            sink.shutdown(socket.SHUT_WR)


def main() -> int:
    """Fill a chat, let a phone join, and measure."""
    with tempfile.TemporaryDirectory(prefix="lichen-bench-") as folder, ExitStack() as stack:
        street = Street(stack, Path(folder, "street"), MESSAGES)
        street.host()
        relay = Relay(stack, urlsplit(street.link).port or 0)
        page = _join(stack, street, relay)
        photo_kb = _post_photos(street)
        chat = urljoin(street.link, street.chat)
        camera = camera_photo()
        measured = {
            "photo_kb": photo_kb,
            "scrolled_kb": _count(page, relay, lambda: _scroll_through(page, chat)),
            "again_kb": _count(page, relay, lambda: _scroll_through(page, chat)),
            "camera_kb": len(camera) / 1000,
            "sending_kb": _count(page, relay, lambda: _send(page, camera)),
        }
    figures.print_table([Row(f"a chat with {PHOTOS} photos", "Chromium", measured)])
    if IS_SMALL:
        return 0
    missed = [name for name, most in TARGETS.items() if measured[name] > most]
    for name in missed:
        print(f"missed: {name} <= {TARGETS[name]}")
    return int(bool(missed))


def _join(stack: ExitStack, street: Street, relay: Relay) -> Page:
    playwright = stack.enter_context(sync_playwright())
    through_relay = f"--host-resolver-rules=MAP {DOMAIN} 127.0.0.1:{relay.port}"
    browser = launch_chromium(playwright, *street.browser_flags(), through_relay)
    page = browser.new_page(**playwright.devices["Pixel 7"])
    page.set_default_timeout(WAIT_MS_MAX)
    expect.set_options(timeout=WAIT_MS_MAX)
    page.goto(street.link)
    page.fill("input[name=name]", "Bea")
    page.press("input[name=name]", "Enter")
    street.admit(1)
    expect(page.locator("body")).to_contain_text(POLL)
    return page


def _post_photos(street: Street) -> float:
    """Send each photo as a message of the host, and return their mean size in kB."""
    own = street.own_browser()
    photos = [stored_photo(seed) for seed in range(PHOTOS)]
    for photo in photos:
        added = own.post("/files", data={"private": "1"}, files={"files": ("photo.jpg", photo)})
        text = added.json()["markdown"]
        own.post(f"{street.chat}?part=1", data={"text": text}).raise_for_status()
    street.settle()
    return statistics.mean(map(len, photos)) / 1000


def _count(page: Page, relay: Relay, step: Callable[[], None]) -> float:
    """Return the kB of a step, and of what follows until the line is quiet."""
    relay.sizes.clear()
    step()
    total = -1
    while total != (total := sum(relay.sizes)):
        page.wait_for_timeout(QUIET_MS)
    return total / 1000


def _scroll_through(page: Page, chat: str) -> None:
    page.goto("about:blank")
    page.goto(chat)
    expect(page.locator(PICTURES)).to_have_count(PHOTOS)
    for picture in reversed(page.locator(PICTURES).all()):
        picture.evaluate("picture => picture.scrollIntoView()")
        expect(picture).not_to_have_js_property("naturalWidth", 0)


def _send(page: Page, photo: bytes) -> None:
    chooser = page.locator("input[name=files][multiple]")
    chooser.set_input_files({"name": "photo.jpg", "mimeType": "image/jpeg", "buffer": photo})
    expect(page.locator("[data-list] img")).to_have_count(1)
    page.get_by_role("button", name="Send encrypted").click()
    expect(page.locator("#chat-lines .mine .photo img")).not_to_have_js_property("naturalWidth", 0)


if __name__ == "__main__":
    sys.exit(main())
