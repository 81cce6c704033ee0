"""A peer process with its web app, and a browser window on it."""

import os
import sys
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from http import HTTPStatus
from pathlib import Path
from typing import IO, Any
from urllib.parse import urlsplit

import orjson
from chromium import find_browser
from lichen_peer import LichenPeer
from loading import CLICKS_WAIT, make_input_wait
from peers import CALL_S_MAX, port_for
from playwright.sync_api import (
    Browser,
    BrowserContext,
    ConsoleMessage,
    Locator,
    Page,
    Request,
    Response,
    expect,
    sync_playwright,
)
from playwright.sync_api import Error as BrowserError
from sizes import sized

PATIENCE_MS = 20_000
"""Generous, since a busy machine is slow."""
RELOADS_MAX = 50
"""How often a reload is retried while the browser is navigating."""
PAINTING_FLAGS = (
    "--disable-gpu",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    # No page stays open long enough to gain from optimised code; axe makes much garbage.
    "--js-flags=--max-opt=1 --no-flush-bytecode --min-semi-space-size=32 --single-threaded-gc",
)
UNPAINTED = sized(("--force-gpu-mem-available-mb=0",), ())
"""Without memory for tiles, Chromium lays a page out as usual, but its screenshot is blank."""
FLAGS = (*PAINTING_FLAGS, *UNPAINTED)
PLAIN = """{
  const sheet = new CSSStyleSheet();
  sheet.replaceSync("html { background-image: none }");
  document.adoptedStyleSheets.push(sheet);
}"""
"""The faint lines behind a page are slow without a GPU, and axe judges no contrast on a picture."""
NARROW = {"width": 360, "height": 740}
WIDE = {"width": 1280, "height": 900}


class WebPeer(LichenPeer):
    """A Lichen peer that a person visits with a browser. It keeps its web port when restarted."""

    program: tuple[str, ...] = ("-m", "lichen")
    undo_s = 0

    def __init__(self, home: Path, **settings: Any) -> None:
        super().__init__(home, **{"serving": ("--host", "127.0.0.1", "--no-lan")} | settings)
        self.origin = ""
        self._web_port = port_for(self)

    def _start_command(self) -> list[str]:
        return [
            *self._within,
            sys.executable,
            *self.program,
            "start",
            *self._settings,
            "--port",
            "0",
            "--hops",
            str(self._hops),
            "--json",
            "--verbose",
            "--web-port",
            str(self._web_port),
            *self.serving,
        ]

    def _introduce(self, stdout: IO[bytes]) -> None:
        if "--no-web" in self.serving:
            return
        for line in stdout:
            record = orjson.loads(line)
            if record.get("topic") == "web":
                self.origin = record["origin"]
                return
        raise AssertionError(f"the web app did not start: {self.printed}")

    def link(self) -> str:
        """Return a one-time login link."""
        self.call("social.undoTime", {"seconds": self.undo_s})
        return str(self.call("web.open")["url"])


def deliver(*peers: WebPeer) -> None:
    """Wait until each of these peers has indexed all messages of the others."""
    clock = {peer.feed: peer.received(peer.feed) for peer in peers}
    for peer in peers:
        peer.wait_for(clock)
        peer.wait_until_ready(CALL_S_MAX)


def whole_text(locator: Locator) -> str:
    """Return the text of an element. A page that is still being parsed may have only its start."""
    locator.wait_for()
    locator.page.wait_for_load_state("domcontentloaded")
    return locator.inner_text()


def new_context(browser: Browser, *, is_plain: bool = True, **settings: Any) -> BrowserContext:
    """Return a wide, English browser context, in which input waits for a page's modules."""
    make_input_wait()
    settings.setdefault("reduced_motion", sized("reduce", "no-preference"))
    context = browser.new_context(**{"viewport": WIDE, "locale": "en-GB"} | settings)
    context.set_default_timeout(PATIENCE_MS)
    if is_plain:
        context.add_init_script(PLAIN)
    if settings.get("java_script_enabled", True):
        context.add_init_script(CLICKS_WAIT)
    return context


def confined_context(browser: Browser, **settings: Any) -> BrowserContext:
    """Return a context in which requests to any host but 127.0.0.1 fail: its proxy is not there."""
    proxy = {"server": f"http://127.0.0.1:{port_for(browser)}", "bypass": "<-loopback>,127.0.0.1"}
    return new_context(browser, proxy=proxy, **settings)


