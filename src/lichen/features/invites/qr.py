"""QR codes for pages and terminals. They are dark on light in every theme, for scanners.

All ask for the lowest level of error correction, ``l``, with which a code holds the longest text.
"""

import segno

_BLOCKS = {(0, 0): " ", (1, 0): "▀", (0, 1): "▄", (1, 1): "█"}
"""The character for an upper and a lower square of a code, where 1 is dark."""
_BLACK_ON_WHITE = "\x1b[30;107m{}\x1b[0m"


def qr_svg(text: str) -> str:
    """Return a QR code as a scalable SVG document."""
    code = segno.make_qr(text, error="l")
    inline = code.svg_inline(omitsize=True, light="#fff", svgclass=None, lineclass=None)
    # segno's inline form lacks the namespace, which a document of its own needs.
    return inline.replace("<svg", '<svg xmlns="http://www.w3.org/2000/svg"', 1)


def qr_outline(text: str) -> tuple[int, str]:
    """Return the width of a QR code, and its dark squares as the data of an SVG path.

    The unit is one square, and the width includes the light border.
    """
    rows = [list(row) for row in segno.make_qr(text, error="l").matrix_iter()]
    dark = ((x, y) for y, row in enumerate(rows) for x, is_dark in enumerate(row) if is_dark)
    return len(rows), "".join(f"M{x} {y}h1v1h-1z" for x, y in dark)


def qr_lines(text: str) -> list[str]:
    """Return lines for a terminal, each with two rows of the code."""
    rows = [list(row) for row in segno.make_qr(text, error="l").matrix_iter(border=2)]
    rows.append([0] * len(rows))  # a code has an odd number of rows, so add a light one
    return [
        _BLACK_ON_WHITE.format("".join(_BLOCKS[pair] for pair in zip(upper, lower, strict=True)))
        for upper, lower in zip(rows[::2], rows[1::2], strict=True)
    ]
