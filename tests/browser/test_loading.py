"""The input of a test reaches a page only after the page's modules have run."""

from collections.abc import Callable

import pytest
from playwright.sync_api import Locator, Route

from windows import MakeWebPeer, OpenWindow, WebPeer

pytestmark = pytest.mark.slow


NOTE_INPUT = """{
  let isLoaded = false;
  window.wasLoaded = [];
  addEventListener("DOMContentLoaded", () => (isLoaded = true));
  for (const name of ["click", "input", "keydown"])
    addEventListener(name, () => wasLoaded.push(isLoaded), true);
}"""
INPUTS: dict[str, Callable[[Locator], None]] = {
    "click": lambda field: field.click(),
    "fill": lambda field: field.fill("a"),
    "press": lambda field: field.press("Shift"),
    "keyboard": lambda field: field.page.keyboard.press("Shift"),
}
MODULE_DELAY_MS = 300


@pytest.fixture(scope="module")
def peer(make_web_peer: MakeWebPeer) -> WebPeer:
    return make_web_peer()


@pytest.mark.parametrize("kind", INPUTS)
def test_input_waits_for_a_slow_module(open_window: OpenWindow, peer: WebPeer, kind: str) -> None:
    page = open_window(peer).page

    def delay(route: Route) -> None:
        page.wait_for_timeout(MODULE_DELAY_MS)
        route.continue_()

    page.add_init_script(NOTE_INPUT)
    page.route("**/page.js", delay)
    page.goto(f"{peer.origin}/write", wait_until="commit")
    field = page.get_by_label("Your text")
    field.wait_for()
    INPUTS[kind](field)
    assert page.evaluate("wasLoaded") == [True]
