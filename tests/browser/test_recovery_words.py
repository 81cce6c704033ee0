"""A new person writes down the recovery words, prints them, and checks them."""

import re

import pytest
from audit import audit_page
from playwright.sync_api import expect

from lichen.features.recovery.words import read_words
from windows import MakeWebPeer, OpenWindow, whole_text

pytestmark = pytest.mark.slow


def test_from_settings_to_checked_words(
    make_web_peer: MakeWebPeer, open_window: OpenWindow
) -> None:
    peer = make_web_peer()
    window = open_window(peer)
    page = window.page
    urls = []
    page.on("request", lambda request: urls.append(request.url))
    page.add_init_script("window.print = () => { document.title = 'printed' }")
    window.go("/settings")
    page.get_by_role("link", name="Recovery and backups").click()
    page.get_by_role("link", name="Write down my words").click()
    page.get_by_role("button", name="Show my words").click()
    page.get_by_role("button", name="Print").click()
    expect(page).to_have_title("printed")
    audit_page(page)
    words = re.findall("[a-z]+", whole_text(page.locator(".recovery-words")))

    page.emulate_media(media="print")
    sheet = page.locator("body").inner_text()
    assert read_words(sheet).id == peer.feed
    assert peer.feed in sheet
    assert "Check my words" not in sheet
    page.emulate_media(media="screen")

    page.get_by_role("link", name="Check my words").click()
    expect(page.get_by_role("heading", name="Check my words")).to_be_visible()
    for field in page.locator("input[name^=word-]").all():
        field.fill(words[int(str(field.get_attribute("name")).removeprefix("word-")) - 1])
    page.keyboard.press("Enter")
    expect(page.get_by_text("Your words are correct.")).to_be_visible()
    expect(page.get_by_text("Written down and checked")).to_be_visible()

    window.go("/welcome")
    page.get_by_role("link", name="I already have an identity").click()
    page.get_by_label("Recovery words").fill(" ".join(words) + "xx")
    page.get_by_role("button", name="Continue").click()
    expect(page.get_by_role("alert")).to_contain_text(f"Word 24, “{words[-1]}xx”")

    assert peer.call("status")["ownSequence"] == 0, "a running peer publishes nothing by itself"
    stored = page.evaluate("JSON.stringify([localStorage, sessionStorage])")
    for text in (peer.printed, stored, *urls):  # the peer runs with --verbose
        assert not re.search(rf"{words[0]}\W.*{words[1]}\W.*{words[2]}|word-\d", text)
