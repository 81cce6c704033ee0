"""A person at a window 360 pixels wide, whose taps, typing and reading are counted.

A tap is a press of a control, or of a field that lacks the focus; scrolling is none. The words of a
page are all that it shows outside the bar and the menu, including numbers and placeholders. Home
has no end, so it counts down to the lower edge of the window. A page counts once, at its longest,
if something is tapped on it. The page at which a task ends is counted apart.
"""

import re
from collections.abc import Iterator
from contextlib import contextmanager

import msgspec
from audit import audit_page
from playwright.sync_api import Locator, expect

from windows import NARROW, Window

TABS_MAX = 40
HAS_FOCUS = "(element) => element === document.activeElement"
WORDS = r"""() => {
  const bottom = location.pathname === "/" ? innerHeight : Infinity;
  const isShown = (element) => element.checkVisibility({ visibilityProperty: true })
    && !element.closest(".bar, .shell > nav, .skip, .vh")
    && element.getBoundingClientRect().top < bottom;
  const textsOf = (element) => [
    element.placeholder,
    ...[...element.childNodes].filter((node) => node instanceof Text).map((node) => node.data),
  ];
  const text = [...document.body.querySelectorAll("*")].filter(isShown).flatMap(textsOf).join(" ");
  return text.split(/\s+/).filter((word) => /[\p{L}\p{N}]/u.test(word)).length;
}"""


class Effort(msgspec.Struct):
    """What a task took."""

    taps: int = 0
    typed: list[str] = []
    """The labels of the fields."""
    pages: dict[float, int] = {}
    """The words of each page, by the time at which it was opened."""

    @property
    def words(self) -> int:
        return sum(self.pages.values())

    def add_tap(self, target: Locator) -> None:
        target.evaluate("(element) => element.scrollIntoViewIfNeeded()")
        opened, word_count = target.page.evaluate(f"[performance.timeOrigin, ({WORDS})()]")
        self.pages[opened] = max(word_count, self.pages.get(opened, 0))
        self.taps += 1


class Phone:
    """Uses the pages of a peer by the names of their controls."""

    def __init__(self, window: Window, *, by_keyboard: bool = False) -> None:
        self.peer = window.peer
        self.page = window.page
        self.page.set_viewport_size(NARROW)
        self.main = self.page.get_by_role("main")
        self._window = window
        self._by_keyboard = by_keyboard
        self._effort: Effort | None = None

    def home(self) -> None:
        assert self._effort is None, "a task takes no shortcut"
        self._window.go("/")

    @contextmanager
    def task(self, name: str) -> Iterator[Effort]:
        """Open Lichen, then count and print what the block takes."""
        self.home()
        effort = self._effort = Effort()
        yield effort
        self._effort = None
        print(
            f"{name}: {effort.taps} taps, typing in {effort.typed}, {effort.words} words"
            f" {[*effort.pages.values()]}, and {self.page.evaluate(WORDS)} at the end"
        )

    def control(self, text: str) -> Locator:
        """Return the first link, button or summary whose name contains a text."""
        name = re.compile(re.escape(text))  # a string would match in any case
        link, button = (self.main.get_by_role(role, name=name) for role in ("link", "button"))
        if text != "Chat":  # that row quotes the last message
            link = link.and_(self.main.locator(":not(#circle-chat > a)"))
        return link.or_(button).or_(self.main.locator("summary", has_text=name)).first

    def card(self, title: str) -> Locator:
        return self.main.locator(".poll-card", has_text=title)

    def tap(self, what: str | Locator) -> None:
        """Press a control that leaves the page open."""
        target = self.control(what) if isinstance(what, str) else what
        if self._effort is not None:
            self._effort.add_tap(target)
        if self._by_keyboard:
            self.tab_to(target)
            self.page.keyboard.press("Enter")
        else:
            target.click()

    def follow(self, *controls: str | Locator) -> None:
        """Press controls in turn, each of which leads to a page."""
        for control in controls:
            with self.page.expect_navigation():
                self.tap(control)

    def act(self, *controls: str) -> None:
        """Open the menu on the page of a circle, and go on from there."""
        self.tap("Actions")
        self.follow(*controls)

    def fill(self, label: str, text: str) -> None:
        field = self.main.get_by_role("textbox", name=label)
        if self._effort is not None:
            self._effort.taps += not field.evaluate(HAS_FOCUS)
            self._effort.typed.append(label)
        if self._by_keyboard:
            self.tab_to(field)
        field.fill(text)

    def answer(self, title: str, *rows: int) -> None:
        """Tap options of a question's card or row, and wait until each answer is signed."""
        for index in rows:
            row = self.card(title).locator(".poll-row").nth(index)
            (self.tap if self._window.has_scripts else self.follow)(row)
            # Without scripts, a row that one tap answers leads to the question's page.
            if "/questions/" in self.page.url:
                row = self.main.locator(".poll-row").nth(index)
            expect(row).to_have_attribute("aria-pressed", "true")

    def sees(self, *texts: str) -> None:
        for text in texts:
            expect(self.main).to_contain_text(text, use_inner_text=True)

    def audit(self) -> None:
        audit_page(self.page)
        self.page.set_viewport_size(NARROW)

    def tab_to(self, target: Locator) -> None:
        element = target.element_handle()
        for _tab in range(TABS_MAX):
            if element.evaluate(HAS_FOCUS):
                return
            self.page.keyboard.press("Tab")
        raise AssertionError(f"Tab does not reach {target}")
