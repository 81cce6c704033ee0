"""An offer between two peers: its author without scripts, the neighbour with them."""

from pathlib import Path

from audit import audit_page
from PIL import Image
from playwright.sync_api import expect
from scenes import befriend
from windows import MakeWebPeer, OpenWindow

ODD = '"><b>x](y)' + "W" * 60


def test_an_open_page_shows_an_offer_and_its_withdrawal(
    open_window: OpenWindow, make_web_peer: MakeWebPeer, tmp_path: Path
) -> None:
    one, other = make_web_peer(), make_web_peer()
    befriend(one, other)
    one.connect(other.address)
    author, reader = open_window(one, java_script_enabled=False).page, open_window(other).page
    Image.new("RGB", (300, 100), "green").save(tmp_path / "thing.png")
    reader.goto(f"{other.origin}/market")
    expect(reader.get_by_text("Nothing in this list")).to_be_visible()

    author.goto(f"{one.origin}/market/add")
    for label in ("What?", "Area"):
        author.get_by_label(label).fill(ODD)
    author.get_by_label("Picture").set_input_files(tmp_path / "thing.png")
    author.get_by_role("button", name="Publish").click()
    expect(reader.locator(".offer-picture img")).to_have_js_property("naturalWidth", 300)

    reader.reload()  # nothing is replaced while axe runs
    audit_page(reader)
    reader.get_by_role("link", name=ODD).click()
    expect(reader.get_by_role("link", name="I would like this")).to_be_visible()
    author.get_by_role("button", name="Withdraw").click()
    expect(reader.get_by_text("Closed", exact=True)).to_be_visible()
