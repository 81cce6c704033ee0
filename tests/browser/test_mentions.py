"""Choosing whom a mention means: with radio buttons and keyboard, with and without scripts."""

import pytest
from audit import audit_page
from playwright.sync_api import expect

from lichen.feed.identity import generate_identity
from windows import MakeWebPeer, OpenWindow, WebPeer

pytestmark = pytest.mark.slow


ANNA, OTHER = (generate_identity(bytes([number]) * 32).id for number in (1, 2))


@pytest.fixture(scope="module")
def peer(make_web_peer: MakeWebPeer) -> WebPeer:
    writer: WebPeer = make_web_peer()
    for feed in (ANNA, OTHER):
        writer.command("name", feed, "Anna Lee")
    return writer


@pytest.mark.parametrize("has_scripts", [True, False])
def test_who_is_meant_is_asked_and_chosen_by_keyboard(
    has_scripts: bool, open_window: OpenWindow, peer: WebPeer
) -> None:
    window = open_window(peer, java_script_enabled=has_scripts)
    page = window.page
    window.go("/write")
    typed = f"Is @Anna Lee here ({has_scripts}), or @Zoe?"
    page.get_by_label("Your text").fill(typed)
    page.get_by_role("textbox", name="Channel").fill("#late")
    page.get_by_role("button", name="Publish").click()
    group = page.get_by_role("group", name="Who is @Anna Lee?")
    radios = group.get_by_role("radio")
    expect(radios).to_have_count(3)
    expect(radios.first).to_be_focused()
    expect(page.get_by_label("Your text")).to_have_value(typed)
    expect(page.get_by_role("textbox", name="Channel")).to_have_value("#late")
    expect(page.get_by_text("Not recognised as a mention: @Zoe.")).to_be_visible()
    if has_scripts:
        audit_page(page)
    page.keyboard.press("Space")
    page.keyboard.press("ArrowDown")
    expect(radios.nth(1)).to_be_checked()
    chosen = radios.nth(1).get_attribute("value")
    page.get_by_role("button", name="Publish").press("Enter")
    expect(page.get_by_role("article").get_by_role("link", name="@Anna Lee")).to_be_visible()
    (post,) = [text for _key, text in peer.messages(peer.feed) if f"({has_scripts})" in text]
    assert f"[@Anna Lee]({chosen})" in post
