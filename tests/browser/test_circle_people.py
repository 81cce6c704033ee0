"""A member's profile in a private circle, and the search among its people."""

from pathlib import Path

import pytest
from phones import Phone
from PIL import Image
from playwright.sync_api import expect

from windows import MakeWebPeer, OpenWindow

pytestmark = pytest.mark.slow


def test_a_member_adds_a_photo_and_is_found(
    open_window: OpenWindow, make_web_peer: MakeWebPeer, tmp_path: Path
) -> None:
    window = open_window(make_web_peer())
    page = window.page
    phone = Phone(window)
    window.go("/circles/new")
    phone.fill("Name of the circle", "Mill Lane")
    phone.follow("Start the circle")
    phone.follow(page.locator("#circle-members"), page.get_by_text("Add your photo"))
    Image.new("RGB", (8, 8), "red").save(tmp_path / "me.png")
    page.get_by_label("Choose a photo").set_input_files(tmp_path / "me.png")
    expect(page.locator("canvas.ava")).to_be_visible()
    phone.fill("Your name", "Zoë O\u2019Neil")
    phone.fill("House number (optional)", "14a")
    phone.audit()
    phone.follow("Save")
    expect(page.locator(".person-card img[src*=unbox]")).not_to_have_js_property("naturalWidth", 0)
    phone.audit()
    phone.follow("Back")
    page.get_by_label("Name or house number").fill("tom")
    expect(page.get_by_text("Nobody was found.")).to_be_visible()
    page.get_by_label("Name or house number").fill("zoe o'neil 14")
    expect(page.get_by_text("No. 14a")).to_be_visible()
    phone.audit()
