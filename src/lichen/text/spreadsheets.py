"""Untrusted text in a cell of a CSV file (RFC 4180).

A spreadsheet evaluates a cell that looks like a formula, and reformats one that looks like a number
or date. Such text is prefixed with an apostrophe.
"""

import re

_CONTROLS = re.compile(r"[\x00-\x1f\x7f-\x9f\u2028\u2029]+")
_LOOKS_LIKE_VALUE = re.compile(
    r"[\W\d]|[^\W\d]{3,9}[ ./-]*\d[\d ,./-]*$|(true|false|wahr|falsch|vrai|faux|falso)$",
    re.IGNORECASE,
)
_INNER_FORMULA = re.compile(r'([,;][ "]*)(?=[=@]|[+-].*[(|])')
"""A program that expects the other separator would start a new cell here."""


def encode_cell(text: str) -> str:
    """Return a text as a quoted cell that a spreadsheet shows as text."""
    quoted = _INNER_FORMULA.sub(r"\1'", _CONTROLS.sub(" ", text)).replace('"', '""')
    return f'"\'{quoted}"' if _LOOKS_LIKE_VALUE.match(quoted) else f'"{quoted}"' if text else ""
