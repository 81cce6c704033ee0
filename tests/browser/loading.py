"""Keeps tests from using a page before its modules have run.

A page is visible and takes input while its modules are still loading. No person is that quick on a
local connection, but Playwright is, now and then, and the page then behaves as without scripts. The
modules have run at ``DOMContentLoaded``, so every kind of input waits for that event:

- The pointer waits through ``CLICKS_WAIT``, a script for each browser context.
- Keys, typing and chosen files wait once ``make_input_wait`` has been called.

A test about those first moments uses ``at_once``, or a script of its own.
"""

from collections.abc import Callable
from functools import cache, wraps
from typing import Any

from playwright.sync_api import Keyboard, Locator, Page

CLICKS_WAIT = """if (document.readyState === "loading") {
  const sheet = new CSSStyleSheet();
  sheet.replaceSync("body { pointer-events: none }");
  document.adoptedStyleSheets.push(sheet);
  addEventListener("DOMContentLoaded", () => sheet.deleteRule(0)); // old browsers have this one
}"""
"""Makes Playwright retry a click until the page's modules have run and can handle it."""
ACTIONS_WITHOUT_POINTER = (
    "clear",
    "dispatch_event",
    "fill",
    "focus",
    "press",
    "press_sequentially",
    "select_option",
    "set_input_files",
    "type",
)


def at_once(action: Callable[..., Any], *arguments: Any) -> None:
    """Act before the page's modules have run, as in ``at_once(button.press, "Enter")``."""
    action.__wrapped__(action.__self__, *arguments)


@cache
def make_input_wait() -> None:
    """Make ``page.keyboard`` and the ``ACTIONS_WITHOUT_POINTER`` of all locators wait for modules.

    Playwright has no setting or hook for this, so its classes are changed, once in a process.
    """
    for name in ACTIONS_WITHOUT_POINTER:
        setattr(Locator, name, _after_modules(getattr(Locator, name)))
    keyboard_of = Page.keyboard.fget

    def keyboard_after_modules(page: Page) -> Keyboard:
        page.wait_for_load_state("domcontentloaded")
        return keyboard_of(page)

    Page.keyboard = property(keyboard_after_modules)


def _after_modules(action: Callable[..., Any]) -> Callable[..., Any]:
    @wraps(action)
    def wait_and_act(locator: Locator, *arguments: Any, **options: Any) -> Any:
        # The element comes first: until it is there, the browser may still show the previous page.
        locator.wait_for(state="attached")
        locator.page.wait_for_load_state("domcontentloaded")
        return action(locator, *arguments, **options)

    return wait_and_act
