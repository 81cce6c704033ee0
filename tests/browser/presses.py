"""Somebody who follows every link, presses every button, and always declines to publish.

Pages and buttons that differ only in an id count as one, unless the id is among ``distinct``.
Drawing hundreds of pages would take minutes. So the browser parses them and sends their forms
unseen, and draws a page only to click a button that a script handles.
"""

import re
from collections import deque
from collections.abc import Collection, Iterable
from contextlib import suppress
from pathlib import Path
from urllib.parse import unquote

from playwright.sync_api import Error, Page, Request, Response

_ID = re.compile(r"[@%&][\w+/]{43}=\.\w+|[\w-]{43}|[0-9a-f]{16}|\d+")
_VARYING = re.compile(r"\b(back|draft|q|word|name|channel|title)=[^&\s]*")
_FILES = re.compile(r"^/(blob|static|face)/|\.(ics|svg|zip|csv|json\w*|txt|ledger)\b|/export/")
_LIVE = re.compile(r"/live\b|/-/poll")
SWITCH = "/settings/public-network"
LAST = ("delete", "withdraw", "mute", "block", "leave", "sign-out", "move-out")
"""Buttons that hide other buttons. They wait until the end, and are pressed in this order."""
STEPS_MAX = 3
QUIET_MS = 40

Way = tuple[str, ...]
"""The path of a page, and the buttons to press there, one after the other."""


class Presser:
    def __init__(self, page: Page, origin: str, distinct: Collection[str]) -> None:
        self._page = page
        self._origin = origin
        self._distinct = distinct
        self._seen: set[str] = set()
        self._ways: deque[Way] = deque()
        self._requests: set[Request] = set()
        self.last: list[Way] = []
        self.pressed: list[str] = []
        self.declined: list[str] = []
        self.lost_text: list[str] = []
        self.gone: list[str] = []
        page.context.add_init_script(path=Path(__file__).with_suffix(".js"))
        page.route(_LIVE, lambda route: route.abort())
        self.rest()
        page = self._tab = page.context.new_page()
        page.on("request", self._see_request)
        page.on("response", self._see_response)
        page.on("requestfinished", self._see_end)
        page.on("requestfailed", self._see_end)
        page.on("domcontentloaded", lambda _: self._requests.clear())
        page.on("dialog", lambda each: each.accept())

    def explore(self, paths: Iterable[str]) -> None:
        """Do everything that can be reached from some pages, and leave ``last`` to the caller."""
        self._add_links(paths)
        while self._ways:
            self.take(self._ways.popleft())
        self.last.sort(key=_lateness)

    def take(self, way: Way) -> None:
        """Open a page, press buttons, and note what has become reachable."""
        print(way)
        if way[-1].startswith("script "):
            self._click(way[0], way[-1])
        elif found := self._page.evaluate("way => presses.take(way)", list(way)):
            self.lost_text += way[-1:] if found["hasLostText"] else ()
            self.pressed += way[1:][-1:]
            self.declined += way[-1:] if found["isDeclined"] else ()
            self._add_links(found["links"])
            self._add_keys(way if found["isAnswer"] else (found["path"],), found["keys"])
        else:  # another button has removed it, and it may appear elsewhere
            self._seen.discard(self._shape(way[-1]))
            self.gone.append(way[-1])

    def rest(self) -> None:
        """Go to a page that never reloads itself."""
        self._page.goto(f"{self._origin}/guide")

    def _click(self, path: str, key: str) -> None:
        page = self._tab
        page.goto(self._origin + path)
        is_there = page.evaluate("key => presses.press(key)", key)
        (self.pressed if is_there else self.gone).append(key)
        self._settle()
        if page.locator("#consent").count():
            self.declined.append(key)
            with page.expect_navigation():
                page.get_by_role("button", name="Do not publish").click()
        page.goto("about:blank")

    def _add_keys(self, start: Way, keys: Iterable[str]) -> None:
        for key in filter(self._is_new, keys):
            if _lateness((*start, key)):
                self.last.append((*start, key))
            elif len(start) <= STEPS_MAX:
                self._ways.appendleft((*start, key))

    def _add_links(self, paths: Iterable[str]) -> None:
        self._ways += [(each,) for each in paths if not _FILES.search(each) and self._is_new(each)]

    def _shape(self, text: str) -> str:
        plain = unquote(_VARYING.sub("", text))
        return _ID.sub(lambda id_: id_[0] if id_[0] in self._distinct else "*", plain)

    def _is_new(self, text: str) -> bool:
        shape = self._shape(text)
        is_new = shape not in self._seen and not text.startswith(SWITCH)
        self._seen.add(shape)
        return is_new

    def _settle(self) -> None:
        """Wait until the page has no more requests under way."""
        quiet = 0
        while quiet < 2:
            with suppress(Error):  # the page is being replaced
                self._tab.evaluate("ms => new Promise((end) => setTimeout(end, ms))", QUIET_MS)
                quiet = 0 if self._requests else quiet + 1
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


def _lateness(way: Way) -> int:
    keys = _ID.sub("", " ".join(way[1:]))
    return max((place for place, word in enumerate(LAST, 1) if word in keys), default=0)
