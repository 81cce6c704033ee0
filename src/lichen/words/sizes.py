"""Sizes as people type them."""

import re
from decimal import Decimal

_SIZE = re.compile(r"(\d{1,9}(?:[.,]\d{1,2})?)\s*(?:([mgt])(?:(i)?b)?)?")


def parse_size(text: str) -> int | None:
    """Return the bytes of ``500`` (megabytes), ``1,5 GB`` or ``2GiB``; None for other texts."""
    if (match := _SIZE.fullmatch(text.strip().lower())) is None:
        return None
    unit: int = (1024 if match[3] else 1000) ** (2 + "mgt".index(match[2] or "m"))
    return int(Decimal(match[1].replace(",", ".")) * unit)
