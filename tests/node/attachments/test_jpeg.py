"""A JPEG that browsers show is taken, upright and without camera data."""

from io import BytesIO
from typing import Any

import pytest
from PIL import Image, ImageOps

from lichen.node.attachments import scaler
from lichen.node.attachments.scaler import shrink_whole

SECRET = b"52.5200N-hidden"
ORIENTATION = 0x0112


def saved(mode: str = "RGB", kind: str = "JPEG", **more: Any) -> bytes:
    """Return a picture whose top left corner is red."""
    image = Image.linear_gradient("L").resize((160, 120)).convert("RGB")
    image.paste("red", (0, 0, 48, 48))
    out = BytesIO()
    image.convert(mode).save(out, kind, **more)
    return out.getvalue()


PLAIN = saved(comment=SECRET)
PROGRESSIVE = saved(progressive=True)


def with_segment(marker: int, body: bytes) -> bytes:
    return PLAIN[:2] + bytes([0xFF, marker]) + (len(body) + 2).to_bytes(2) + body + PLAIN[2:]


SHOWN = {
    "no end": PLAIN[:-2],
    "cut off": PLAIN[:-150],
    "progressive, cut off": PROGRESSIVE[:-150],
    "progressive, cut in a table": PROGRESSIVE[: PROGRESSIVE.rindex(b"\xff\xc4") + 9],
    "an invalid marker": PLAIN[:-99] + b"\xff\x33" + PLAIN[-97:],
    "a stray table": PLAIN[:-99] + b"\xff\xc4\0\5" + PLAIN[-95:],
    "bytes between segments": PLAIN.replace(b"\xff\xdb", b"\0\1\xff\xff\xdb", 1),
    "a motion photo": PLAIN + b"\0\0\0\x18ftypmp42" + SECRET,
    "a second picture without an end before it": PROGRESSIVE[:-2] + PLAIN,
    "MPO": saved(kind="MPO", save_all=True, append_images=[Image.new("RGB", (9, 9))]),
    "broken MPO": with_segment(0xE2, b"MPF\0II*\0" + SECRET),
    "broken EXIF": with_segment(0xE1, b"Exif\0\0" + SECRET),
    "broken profile": with_segment(0xE2, b"ICC_PROFILE\0\1\1" + SECRET),
    "empty profile": with_segment(0xE2, b"ICC_PROFILE\0"),
    "short JFIF": with_segment(0xE0, b"JFIF\0"),
    "short Adobe": with_segment(0xEE, b"Adobe"),
    "CMYK": saved("CMYK"),
    "RGB": saved(keep_rgb=True),
    "restart markers": saved(restart_marker_blocks=1),
}


@pytest.mark.parametrize("name", SHOWN)
def test_what_browsers_show_is_taken(name: str) -> None:
    shrunk = shrink_whole(SHOWN[name])
    image = Image.open(BytesIO(shrunk))
    assert image.size == (160, 120)
    assert image.getpixel((20, 20)) == pytest.approx((255, 0, 0), abs=9)
    assert SECRET not in shrunk


@pytest.mark.parametrize("kind", ["JPEG", "TIFF", "WEBP"])
def test_every_orientation_becomes_upright(kind: str) -> None:
    for orientation in range(1, 9):
        exif = Image.Exif()
        exif[ORIENTATION] = orientation
        data = saved(kind=kind, exif=exif)
        upright = ImageOps.exif_transpose(Image.open(BytesIO(data)))
        shrunk = Image.open(BytesIO(shrink_whole(data)))
        assert shrunk.size == upright.size
        actual, wanted = (list(image.resize((2, 2)).tobytes()) for image in (shrunk, upright))
        assert actual == pytest.approx(wanted, abs=9)


def test_a_large_panorama_is_not_decoded_in_full(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(scaler, "UNPACKED_PIXELS_MAX", 100_000)
    monkeypatch.setattr(scaler, "LONG_AREA_MAX", 100_000)
    data = scaler.save(Image.new("L", (1600, 200)), "JPEG")
    assert Image.open(BytesIO(shrink_whole(data))).size == (800, 100)
