"""WebKitGTK on a machine of a test's network, driven by WebDriver. Playwright cannot drive it."""

import http.client
import json
import os
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from functools import partial
from http import HTTPStatus
from pathlib import Path
from typing import Any

from audit import TOO_WIDE
from networks import Machine
from peers import CALL_S_MAX, Process, wait_until

from windows import NARROW

PORT = 4444
"""The driver's port, which is free since the machine has its own loopback."""


class DriverError(Exception):
    """The driver refused a command."""


class WebKit:
    """One window. Elements are named by CSS selectors, and waited for."""

    def __init__(self, machine: Machine) -> None:
        self._machine = machine
        self._path = ""
        wait_until(self._is_ready)
        wanted = {"acceptInsecureCerts": False, "timeouts": {"implicit": CALL_S_MAX * 500}}
        session = self._send("/session", capabilities={"alwaysMatch": wanted})
        self._path = f"/session/{session['sessionId']}"
        self._send("/window/rect", **NARROW)

    def go(self, url: str) -> None:
        self._send("/url", url=url)

    def tap(self, selector: str) -> None:
        element = self.find(selector)
        self.evaluate(f"document.querySelector({selector!r}).scrollIntoView({{block: 'center'}})")
        self._send(f"{element}/click")

    def follow(self, selector: str) -> None:
        """Tap, and wait for the next page."""
        self.evaluate("window.isLeft = true")
        self.tap(selector)
        wait_until(lambda: self._when_loaded("!window.isLeft"))

    def fill(self, selector: str, text: str) -> None:
        self._send(f"{self.find(selector)}/value", text=text)

    def text(self, selector: str) -> str:
        return self._send(f"{self.find(selector)}/text", "GET")

    def find(self, selector: str) -> str:
        """Return the driver's path of an element."""
        (element,) = self._send("/element", using="css selector", value=selector).values()
        return f"/element/{element}"

    def evaluate(self, expression: str) -> Any:
        return self._send("/execute/sync", script=f"return {expression}", args=[])

    def sees(self, text: str) -> None:
        """Wait until a loaded page has a text, and assert that it fits the window."""
        read_text = partial(self._when_loaded, "document.body.innerText")
        try:
            wait_until(lambda: text in read_text(), every_s=0.2)
        except TimeoutError:
            raise AssertionError(f"{text!r} is not in {read_text()!r}") from None
        assert not self._when_loaded(f"({TOO_WIDE})()")

    def _when_loaded(self, expression: str) -> Any:
        """Return the value of an expression, or an empty text between two pages."""
        with suppress(DriverError):
            return self.evaluate(f"document.readyState == 'complete' && {expression}") or ""
        return ""

    def _is_ready(self) -> bool:
        with suppress(ConnectionError):
            return self._send("/status", "GET")["ready"]
        return False

    def _send(self, path: str, method: str = "POST", **fields: object) -> Any:
        with closing(http.client.HTTPConnection("127.0.0.1", PORT, CALL_S_MAX)) as connection:
            self._machine.call(connection.connect)
            body = json.dumps(fields) if method == "POST" else None
            connection.request(method, self._path + path, body)
            response = connection.getresponse()
            value = json.load(response)["value"]
        if response.status != HTTPStatus.OK:
            raise DriverError(path, fields, value)
        return value


@contextmanager
def open_webkit(machine: Machine, folder: Path, root: Path) -> Iterator[WebKit]:
    """Start a browser that trusts one root certificate."""
    folder.mkdir()
    within = machine.with_file("/etc/ssl/certs/ca-certificates.crt", root).within
    # With only an abstract socket, the display belongs to the machine and leaves no file.
    display = ("xvfb-run", "-a", "-s", "-screen 0 800x900x24 -nolisten unix -nolock")
    settings = (f"HOME={folder}", f"TMPDIR={folder}", "WEBKIT_DISABLE_COMPOSITING_MODE=1")
    environment = ("env", "-i", f"PATH={os.environ['PATH']}", *settings)
    command = [*within, *environment, *display, "WebKitWebDriver", f"--port={PORT}"]
    driver = Process(command, folder / "printed.txt", {})
    try:
        yield WebKit(machine)
    finally:
        driver.kill()
