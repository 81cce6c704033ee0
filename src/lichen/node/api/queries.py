"""Queries of local programs over messages: the steps ``$filter``, ``$map`` and ``$reduce``.

The rules are those of map-filter-reduce 3 (npm), by which ssb-private answers, also the odd ones.
What JavaScript calls undefined is ``UNDEFINED`` here.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import cmp_to_key, partial
from typing import Any, Final

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.node.api.scripted import (
    UNDEFINED,
    Value,
    compare_kinds,
    is_same,
    is_truthy,
    member,
    number_of,
    plain,
    value_at,
)
from lichen.node.api.scripted_tests import TESTS
from lichen.node.errors import ApiError
from lichen.words import N_

STEPS_MAX: Final = 20
"""Steps of one query."""
DEPTH_MAX: Final = 50
"""Levels of one step: each costs a few calls within one another for every message."""
BY_AUTHOR: Final = (("value", "author"), ("value", "content", "type"), ("timestamp",))

Get = Callable[[Value], Value]
Reduce = Callable[[Value, Value], Value]


class Reduction(msgspec.Struct, frozen=True):
    """What makes one value of many; the first ``found`` is ``UNDEFINED``."""

    run: Reduce


def run_query(steps: Sequence[JsonValue], items: Iterable[Value]) -> Iterator[JsonValue]:
    """Yield what is left of items after all steps. Raises ApiError for a step that is none."""
    if len(steps) > STEPS_MAX or any(_is_deeper(step, DEPTH_MAX) for step in steps):
        raise ApiError("usage", N_("This query is too long."))
    found: Iterable[Value] = items
    for step in filter(None, steps):
        name = next(iter(step), "") if isinstance(step, dict) else ""
        if not isinstance(step, dict) or name not in _STEPS:
            raise ApiError(
                "usage",
                N_("A query is a list of steps: $filter, $map, $reduce, and $sort at the end."),
            )
        found = _STEPS[name](step[name], found)
    return map(plain, found)


def take_order(steps: list[JsonValue]) -> Sequence[Sequence[str]]:
    """Return by which paths ssb-private sorts the answer to a query; take ``$sort`` out of it.

    It has two indexes and reads the one that fits the first filter best; () is the order of the
    log. Raises ApiError for another ``$sort``.
    """
    last = steps[-1] if steps else None
    if isinstance(last, dict) and last.get("$sort"):
        steps.pop()
        if last["$sort"] == ["timestamp"]:
            return ()
        if last["$sort"] == [["value", "author"], ["value", "content", "type"], "timestamp"]:
            return BY_AUTHOR
        raise ApiError("usage", N_("Messages cannot be sorted by this."))
    first = steps[0] if steps else None
    wanted = first.get("$filter", UNDEFINED) if isinstance(first, dict) else UNDEFINED
    score = 0
    for path in BY_AUTHOR:
        step = _score(value_at(wanted, path))
        if not step:
            break
        score = score * score + step
    return BY_AUTHOR if score > _score(member(wanted, "timestamp")) else ()


def sort_key(paths: Sequence[Sequence[str]]) -> Callable[[Value], Any]:
    """Return by what items are sorted as the index over these paths does."""

    def compare(one: Value, other: Value) -> int:
        orders = (compare_kinds(value_at(one, path), value_at(other, path)) for path in paths)
        return next(filter(None, orders), 0)

    return cmp_to_key(compare)


def _score(wanted: Value) -> int:
    """Return how narrow a filter is: for one value, a range, or anything."""
    if wanted is UNDEFINED:
        return 0
    if not isinstance(wanted, dict) or "$eq" in wanted:
        return 3
    return 2 if {"$prefix", "$is", "$lt", "$lte", "$gt", "$gte"} & wanted.keys() else 1


# Steps


def _filter(rule: JsonValue, items: Iterable[Value]) -> Iterator[Value]:
    test = _filtering(rule)
    return (item for item in items if is_truthy(test(item)))


def _map(rule: JsonValue, items: Iterable[Value]) -> Iterator[Value]:
    return filter(is_truthy, map(_mapping(rule), items))


def _reduce(rule: JsonValue, items: Iterable[Value]) -> Iterator[Value]:
    return _flat(_reducing(rule), items)


def _flat(reduce: Reduce, items: Iterable[Value]) -> Iterator[Value]:
    found: Value = None
    for item in items:
        found = reduce(found, item)
    if isinstance(found, dict | list):
        yield from found.values() if isinstance(found, dict) else found
    elif found is not None:
        yield found


_STEPS = {"$filter": _filter, "$map": _map, "$reduce": _reduce}


# Rules


def _rule(rule: JsonValue) -> Get | Reduction:
    """Return what a rule does with a value: a path, a test, or a reduction."""
    if rule is True:
        return lambda value: value
    if isinstance(rule, str) or (isinstance(rule, int) and not isinstance(rule, bool)):
        return lambda value: member(value, rule)
    if isinstance(rule, list):
        return partial(_follow, [_getting(each) for each in rule])
    if isinstance(rule, dict):
        tests = [partial(TESTS[name], said) for name, said in rule.items() if name in TESTS]
        if tests:
            return partial(_pass_all, tests)
        for name, said in rule.items():
            if name in _REDUCTIONS:
                return Reduction(partial(_reduce_at, _REDUCTIONS[name], _getting(said)))
        for name, said in rule.items():
            if name == "$reduce":
                return Reduction(_reducing(said))
            if name in {"$filter", "$map"}:
                return _filtering(said) if name == "$filter" else _mapping(said)
    raise ApiError("usage", N_("This query has a part that means nothing."))


def _getting(rule: JsonValue) -> Get:
    found = _rule(rule)
    if isinstance(found, Reduction):
        raise ApiError("usage", N_("This query has a part that means nothing."))
    return found


def _follow(gets: Sequence[Get], value: Value) -> Value:
    for get in gets:
        value = get(value)
    return value


def _pass_all(tests: Sequence[Get], value: Value) -> Value:
    found: Value = UNDEFINED
    for test in tests:
        found = test(value)
        if not is_truthy(found):
            break
    return found


def _filtering(rule: JsonValue) -> Get:
    if isinstance(rule, list) or _is_plain_object(rule):
        named = rule.items() if isinstance(rule, dict) else enumerate(rule)  # type: ignore[arg-type]
        return partial(_hold_all, {name: _filtering(each) for name, each in named})
    if not isinstance(rule, dict):
        return partial(is_same, rule)
    return _getting(rule)


def _hold_all(tests: Mapping[Any, Get], value: Value) -> bool:
    is_there = value is not None and value is not UNDEFINED
    return is_there and all(is_truthy(test(member(value, name))) for name, test in tests.items())


def _mapping(rule: JsonValue) -> Get:
    if not _is_plain_object(rule) or not isinstance(rule, dict):
        return _getting(rule)
    gets = {
        name: partial(member, name=name) if each is True else _mapping(each)
        for name, each in rule.items()
    }

    def change(value: Value) -> Value:
        if value is None or value is UNDEFINED or not gets:
            return UNDEFINED
        return {name: get(value) for name, get in gets.items()}

    return change


# Reductions


def _reducing(rule: JsonValue) -> Reduce:
    """Return a reduction that makes an item for each group if it has members that are paths."""
    groups: dict[tuple[str, ...], Get] = {}
    reduce = _reducing_at(rule, (), groups)
    if () in groups:
        raise ApiError("usage", N_("This query has a part that means nothing."))
    return partial(_group, groups, reduce) if groups else reduce


def _reducing_at(
    rule: JsonValue, place: tuple[str, ...], groups: dict[tuple[str, ...], Get]
) -> Reduce:
    if isinstance(rule, dict) and _is_plain_object(rule):
        members = {name: _reducing_at(each, (*place, name), groups) for name, each in rule.items()}
        return lambda found, item: {
            name: reduce(member(found, name), item) for name, reduce in members.items()
        }
    made = _rule(rule)
    if isinstance(made, Reduction):
        return made.run
    groups[place] = made
    return lambda _found, item: made(item)


def _group(
    groups: Mapping[tuple[str, ...], Get], reduce: Reduce, found: Value, item: Value
) -> Value:
    made = found if isinstance(found, list) else []
    wanted = [get(item) for get in groups.values()]
    low, high = 0, len(made)
    while low < high:
        middle = (low + high) // 2
        order = _order(made[middle], groups, wanted)
        if order == 0:
            made[middle] = reduce(made[middle], item)
            return made
        low, high = (middle + 1, high) if order < 0 else (low, middle)
    made.insert(low, reduce(UNDEFINED, item))
    return made


def _order(made: Value, places: Iterable[tuple[str, ...]], wanted: Sequence[Value]) -> int:
    pairs = zip(places, wanted, strict=True)
    return next(filter(None, (compare_kinds(value_at(made, at), each) for at, each in pairs)), 0)


def _reduce_at(reduce: Reduce, get: Get, found: Value, item: Value) -> Value:
    return reduce(found, get(item))


def _collect(found: Value, item: Value) -> Value:
    return [*(found if isinstance(found, list) else ()), item]


_REDUCTIONS: Mapping[str, Reduce] = {
    "$count": lambda found, _item: (found or 0) + 1 if is_truthy(found) else 1,
    "$sum": lambda found, item: number_of(found, 0) + number_of(item, 0),
    "$product": lambda found, item: number_of(found, 1) * number_of(item, 1),
    "$max": lambda found, item: item if found is UNDEFINED else _extreme(max, found, item),
    "$min": lambda found, item: item if found is UNDEFINED else _extreme(min, found, item),
    "$collect": _collect,
}


def _extreme(choose: Callable[..., float], found: Value, item: Value) -> Value:
    numbers = number_of(found), number_of(item)
    return next((each for each in numbers if each != each), None) or choose(numbers)  # noqa: PLR0124 (NaN)


def _is_plain_object(rule: JsonValue) -> bool:
    return isinstance(rule, dict) and not any(name.startswith("$") for name in rule)


def _is_deeper(value: JsonValue, levels: int) -> bool:
    inner = value.values() if isinstance(value, dict) else value if isinstance(value, list) else ()
    return levels == 0 or any(_is_deeper(each, levels - 1) for each in inner)