class Window:
    """A separate browser context with one page, signed in to a peer.

    ``faults`` collects what must never happen whatever a page shows: an error of a script, a
    refusal by the page's own policy, a dialog, a request to somewhere else.
    """

    def __init__(
        self,
        browser: Browser,
        peer: WebPeer,
        context: AbstractContextManager[BrowserContext] | None = None,
        **settings: Any,
    ) -> None:
        self.peer = peer
        self.faults: list[str] = []
        self.has_scripts = settings.get("java_script_enabled", True)
        self._stack = ExitStack()
        self.context = self._stack.enter_context(context or confined_context(browser, **settings))
        # Reporting every request to Python adds a quarter to the cost of a page.
        requests = sized("requestfailed", "request")
        for event, listener in ((requests, self._see_request), ("page", self._watch)):
            self.context.on(event, listener)
            self._stack.callback(self.context.remove_listener, event, listener)
        self.page: Page = self.context.new_page()

    def come_in(self, peer: WebPeer | None = None) -> Window:
        """Follow a one-time link, as ``lichen open`` does."""
        peer = peer or self.peer
        self.page.goto(peer.link())
        self.page.wait_for_url(lambda url: url.startswith(peer.origin) and "/enter/" not in url)
        return self

    def end_session(self) -> None:
        """End the session at the peer, and leave the page as it is.

        Clearing the cookie is not enough: the response to any request under way sets it again.
        """
        origin = self.peer.origin
        left = self.context.request.post(
            f"{origin}/leave", form={"others": ""}, headers={"origin": origin}, max_redirects=0
        )
        assert left.status == HTTPStatus.SEE_OTHER

    def sign_in_again(self) -> None:
        """Follow a one-time link in another tab, and leave the page as it is."""
        tab = self.context.new_page()
        tab.goto(self.peer.link())
        tab.wait_for_url(f"{self.peer.origin}/")
        tab.close()

    def go(self, path: str) -> Response:
        """Open a page of the peer."""
        response = self.page.goto(self.peer.origin + path)
        assert response is not None
        return response

    def reload(self) -> None:
        """Open the page again; if the browser is just on its way to another one, once it is there.

        Chromium cannot reload a page that is about to be replaced.
        """
        for _attempt in range(RELOADS_MAX):
            try:
                self.page.reload()
            except BrowserError as error:
                if "Not attached to an active page" not in error.message:
                    raise
                self.page.wait_for_timeout(100)
            else:
                return
        raise AssertionError("the browser is on its way to another page for ever")

    def forget_draft(self) -> None:
        """Empty the draft of a new post, as if nobody had typed.

        The first visit sends the letters that the previous page had not saved, and may replace
        its form meanwhile. The second shows the whole draft.
        """
        self.go("/write")
        self.page.wait_for_function(
            "() => !Object.keys(localStorage).some((key) => key.startsWith('draft '))"
        )
        self.go("/write")
        self.page.get_by_label("Your text").fill("")
        expect(self.page.get_by_text("Draft saved on this computer.")).to_be_visible()

    def close(self) -> None:
        """Close the window, and assert that nothing forbidden has happened."""
        self._stack.close()
        assert self.faults == [], self.faults

    def _watch(self, page: Page) -> None:
        page.on("pageerror", lambda error: self.faults.append(f"script: {error}"))
        page.on("console", self._see_console)
        page.on("dialog", lambda dialog: self.faults.append(f"dialog: {dialog.message}"))

    def _see_console(self, message: ConsoleMessage) -> None:
        # Responses with 404 or 401 are reported here too; tests check those themselves.
        if message.type == "error" and not message.text.startswith("Failed to load resource"):
            self.faults.append(f"console: {message.text}")

    def _see_request(self, request: Request) -> None:
        parts = urlsplit(request.url)
        if parts.scheme != "data" and parts.hostname != "127.0.0.1":
            self.faults.append(f"request: {request.url}")


MakeWebPeer = Callable[..., WebPeer]
"""``make_web_peer(kind, **settings)`` starts a peer with a web app."""
OpenWindow = Callable[..., Window]
"""``open_window(peer, is_let_in=True, **settings)`` opens a separate browser on a peer.

With ``is_fresh=True`` no other test has used its context, or will.
"""


@contextmanager
def open_browser(*more_flags: str) -> Iterator[Browser]:
    """Start the machine's Chromium, headless."""
    program = find_browser()
    assert program, "there is no Chromium; run: make chromium"
    flags = [*PAINTING_FLAGS, *more_flags, *(["--no-sandbox"] if os.geteuid() == 0 else [])]
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=program, args=flags)
        try:
            yield browser
        finally:
            browser.close()
