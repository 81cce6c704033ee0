"""Somebody who follows every link, presses every button, and always declines to publish.

Pages that differ only in an id count as one, unless it is ``distinct``, and so do buttons, unless
it is ``public``.

Drawing hundreds of pages would take minutes. So the browser parses them and sends their forms
unseen, and draws a page only to click a button that a script handles.
"""

import re
from collections import deque
from collections.abc import Collection, Iterable
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple
from urllib.parse import unquote

from playwright.sync_api import Error, Page, Request, Response

_ID = re.compile(r"[@%&][\w+/]{43}=\.\w+|[\w-]{43}|[0-9a-f]{16}|\d+")
_VARYING = re.compile(r"\b(back|draft|q|word|name|channel|title)=[^&\s]*")
_FILES = re.compile(r"^/(blob|static|face)/|\.(ics|svg|zip|csv|json\w*|txt|ledger)\b|/export/")
_LIVE = re.compile(r"/live\b|/-/poll")
SWITCH = "/settings/public-network"
LAST = ("delete", "withdraw", "mute", "block", "leave", "move-out")
"""Buttons that hide other buttons. They wait until the end, and are pressed in this order."""
QUIET_MS = 40
SENDING = ".poll-row[aria-busy], [data-outbox] > :not(.outbox-stopped)"


class Step(NamedTuple):
    """A page to open, or a button on it. ``html`` is the page as it was when it had the button."""

    path: str
    key: str = ""
    html: str = ""


class Presser:
    def __init__(
        self, page: Page, origin: str, distinct: Collection[str], public: Collection[str]
    ) -> None:
        self._page = page
        self._origin = origin
        self._distinct = distinct
        self._public = public
        self._seen: set[str] = set()
        self._steps: deque[Step] = deque()
        self._requests: set[Request] = set()
        self.last: list[Step] = []
        self.pressed: list[str] = []
        self.declined: list[str] = []
        page.context.add_init_script(path=Path(__file__).with_suffix(".js"))
        self.rest()
        page = self._tab = page.context.new_page()
        page.on("request", self._see_request)
        page.on("response", self._see_response)
        page.on("requestfinished", self._see_end)
        page.on("requestfailed", self._see_end)
        page.on("domcontentloaded", lambda _: self._requests.clear())
        page.on("dialog", lambda dialog: dialog.accept())

    def explore(self, paths: Iterable[str]) -> None:
        """Do everything that can be reached from some pages, and leave ``last`` to the caller."""
        self._add_links(paths)
        while self._steps:
            self.take(self._steps.popleft())
        self.last.sort(key=_lateness)

    def take(self, step: Step) -> None:
        """Open a page or press a button, and note what has become reachable."""
        print(step.path, step.key)
        if step.key.startswith("script "):
            self._click(step.path, step.key)
            return
        outcome = self._page.evaluate("step => presses.take(step)", step._asdict())
        assert not outcome["hasLostText"], step.key
        self.pressed += [step.key] if step.key else []
        self.declined += [step.key] if outcome["isDeclined"] else []
        self._add_links(link for link in outcome["links"] if link != outcome["path"])
        # Scripts come first, since they need the page as it still is.
        for key in sorted(outcome["keys"], key=lambda key: key.startswith("script ")):
            if self._is_new(key, self._public):
                new = Step(outcome["path"], key, outcome["html"])
                (self.last.append if _lateness(new) else self._steps.appendleft)(new)

    def rest(self) -> None:
        """Go to an empty page of the site, which watches nothing and never reloads itself."""
        self._page.route("**", lambda route: route.fulfill(body="<p>", content_type="text/html"))
        self._page.goto(self._origin)
        self._page.unroute_all()

    def _click(self, path: str, key: str) -> None:
        page = self._tab
        if page.url != self._origin + path:
            page.goto(self._origin + path)
        if page.evaluate("key => presses.press(key)", key):
            self.pressed.append(key)
        self._settle()
        if page.locator("#consent").count():
            self.declined.append(key)
            with page.expect_navigation():
                page.get_by_role("button", name="Do not publish").click()
        if not (self._steps and self._steps[0].key.startswith("script ")):
            page.goto("about:blank")  # or it would renew itself after each form

    def _add_links(self, paths: Iterable[str]) -> None:
        for path in paths:
            is_main = "?" not in path and not path.startswith("/groups/")
            if not _FILES.search(path) and self._is_new(path, self._distinct if is_main else ()):
                self._steps.append(Step(path))

    def _is_new(self, text: str, distinct: Collection[str]) -> bool:
        plain = unquote(_VARYING.sub("", text))
        shape = _ID.sub(lambda id_: id_[0] if id_[0] in distinct else "*", plain)
        is_new = shape not in self._seen and not text.startswith(SWITCH)
        self._seen.add(shape)
        return is_new

    def _settle(self) -> None:
        """Wait until the page has no more requests under way, or about to be sent."""
        quiet = 0
        while quiet < 2:
            with suppress(Error):  # the page is being replaced
                self._tab.evaluate("ms => new Promise((end) => setTimeout(end, ms))", QUIET_MS)
                quiet = 0 if self._requests or self._tab.locator(SENDING).count() else quiet + 1
        self._tab.wait_for_load_state()

    def _see_request(self, request: Request) -> None:
        is_call = request.resource_type in {"document", "fetch", "xhr"}
        if is_call and not _LIVE.search(request.url):
            self._requests.add(request)

    def _see_end(self, request: Request) -> None:
        self._requests.discard(request)

    def _see_response(self, response: Response) -> None:
        if response.request.resource_type != "document":  # a script need not read the body
            self._requests.discard(response.request)


def _lateness(step: Step) -> int:
    keys = _ID.sub("", step.key)
    return max((rank for rank, word in enumerate(LAST, 1) if word in keys), default=0)
