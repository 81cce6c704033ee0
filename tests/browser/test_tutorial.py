"""Follows "Your first hour" by the commands and labels that it names, and takes its pictures."""

import re
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest
from manual_pictures import browser, picture_of, save_picture
from playwright.sync_api import Browser, Locator, Page, expect
from reader_terminals import DOCS, Terminals, blocks_of

from windows import new_context, whole_text

__all__ = ["browser"]

TUTORIAL = "tutorials/first-hour.md"
WINDOW = {"width": 1000, "height": 760}


class Reader:
    """Uses a page, and ticks off the tutorial's bold labels and its pictures in their order."""

    def __init__(self, page: Page, scratch: Path) -> None:
        text = " ".join((DOCS / TUTORIAL).read_text("utf-8").split())
        self.labels = re.findall(r"\*\*(.+?)\*\*", text)
        self.pictures = re.findall(r"screenshots/(.+?)\.png", text)
        self.page, self.main = page, page.get_by_role("main")
        self._scratch = scratch

    def open_link(self, printed: str) -> None:
        self.page.goto(re.findall(r"http://127\.0\.0\.1\S+", printed)[-1])

    def find(self, label: str) -> Locator:
        assert self.labels.pop(0) == label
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
        assert self.pictures.pop(0) == name
        save_picture(name, picture_of(part) if part else self.page.screenshot(), self._scratch)


@pytest.fixture
def reader(browser: Browser, tmp_path: Path) -> Iterator[Reader]:
    with new_context(browser, viewport=WINDOW, reduced_motion="reduce") as context:
        yield Reader(context.new_page(), tmp_path)


def test_the_steps_do_what_the_page_says(reader: Reader, tmp_path: Path) -> None:
    demo, start = blocks_of(TUTORIAL)
    with ExitStack() as stack:
        terminals = Terminals(tmp_path, stack)
        reader.open_link(terminals.run(demo))
        find_a_date(reader)
        make_a_pledge(reader)
        borrow_a_ladder(reader)
        write_a_post(reader)
        see_the_network(reader)
        assert "Created a new identity" in terminals.run(start)
        reader.open_link(terminals.run("lichen open --print\n"))
        start_a_circle(reader)
        write_down_the_words(reader)
        terminals.stop_peer()

    assert reader.labels == reader.pictures == []
    # The demo has deleted its peers.
    assert [path.parent.name for path in tmp_path.rglob("secret")] == ["lichen"]


def find_a_date(reader: Reader) -> None:
    date = reader.main.get_by_role("group", name="Picnic in the rain").get_by_role("button").nth(1)
    expect(date).to_be_visible()
    reader.take_picture("tutorial-home")
    date.click()
    expect(date).to_have_attribute("aria-pressed", "true")
    reader.follow("Who can when?")
    expect(reader.main.get_by_role("radio", name="Yes").nth(1)).to_be_checked()
    reader.take_picture("tutorial-dates", reader.main.locator("#grid"))


def make_a_pledge(reader: Reader) -> None:
    reader.follow("Home")
    with reader.page.expect_response(lambda response: response.request.method == "POST"):
        reader.find("I will if 5 do").click()
    reader.follow("Chat")
    messages = reader.main.get_by_role("log")
    expect(messages).to_contain_text("That makes five")
    reader.main.get_by_label("Your text").fill("Thank you, everybody!")
    reader.page.keyboard.press("Enter")
    expect(messages).to_contain_text("Thank you, everybody!")
    expect(messages).not_to_contain_text("Sending")
    reader.take_picture("tutorial-chat", reader.main.get_by_role("region", name="Wall Lane"))


def borrow_a_ladder(reader: Reader) -> None:
    reader.follow("Home", "Ask", "People")
    expect(reader.main.get_by_role("link", name="Usnea")).to_contain_text("No. 3")


def write_a_post(reader: Reader) -> None:
    reader.follow("Me", "Public network", "Turn on", "Write")
    reader.main.get_by_label("Your text").fill("Hello from number 12.")
    reader.follow("Publish", "Publish now")
    expect(reader.main).to_contain_text("Hello from number 12.")
    reader.follow("Activity")
    reply = reader.main.get_by_text(re.compile(r"Cladonia \(demo\)\W+replied"))
    news = reader.main.locator(".activity-fresh a:visible")
    while not reply.count():  # it may arrive after the page
        with reader.page.expect_navigation():
            news.click()


def see_the_network(reader: Reader) -> None:
    reader.follow("Network")
    connections = reader.main.get_by_role("region", name="Map of your connections")
    expect(connections).to_contain_text("Usnea")
    expect(connections).not_to_contain_text(re.compile("Graphis|Peltigera"))
    reader.take_picture("tutorial-network", connections)


def start_a_circle(reader: Reader) -> None:
    reader.page.get_by_label("What is your name?").fill("Maren")
    reader.follow("Continue")
    expect(reader.find("Join with a link")).to_be_editable()
    reader.take_picture("tutorial-welcome", reader.main)
    reader.follow("Start a circle")
    reader.find("Name of the circle").fill("Mill Lane")
    reader.follow("Start the circle")
    expect(reader.main.get_by_role("heading", name="Mill Lane")).to_be_visible()


def write_down_the_words(reader: Reader) -> None:
    reader.follow("Me", "Recovery words, backups and moving")
    reader.follow("Write down my words", "Show my words")
    assert len(re.findall("[a-z]+", whole_text(reader.main.locator(".recovery-words")))) == 24
    reader.follow("Check my words")
