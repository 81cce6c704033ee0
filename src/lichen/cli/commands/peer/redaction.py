"""``doctor --redact``: remove what identifies a person or a machine from a report."""

import re
import shlex
from pathlib import Path

from lichen.cli.config import config_path
from lichen.feed.canonical import JsonValue

_PATTERNS = {
    "<address>": r"\b(?:net|onion|tunnel|wss?|https?|socks5?h?):[^\s,]+",
    "<id>": r"[@%&]?[A-Za-z0-9+/]{43}=(?:\.\w+)?|\bssb:[^\s,]+",
    "<ip>": r"\b\d{1,3}(?:\.\d{1,3}){3}\b|[\da-f:]*::[\w:%]+|(?:[\da-f]{1,4}:){7}[\da-f]{1,4}",
    "<path>": r"(?<=['(])/[^')]+|(?<![\w>])/[^\s,:;]*[^\s,:;.]",
}


def redact(value: JsonValue, directory: Path) -> JsonValue:
    """Return a value with ids, addresses and paths replaced in all its texts."""
    if isinstance(value, dict):
        return {name: redact(each, directory) for name, each in value.items()}
    if isinstance(value, list):
        return [redact(each, directory) for each in value]
    if not isinstance(value, str):
        return value
    # Replace known paths first: they may contain spaces, so no pattern can find their ends.
    known = {directory: "<data>", directory.resolve(): "<data>", config_path(directory): "<config>"}
    for path, label in (*known.items(), *((above, "<path>") for above in directory.parents)):
        spellings = "|".join(map(re.escape, (str(path), shlex.quote(str(path)).strip("'"))))
        below = "" if path in known else r"(?:/[^\s,:;]*)?"
        if path.name:
            value = re.sub(rf"(?<![\w>+/])(?:{spellings})(?![\w+]){below}", label, value)
    for label, pattern in _PATTERNS.items():
        value = re.sub(pattern, label, value)
    return value
