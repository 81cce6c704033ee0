"""Pictures in messages keep transparency, animation and sharpness, and do no harm."""

import asyncio
import zlib
from io import BytesIO
from typing import Any

import pytest
from PIL import Image, ImageDraw, ImageSequence, PdfParser

from lichen.feed.media_types import is_tall
from lichen.node.attachments import scaler
from lichen.node.attachments.files import prepare_picture
from lichen.node.attachments.scaler import shrink_whole
from lichen.node.errors import ApiError

pytestmark = pytest.mark.slow


SECRET = b"52.5200N-hidden"


def saved(image: Image.Image, kind: str, **more: Any) -> bytes:
    out = BytesIO()
    image.save(out, kind, **more)
    return out.getvalue()


def opened(data: bytes) -> Image.Image:
    return Image.open(BytesIO(data))


def frames(count: int, mode: str = "RGB", side: int = 60) -> list[Image.Image]:
    """Return the frames of a ball that moves over an empty background."""
    images = []
    for number in range(count):
        image = Image.new(mode, (side, side), (0, 0, 0, 0) if mode == "RGBA" else "white")
        left = number * (side - 20) // count
        ImageDraw.Draw(image).ellipse((left, 20, left + 18, 38), "red")
        images.append(image)
    return images


def test_the_whole_picture_is_kept_and_only_large_ones_are_made_smaller() -> None:
    assert opened(shrink_whole(saved(Image.new("RGB", (4000, 1600)), "JPEG"))).size == (1600, 640)
    assert opened(shrink_whole(saved(Image.new("RGB", (40, 10)), "JPEG"))).size == (40, 10)
    exif = Image.Exif()
    exif[0x0112] = 6  # to be turned by a quarter
    turned = saved(Image.new("RGB", (400, 100)), "JPEG", exif=exif, comment=SECRET)
    shrunk = shrink_whole(turned)
    assert opened(shrunk).size == (100, 400)
    assert SECRET not in shrunk


@pytest.mark.parametrize(
    ("size", "kind", "kept"),
    [
        ((1080, 11_000), "PNG", (1080, 11_000)),
        ((2000, 6000), "JPEG", (1600, 4800)),
        ((6000, 2000), "JPEG", (4800, 1600)),
        ((5000, 700), "JPEG", (5000, 700)),
        ((2, 64_000), "PNG", (1, 32_000)),
        ((1080, 2400), "PNG", (720, 1600)),
    ],
)
def test_a_long_picture_stays_wide_enough_to_be_read(
    size: tuple[int, int], kind: str, kept: tuple[int, int]
) -> None:
    shrunk = shrink_whole(saved(Image.new("L", size), kind))
    assert (opened(shrunk).size, is_tall(shrunk)) == (kept, kept[1] > 1600)


