"""Compare an answer with a saved one, which it may extend by new keys.

A saved value that depends on the clock, on randomness or on the machine is a placeholder.
"""

import json
from collections.abc import Iterator
from typing import Any

TYPES = {
    type(None): "<null>",
    bool: "<boolean>",
    int: "<number>",
    float: "<number>",
    str: "<string>",
    list: "<array>",
    dict: "<object>",
}
ANY = "<any>"
AT_LEAST = "<at least>"
"""Begins a list whose other items must be found, in any order."""
GROWING = frozenset({"left_s", "origin", "check"})
"""A key of each item marks the lists that a feature may extend: views, settings and findings."""


def differences(saved: Any, actual: Any, path: str = "") -> Iterator[str]:
    """Yield a line for each saved value that is missing or different, beginning with its path."""
    kind = TYPES[type(actual)]
    if saved in (ANY, kind):
        return
    if TYPES[type(saved)] != kind or not isinstance(saved, dict | list):
        if TYPES[type(saved)] != kind or saved != actual:
            yield f"{path}: was {_short(saved)}, is {_short(actual)}"
    elif isinstance(saved, dict):
        for key, value in saved.items():
            if key in actual:
                yield from differences(value, actual[key], f"{path}.{key}")
            else:
                yield f"{path}.{key}: is missing beside {_short(actual)}"
    elif _is_graph(saved) and _is_graph(actual):
        graph = json.loads("".join(saved))
        graph["@graph"].insert(0, AT_LEAST)
        yield from differences(graph, json.loads("".join(actual)), path)
    elif (wanted := _items_in_any_order(saved)) is not None:
        for item in wanted:
            if all(any(differences(item, candidate)) for candidate in actual):
                yield f"{path}: lacks {_short(item)}"
    elif len(saved) != len(actual):
        yield f"{path}: had {len(saved)} items, has {len(actual)}: {_short(actual)}"
    else:
        for index, pair in enumerate(zip(saved, actual, strict=True)):
            yield from differences(*pair, f"{path}[{index}]")


def _is_graph(pieces: list[Any]) -> bool:
    """Return whether a stream is a JSON-LD export, which may gain nodes."""
    return bool(pieces) and str(pieces[0]).startswith('{"@context":')


def _items_in_any_order(saved: list[Any]) -> list[Any] | None:
    if saved[:1] == [AT_LEAST]:
        return saved[1:]
    is_growing = saved and all(isinstance(item, dict) and item.keys() & GROWING for item in saved)
    return saved if is_growing else None


def _short(value: Any) -> str:
    return json.dumps(value, ensure_ascii=False)[:200]
