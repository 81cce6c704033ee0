"""What a query can ask of a value, as map-filter-reduce has it, such as ``{$gt: 3}``.

Each takes what stands behind its name, and the value.
"""

import math
from collections.abc import Callable, Mapping
from functools import partial
from typing import Final

from lichen.node.api.scripted import UNDEFINED, Value, is_same, is_truthy, number_of, value_at

_TYPES: Final = ((bool, "boolean"), (int, "number"), (float, "number"), (str, "string"))


def _is_within(signs: tuple[int, ...], limit: Value, value: Value) -> bool:
    if isinstance(value, str) and isinstance(limit, str):
        one, other = (each.encode("utf-16-be", "surrogatepass") for each in (value, limit))
        return (one > other) - (one < other) in signs
    number, bound = number_of(value), number_of(limit)
    is_number = not (math.isnan(number) or math.isnan(bound))
    return is_number and (number > bound) - (number < bound) in signs


def _has_prefix(prefix: Value, value: Value) -> bool:
    if isinstance(prefix, list):
        is_longer = isinstance(value, list) and len(value) > len(prefix)
        return is_longer and all(map(is_same, prefix, value))
    return isinstance(value, str) and isinstance(prefix, str) and value.startswith(prefix)


def _is_in(group: Value, value: Value) -> bool:
    if isinstance(group, str):
        return isinstance(value, str) and value in group
    return isinstance(group, list) and any(is_same(value, each) for each in group)


def _type_of(_said: Value, value: Value) -> str:
    if value is UNDEFINED:
        return "undefined"
    return next((name for kind, name in _TYPES if isinstance(value, kind)), "object")


def _rest(divisor: Value, value: Value) -> float:
    number, by = number_of(value), number_of(divisor)
    return math.fmod(number, by) if by and math.isfinite(number) else math.nan


TESTS: Mapping[str, Callable[[Value, Value], Value]] = {
    "$lt": partial(_is_within, (-1,)),
    "$lte": partial(_is_within, (-1, 0)),
    "$gt": partial(_is_within, (1,)),
    "$gte": partial(_is_within, (0, 1)),
    "$eq": is_same,
    "$ne": lambda said, value: not is_same(said, value),
    "$not": lambda _said, value: not is_truthy(value),
    "$truthy": lambda _said, value: is_truthy(value),
    "$prefix": _has_prefix,
    "$is": lambda said, value: _type_of(None, value) == said,
    "$in": _is_in,
    "$type": _type_of,
    "$int": lambda _said, value: isinstance(value, int) and not isinstance(value, bool),
    "$mod": _rest,
    "$get": lambda path, value: value_at(value, path),
}
