"""Encodes the domain of a URL in ASCII, as browsers do. Spec: Unicode TS 46, "deviations".

Python's codec implements IDNA 2003, which turns ß into ss and ς into the other sigma, and drops
joiners. Browsers keep all of these, so the codec's result would be another domain.
"""

import re
from urllib.parse import SplitResult, urlsplit

_DOTS = re.compile("[.\u3002\uff0e\uff61]")
_DEVIATION = re.compile("([ßς]|(?<=[\u0600-\u0dff])[\u200c\u200d])")
"""A joiner is valid only in Arabic and Indic scripts. Elsewhere it was pasted by accident."""
_SIGMA = str.maketrans("\u03a3", "\u03c3")
"""``str.lower`` would turn a capital sigma at the end of a word into ς, which browsers do not."""


def ascii_host(url: SplitResult) -> str:
    """Return the host of a URL in lower-case ASCII; empty if it has none. Raises ValueError."""
    host = urlsplit(f"//{url.netloc.translate(_SIGMA)}").hostname or ""
    return ".".join(map(_encode_deviating, _DOTS.split(host))).encode("idna").decode()


def _encode_deviating(label: str) -> str:
    """Encode a label that the codec would change, and return any other as it is."""
    from encodings.idna import nameprep  # noqa: PLC0415 (loads Unicode tables)

    pieces = _DEVIATION.split(label)
    if len(pieces) == 1:
        return label
    pieces[::2] = map(nameprep, pieces[::2])
    return "xn--" + "".join(pieces).encode("punycode").decode()
