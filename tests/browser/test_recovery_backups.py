"""Automatic backups are set up by keyboard, and the page shows their end without a reload."""

from pathlib import Path

import pytest
from audit import audit_page
from playwright.sync_api import expect

from windows import NARROW, MakeWebPeer, OpenWindow

pytestmark = pytest.mark.slow


def test_setting_up(open_window: OpenWindow, make_web_peer: MakeWebPeer, tmp_path: Path) -> None:
    own = make_web_peer()
    stick = tmp_path / "stick"
    stick.mkdir()
    own.call("lichen.noteWordsChecked", own.feed)
    window = open_window(own)
    page = window.page
    window.go("/settings/data")
    page.get_by_role("link", name="Have encrypted backups made automatically").click()
    page.get_by_label("Every week").check()
    audit_page(page)
    page.get_by_label("Folder on this computer").fill(str(stick))
    page.keyboard.press("Enter")
    expect(page.get_by_text("Last automatic backup")).to_be_visible()
    expect(page.get_by_role("heading", name="Every week")).to_be_visible()
    expect(page.get_by_role("progressbar")).to_be_hidden()
    page.set_viewport_size(NARROW)
    audit_page(page)
