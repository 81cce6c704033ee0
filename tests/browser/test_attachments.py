"""Two people show each other pictures and files: by button, drag and drop, paste, and by forms."""

import re
import wave
from base64 import b64encode
from io import BytesIO

import pytest
from audit import audit_page
from PIL import Image
from playwright.sync_api import FilePayload, Page, Route, expect
from recordings import PLACE, mp4

from lichen.node.interface.paths import segment_of
from windows import MakeWebPeer, OpenWindow, WebPeer, Window

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


TO_DROP = """([name, type, data]) => {
  const bytes = Uint8Array.from(atob(data), (sign) => sign.charCodeAt(0));
  const moved = new DataTransfer();
  moved.items.add(new File([bytes], name, { type }));
  return moved;
}"""
PASTE = """([name, type, data]) => {
  const bytes = Uint8Array.from(atob(data), (sign) => sign.charCodeAt(0));
  const clipboardData = new DataTransfer();
  clipboardData.items.add(new File([bytes], name, { type }));
  const event = new ClipboardEvent("paste", { clipboardData, bubbles: true, cancelable: true });
  document.querySelector("#text").dispatchEvent(event);
}"""
WIDTH = "(picture) => picture.complete && picture.naturalWidth"


def picture(colour: str, kind: str = "PNG") -> bytes:
    out = BytesIO()
    Image.new("RGB", (120, 80), colour).save(out, kind)
    return out.getvalue()


def sound() -> bytes:
    out = BytesIO()
    with wave.open(out, "wb") as file:
        file.setnchannels(1)
        file.setsampwidth(1)
        file.setframerate(8000)
        file.writeframes(bytes(8000))
    return out.getvalue()


def chosen(name: str, data: bytes) -> FilePayload:
    return FilePayload(name=name, mimeType="application/octet-stream", buffer=data)


def choose(page: Page, *files: FilePayload) -> None:
    page.get_by_label("Add pictures or files").set_input_files(files)


def until_seen(window: Window, name: str) -> None:
    """Open the page again until a picture is on it."""
    for _attempt in range(100):
        image = window.page.get_by_role("img", name=name)
        if image.count():
            image.scroll_into_view_if_needed()
            expect(image).to_have_js_property("naturalWidth", 120)
            return
        window.page.wait_for_timeout(100)
        window.reload()
    raise AssertionError(f"{name!r} never came")


@pytest.fixture
def two(make_web_peer: MakeWebPeer) -> tuple[WebPeer, WebPeer]:
    """Return two peers whose owners follow each other, connected."""
    ada = make_web_peer()
    bo = make_web_peer()
    for peer, other in ((ada, bo), (bo, ada)):
        peer.follow(other.feed)
    ada.connect(bo.address)
    ada.wait_for({bo.feed: 1})
    bo.wait_for({ada.feed: 1})
    return ada, bo


@pytest.mark.parametrize("has_scripts", [True, False], ids=["live", "by-forms"])
def test_one_shows_pictures_to_the_other(
    two: tuple[WebPeer, WebPeer], open_window: OpenWindow, has_scripts: bool
) -> None:
    ada, bo = (open_window(peer, java_script_enabled=has_scripts) for peer in two)
    bo.peer.publish({"type": "post", "text": "Something to read meanwhile."})
    bo.go("/")
    ada.go("/write")
    page = ada.page
    page.get_by_label("Your text").fill("The oven is dry.")
    choose(page, chosen("a.png", picture("red")), chosen("b.jpg", picture("blue", "JPEG")))
    if not has_scripts:
        page.get_by_role("button", name="Publish").click()
        expect(page.get_by_text("nothing is published yet")).to_be_visible()
    descriptions = page.get_by_label("What does this picture show?")
    expect(descriptions).to_have_count(2)
    descriptions.nth(0).fill("A red [clay] oven")
    descriptions.nth(1).fill("Blue sky")
    page.get_by_role("button", name="Publish").click()
    page.wait_for_url("**/thread/**")
    for name in ("A red [clay] oven", "Blue sky"):
        expect(page.get_by_role("img", name=name)).to_have_js_property("naturalWidth", 120)
    if has_scripts:
        bo.page.locator(".fresh").click()
        expect(bo.page.get_by_role("img", name="Blue sky")).to_have_js_property("naturalWidth", 120)
    until_seen(bo, "A red [clay] oven")


