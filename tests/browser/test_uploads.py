"""What a browser does with a file before the peer has it: shrinking, refusing, resuming, asking."""

from base64 import b64decode, b64encode
from io import BytesIO
from pathlib import Path

import pytest
from audit import audit_page
from PIL import Image, ImageChops, ImageOps
from playwright.sync_api import FilePayload, Page, Request, expect
from village import Person

from lichen.node.attachments.scaler import PICTURE_PIXELS_MAX
from lichen.node.interface.paths import segment_of
from windows import NARROW, MakeWebPeer, OpenWindow, Window

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


PADDING_BYTES = 600_000
"""Makes a plain picture large enough to be shrunk, as the video in a motion photo does."""
PREPARE = """async ([data, padding]) => {
  const script = document.querySelector("script[src$='/files.js']");
  const { prepare } = await import(new URL("upload.js", script.src));
  const bytes = Uint8Array.from(atob(data), (sign) => sign.charCodeAt(0));
  const file = new File([bytes, new Uint8Array(padding)], "a.jpg", { type: "image/jpeg" });
  const small = await prepare(file);
  if (small === file) return null;
  return btoa(String.fromCharCode(...new Uint8Array(await small.arrayBuffer())));
}"""
BROKEN_BROWSERS = {
    "ignores the orientation": """
        const decode = createImageBitmap;
        window.createImageBitmap = async (blob) => {
          const bytes = new Uint8Array(await blob.arrayBuffer());
          if (bytes[21] === 0xe1) bytes[21] = 0xfe; // Exif becomes a comment
          return decode(new Blob([bytes]));
        };""",
    "hides what a canvas holds": """
        const { toBlob } = HTMLCanvasElement.prototype;
        HTMLCanvasElement.prototype.toBlob = function (...rest) {
          toBlob.apply(this.cloneNode(), rest);
        };""",
    "has no memory for large pictures": """
        const { drawImage } = CanvasRenderingContext2D.prototype;
        CanvasRenderingContext2D.prototype.drawImage = function (picture, ...rest) {
          if (picture.width < 100) drawImage.call(this, picture, ...rest);
        };""",
}
CHAT = f"/private/{segment_of(Person(301, 'Cy').id)}"


@pytest.fixture
def window(make_web_peer: MakeWebPeer, open_window: OpenWindow) -> Window:
    return open_window(make_web_peer())


def quarters(size: tuple[int, int], orientation: int = 1, kind: str = "JPEG") -> bytes:
    """Return a picture with a different grey in each quarter."""
    exif = Image.Exif()
    exif[0x0112] = orientation
    out = BytesIO()
    greys = Image.frombytes("L", (2, 2), bytes([0, 80, 160, 240]))
    greys.resize(size, Image.Resampling.NEAREST).save(out, kind, exif=exif)
    return out.getvalue()


def prepared(page: Page, data: bytes) -> Image.Image | None:
    """Return what the browser would send, or None if that is the original."""
    small = page.evaluate(PREPARE, [b64encode(data).decode(), PADDING_BYTES])
    return Image.open(BytesIO(b64decode(small))) if small else None


def chosen(name: str, data: bytes) -> FilePayload:
    return FilePayload(name=name, mimeType="application/octet-stream", buffer=data)


@pytest.mark.vital
def test_only_ordinary_photos_are_shrunk_and_only_by_a_sound_browser(window: Window) -> None:
    page = window.page
    window.go("/write")
    for orientation in range(1, 9):
        data = quarters((1800, 900), orientation)
        upright = ImageOps.exif_transpose(Image.open(BytesIO(data)))
        upright.thumbnail((PICTURE_PIXELS_MAX, PICTURE_PIXELS_MAX))
        small = prepared(page, data)
        assert small is not None
        assert small.size == upright.size
        assert max(ImageChops.difference(small.convert("L"), upright).reduce(100).tobytes()) < 5
    for data, size in (
        (quarters((2000, 600)), (2000, 600)),
        (quarters((2000, 800)), (1600, 640)),
        (quarters((4335, 1700), orientation=6), (1600, 4080)),
    ):
        small = prepared(page, data)
        assert small is not None
        assert small.size == size
    for data in (quarters((1800, 900), kind="PNG"), b"\xff\xd8\xff"):
        assert prepared(page, data) is None
    for fault, script in BROKEN_BROWSERS.items():
        window.reload()
        page.evaluate(f"() => {{ {script} }}")
        assert prepared(page, quarters((1800, 900))) is None, fault


