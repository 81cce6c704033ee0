"""Replace what differs between runs, machines or versions by placeholders."""

import re
from collections.abc import Sequence
from typing import Any

from saved_answers import ANY, AT_LEAST, TYPES

TYPE_ONLY = (
    # Texts for people.
    r"\.(phrases?|advice|explanation)$",
    # Sizes that SQLite decides.
    r"\.(unusedBytes|disk_bytes)$|storage.* -> \.\w+(\[\])?\.bytes$",
    # What the machine has installed, and how full its disk is.
    r"\.(autostart|freeBytes|used)$",
)
"""Patterns for ``question -> path``: values on which the runs agree only here and now."""

_is_type_only = re.compile("|".join(TYPE_ONLY)).search
_is_unordered = re.compile(r"^(blobs\.ls|lichen\.listBlobs) |\.features$").search
"""Lists in the order of the file system, and lists that may grow."""


def stable(values: Sequence[Any], path: str) -> Any:
    """Return what the answers of several runs have in common, with placeholders for the rest."""
    first = values[0]
    kind = TYPES[type(values[0])]
    if any(TYPES[type(answer)] != kind for answer in values):
        return ANY
    if _is_type_only(path):
        return kind
    if isinstance(first, dict):
        names = [name for name in first if all(name in answer for answer in values)]
        common = {
            name: stable([answer[name] for answer in values], f"{path}.{name}") for name in names
        }
        if "error" in first:  # its wording may change
            common |= {
                name: TYPES[type(first[name])] for name in first.keys() & {"message", "hint"}
            }
        return common
    if isinstance(first, list) and len(set(map(len, values))) == 1:
        items = [stable(column, f"{path}[]") for column in zip(*values, strict=True)]
        distinct = {repr(item): item for item in items}.values()
        return [AT_LEAST, *distinct] if _is_unordered(path) else items
    return first if all(answer == first for answer in values) else kind