def test_dropped_and_pasted_files_are_listed_described_and_removed(
    two: tuple[WebPeer, WebPeer], open_window: OpenWindow
) -> None:
    window = open_window(two[0])
    window.go("/write")
    page = window.page
    text = window.page.get_by_label("Your text")
    data = b64encode(picture("green")).decode()
    dropped = page.evaluate_handle(TO_DROP, ["green.png", "image/png", data])
    for event in ("dragover", "drop"):
        page.dispatch_event("#text", event, {"dataTransfer": dropped})
    expect(page.get_by_label("What does this picture show?")).to_have_count(1)
    data = b64encode(picture("yellow")).decode()
    page.evaluate(PASTE, ["yellow.png", "image/png", data])
    expect(page.get_by_label("What does this picture show?")).to_have_count(2)
    choose(page, chosen("plan [1].pdf", b"%PDF-1.4"), chosen("heron.wav", sound()))
    expect(page.get_by_text("heron.wav", exact=True).first).to_be_visible()
    audit_page(page)

    # By keyboard: describe the first, and take the second away.
    first = page.get_by_label("What does this picture show?").first
    first.focus()
    page.keyboard.type("Green")
    page.keyboard.press("Enter")  # does not send
    expect(text).to_have_value("")
    for _stop in range(4):
        page.keyboard.press("Tab")
    expect(page.get_by_role("button", name="Remove").nth(1)).to_be_focused()
    page.keyboard.press("Enter")
    expect(page.get_by_label("What does this picture show?")).to_have_count(1)
    expect(page.get_by_label("Add pictures or files")).to_be_focused()

    # The size is shown only near the limit, and is that of the signed message.
    expect(page.locator("[data-size-used]")).to_be_hidden()
    expect(page.get_by_label("Take a photo")).to_be_hidden()
    text.fill("a" * 6500)
    expect(page.locator("[data-size-used]")).to_be_visible()
    counted = page.locator("[data-size-used]").inner_text()
    page.get_by_role("button", name="Preview").click()
    expect(page.get_by_role("heading", name="As others will see it")).to_be_visible()
    signed = page.locator("[data-size-used]").inner_text()
    assert abs(int(counted.replace(",", "")) - int(signed.replace(",", ""))) < 30

    # A picture can be placed in the text, where it stays, and all of it is restored later.
    text.fill("Before After")
    text.evaluate("(field) => field.setSelectionRange(6, 6)")
    page.get_by_role("button", name="Place it in the text").first.click()
    expect(text).to_have_value(re.compile(r"^Before\n\n!\[Green\]\(&\S+\)\n\nAfter$"))
    text.fill(text.input_value().replace("Green", "Meadow"))
    expect(first).to_have_value("Meadow")
    expect(page.get_by_text("Draft saved on this computer.")).to_be_visible()
    window.go("/write")
    expect(first).to_have_value("Meadow")
    expect(text).to_have_value(re.compile(r"^Before\n\n!\[Meadow\]\(&\S+\)\n\nAfter$"))
    text.press("Control+Enter")
    page.wait_for_url("**/thread/**")
    expect(page.get_by_role("img", name="Meadow")).to_have_js_property("naturalWidth", 120)
    assert page.get_by_label("heron.wav").evaluate("(player) => player.tagName") == "AUDIO"
    with page.expect_download() as download:
        page.get_by_role("link", name="plan [1].pdf").click()
    assert download.value.suggested_filename == "plan [1].pdf"
    audit_page(page)


def test_a_phone_retries_an_upload_swipes_through_pictures_and_uses_the_menu(
    make_web_peer: MakeWebPeer, open_window: OpenWindow
) -> None:
    window = open_window(make_web_peer(), has_touch=True, is_mobile=True)
    window.context.grant_permissions(["clipboard-read", "clipboard-write"])
    window.go("/write")
    page = window.page
    page.route("**/files", lambda route: route.fulfill(status=507), times=1)
    camera = page.get_by_label("Take a photo")
    expect(camera).to_be_visible()
    camera.set_input_files(chosen("a.png", picture("red")))
    expect(page.get_by_role("alert")).to_contain_text("not enough disk space")
    held: list[Route] = []
    page.route("**/files", lambda route: held.append(route), times=1)  # noqa: PLW0108
    with page.expect_request("**/files"):
        page.get_by_role("button", name="Try again").click()
    expect(page.get_by_role("progressbar", name="Upload")).to_be_visible()
    expect(page.get_by_role("button", name="Publish")).to_be_disabled()
    held[0].continue_()
    descriptions = page.get_by_label("What does this picture show?")
    descriptions.fill("R")
    choose(page, chosen("b.png", picture("blue")))
    expect(descriptions).to_have_count(2)
    expect(descriptions.first, "a finished upload does not interrupt typing").to_be_focused()
    page.keyboard.type("ed")
    descriptions.last.fill("Blue")
    page.keyboard.press("Meta+Enter")

    page.locator(".photos").get_by_role("link", name="Red").click()
    dialog = page.get_by_role("dialog")
    expect(dialog.get_by_role("img")).to_have_accessible_name("Red")
    audit_page(page)
    for event, across in (("touchstart", 300), ("touchend", 100)):
        touches = [{"identifier": 0, "clientX": across, "clientY": 300}]
        dialog.dispatch_event(event, {"touches": touches, "changedTouches": touches})
    expect(dialog.get_by_role("img")).to_have_accessible_name("Blue")
    page.keyboard.press("ArrowRight")
    expect(dialog.get_by_role("img")).to_have_accessible_name("Red")
    page.keyboard.press("Escape")
    expect(page.get_by_role("link", name="Red")).to_be_focused()

    more = page.get_by_role("link", name="More actions")
    more.press("Enter")
    expect(dialog.get_by_role("button", name="Add bookmark")).to_be_focused()
    audit_page(page)
    page.keyboard.press("Enter")
    expect(page.get_by_text("Bookmarked.")).to_be_visible()
    expect(more).to_be_focused()
    more.press("Enter")
    expect(dialog.get_by_role("button", name="Remove bookmark")).to_be_focused()
    page.keyboard.press("ArrowDown")
    page.keyboard.press("Enter")
    dialog.get_by_label("Name of a tag").fill("ovens")
    page.keyboard.press("Enter")
    expect(dialog.get_by_role("button", name="Remove: ovens")).to_be_visible()
    dialog.get_by_text("Copy link").click()
    expect(page.get_by_text("Link copied.")).to_be_visible()
    assert page.evaluate("navigator.clipboard.readText()").startswith("ssb:message/classic/")


