"""Scales pictures down, rotates them upright and converts them to sRGB.

``python -m lichen.node.attachments.scaler KIND`` reads a picture from standard input and writes the
result to standard output. ``face`` crops it to a square, for a profile. ``picture`` keeps all of
it, including animation, and turns several pages into a PDF. The exit code ``TOO_LARGE`` means that
the picture exceeds a limit, and any other failure that it is unreadable.

``files.py`` runs this for each uploaded picture, with limited memory and time, so a malicious file
ends this process and not the peer. ``previewer`` uses the same functions. A photograph records its
location and camera, and publishing cannot be undone, so the result has no metadata. The orientation
and colour profile of a still picture are therefore applied to its pixels.

``opened`` is a picture as Pillow has opened it, with its metadata. A ``scale`` is a factor for both
sides.
"""

import sys
from contextlib import suppress
from io import BytesIO
from typing import Final

from PIL import Image, ImageOps, ImageSequence

from lichen.feed.media_types import TALL_RATIO_MIN, TOO_LARGE, is_heic
from lichen.node.attachments import jpeg

Image.MAX_IMAGE_PIXELS = None  # we apply our own limits


SIDE_PIXELS_MAX: Final = 512
"""The side of a profile picture: four times its displayed size."""
PICTURE_PIXELS_MAX: Final = 1600
"""The longer side of a picture; twice the width of a page."""
LONG_RATIO_MIN: Final = TALL_RATIO_MIN
"""The ratio of the sides above which the shorter one is limited. A phone's screen has up to 2.4."""
LONG_AREA_MAX: Final = 25_000_000
"""The pixels of a long picture, which a browser has to hold in memory at once."""
LONG_PIXELS_MAX: Final = 32_000
"""The longer side of a long picture; browsers refuse much more."""
WEBP_PIXELS_MAX: Final = 16_383
"""The longest side that the format allows."""
PAGE_INCHES: Final = 8.27
"""The width of A4, for the pages of a PDF."""
ANIMATION_PIXELS_MAX: Final = 1000
"""The longer side of an animation."""
ANIMATION_AREA_MAX: Final = 100_000_000
"""The pixels of all frames together, which are in memory at once at 4 bytes each."""
PIXELS_MAX: Final = 300_000_000
"""For a photograph that can be decoded at a reduced size; phones produce up to 200 million."""
UNPACKED_PIXELS_MAX: Final = 110_000_000
"""For a picture that must be decoded at full size, at 4 bytes a pixel."""
CROWDED_PIXELS_MIN: Final = 50_000_000
"""Decoders report a lack of memory like a damaged file.

From this size on, a failure is taken for a lack of memory.
"""
DRAWN_BYTES_MAX: Final = 600_000
"""A drawing stays lossless up to this size; a larger one is compressed like a photograph."""
BYTES_MAX: Final = 5_000_000
"""The size of the result: more does not fit into a blob, the form in which files are shared."""
QUALITY: Final = 85
KINDS: Final = ("PNG", "JPEG", "GIF", "WEBP", "AVIF")
"""The formats that are read for profile pictures and previews, by Pillow's names."""
MORE_KINDS: Final = (*KINDS, "BMP", "TIFF")
"""The formats that are read for a picture in a message."""
ANIMATED_KINDS: Final = frozenset({"PNG", "GIF", "WEBP", "AVIF"})
FRAME_MS: Final = 100
"""The duration of a frame that specifies none, as in browsers."""
_ORIENTATION = 0x0112
"""The EXIF tag that says how a picture has to be turned."""
_TRANSPOSITIONS = {
    2: Image.Transpose.FLIP_LEFT_RIGHT,
    3: Image.Transpose.ROTATE_180,
    4: Image.Transpose.FLIP_TOP_BOTTOM,
    5: Image.Transpose.TRANSPOSE,
    6: Image.Transpose.ROTATE_270,
    7: Image.Transpose.TRANSVERSE,
    8: Image.Transpose.ROTATE_90,
}
"""What makes a picture upright, by its orientation. 1 is upright, and 5 to 8 swap the sides."""
_SUBFILE = 0x00FE
"""The TIFF tag with a frame's flags, such as ``_PREVIEW_OR_MASK``."""
_PREVIEW_OR_MASK = 0b101


