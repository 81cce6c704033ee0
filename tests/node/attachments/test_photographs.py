"""Photographs from phones: large, wide-gamut, rotated, multi-picture, or HEIC."""

import asyncio
import struct
import sys
from io import BytesIO
from pathlib import Path

import pillow_heif
import pytest
from PIL import Image

from lichen.node.attachments import files, scaler
from lichen.node.attachments.files import prepare_face, prepare_picture
from lichen.node.attachments.scaler import PictureTooLargeError, shrink
from lichen.node.errors import ApiError
from lichen.node.interface import processes
from lichen.node.runtime.turns import for_member

pytestmark = pytest.mark.slow


P3_D50 = {
    b"rXYZ": (0.51512, 0.24120, -0.00105),
    b"gXYZ": (0.29198, 0.69225, 0.04189),
    b"bXYZ": (0.15710, 0.06657, 0.78407),
    b"wtpt": (0.96420, 1.0, 0.82491),
}
"""The primaries of Display P3, adapted to the ICC white point."""
SRGB_CURVE = (2.4, 1 / 1.055, 0.055 / 1.055, 1 / 12.92, 0.04045)
ORIENTATION = 0x0112


def face_of(data: bytes) -> bytes:
    return asyncio.run(prepare_face(data))


def fixed(*values: float) -> bytes:
    return b"".join(struct.pack(">i", round(value * 65536)) for value in values)


def display_p3() -> bytes:
    """Return the colour profile that phones embed (ICC.1, version 4)."""
    curve = b"para\0\0\0\0" + struct.pack(">HH", 3, 0) + fixed(*SRGB_CURVE)
    text = b"mluc\0\0\0\0" + struct.pack(">II2s2sII", 1, 12, b"en", b"US", 4, 28) + b"\0P\x003"
    tags = {name: b"XYZ \0\0\0\0" + fixed(*values) for name, values in P3_D50.items()}
    tags |= dict.fromkeys((b"rTRC", b"gTRC", b"bTRC"), curve) | {b"desc": text, b"cprt": text}
    table = b""
    body = b""
    start = 128 + 4 + 12 * len(tags)
    for name, data in tags.items():
        table += struct.pack(">4sII", name, start + len(body), len(data))
        body += data + b"\0" * (-len(data) % 4)
    head = struct.pack(">I4sI4s4s4s12s4s", start + len(body), b"", 0x04000000, b"mntr", b"RGB ",
                       b"XYZ ", b"", b"acsp")  # fmt: skip
    head = head.ljust(68, b"\0") + fixed(0.9642, 1.0, 0.82491)
    return head.ljust(128, b"\0") + struct.pack(">I", len(tags)) + table + body


def saved(image: Image.Image, kind: str = "JPEG", **more: object) -> bytes:
    out = BytesIO()
    image.save(out, kind, **more)  # type: ignore[arg-type]
    return out.getvalue()


def opened(data: bytes) -> Image.Image:
    image = Image.open(BytesIO(data))
    image.load()
    return image


def near(pixel: object, wanted: tuple[int, ...]) -> bool:
    assert isinstance(pixel, tuple)
    return all(abs(a - b) <= 4 for a, b in zip(pixel, wanted, strict=True))


@pytest.mark.parametrize("kind", ["JPEG", "PNG", "WEBP"])
def test_wide_colours_stay_what_they_are(kind: str) -> None:
    """The red and the green of sRGB are paler numbers in Display P3."""
    for stored, meant in (((234, 51, 35), (255, 0, 0)), ((117, 251, 76), (0, 255, 0))):
        image = Image.new("RGB", (40, 40), stored)
        face = opened(face_of(saved(image, kind, icc_profile=display_p3(), lossless=True)))
        assert near(face.getpixel((20, 20)), meant), kind
        assert "icc_profile" not in face.info
        assert near(opened(face_of(saved(image, kind))).getpixel((20, 20)), stored)


