"""QR codes: the lines for a terminal and the picture for a page are the same code."""

import re
from xml.etree import ElementTree as ET

from lichen.features.invites.qr import qr_lines, qr_svg

LINK = "https://room.example/join?invite=" + "a1" * 32


def test_terminal_and_picture_have_the_same_dark_squares() -> None:
    lines = [re.sub(r"\x1b\[[0-9;]*m", "", line) for line in qr_lines(LINK)]
    corner = ["         ", "  █▀▀▀▀▀█", "  █ ███ █", "  █ ▀▀▀ █", "  ▀▀▀▀▀▀▀"]
    assert [line[:9] for line in lines[:5]] == corner
    rows = [
        "".join("x" if block in dark else " " for block in line)
        for line in lines
        for dark in ("▀█", "▄█")
    ]
    ground, code = ET.fromstring(qr_svg(LINK)).iter("{http://www.w3.org/2000/svg}path")
    assert (ground.get("fill"), code.get("stroke")) == ("#fff", "#000")
    strokes = [int(length) for length in re.findall(r"h(\d+)", code.attrib["d"])]
    assert strokes == [len(run) for row in rows for run in row.split()]
