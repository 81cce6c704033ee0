"""The button that copies a link or key (``data-copy`` in meeting.js)."""

import pytest
from playwright.sync_api import expect

from windows import MakeWebPeer, OpenWindow

pytestmark = pytest.mark.slow


SELECTED_TEXT = "(field) => field.value.slice(field.selectionStart, field.selectionEnd)"


def test_the_text_is_selected_if_the_browser_refuses_to_copy_it(
    make_web_peer: MakeWebPeer, open_window: OpenWindow
) -> None:
    window = open_window(make_web_peer())
    page = window.page
    window.go("/settings/data")
    page.get_by_label("Name of a new access key").fill("Script")
    page.keyboard.press("Enter")
    field = page.get_by_label("Copy the access key now")
    button = page.locator("[data-copy=token]")
    token = field.input_value()

    window.context.grant_permissions([])  # denies all others
    button.click()
    expect(field).to_be_focused()
    assert field.evaluate(SELECTED_TEXT) == token
    expect(button).not_to_have_text("Copied")
    assert window.faults == []

    window.context.grant_permissions(["clipboard-read", "clipboard-write"])
    button.click()
    expect(button).to_have_text("Copied")
    assert page.evaluate("navigator.clipboard.readText()") == token
