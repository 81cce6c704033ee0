"""Saves the pictures of the manual. Only ``make screenshots`` puts them into the repository."""

import os
from base64 import b64encode
from collections.abc import Iterator, Sequence
from io import BytesIO
from pathlib import Path

import pytest
from chromium import find_browser
from PIL import Image
from playwright.sync_api import Browser, Locator

from windows import PAINTING_FLAGS

COMMITTED = Path(__file__).resolve().parents[2] / "docs" / "screenshots"
BYTES_MAX = 150_000
GAP = 8
COLOURS_MIN = 32
"""The edges of any painted text have more."""
BOX_IN_VIEW = """([part]) => {
  part.scrollIntoView({ block: "center", behavior: "instant" });
  const { x, y, width, height } = part.getBoundingClientRect();
  return { x, y, width, height };
}"""
DEVICES = """
<body style="margin: 0; padding: 16px; width: max-content; display: flex; gap: 12px;
  align-items: end">
  <div>
    <img src="data:image/png;base64,{}" style="display: block; margin: 0 36px;
      border: 16px solid #26332b; border-radius: 24px 24px 0 0">
    <div style="height: 22px; background: #a9b5ad; border-radius: 4px 4px 22px 22px"></div>
  </div>
  <img src="data:image/png;base64,{}" style="border: solid #26332b; border-width: 26px 12px;
    border-radius: 38px">
</body>
"""


@pytest.fixture(scope="module")
def browser(browser: Browser) -> Iterator[Browser]:
    """Return a browser that paints. A file that takes pictures imports this fixture."""
    with browser.browser_type.launch(executable_path=find_browser(), args=PAINTING_FLAGS) as own:
        yield own


def picture_of(part: Locator) -> bytes:
    """Return a screenshot of a part of a page, even if a live update replaces it meanwhile."""
    part.wait_for()
    return part.page.screenshot(clip=part.evaluate_all(BOX_IN_VIEW))


def save_picture(name: str, data: bytes, scratch: Path) -> None:
    """Write a screenshot as a PNG with a palette, into ``scratch`` in an ordinary test run."""
    path = (COMMITTED if os.environ.get("LICHEN_RENEW_PICTURES") else scratch) / f"{name}.png"
    with Image.open(BytesIO(data)) as image:
        reduced = image.convert("RGB").quantize(256, dither=Image.Dither.NONE)
    assert len(reduced.getcolors()) >= COLOURS_MIN, "the browser does not paint"
    reduced.save(path, optimize=True)
    assert path.stat().st_size <= BYTES_MAX


def side_by_side(screenshots: Sequence[bytes]) -> bytes:
    """Return screenshots of one size in a row, with a line between them."""
    images = [Image.open(BytesIO(screenshot)) for screenshot in screenshots]
    step = images[0].width + GAP
    row = Image.new("RGB", (step * len(images) - GAP, images[0].height), "#a9b5ad")
    for index, image in enumerate(images):
        row.paste(image, (step * index, 0))
    row.save(saved := BytesIO(), "PNG")
    return saved.getvalue()


def on_devices(browser: Browser, computer: bytes, phone: bytes) -> bytes:
    """Return two screenshots side by side, framed as a laptop and a phone."""
    with browser.new_page(viewport={"width": 1800, "height": 900}) as page:
        html = DEVICES.format(b64encode(computer).decode(), b64encode(phone).decode())
        page.set_content(f"<!doctype html>{html}")
        return page.locator("body").screenshot()
