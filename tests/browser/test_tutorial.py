"""Follows "Your first hour" by the command and labels that it names, and takes its pictures.

Each laptop and the phone is a network namespace. ``test_first_evening.py`` has ``make run``.
"""

import os
import re
import shlex
import sys
from contextlib import ExitStack
from pathlib import Path
from urllib.parse import urljoin, urlsplit

import pytest
from manual_pictures import browser, on_devices, side_by_side
from manual_reader import WINDOW, Reader, Steps
from playwright.sync_api import Browser, Error, expect
from reader_terminals import DOCS, Terminals, blocks_of

from windows import PAINTING_FLAGS, new_context, whole_text

sys.path.append(str(Path(__file__).parent.parent / "namespaces"))

from hosted_street import launch
from networks import Machine, network
from own_screen import MEETING_MS

pytestmark = pytest.mark.slow


__all__ = ["browser"]

TUTORIAL = "tutorials/first-hour.md"
PHONE = {"width": 360, "height": 638}
HALF_WINDOW = {"width": 560, "height": 640}


class Laptop(Reader):
    """A machine with Lichen's default settings, its terminals, and the window that Lichen opens."""

    def __init__(
        self, browser: Browser, machine: Machine, home: Path, steps: Steps, stack: ExitStack
    ) -> None:
        self.terminals = terminals_on(machine, home, stack)
        own_browser = stack.enter_context(launch(browser, machine, home, PAINTING_FLAGS))
        context = new_context(own_browser, viewport=WINDOW, reduced_motion="reduce")
        super().__init__(context.new_page(), steps)

    def start(self) -> str:
        """Type the tutorial's command, sign the browser in, and return what the command printed."""
        (command,) = blocks_of(TUTORIAL)
        printed = self.terminals.run(command)
        self.open_link(self.terminals.run("lichen open --print\n"))
        return printed

    def say(self, text: str) -> None:
        self.main.get_by_role("textbox").last.fill(text)
        self.page.keyboard.press("Enter")
        self.reads(text)

    def reads(self, text: str) -> None:
        expect(self.main).to_contain_text(text, use_inner_text=True, timeout=MEETING_MS)


@pytest.mark.parametrize("heading", ["Two laptops", "Phones, through a host"])
def test_the_readme_names_steps_of_the_tutorial_in_their_order(
    heading: str, tmp_path: Path
) -> None:
    readme = (DOCS.parent / "README.md").read_text("utf-8")
    section = readme.partition(f"\n## {heading}")[2].partition("\n## ")[0]
    labels = re.findall(r"\*\*(.+?)\*\*", " ".join(section.split()))
    remaining = iter(Steps(DOCS / TUTORIAL, tmp_path).labels)
    assert labels
    assert [label for label in labels if label not in remaining] == []


@pytest.mark.needs("root", "whole-chromium")
def test_the_steps_do_what_the_page_says(browser: Browser, tmp_path: Path) -> None:
    steps = Steps(DOCS / TUTORIAL, tmp_path)
    with ExitStack() as stack:
        marens, jonass, petters = stack.enter_context(network(3))
        maren = Laptop(browser, marens, tmp_path / "maren", steps, stack)
        jonas = Laptop(browser, jonass, tmp_path / "jonas", steps, stack)
        start_lichen(maren, "Maren")
        steps.repeat(2)
        start_lichen(jonas, "Jonas")
        start_a_circle(maren)
        let_a_laptop_join(maren, jonas)
        chat(maren, jonas)
        write_down_the_words(maren)
        turn_on_backups(maren, tmp_path / "stick")
        link = make_a_poster(maren)
        whole = stack.enter_context(launch(browser, petters, tmp_path, PAINTING_FLAGS))
        context = new_context(whole, viewport=PHONE, is_mobile=True, reduced_motion="reduce")
        phone = Reader(context.new_page(), steps)
        ask_to_join(phone, link)
        admit(maren, phone)
        ask_for_a_date(maren)
        answer(maren, phone)
        maren.terminals.stop_peer()
        jonas.terminals.stop_peer()

    assert steps.labels == steps.pictures == []


def terminals_on(machine: Machine, home: Path, stack: ExitStack) -> Terminals:
    """Return terminals in which ``lichen`` runs on a machine, with the default settings."""
    program = home / "bin" / "lichen"
    program.parent.mkdir(parents=True)
    command = shlex.join([*machine.within, sys.executable, "-m", "lichen"])
    # The terminals confine a peer to loopback by these variables; here its namespace does that.
    confining = "LICHEN_HOST LICHEN_PORT LICHEN_WEB_PORT LICHEN_LAN"
    program.write_text(f'#!/bin/sh\nunset {confining}\nexec {command} "$@"\n')
    program.chmod(0o700)
    terminals = Terminals(home, stack)
    terminals.environment["PATH"] = f"{program.parent}{os.pathsep}{os.environ['PATH']}"
    return terminals


def take_picture_of_both(name: str, laptop: Reader, phone: Reader) -> None:
    screens = (laptop.page.screenshot(), phone.page.screenshot())
    laptop.steps.save_picture(name, on_devices(laptop.page.context.browser, *screens))