class PictureTooLargeError(Exception):
    """A picture would take too much memory."""


def shrink(data: bytes) -> bytes:
    """Return a picture as a small square, without metadata.

    Raises ``PictureTooLargeError``, or Pillow's errors for an unreadable file.
    """
    with open_picture(data, KINDS) as opened:
        image = _decode(opened, SIDE_PIXELS_MAX / min(opened.size))
        side = min(*opened.size, SIDE_PIXELS_MAX)
        square = _upright_and_bare(ImageOps.fit(image, (side, side)), opened)
    return save(square, "PNG" if square.mode == "RGBA" else "JPEG", quality=QUALITY, optimize=True)


def shrink_whole(data: bytes) -> bytes:
    """Return a whole picture scaled down for a message, without metadata. Fails like ``shrink``."""
    with open_picture(data, MORE_KINDS) as opened:
        if is_animated(opened):
            return _shrink_animation(opened)
        if opened.format == "TIFF" and len(pages := _pages_of(opened)) > 1:
            return _as_pdf(opened, pages)
        small = _scale_frame(opened)
        # Cameras write these formats. Any other may be a drawing or screenshot, best kept lossless.
        is_drawn = opened.format not in {"JPEG", "HEIF"}
    # The size grows roughly with the area, hence the root. Aim a little below the limit.
    while len(result := _encode(small, is_drawn=is_drawn)) > BYTES_MAX:
        small = _scaled(small, 0.9 * (BYTES_MAX / len(result)) ** 0.5)
    return result


def open_picture(data: bytes, kinds: tuple[str, ...]) -> Image.Image:
    """Open a picture in one of Pillow's formats ``kinds``, or in HEIC, without decoding it."""
    if data.startswith(jpeg.SIGNATURE):
        # Pillow refuses some damaged files that browsers show, so it gets only the essential parts.
        bare, exif, profile = jpeg.split_jpeg(data)
        opened = Image.open(BytesIO(bare), formats=["JPEG"])
        opened.info.update({"exif": exif, "icc_profile": profile})
        return opened
    if is_heic(data):
        import pillow_heif  # noqa: PLC0415 (optional)

        # The stacks and heaps of more threads do not fit into the limit on memory.
        pillow_heif.register_heif_opener(decode_threads=1, thumbnails=False)
        kinds = (*kinds, "HEIF")
    return Image.open(BytesIO(data), formats=kinds)


def is_animated(opened: Image.Image) -> bool:
    """Return whether a picture moves."""
    return opened.format in ANIMATED_KINDS and getattr(opened, "n_frames", 1) > 1


def is_tall(opened: Image.Image) -> bool:
    """Return whether a picture, once upright, is read by scrolling."""
    if max(opened.size) <= TALL_RATIO_MIN * min(opened.size):
        return False
    is_rotated = _orientation_of(opened) in {5, 6, 7, 8}
    return (opened.height > opened.width) != is_rotated


def is_transparent(image: Image.Image) -> bool:
    """Return whether any pixel of a scaled picture lets the background through."""
    return image.mode == "RGBA" and image.getchannel("A").getextrema()[0] != 255


def scale_down(opened: Image.Image, scale: float) -> Image.Image:
    """Return the current frame at no more than ``scale``, upright, in sRGB and without metadata."""
    longer_side = max(opened.size) * scale
    # A JPEG may be decoded at a reduced size, so the remaining factor is computed afterwards.
    image = _decode(opened, scale)
    return _upright_and_bare(_scaled(image, longer_side / max(image.size)), opened)


def _scale_frame(opened: Image.Image) -> Image.Image:
    """Return the current frame scaled and stripped. A long picture stays wide enough to read."""
    short, long = sorted(opened.size)
    if long > short * LONG_RATIO_MIN:
        by_area = (LONG_AREA_MAX / (short * long)) ** 0.5
        scale = min(PICTURE_PIXELS_MAX / short, LONG_PIXELS_MAX / long, by_area)
    else:
        scale = PICTURE_PIXELS_MAX / long
    return scale_down(opened, scale)