def test_a_profile_photo_is_checked_and_shrunk_in_its_field(window: Window) -> None:
    page = window.page
    window.go(f"/people/{segment_of(window.peer.feed)}/edit")
    field = page.get_by_label("Picture")
    field.set_input_files(chosen("plan.pdf", b"%PDF-1.4"))
    expect(page.get_by_text("Only a picture fits here")).to_be_visible()
    expect(field).to_have_value("")
    # Save is pressed in the moment of choosing, and must wait for the smaller file.
    field.evaluate("""(field) => {
      addEventListener("change", () => field.form.querySelector(".do").click());
      addEventListener("submit", () => (sessionStorage.size ??= field.files[0].size));
    }""")
    field.set_input_files(chosen("me.jpg", quarters((1800, 900)) + bytes(PADDING_BYTES)))
    page.wait_for_url(lambda url: "/edit" not in url)
    assert int(page.evaluate("sessionStorage.size")) < PADDING_BYTES
    expect(page.locator("main img[src^='/blob/']").first).to_be_visible()


def test_files_are_refused_unsent_or_wait_for_the_line(window: Window, tmp_path: Path) -> None:
    page = window.page
    page.set_viewport_size(NARROW)
    window.go(CHAT)
    requests = list[Request]()
    page.on("request", lambda request: requests.append(request))  # noqa: PLW0108
    picker = page.get_by_label("Add pictures or files")
    with (tmp_path / "party.mp4").open("wb") as video:
        video.truncate(60_000_000)
    picker.set_input_files(video.name)
    expect(page.get_by_text("it has 60 MB, and the limit is 5.1 MB. Cut the video")).to_be_visible()
    page.locator("[data-files]").evaluate("(box) => (box.dataset.noHeic = 'No HEIC here.')")
    picker.set_input_files(chosen("a.jpg", b"\0\0\0\x18ftypheic" + bytes(99)))
    expect(page.get_by_text("No HEIC here.")).to_be_visible()
    assert not [request for request in requests if request.url.endswith("/files")]
    for name in ("party.mp4", "a.jpg"):
        page.get_by_role("button", name="Remove").filter(has_text=name).click()

    window.context.set_offline(True)
    names = [f"note-{number}.txt" for number in range(20)]
    picker.set_input_files([chosen(name, b"words") for name in names])
    expect(page.get_by_text("This file is added when it is back.")).to_be_in_viewport()
    page.evaluate("() => { window.confirm = (question) => !(window.asked = question); }")
    back = page.locator("main a[href='/private']").first
    back.click()
    assert "will not be sent" in page.evaluate("window.asked")
    assert not page.evaluate("dispatchEvent(new Event('beforeunload', { cancelable: true }))")

    window.context.set_offline(False)
    expect(page.get_by_text("Files added: 20 of 20")).to_be_in_viewport()
    expect(page.locator("[data-list] .files-name")).to_have_text(names)
    expect(page.get_by_role("button", name="Send encrypted")).to_be_in_viewport(ratio=1)
    page.get_by_role("button", name="Remove").filter(has_text="note-0.txt").click()
    picker.set_input_files(video.name)
    expect(page.get_by_text("Cut the video")).to_be_in_viewport(ratio=1)
    audit_page(page)
    back.click()
    page.wait_for_url("**/private")
