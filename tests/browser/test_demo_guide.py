"""Follows "Try the demo" by the commands and labels that it names, and takes its pictures."""

from contextlib import ExitStack
from pathlib import Path

import pytest
from manual_pictures import browser, on_devices, save_picture
from manual_reader import WINDOW, Reader, Steps
from playwright.sync_api import Browser, expect
from reader_terminals import DOCS, Terminals, blocks_of

from windows import new_context

pytestmark = pytest.mark.slow


__all__ = ["browser"]

GUIDE = "guides/demo.md"
LAPTOP = {"width": 1200, "height": 760}
PHONE = {"width": 360, "height": 700}


@pytest.mark.campaign
def test_the_steps_do_what_the_page_says(browser: Browser, tmp_path: Path) -> None:
    demo, commands = blocks_of(GUIDE)
    steps = Steps(DOCS / GUIDE, tmp_path)
    with ExitStack() as stack:
        context = new_context(browser, viewport=LAPTOP, reduced_motion="reduce")
        reader = Reader(stack.enter_context(context).new_page(), steps)
        terminals = Terminals(tmp_path, stack)
        reader.open_link(terminals.run(demo))
        reader.open_link(terminals.run("lichen demo open --print\n"))
        reader.follow("Back to the map")
        laptop = watch_a_post_travel(reader)
        phone = visit_the_street(reader)
        save_picture("map-and-phone", on_devices(browser, laptop, phone), tmp_path)
        reader.follow("Back to the map", "Public posts", "Repositories")
        expect(reader.main).to_contain_text("sundial")
        reader.follow("Circles")
        expect(reader.main).to_contain_text("The valley")
        assert "Usnea (demo)" in terminals.run(commands)
        terminals.stop_peer()

    assert steps.labels == steps.pictures == []
    assert not list(tmp_path.rglob("secret")), "the demo deletes its peers"


def watch_a_post_travel(reader: Reader) -> bytes:
    """Return a picture of the map."""
    expect(reader.main.locator("#status")).to_have_attribute("data-kind", "none", timeout=120_000)
    reader.find("Post it").click()
    expect(reader.main).to_contain_text("7 of 7")
    with reader.page.expect_navigation():
        reader.main.get_by_role("link", name=reader.steps.labels.pop(0)).click()
    reader.find("Cut and post").click()
    expect(reader.main).to_contain_text("7 of 7")
    expect(reader.main.locator("#status")).to_have_attribute("data-kind", "none")
    reader.take_picture("demo-map")
    return reader.page.screenshot()


def visit_the_street(reader: Reader) -> bytes:
    """Return a picture of the chat on a phone."""
    reader.page.set_viewport_size(WINDOW)
    reader.follow("Your street")
    date = reader.main.get_by_role("group", name="Picnic in the rain").get_by_role("button").nth(1)
    expect(date).to_be_visible()
    reader.take_picture("demo-home")
    date.click()
    expect(date).to_have_attribute("aria-pressed", "true")
    reader.follow("Picnic in the rain")
    expect(reader.main.get_by_role("radio", name="Yes").nth(1)).to_be_checked()
    reader.page.set_viewport_size(PHONE)
    reader.follow("Home", "Ask", "Home", "Chat")
    messages = reader.main.get_by_role("log")
    expect(messages).to_contain_text("Any day suits me")
    picture = reader.page.screenshot()
    reader.page.set_viewport_size(WINDOW)
    reader.main.get_by_label("Your text").fill("Hello from number 12.")
    reader.page.keyboard.press("Enter")
    expect(messages).to_contain_text("This is a scripted answer.")
    assert reader.steps.labels.pop(0) == "+"
    reader.main.get_by_role("button", name="More to send").click()
    reader.follow("Split a bill")
    expect(reader.main.get_by_label("Amount", exact=True)).to_be_visible()
    return picture
