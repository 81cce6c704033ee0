"""The web app on the screen of somebody who runs their own peer, as the README's story uses it."""

import re

from audit import audit_page
from hosted_street import sees
from playwright.sync_api import Locator, Page, expect
from reader_terminals import DOCS

MEETING_MS = 60_000
"""For computers to find each other, which takes a few beeps."""


class Screen:
    """A page that is signed in by a login link. With a ``name``, it answers the welcome."""

    def __init__(self, page: Page, link: str, name: str) -> None:
        self.page = page
        self.main = page.get_by_role("main")
        self.pressed: list[str] = []
        self.sign_in(link)
        if name:
            page.get_by_label("What is your name?").fill(name)
            self.press("Continue")

    def sign_in(self, link: str) -> None:
        self.origin = link.partition("/enter/")[0]
        self.page.goto(link)
        self.page.wait_for_url(lambda url: "/enter/" not in url)

    def find(self, label: str) -> Locator:
        name = re.compile(rf"^\s*{re.escape(label)}(?!\w)")
        link = self.main.get_by_role("link", name=name)
        return link.or_(self.main.get_by_role("button", name=name)).first

    def press(self, label: str) -> None:
        self.pressed.append(label)
        self.find(label).wait_for()
        with self.page.expect_navigation():
            self.find(label).click()

    def open_chat(self) -> None:
        self.page.goto(self.origin)
        self.press("Chat")

    def say(self, text: str) -> None:
        self.main.get_by_role("textbox").last.fill(text)
        self.main.get_by_role("button", name="Send encrypted").click()
        sees(self.page, text)

    def reads(self, text: str) -> None:
        expect(self.main).to_contain_text(text, timeout=MEETING_MS)


def form_circle(steward: Screen, newcomer: Screen) -> None:
    """Found Mill Lane and admit one person, pressing exactly the buttons that the README names."""
    steward.press("Start a circle")
    steward.page.get_by_label("Name of the circle").fill("Mill Lane")
    steward.press("Start the circle")
    steward.press("Let computers on this Wi-Fi ask")
    join(newcomer, steward)
    pressed = [*steward.pressed[:-1], *newcomer.pressed, steward.pressed[-1]]
    steps = [label for label in pressed if label not in ("Continue", "Start the circle")]
    assert steps == _readme_steps()


def join(newcomer: Screen, steward: Screen) -> None:
    sees(newcomer.page, "Mill Lane", "on this Wi-Fi")
    audit_page(newcomer.page)
    newcomer.press("Ask to join")
    digits = newcomer.main.locator(".number").inner_text()
    expect(newcomer.page.locator(".bar-state")).to_be_hidden()
    expect(newcomer.main).not_to_contain_text("steward", ignore_case=True)
    steward.main.get_by_role("checkbox", name=digits).check()
    steward.press("Admit")
    expect(newcomer.main.locator("#circle")).to_contain_text("Mill Lane", timeout=MEETING_MS)


def _readme_steps() -> list[str]:
    readme = (DOCS.parent / "README.md").read_text("utf-8")
    section = readme.partition("\n## Two laptops")[2].partition("\n## ")[0]
    return re.findall(r"\*\*(.+?)\*\*", " ".join(section.split()))
