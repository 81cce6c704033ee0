"""The rules of the npm package map-filter-reduce 3 that concern one value: filters and maps.

A rule is compiled once into a function. An invalid rule raises ``ApiError`` at that point; the
function never raises, whatever a message contains.
"""

import math
import operator
from collections.abc import Callable
from functools import partial
from typing import Any

from lichen.api.ssb_server.query.values import (
    UNDEFINED,
    at_path,
    comparable,
    is_same,
    is_truthy,
    member,
    to_number,
    to_text,
    type_of,
)
from lichen.feed.canonical import JsonValue, encode_compact
from lichen.node.errors import ApiError
from lichen.words import N_

Rule = Callable[[object], object]
SHOWN_CHARACTERS_MAX = 200
"""How much of an invalid rule an error quotes: enough to find it in the query."""


def invalid(rule: JsonValue) -> ApiError:
    """Return the error for an invalid part of a query."""
    shown = encode_compact(rule)[:SHOWN_CHARACTERS_MAX]
    return ApiError("usage", N_("This part of the query is not valid: {part}", part=shown))


def has_operator(rule: dict[str, JsonValue]) -> bool:
    """Return whether the keys of an object are operators rather than member names."""
    return any(name.startswith("$") for name in rule)


def parse_path(rule: JsonValue) -> tuple[str, ...]:
    """Return the names of a path that is given as a list, as one name, or as true for none."""
    if isinstance(rule, list):
        return tuple(map(to_text, rule))
    if isinstance(rule, str):
        return (rule,)
    if rule is True:
        return ()
    raise invalid(rule)


def compile_filter(rule: JsonValue) -> Callable[[object], bool]:
    """Compile a pattern: a constant, operators, or a list or object of patterns."""
    if isinstance(rule, list):
        rule = {str(position): each for position, each in enumerate(rule)}
    if not isinstance(rule, dict):
        return partial(operator.eq if isinstance(rule, str) else is_same, rule)
    if has_operator(rule):
        compute = compile_rule(rule)
        return lambda value: is_truthy(compute(value))
    tests = [(name, compile_filter(each)) for name, each in rule.items()]

    def matches(value: object) -> bool:
        for name, test in tests:
            if not test(value.get(name, UNDEFINED) if type(value) is dict else member(value, name)):
                return False
        return value is not None and value is not UNDEFINED

    return matches


def compile_map(rule: JsonValue) -> Rule:
    """Compile a rule, or an object of them in which true stands for the member of that name."""
    if not isinstance(rule, dict) or has_operator(rule):
        return compile_rule(rule)
    parts = [(name, compile_map(name if each is True else each)) for name, each in rule.items()]

    def build(value: object) -> object:
        if value is None or value is UNDEFINED or not parts:
            return UNDEFINED
        return {name: got for name, part in parts if (got := part(value)) is not UNDEFINED}

    return build


def compile_rule(rule: JsonValue) -> Rule:
    """Compile a name, a position, true, operators, or a list of rules applied in turn."""
    if rule is True or isinstance(rule, str):
        return partial(at_path, path=parse_path(rule))
    if type(rule) is int:
        return partial(_at_position, rule)
    if isinstance(rule, list):
        if all(isinstance(each, str) for each in rule):
            return partial(at_path, path=parse_path(rule))
        return partial(_in_turn, [compile_rule(each) for each in rule])
    if isinstance(rule, dict):
        parts = [_OPERATORS[name](each) for name, each in rule.items() if name in _OPERATORS]
        if parts:
            return parts[0] if len(parts) == 1 else partial(_all_of, parts)
        if "$filter" in rule:
            return compile_filter(rule["$filter"])
        if "$map" in rule:
            return compile_map(rule["$map"])
    raise invalid(rule)


def whole(number: float) -> float:
    """Return a computed number so that it is written without ``.0``."""
    return int(number) if number.is_integer() and abs(number) < 2**53 else number


def _at_position(position: int, value: object) -> object:
    start = to_number(member(value, "length")) if position < 0 else 0
    return member(value, to_text(start + position))


def _in_turn(rules: list[Rule], value: object) -> object:
    for rule in rules:
        value = rule(value)
    return value


def _all_of(rules: list[Rule], value: object) -> object:
    result: object = True
    for rule in rules:
        if not is_truthy(result := rule(value)):
            break
    return result


def _comparison(holds: Callable[[Any, Any], bool], bound: JsonValue) -> Rule:
    return lambda value: holds(*comparable(value, bound))


def _prefix(start: JsonValue) -> Rule:
    if isinstance(start, list):
        return lambda value: (
            isinstance(value, list) and len(value) > len(start) and all(map(is_same, start, value))
        )
    if isinstance(start, str):
        return lambda value: isinstance(value, str) and value.startswith(start)
    raise invalid({"$prefix": start})


def _among(choices: JsonValue) -> Rule:
    """Compile ``~choices.indexOf(value)``, with constant lookup time for a list."""
    if isinstance(choices, str):
        return lambda value: ~choices.find(to_text(value))
    if not isinstance(choices, list):
        raise invalid({"$in": choices})
    found: dict[object, int] = {}
    for position, each in enumerate(choices):
        if not isinstance(each, list | dict):
            found.setdefault((type_of(each), each), ~position)
    return lambda value: (
        0 if isinstance(value, (list, dict)) else found.get((type_of(value), value), 0)
    )


def _remainder(divisor: JsonValue, value: object) -> float:
    try:
        return whole(math.fmod(to_number(value), to_number(divisor)))
    except ValueError:
        return math.nan


_OPERATORS: dict[str, Callable[[JsonValue], Rule]] = {
    "$lt": partial(_comparison, operator.lt),
    "$lte": partial(_comparison, operator.le),
    "$gt": partial(_comparison, operator.gt),
    "$gte": partial(_comparison, operator.ge),
    "$eq": lambda other: partial(is_same, other),
    "$ne": lambda other: lambda value: not is_same(value, other),
    "$not": lambda _: lambda value: not is_truthy(value),
    "$truthy": lambda _: is_truthy,
    "$prefix": _prefix,
    "$in": _among,
    "$is": lambda name: lambda value: type_of(value) == name,
    "$type": lambda _: type_of,
    "$int": lambda _: lambda value: type_of(value) == "number" and to_number(value).is_integer(),
    "$mod": lambda divisor: partial(_remainder, divisor),
    "$get": lambda path: partial(at_path, path=parse_path(path)),
}
