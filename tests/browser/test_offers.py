"""An offer between two peers: its author without scripts, the neighbour with them."""

from pathlib import Path

import pytest
from audit import audit_page
from PIL import Image
from playwright.sync_api import expect
from scenes import befriend

from windows import MakeWebPeer, OpenWindow

pytestmark = pytest.mark.slow


ODD = '"><b>x](y)' + "W" * 60


def test_an_open_page_shows_an_offer_and_its_withdrawal(
    open_window: OpenWindow, make_web_peer: MakeWebPeer, tmp_path: Path
) -> None:
    author_peer = make_web_peer()
    other = make_web_peer()
    befriend(author_peer, other)
    author_peer.connect(other.address)
    author = open_window(author_peer, java_script_enabled=False).page
    reader = open_window(other).page
    Image.new("RGB", (300, 100), "green").save(tmp_path / "thing.png")
    reader.goto(f"{other.origin}/market")
    expect(reader.get_by_text("Nothing in this list")).to_be_visible()

    author.goto(f"{author_peer.origin}/market/add")
    for label in ("What?", "Area"):
        author.get_by_label(label).fill(ODD)
    author.get_by_label("Choose a picture").set_input_files(tmp_path / "thing.png")
    author.get_by_role("button", name="Publish").click()
    expect(reader.locator(".offer-picture img")).to_have_js_property("naturalWidth", 300)

    reader.reload()  # nothing is replaced while axe runs
    audit_page(reader)
    reader.get_by_role("link", name=ODD).click()
    expect(reader.get_by_role("link", name="I would like this")).to_be_visible()
    author.get_by_role("button", name="Withdraw").click()
    expect(reader.get_by_text("Closed", exact=True)).to_be_visible()


def test_the_draft_of_an_offer_keeps_its_choices_and_picture(
    open_window: OpenWindow, make_web_peer: MakeWebPeer, tmp_path: Path
) -> None:
    window = open_window(make_web_peer())
    window.go("/market/add")
    page = window.page
    Image.new("RGB", (300, 100), "green").save(tmp_path / "thing.png")
    page.get_by_label("Choose a picture").set_input_files(tmp_path / "thing.png")
    expect(page.get_by_text("Draft saved on this computer, encrypted.")).to_be_visible()
    with page.expect_response(lambda sent: "side=need" in (sent.request.post_data or "")):
        page.get_by_label("I need").check()
    page.route("**/market/draft", lambda route: route.abort())
    page.get_by_label("What?").fill("Ladder")
    expect(page.get_by_text("Draft saved in this browser, encrypted")).to_be_visible()
    assert "Ladder" not in page.evaluate("JSON.stringify(localStorage)")
    page.unroute("**/market/draft")

    window.go("/market/add")
    expect(page.get_by_label("What?")).to_have_value("Ladder")
    expect(page.get_by_label("I need")).to_be_checked()
    expect(page.get_by_role("button", name="Remove the picture")).to_be_visible()
    audit_page(page)
    page.get_by_label("What?").press("Control+Enter")
    expect(page.locator(".offer-picture img")).to_have_js_property("naturalWidth", 300)
    window.go("/market/add")
    expect(page.get_by_label("What?")).to_have_value("")
