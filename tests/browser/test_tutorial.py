"""Follows "Your first hour" by the command and labels that it names, and takes its pictures.

Loopback stands in for the Wi-Fi. ``test_first_evening.py`` has ``make run`` and a real network.
"""

import os
import re
import shlex
import sys
from contextlib import ExitStack
from pathlib import Path

import pytest
from chromium import find_windowed_browser
from manual_pictures import browser, on_devices
from manual_reader import WINDOW, Reader, Steps
from playwright.sync_api import Browser, Error, expect
from reader_terminals import DOCS, Terminals, blocks_of

from windows import PAINTING_FLAGS, new_context, whole_text

__all__ = ["browser"]

TUTORIAL = "tutorials/first-hour.md"
PHONE = {"width": 360, "height": 638}


def test_the_readme_names_steps_of_the_tutorial_in_their_order(tmp_path: Path) -> None:
    readme = (DOCS.parent / "README.md").read_text("utf-8")
    section = readme.partition("\n## Phones, through a host")[2].partition("\n## ")[0]
    labels = re.findall(r"\*\*(.+?)\*\*", " ".join(section.split()))
    remaining = iter(Steps(DOCS / TUTORIAL, tmp_path).labels)
    assert labels
    assert [label for label in labels if label not in remaining] == []


@pytest.mark.unix("Windows cannot host")
@pytest.mark.needs("whole-chromium")
def test_the_steps_do_what_the_page_says(browser: Browser, tmp_path: Path) -> None:
    (start,) = blocks_of(TUTORIAL)
    steps = Steps(DOCS / TUTORIAL, tmp_path)
    with ExitStack() as stack:
        terminals = terminals_on_wifi(tmp_path, stack)
        context = new_context(browser, viewport=WINDOW, reduced_motion="reduce")
        laptop = Reader(stack.enter_context(context).new_page(), steps)
        assert "Created a new identity" in terminals.run(start)
        laptop.open_link(terminals.run("lichen open --print\n"))
        start_a_circle(laptop)
        write_down_the_words(laptop)
        turn_on_backups(laptop, tmp_path / "stick")
        link = make_a_poster(laptop)
        phone = open_phone(browser, steps, stack)
        ask_to_join(phone, link)
        admit(laptop, phone)
        ask_for_a_date(laptop)
        answer(laptop, phone)
        terminals.stop_peer()

    assert steps.labels == steps.pictures == []


def terminals_on_wifi(home: Path, stack: ExitStack) -> Terminals:
    """Return terminals whose peer takes loopback for a Wi-Fi."""
    program = home / "bin" / "lichen"
    program.parent.mkdir()
    command = shlex.join([sys.executable, str(Path(__file__).with_name("wifi_peer.py"))])
    program.write_text(f'#!/bin/sh\nexec {command} "$@"\n')
    program.chmod(0o700)
    terminals = Terminals(home, stack)
    terminals.environment["PATH"] = f"{program.parent}{os.pathsep}{os.environ['PATH']}"
    return terminals


def open_phone(browser: Browser, steps: Steps, stack: ExitStack) -> Reader:
    """Start a whole Chromium, since only that shows the warning."""
    program = find_windowed_browser()
    whole = browser.browser_type.launch(executable_path=program, args=PAINTING_FLAGS)
    stack.enter_context(whole)
    context = new_context(whole, viewport=PHONE, is_mobile=True, reduced_motion="reduce")
    return Reader(context.new_page(), steps)


def take_picture_of_both(name: str, laptop: Reader, phone: Reader) -> None:
    screens = (laptop.page.screenshot(), phone.page.screenshot())
    laptop.steps.save_picture(name, on_devices(laptop.page.context.browser, *screens))


def start_a_circle(laptop: Reader) -> None:
    laptop.find("What is your name?").fill("Maren")
    laptop.follow("Continue")
    laptop.take_picture("tutorial-welcome", laptop.main)
    laptop.follow("Start a circle")
    laptop.find("Name of the circle").fill("Mill Lane")
    laptop.follow("Start the circle")
    expect(laptop.main.get_by_role("heading", name="Mill Lane")).to_be_visible()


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
    laptop.follow("Home", "Make a poster", "Make a poster for this Wi-Fi")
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