def test_a_long_picture_is_made_smaller_until_it_fits(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(scaler, "BYTES_MAX", 60_000)
    assert 30_000 < len(shrink_whole(saved(Image.effect_noise((200, 2000), 90), "JPEG"))) <= 60_000


def test_all_pages_of_a_scan_arrive_in_their_order_or_none() -> None:
    first, *others = (
        Image.new(mode, (100, 100 * n)) for n, mode in enumerate(["1", "L", "RGBA"], 1)
    )
    scan = saved(first, "TIFF", save_all=True, append_images=others, description=SECRET.decode())
    shrunk = shrink_whole(scan)
    assert SECRET not in shrunk
    with PdfParser.PdfParser(buf=shrunk) as pdf:
        boxes = [pdf.read_indirect(page)[b"MediaBox"] for page in pdf.pages]
    assert [round(height / width) for _, _, width, height in boxes] == [1, 2, 3]
    with pytest.raises(ApiError, match="several pages"):
        asyncio.run(prepare_picture(scan))


def test_the_preview_in_a_tiff_is_no_page() -> None:
    preview = Image.new("RGB", (4, 4))
    preview.encoderinfo = {"tiffinfo": {254: 1}}
    data = saved(Image.new("RGB", (40, 40)), "TIFF", save_all=True, append_images=[preview])
    assert opened(shrink_whole(data)).size == (40, 40)


def test_transparency_is_preserved_and_drawings_stay_lossless() -> None:
    image = Image.new("RGBA", (30, 20), (200, 10, 10, 90))
    for kind in ("PNG", "WEBP"):
        shrunk = opened(shrink_whole(saved(image, kind, lossless=True)))
        assert shrunk.format == "PNG"
        assert shrunk.getpixel((3, 3)) == (200, 10, 10, 90)
    full = opened(shrink_whole(saved(Image.new("RGBA", (9, 9), (1, 2, 3, 255)), "PNG")))
    assert (full.mode, full.getpixel((0, 0))) == ("RGB", (1, 2, 3))
    noise = Image.effect_noise((800, 800), 90)
    assert opened(shrink_whole(saved(noise, "PNG"))).format == "JPEG"
    noise.putalpha(90)
    assert opened(shrink_whole(saved(noise, "PNG"))).format == "WEBP"


@pytest.mark.parametrize("kind", ["BMP", "TIFF"])
def test_rare_formats_become_common_ones(kind: str) -> None:
    shrunk = opened(shrink_whole(saved(Image.new("RGB", (9, 9), "blue"), kind)))
    assert (shrunk.format, shrunk.getpixel((0, 0))) == ("PNG", (0, 0, 255))


@pytest.mark.parametrize("kind", ["GIF", "WEBP", "PNG"])
@pytest.mark.parametrize("mode", ["RGB", "RGBA"])
def test_an_animation_stays_animated(kind: str, mode: str) -> None:
    first, *others = frames(6, mode)
    more = {"disposal": 2} if kind != "WEBP" else {}
    data = saved(
        first, kind, save_all=True, append_images=others, duration=[50, 80, 110, 140, 170, 200],
        loop=0, **more,
    )  # fmt: skip
    shrunk = opened(shrink_whole(data))
    assert getattr(shrunk, "n_frames", 1) == 6
    assert shrunk.info["loop"] == 0
    timed_frames = [
        (frame.convert("RGBA").copy(), frame.info["duration"])
        for frame in ImageSequence.Iterator(shrunk)
    ]
    assert [duration for _, duration in timed_frames] == [50, 80, 110, 140, 170, 200]
    ground = timed_frames[3][0].getpixel((50, 5))
    assert isinstance(ground, tuple)
    assert ground[3] == (0 if mode == "RGBA" else 255)
    ball = timed_frames[3][0].getpixel((3 * 40 // 6 + 9, 29))
    assert isinstance(ball, tuple)
    assert ball[0] > 180
    assert ball[1] < 90


def test_a_long_animation_is_made_smaller_until_it_fits(monkeypatch: pytest.MonkeyPatch) -> None:
    first, *others = [Image.effect_noise((400, 300), 90 + number) for number in range(5)]
    data = saved(first, "GIF", save_all=True, append_images=others, duration=40)
    monkeypatch.setattr(scaler, "BYTES_MAX", 60_000)
    shrunk = shrink_whole(data)
    assert len(shrunk) <= 60_000
    assert getattr(opened(shrunk), "n_frames", 1) == 5


def bomb(side: int) -> bytes:
    """Return a PNG of a few kilobytes that claims to be enormous."""

    def chunk(name: bytes, body: bytes) -> bytes:
        check = zlib.crc32(name + body).to_bytes(4, "big")
        return len(body).to_bytes(4, "big") + name + body + check

    size = side.to_bytes(4, "big")
    head = chunk(b"IHDR", size + size + b"\x08\x02\0\0\0")
    body = chunk(b"IDAT", zlib.compress(bytes(5_000_000)))
    return b"\x89PNG\r\n\x1a\n" + head + body + chunk(b"IEND", b"")


def test_a_bomb_ends_a_process_of_its_own() -> None:
    with pytest.raises(ApiError, match="too large"):
        asyncio.run(prepare_picture(bomb(50_000)))
    with pytest.raises(ApiError, match="not a readable picture"):
        asyncio.run(prepare_picture(bomb(5_000)))