def _orientation_of(image: Image.Image) -> int:
    """Return the orientation in the EXIF data of a picture. Pillow turns a TIFF by itself."""
    with suppress(Exception):  # damaged metadata does not matter
        exif = Image.Exif()
        exif.load(image.info.get("exif", b""))
        return int(exif.get(_ORIENTATION, 1))
    return 1


def _scaled(image: Image.Image, scale: float) -> Image.Image:
    """Return a picture scaled down. It is never enlarged."""
    if scale >= 1:
        return image
    return image.resize((max(round(image.width * scale), 1), max(round(image.height * scale), 1)))


def _encode(small: Image.Image, *, is_drawn: bool) -> bytes:
    """Return a picture as a file: PNG for a small drawing, else JPEG, or WebP if transparent.

    A transparent picture that is too long for WebP is PNG too.
    """
    has_alpha = is_transparent(small)
    if has_alpha and max(small.size) > WEBP_PIXELS_MAX:
        return save(small, "PNG")
    if is_drawn:
        lossless = save(small if has_alpha else small.convert("RGB"), "PNG")
        if len(lossless) <= DRAWN_BYTES_MAX:
            return lossless
    if has_alpha:
        return save(small, "WEBP", quality=QUALITY)
    return save(small.convert("RGB"), "JPEG", quality=QUALITY, optimize=True)


def _pages_of(opened: Image.Image) -> list[int]:
    """Return the frames of a TIFF that are pages, not previews or masks, and seek to the first."""
    frames = ImageSequence.Iterator(opened)
    pages = [
        frame.tell() for frame in frames if not frame.getexif().get(_SUBFILE, 0) & _PREVIEW_OR_MASK
    ]
    opened.seek(pages[0] if pages else 0)
    return pages


def _as_pdf(opened: Image.Image, pages: list[int]) -> bytes:
    """Return the pages of a scan as a PDF, holding one page in memory at a time.

    Raises ``PictureTooLargeError`` if they do not all fit.
    """
    out = BytesIO()
    for number in pages:
        opened.seek(number)
        page = _as_page(opened)
        across, down = opened.info.get("dpi", (1, 1))  # the pixels of a fax are not square
        dpi = page.width / PAGE_INCHES
        page.save(
            out, "PDF", append=number != pages[0], creationDate=None, modDate=None,
            dpi=(dpi, dpi * down / across if across > 0 and down > 0 else dpi),
        )  # fmt: skip
        if out.tell() > BYTES_MAX:
            raise PictureTooLargeError
    return out.getvalue()


def _as_page(opened: Image.Image) -> Image.Image:
    """Return the current frame as a page of a PDF, with white in place of transparency."""
    if opened.mode == "1" and opened.width * opened.height <= UNPACKED_PIXELS_MAX:
        # Black and white is smaller in full size than scaled down to grey.
        return Image.frombytes("1", opened.size, opened.tobytes())
    small = _scale_frame(opened).convert("RGBA")
    return Image.alpha_composite(Image.new("RGBA", small.size, "white"), small).convert("RGB")


def _shrink_animation(opened: Image.Image) -> bytes:
    """Return an animation as WebP, with its sides halved until it fits into ``BYTES_MAX``.

    Below a quarter of ``SIDE_PIXELS_MAX`` it is returned even if it is still too large.
    """
    frames_count: int = getattr(opened, "n_frames", 1)
    if opened.width * opened.height > UNPACKED_PIXELS_MAX:
        raise PictureTooLargeError
    side = min(
        ANIMATION_PIXELS_MAX, max(opened.size), int((ANIMATION_AREA_MAX / frames_count) ** 0.5)
    )
    if side < 1:
        raise PictureTooLargeError
    frames = []
    durations = []
    for frame in ImageSequence.Iterator(opened):
        small = ImageOps.contain(frame.convert("RGBA"), (side, side))
        # WebP reports the duration only of a decoded frame.
        durations.append(int(frame.info.get("duration") or FRAME_MS))
        small.info.clear()
        frames.append(small)
    # A GIF without a loop count plays once; 0 means forever in all formats.
    loop_count = opened.info.get("loop", 1 if opened.format == "GIF" else 0)
    while True:
        result = save(
            frames[0], "WEBP", save_all=True, append_images=frames[1:], duration=durations,
            loop=loop_count, quality=QUALITY, method=2, allow_mixed=True,
        )  # fmt: skip
        if len(result) <= BYTES_MAX or side < SIDE_PIXELS_MAX // 4:
            return result
        side //= 2
        frames = [ImageOps.contain(frame, (side, side)) for frame in frames]


