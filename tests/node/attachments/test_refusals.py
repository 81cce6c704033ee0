"""The errors for large files, and the rules that the browser's scripts repeat."""

import re
from importlib.resources import files

from lichen.feed.media_types import HEIF_BRANDS
from lichen.node.attachments import scaler
from lichen.node.attachments.refusals import file_too_large


def constant(script: str, name: str) -> str:
    text = (files("lichen.web") / "static" / script).read_text("utf-8")
    return str(re.findall(rf"const {name} = (.*?);", text)[0])


def test_one_byte_too_many_shows_in_the_megabytes() -> None:
    error = file_too_large("talk.m4a", "audio/mp4", 5_242_880, 5_242_879)
    assert error.message == "talk.m4a is too large: it has 5.3 MB, and the limit is 5.2 MB."
    assert "shorter parts" in error.hint


def test_the_scripts_know_the_same_long_pictures_and_heic_brands() -> None:
    for name in ("LONG_RATIO_MIN", "LONG_PIXELS_MAX", "LONG_AREA_MAX"):
        assert float(constant("photo_scaler.js", name)) == getattr(scaler, name)
    heic = constant("upload_checks.js", "HEIC").split("/")[1].encode()
    assert all(re.match(heic, b"\0\0\0\x18ftyp" + brand) for brand in HEIF_BRANDS)
