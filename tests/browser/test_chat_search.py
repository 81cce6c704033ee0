"""From a chat to its search, its photos and its files, and back to a message."""

from pathlib import Path

import pytest
from audit import audit_page
from PIL import Image
from playwright.sync_api import expect

from lichen.node.interface.paths import segment_of
from windows import NARROW, MakeWebPeer, OpenWindow

pytestmark = pytest.mark.slow


def test_a_phone_finds_words_photos_and_files(
    open_window: OpenWindow, make_web_peer: MakeWebPeer, tmp_path: Path
) -> None:
    peer = make_web_peer()
    peer.call("circles.create", {"name": "Mill Lane", "private": True})
    key = peer.call("groups.write", {"group": "Mill Lane", "text": "Bins today"})["message"]["key"]
    files = [tmp_path / name for name in ("red.png", "green.png", "rota.txt")]
    for file in files[:2]:
        Image.new("RGB", (300, 200), file.stem).save(file)
    files[2].write_text("Monday: Ana")
    window = open_window(peer)
    page = window.page
    page.set_viewport_size(NARROW)
    window.go(f"/thread/{segment_of(key)}")
    page.locator("#files").set_input_files(files)
    expect(page.locator("[data-list] > li")).to_have_count(3)
    page.get_by_role("button", name="Send encrypted").click()
    expect(page.get_by_role("log").locator("a.photo")).to_have_count(2)
    page.get_by_role("button", name="About this chat").click()
    page.get_by_role("link", name="Photos").click()
    expect(page.locator("a.photo")).to_have_count(2)
    audit_page(page)
    page.locator("a.photo").first.click()
    expect(page.get_by_role("dialog")).to_contain_text("1 / 2")
    page.keyboard.press("Escape")
    page.get_by_role("link", name="Files").click()
    expect(page.get_by_role("link", name="rota.txt")).to_be_visible()
    audit_page(page)

    page.get_by_role("main").get_by_role("link", name="Search").click()
    page.get_by_label("Search this chat").fill("bin")
    expect(page.locator("mark")).to_have_text("Bin")
    audit_page(page)
    page.locator(".found a.time").click()
    expect(page.get_by_role("log").get_by_text("Bins today")).to_be_visible()
