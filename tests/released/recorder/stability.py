"""Replace what differs between runs, machines or versions by placeholders."""

import re
from collections.abc import Sequence
from typing import Any

from saved_answers import ANY, AT_LEAST, TYPES

MACHINE_KEYS = frozenset(
    {"version", "freeBytes", "free_bytes", "used", "packs", "indexes", "zones", "drives"}
)
"""Values that are the same in each run here, but not on another machine or in the next version."""
WORDING_KEYS = {"error": ("message", "hint"), "check": ("words", "remedy", "verdict", "phrases")}
"""Sentences for people in an error and in a finding of ``lichen doctor``."""
TYPE_ONLY = (
    # The version, and texts for people.
    r"^version -> \.result$|\.(program|views_version|phrases?|advice|explanation)$",
    r"^(\w+\.)?help .*\.(description|words)$|^(man|completion|help --all) .*\.(text|script)$",
    r"\.(paused|links\[\])\.words$",
    # Sizes that SQLite or zlib decide.
    r"\.(bytesBefore|bytesAfter|unusedBytes|unused_bytes|disk_bytes)$",
    r"\.manifest\.files\..*\.(bytes|sha256|format)$",
    r"(storage|makeBundle|bundle make).* -> \.\w+(\[\])?\.bytes$",
    # The real date, the time since the machine started, and what it has installed.
    r"\.(usedBytes|used_bytes|airtimeS|airtime_s|autostart)$",
    r"^((anna: lichen )?radio|/network/radio).*\.(state|fault)$",
    r"\.(isAirtimeUnknown|is_airtime_unknown|hasAirtime|has_airtime)$",
    # How far a running exchange has come.
    r"^listener: .*\.(messages_\w+|feeds_\w+|received|sent|brought|carries|scarce|is_estimate)$",
    r"^listener: .*\.is_friend$|^station: .*\.reason$",
    # Whether the peer has already told the new circle which messages it reads.
    r"^groups\.acceptCircle .* -> \.published$",
    # Tables of the lab, whose keys are sentences.
    r"^lab: .*\.(looks|series|baselines|types|roles)$",
)
"""Patterns for ``question -> path``: further values on which the runs agree only here and now."""

_is_type_only = re.compile("|".join(TYPE_ONLY)).search
_is_unordered = re.compile(r"^(blobs\.ls|lichen\.listBlobs|help|lab:) |\.features$").search
"""Lists in the order of the file system, and lists that may grow."""
_is_simulated = re.compile(r"^lab: lichen lab (?!list.*\.(name|kind)$).* -> \.output").search
"""The lab's figures change with the core and with numpy."""


def stable(values: Sequence[Any], path: str) -> Any:
    """Return what the answers of several runs have in common, with placeholders for the rest."""
    first = values[0]
    kind = TYPES[type(values[0])]
    if any(TYPES[type(answer)] != kind for answer in values):
        return ANY
    if path.rpartition(".")[2] in MACHINE_KEYS or _is_type_only(path):
        return kind
    if isinstance(first, dict):
        names = [name for name in first if all(name in answer for answer in values)]
        common = {
            name: stable([answer[name] for answer in values], f"{path}.{name}") for name in names
        }
        for mark in first.keys() & WORDING_KEYS:
            common |= {name: TYPES[type(first[name])] for name in first.keys() & WORDING_KEYS[mark]}
        return common
    if isinstance(first, list) and len(set(map(len, values))) == 1:
        items = [stable(column, f"{path}[]") for column in zip(*values, strict=True)]
        distinct = {repr(item): item for item in items}.values()
        return [AT_LEAST, *distinct] if _is_unordered(path) else items
    return first if all(answer == first for answer in values) and not _is_simulated(path) else kind
