"""Reuses browser contexts: in a new renderer, the first pages and the first audit cost double.

A blank page keeps a context's renderer alive, with its fonts and compiled scripts. Each window gets
new pages, and none of the cookies, permissions or storage of earlier ones. The cache stays.
"""

from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager

from playwright.sync_api import Browser, BrowserContext, Frame

from windows import confined_context

REUSE_FLAGS = (
    # One renderer for all pages of a context, and one frame for all documents of a page.
    # The browser's own process does the networking and the drawing.
    "--disable-site-isolation-trials",
    "--renderer-process-limit=1",
    "--enable-features=RenderDocument:level/crashed-frame,NetworkServiceInProcess2",
    "--in-process-gpu",
)
IDLE_MAX = 3
"""With scripts, and as many without."""


class _Reusable:
    def __init__(self, browser: Browser, *, has_scripts: bool) -> None:
        self._origins: set[str] = set()
        self.context = confined_context(
            browser, java_script_enabled=has_scripts, reduced_motion="reduce"
        )
        self.context.on("page", lambda page: page.on("framenavigated", self._see_frame))
        self._blank = self.context.new_page()
        self._blank.evaluate("void (window.RealDate = Date)")
        self._devtools = self.context.new_cdp_session(self._blank)

    def close_pages(self) -> None:
        for page in self.context.pages:
            if page is not self._blank:
                page.close()

    def clear(self) -> None:
        while self._origins:
            parameters = {"origin": self._origins.pop(), "storageTypes": "local_storage,indexeddb"}
            self._devtools.send("Storage.clearDataForOrigin", parameters)
        self.context.clear_permissions()
        self.context.clear_cookies()

    def has_real_clock(self) -> bool:
        """Playwright installs a fake clock for the whole context, and cannot remove it."""
        return bool(self._blank.evaluate("Date === RealDate"))

    def _see_frame(self, frame: Frame) -> None:
        if frame.url.startswith("http"):
            self._origins.add("/".join(frame.url.split("/")[:3]))


class Contexts:
    """The idle contexts of a browser. Tests put routes and scripts on pages, not on these."""

    def __init__(self, browser: Browser) -> None:
        self._browser = browser
        self._idle: dict[bool, list[_Reusable]] = defaultdict(list)

    @contextmanager
    def lend(self, *, java_script_enabled: bool = True) -> Iterator[BrowserContext]:
        """Yield a context that no other open window has."""
        idle = self._idle[java_script_enabled]
        if idle:
            lent = idle.pop()
            lent.clear()
        else:
            lent = _Reusable(self._browser, has_scripts=java_script_enabled)
        yield lent.context
        if len(idle) < IDLE_MAX and lent.has_real_clock():
            lent.close_pages()
            idle.append(lent)
        else:
            lent.context.close()