def test_wide_colours_with_transparency() -> None:
    image = Image.new("RGBA", (40, 40), (234, 51, 35, 100))
    face = opened(shrink(saved(image, "PNG", icc_profile=display_p3())))
    assert near(face.getpixel((20, 20)), (255, 0, 0, 100))


def test_two_hundred_megapixels_are_made_small() -> None:
    """The largest size that phones produce, with a profile, upside down."""
    image = Image.new("L", (16_320, 12_240), 200)
    image.paste(50, (0, 0, 16_320, 6_120))
    exif = Image.Exif()
    exif[ORIENTATION] = 3
    data = saved(image, exif=exif, quality=30)
    del image
    face = opened(face_of(data))
    assert face.size == (512, 512)
    assert near(face.getpixel((256, 100)), (200, 200, 200))
    assert near(face.getpixel((256, 400)), (50, 50, 50))


def test_memory_is_bounded_by_what_has_to_be_unpacked(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(scaler, "UNPACKED_PIXELS_MAX", 1_100_000)
    image = Image.new("RGB", (2048, 2048))
    assert opened(shrink(saved(image))).size == (512, 512)
    for data in (saved(image, progressive=True), saved(image, "PNG")):
        with pytest.raises(PictureTooLargeError):
            shrink(data)
    monkeypatch.setattr(scaler, "PIXELS_MAX", 4_000_000)
    with pytest.raises(PictureTooLargeError):
        shrink(saved(image))


def test_the_first_of_several_pictures_in_one_file() -> None:
    """Phones append a second picture for depth or brightness."""
    first = Image.new("RGB", (60, 40), "red")
    second = Image.new("RGB", (30, 20), "blue")
    data = saved(first, "MPO", save_all=True, append_images=[second])
    assert near(opened(shrink(data)).getpixel((20, 20)), (255, 0, 0))


def test_sixteen_bits_of_grey() -> None:
    face = opened(shrink(saved(Image.new("I;16", (9, 9), 32_768), "PNG")))
    assert near(face.getpixel((4, 4)), (128, 128, 128))


def test_a_members_heic_becomes_an_upright_jpeg_without_camera_data() -> None:
    exif = Image.Exif()
    exif[ORIENTATION] = 6
    exif[0x010F] = "Camera maker"
    heic = BytesIO()
    pixels = Image.new("RGB", (128, 64), (234, 51, 35)).tobytes()
    pillow_heif.encode(
        "RGB", (128, 64), pixels, heic, exif=exif.tobytes(), icc_profile=display_p3()
    )
    assert b"Camera maker" in heic.getvalue()
    with for_member(Path("bea")):
        jpeg = asyncio.run(prepare_picture(heic.getvalue()))
    assert (opened(jpeg).format, opened(jpeg).size) == ("JPEG", (64, 128))
    assert opened(jpeg).getpixel((20, 20)) == pytest.approx((255, 0, 0), abs=12)
    assert b"Camera maker" not in jpeg


@pytest.mark.parametrize("brand", [b"heic", b"mif1"])
def test_without_the_extra_heic_is_named_with_the_next_step(
    brand: bytes, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(files, "reads_heic", lambda: False)
    with pytest.raises(ApiError, match="HEIC") as caught:
        face_of(b"\0\0\0\x18ftyp" + brand + b"\0\0\0\0mif1heic" + b"\0" * 1000)
    assert "JPEG" in caught.value.hint


@pytest.mark.parametrize(
    ("does", "words"),
    [
        ("import os; os.abort()", "not a readable picture"),
        ("import time; time.sleep(600)", "too large"),
        (f"raise SystemExit({files.TOO_LARGE})", "too large"),
    ],
)
def test_a_file_that_ends_or_holds_up_the_process_is_refused(
    does: str, words: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(files, "COMMAND", (sys.executable, "-c", does))
    if "sleep" in does:
        monkeypatch.setattr(processes, "WAITS_PER_CPU_S", 0.1 / processes.CPU_S_MAX)
    with pytest.raises(ApiError, match=words):
        face_of(b"\xff\xd8\xff" + b"\0" * 1_000_000)