@pytest.mark.vital
def test_a_location_is_warned_of_and_a_long_screenshot_scrolls(
    make_web_peer: MakeWebPeer, open_window: OpenWindow
) -> None:
    window = open_window(make_web_peer())
    out = BytesIO()
    window.go("/write")
    page = window.page
    warning = window.page.get_by_text("says where it was made")
    choose(page, chosen("garden.mp4", mp4(b"vide", beside=PLACE)))
    expect(warning).to_be_visible()
    page.get_by_role("button", name="Remove").click()
    expect(warning).to_be_hidden()

    Image.new("L", (400, 4000), "white").save(out, "PNG")
    choose(page, chosen("recipe.png", out.getvalue()))
    page.get_by_label("What does this picture show?").fill("__Recipe__")
    page.get_by_role("button", name="Publish").click()
    page.wait_for_url("**/thread/**")
    expect(page.get_by_role("img", name="__Recipe__")).to_have_js_property("width", 400)
    audit_page(page)


def test_bad_files_are_refused_with_a_reason_and_the_text_stays(
    two: tuple[WebPeer, WebPeer], open_window: OpenWindow
) -> None:
    window = open_window(two[0])
    window.go("/write")
    page = window.page
    page.get_by_label("Your text").fill("Look")
    for name, data, reason in (
        ("photo.psd", b"8BPS" + bytes(99), "PSD"),
        ("none.txt", b"", "none.txt is empty"),
        ("large.zip", b"PK\3\4" + bytes(5_242_880), "it has 5.3 MB, and the limit is 5.2 MB"),
    ):
        choose(page, chosen(name, data))
        expect(page.get_by_role("alert").filter(has_text=reason)).to_be_visible()
    expect(page.get_by_label("Your text")).to_have_value("Look")
    assert page.get_by_role("button", name="Publish").is_enabled()
    by_forms = open_window(two[0], java_script_enabled=False)
    by_forms.go("/write?anew")
    by_forms.page.get_by_label("Your text").fill("Look again")
    choose(by_forms.page, chosen("photo.psd", b"8BPS" + bytes(99)))
    by_forms.page.get_by_role("button", name="Publish").click()
    expect(by_forms.page.get_by_role("alert")).to_contain_text("PSD")
    expect(by_forms.page.get_by_label("Your text")).to_have_value("Look again")


def test_a_missing_picture_says_what_it_shows_and_appears_when_it_comes(
    make_web_peer: MakeWebPeer, open_window: OpenWindow
) -> None:
    ada = make_web_peer()
    bo = make_web_peer()
    bo.follow(ada.feed)
    ada.follow(bo.feed)
    ada.connect(bo.address)
    bo.wait_for({ada.feed: 1})
    out = picture("purple")
    holder = open_window(make_web_peer()).peer  # somebody else has the picture first
    blob = holder.add_blob(out)
    ada.publish({"type": "post", "text": f"![A heron]({blob})"})
    bo.wait_for({ada.feed: 2})
    window = open_window(bo)
    window.go(f"/people/{segment_of(ada.feed)}")
    page = window.page
    expect(page.get_by_text("A heron")).to_be_visible()
    expect(page.get_by_text("Connected computers are being asked for it.")).to_be_visible()
    audit_page(page)
    bo.connect(holder.address)
    expect(page.get_by_role("img", name="A heron")).to_have_js_property("naturalWidth", 120)
    page.get_by_role("link", name="A heron").click()
    expect(page.get_by_role("dialog").get_by_role("img", name="A heron")).to_be_visible()


def test_settings_show_disk_use(two: tuple[WebPeer, WebPeer], open_window: OpenWindow) -> None:
    window = open_window(two[0])
    window.peer.add_blob(bytes(2_000_000))
    window.go("/settings/storage")
    page = window.page
    expect(page.get_by_text("2 MB of 5 GB taken")).to_be_visible()
    expect(page.get_by_text("2 MB, 1 file")).to_be_visible()
    page.get_by_role("button", name="10 GB").click()
    expect(page.get_by_text("2 MB of 10 GB taken")).to_be_visible()
    audit_page(page)