def start_lichen(laptop: Laptop, name: str) -> None:
    assert "Created a new identity" in laptop.start()
    laptop.find("What is your name?").fill(name)
    laptop.follow("Continue")


def start_a_circle(laptop: Reader) -> None:
    laptop.follow("Start a circle")
    laptop.find("Name of the circle").fill("Mill Lane")
    laptop.follow("Start the circle")
    expect(laptop.main.get_by_role("heading", name="Mill Lane")).to_be_visible()


def let_a_laptop_join(steward: Laptop, newcomer: Laptop) -> None:
    steward.follow("Let computers on this Wi-Fi ask")
    newcomer.reads("Mill Lane")
    newcomer.follow("Ask to join")
    digits = newcomer.main.locator(".number").inner_text()
    expect(steward.main.get_by_role("checkbox", name=digits)).to_be_checked()
    screens = []
    for laptop in (steward, newcomer):
        laptop.page.set_viewport_size(HALF_WINDOW)
        screens.append(laptop.page.screenshot())
        laptop.page.set_viewport_size(WINDOW)
    steward.steps.save_picture("tutorial-laptops", side_by_side(screens))
    steward.follow("Admit", "End the invitation")
    expect(newcomer.main.locator("#circle")).to_contain_text("Mill Lane", timeout=MEETING_MS)


def chat(maren: Laptop, jonas: Laptop) -> None:
    maren.follow("Home", "Chat")
    maren.steps.repeat(2)
    jonas.follow("Home", "Chat")
    jonas.say("Hello from my laptop")
    maren.reads("Hello from my laptop")
    chat_path = urlsplit(jonas.page.url).path

    jonas.terminals.stop_peer()
    maren.say("You were away")
    jonas.start()
    jonas.page.goto(urljoin(jonas.page.url, chat_path))
    jonas.reads("You were away")


def write_down_the_words(laptop: Reader) -> None:
    laptop.follow("Me", "Settings", "Recovery and backups")
    laptop.follow("Write down my words", "Show my words")
    paper = dict(
        re.findall(r"(\d+)\. ([a-z]+)", whole_text(laptop.main.locator(".recovery-words")))
    )
    assert len(paper) == 24
    laptop.follow("Check my words")
    for field in laptop.main.get_by_role("textbox").all():
        field.fill(paper[field.get_attribute("name").removeprefix("word-")])
    laptop.follow("Check")
    expect(laptop.main).to_contain_text("Your words are correct.")


def turn_on_backups(laptop: Reader, stick: Path) -> None:
    stick.mkdir()
    laptop.follow("Set up backups")
    laptop.find("Folder on this computer").fill(str(stick))
    laptop.follow("Back up to this folder")
    expect(laptop.main).to_contain_text("Last automatic backup")


def make_a_poster(laptop: Reader) -> str:
    laptop.follow("Home")
    laptop.main.locator("summary", has_text="Actions").click()
    laptop.follow("Invite people", "Poster", "Make a poster for this Wi-Fi")
    expect(laptop.find("Print")).to_be_visible()
    laptop.take_picture("tutorial-poster")
    return laptop.main.get_by_role("textbox", name="Link").input_value()


def ask_to_join(phone: Reader, link: str) -> None:
    with pytest.raises(Error, match="ERR_CERT_AUTHORITY_INVALID"):
        phone.page.goto(link)
    phone.find("Advanced").click()
    phone.follow("Proceed to")
    phone.find("Your name").fill("Petter")
    phone.follow("Ask to join")
    expect(phone.main).to_contain_text("Waiting to be let in.")


def admit(laptop: Reader, phone: Reader) -> None:
    digits = phone.main.locator(".number").inner_text()
    laptop.follow("1 person wants to join")
    expect(laptop.main.get_by_role("checkbox", name=digits)).to_be_checked()
    take_picture_of_both("tutorial-admit", laptop, phone)
    laptop.follow("Admit")
    expect(phone.main.locator("#circle")).to_contain_text("Mill Lane")


def ask_for_a_date(laptop: Reader) -> None:
    laptop.follow("Go to the circle", "Ask a question", "Finding a date")
    laptop.find("Title").fill("Street party")
    laptop.main.get_by_role("button", name="Next month").click()
    for day in (5, 12, 19):
        laptop.main.locator(".calendar [aria-pressed]").nth(day).click()
    laptop.find("Preview").click()
    laptop.follow("Ask")


def answer(laptop: Reader, phone: Reader) -> None:
    dates = phone.main.get_by_role("group", name="Street party").get_by_role("button")
    for date in (dates.nth(0), dates.nth(2)):
        date.click()
        expect(date).to_have_attribute("aria-pressed", "true")
    expect(laptop.main.locator("#grid thead td b")).to_have_text(["1", "0", "1"])
    take_picture_of_both("tutorial-answer", laptop, phone)
    expect(laptop.main.locator("#grid")).to_contain_text("Petter")