def _decode(opened: Image.Image, scale: float) -> Image.Image:
    """Decode a picture into a mode that can be scaled, if it fits the memory limits."""
    pixels = opened.width * opened.height
    if opened.format == "JPEG":
        _reduce_jpeg(opened, scale)
    # ``opened`` has the reduced size here, but a progressive JPEG takes memory for its full size.
    unpacked = pixels if "progressive" in opened.info else opened.width * opened.height
    if pixels > PIXELS_MAX or unpacked > UNPACKED_PIXELS_MAX:
        raise PictureTooLargeError
    try:
        opened.load()
    except (OSError, RuntimeError, ValueError) as error:
        if unpacked >= CROWDED_PIXELS_MIN:
            raise PictureTooLargeError from error
        raise
    has_alpha = opened.has_transparency_data
    image = opened
    if image.mode.startswith("I;16"):  # 16 bits of grey, which a plain conversion would clip
        image = image.point(lambda value: value / 256).convert("L")
    if image.mode not in ({"RGBA"} if has_alpha else {"L", "RGB", "CMYK"}):
        image = image.convert("RGBA" if has_alpha else "RGB")
    return image


def _reduce_jpeg(opened: Image.Image, scale: float) -> None:
    """Have a JPEG decoded at a half, a quarter or an eighth of its size, to save memory.

    It is reduced as far as ``scale`` allows, and further while it exceeds ``LONG_AREA_MAX``.
    """
    width, height = opened.size
    divisor = 1
    while divisor < 8 and (2 * divisor * scale <= 1 or width * height > LONG_AREA_MAX * divisor**2):
        divisor *= 2
    opened.draft(None, (max(width // divisor, 1), max(height // divisor, 1)))


def _upright_and_bare(image: Image.Image, opened: Image.Image) -> Image.Image:
    """Return a scaled picture upright, in sRGB and without metadata."""
    if (transposition := _TRANSPOSITIONS.get(_orientation_of(opened))) is not None:
        image = image.transpose(transposition)
    image = _in_srgb(image, opened.info.get("icc_profile"))
    # Pillow would write comments and colour profiles again.
    image.info.clear()
    return image


def save(image: Image.Image, kind: str, **options: object) -> bytes:
    """Return a picture as a file in one of Pillow's formats."""
    out = BytesIO()
    image.save(out, kind, **options)
    return out.getvalue()


def _in_srgb(image: Image.Image, profile: bytes | None) -> Image.Image:
    """Convert a picture to sRGB, which is assumed for pictures without a profile."""
    mode = "RGBA" if image.mode == "RGBA" else "RGB"
    if profile:
        from PIL import ImageCms  # noqa: PLC0415 (slow, and rarely needed)

        with suppress(ImageCms.PyCMSError, OSError):  # a damaged or unsuitable profile
            converted = ImageCms.profileToProfile(
                image,
                ImageCms.ImageCmsProfile(BytesIO(profile)),
                ImageCms.createProfile("sRGB"),
                outputMode=mode,
            )
            if converted is not None:
                return converted
    return image.convert(mode)


def _main() -> int:
    make = shrink if sys.argv[1:] == ["face"] else shrink_whole
    try:
        small = make(sys.stdin.buffer.read())
    except PictureTooLargeError, MemoryError:
        return TOO_LARGE
    sys.stdout.buffer.write(small)
    return 0


if __name__ == "__main__":
    sys.exit(_main())
