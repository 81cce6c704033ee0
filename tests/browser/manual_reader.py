"""A reader who does what a page of the manual says."""

import re
from pathlib import Path

from manual_pictures import picture_of, save_picture
from playwright.sync_api import Locator, Page

WINDOW = {"width": 1000, "height": 760}


class Steps:
    """The bold labels and the pictures of a page that are still to come, in their order."""

    def __init__(self, path: Path, scratch: Path) -> None:
        text = " ".join(path.read_text("utf-8").split())
        self.labels = re.findall(r"\*\*(.+?)\*\*", text)
        self.pictures = re.findall(r"screenshots/(.+?)\.png", text)
        self._done: list[str] = []
        self._scratch = scratch

    def tick_off(self, label: str) -> None:
        assert self.labels.pop(0) == label
        self._done.append(label)

    def repeat(self, count: int) -> None:
        """Expect the last ``count`` labels again, for steps that a second person takes too."""
        self.labels[:0] = self._done[-count:]

    def save_picture(self, name: str, data: bytes) -> None:
        assert self.pictures.pop(0) == name
        save_picture(name, data, self._scratch)


class Reader:
    """Uses one window, and ticks off the steps."""

    def __init__(self, page: Page, steps: Steps) -> None:
        self.page = page
        self.main = page.get_by_role("main")
        self.steps = steps

    def open_link(self, printed: str) -> None:
        self.page.goto(re.findall(r"http://127\.0\.0\.1\S+", printed)[-1])

    def find(self, label: str) -> Locator:
        self.steps.tick_off(label)
        name = re.compile(rf"^\s*{re.escape(label)}(?!\w)")  # a count may follow
        link, button, field = (
            self.page.get_by_role(role, name=name) for role in ("link", "button", "textbox")
        )
        return link.or_(button).or_(field).first

    def follow(self, *labels: str) -> None:
        for label in labels:
            with self.page.expect_navigation():
                self.find(label).click()

    def take_picture(self, name: str, part: Locator | None = None) -> None:
        self.steps.save_picture(name, picture_of(part) if part else self.page.screenshot())
