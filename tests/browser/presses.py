"""Somebody who follows every link, presses every button, and always declines to publish.

Pages and buttons that differ only in an id count as one, unless the id is among ``distinct``.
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
_WAITING = re.compile(r"/live|/-/poll|/static/|/face/|/blob/")
SWITCH = "/settings/public-network"
LAST = ("delete", "withdraw", "mute", "block", "leave", "sign-out", "move-out")
"""Buttons that hide other buttons. They wait until the end, and are pressed in this order."""
STEPS_MAX = 3
QUIET_MS = 40

Way = tuple[str, ...]
"""The path of a page, and the buttons to press there, one after the other."""


class Presser:
    def __init__(self, page: Page, origin: str, picture: Path, distinct: Collection[str]) -> None:
        self._page = page
        self._origin = origin
        self._picture = picture
        self._distinct = distinct
        self._seen: set[str] = set()
        self._ways: deque[Way] = deque()
        self._requests: set[Request] = set()
        self._shown = ""
        self._is_answer = False
        self.last: list[Way] = []
        self.pressed: list[str] = []
        self.declined: list[str] = []
        self.gone: list[str] = []
        self.faults: list[str] = []
        page.add_init_script(path=Path(__file__).with_suffix(".js"))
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
        page = self._page
        path, *keys = way
        if self._shown != path:
            page.goto(self._origin + path)
        self._shown = "" if keys else path
        for key in keys:
            if key.isdecimal():
                self._upload(int(key))
            elif not page.evaluate("key => presses.press(key)", key):
                self.gone.append(key)
                return
            self._settle()
        self.pressed += keys[-1:]
        if page.locator("#consent").count():
            self.declined.append(keys[-1])
            with page.expect_navigation():
                page.get_by_role("button", name="Do not publish").dispatch_event("click")
        elif not (keys and keys[-1].isdecimal()):  # there, the new button would agree
            self._survey(way)

    def _upload(self, index: int) -> None:
        picker = self._page.locator("[type=file]").nth(index)
        picker.set_input_files(self._picture)
        picker.evaluate("e => e.files.length && setTimeout(() => e.form.submit())")

    def _survey(self, way: Way) -> None:
        found = self._page.evaluate("presses.survey()")
        self._add_links(found["links"])
        here = self._page.url.removeprefix(self._origin).partition("#")[0]
        start = way if self._is_answer else (here,)
        self._shown = "" if self._is_answer else here
        uploads = [str(i) for i, to in enumerate(found["pickers"]) if self._is_new(f"file {to}")]
        for key in (*filter(self._is_new, found["keys"]), *uploads):
            if _lateness((*start, key)):
                self.last.append((*start, key))
            elif len(start) <= STEPS_MAX:
                self._ways.appendleft((*start, key))

    def _add_links(self, paths: Iterable[str]) -> None:
        self._ways += [(each,) for each in paths if not _FILES.search(each) and self._is_new(each)]

    def _is_new(self, text: str) -> bool:
        plain = unquote(_VARYING.sub("", text))
        shape = _ID.sub(lambda id_: id_[0] if id_[0] in self._distinct else "*", plain)
        is_new = shape not in self._seen and not text.startswith(SWITCH)
        self._seen.add(shape)
        return is_new

    def _settle(self) -> None:
        """Wait until the page has no more requests under way."""
        quiet = 0
        while quiet < 2:
            with suppress(Error):  # the page is being replaced
                self._page.evaluate("ms => new Promise((end) => setTimeout(end, ms))", QUIET_MS)
                quiet = 0 if self._requests else quiet + 1
        self._page.wait_for_load_state()

    def _see_request(self, request: Request) -> None:
        if request.is_navigation_request():
            self._is_answer = request.method == "POST"
        is_call = request.resource_type in {"document", "fetch", "xhr"}
        if is_call and not _WAITING.search(request.url):
            self._requests.add(request)

    def _see_end(self, request: Request) -> None:
        self._requests.discard(request)

    def _see_response(self, response: Response) -> None:
        if response.request.resource_type != "document":  # a script need not read the body
            self._requests.discard(response.request)
        if response.status == 500:
            self.faults.append(response.url)


def _lateness(way: Way) -> int:
    keys = _ID.sub("", " ".join(way[1:]))
    return max((place for place, word in enumerate(LAST, 1) if word in keys), default=0)
