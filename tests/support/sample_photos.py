"""Generated pictures that compress like photographs, since they have detail at every scale."""

from io import BytesIO
from random import Random

from PIL import Image

LAYERS = ((200, 1.0), (50, 0.35), (16, 0.2), (6, 0.105), (2, 0.068))
"""The grain of each layer of noise, in pixels, and its opacity."""


def scene(seed: int = 0) -> Image.Image:
    """Return 1,600 by 1,200 pixels, which take about 324 kB once Lichen has stored them."""
    random = Random(seed)
    image = Image.new("RGB", (1600, 1200))
    for grain, opacity in LAYERS:
        image = _with_noise(image, random, grain, opacity)
    return image


def stored_photo(seed: int = 0) -> bytes:
    """Return a photograph as it is in a chat."""
    return _as_jpeg(scene(seed), 85)


def camera_photo(seed: int = 0) -> bytes:
    """Return 12 megapixels with a sensor's noise: about 4 MB."""
    return _as_jpeg(_with_noise(scene(seed).resize((4032, 3024)), Random(seed), 1, 0.044), 95)


def _with_noise(image: Image.Image, random: Random, grain: int, opacity: float) -> Image.Image:
    size = image.width // grain, image.height // grain
    mode = "RGB" if grain > 10 else "L"
    noise = Image.frombytes(mode, size, random.randbytes(size[0] * size[1] * len(mode)))
    return Image.blend(image, noise.resize(image.size).convert("RGB"), opacity)


def _as_jpeg(image: Image.Image, quality: int) -> bytes:
    out = BytesIO()
    image.save(out, "JPEG", quality=quality, optimize=True)
    return out.getvalue()
