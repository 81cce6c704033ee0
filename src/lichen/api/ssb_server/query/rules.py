"""The query language of map-filter-reduce 3 (npm): ``$filter``, ``$map``, ``$reduce``, ``$sort``.

A rule is compiled once into a function. An invalid rule raises ``ApiError`` at that point; the
function never raises, whatever a message contains.

A step turns pages of rows into pages of rows, and yields a page, possibly empty, for each one that
it reads. So the caller regains control after a bounded amount of work, and can stop there.
"""

import math
import operator
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from itertools import islice
from operator import itemgetter
from typing import Any

from lichen.api.ssb_server.query.values import (
    UNDEFINED,
    at_path,
    comparable,
    decode_text,
    encode_value,
    inverted,
    is_same,
    is_truthy,
    member,
    order_key,
    to_number,
    to_text,
    type_of,
)
from lichen.api.ssb_server.streams.engine import PAGE_ITEMS_MAX
from lichen.feed.canonical import JsonValue, encode_compact
from lichen.node.errors import ApiError
from lichen.node.interface.app import Encoded
from lichen.words import N_

Rule = Callable[[object], object]
Row = tuple[object, bytes | None]
"""A value, with its JSON text if that is known: a stored message keeps its bytes."""
Pages = Iterator[list[Row]]
Step = Callable[[Pages], Pages]
Reducer = Callable[[object, object], object]
"""Takes the total so far and an item, and returns the new total."""
Hold = Callable[[object], None]
"""Called with each value that is retained in memory."""
HELD_BYTES_MAX = 128 << 20
"""Estimated memory of the ``$sort`` and ``$reduce`` steps of a query; 100,000 messages fit."""
ROW_BYTES = 200
"""The memory overhead of a retained row."""
DECODED_FACTOR = 3
"""The size of a decoded value relative to its JSON text."""
RULES_MAX = 100
"""Each rule costs time for every message. Real queries have about ten."""
GROWTH_MAX = 1000
"""Copies of an item that maps could put into one result; successive maps multiply them."""
SHOWN_CHARACTERS_MAX = 200
"""How much of an invalid rule an error quotes: enough to find it in the query."""


def invalid(rule: JsonValue) -> ApiError:
    """Return the error for an invalid part of a query."""
    excerpt = encode_compact(rule)[:SHOWN_CHARACTERS_MAX]
    return ApiError("usage", N_("This part of the query is not valid: {part}", part=excerpt))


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
        rule = {str(position): pattern for position, pattern in enumerate(rule)}
    if not isinstance(rule, dict):
        return partial(operator.eq if isinstance(rule, str) else is_same, rule)
    if has_operator(rule):
        compute = compile_rule(rule)
        return lambda value: is_truthy(compute(value))
    tests = [(name, compile_filter(pattern)) for name, pattern in rule.items()]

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
    parts = [
        (name, compile_map(name if member_rule is True else member_rule))
        for name, member_rule in rule.items()
    ]

    def build(value: object) -> object:
        if value is None or value is UNDEFINED or not parts:
            return UNDEFINED
        return {name: mapped for name, part in parts if (mapped := part(value)) is not UNDEFINED}

    return build


def compile_rule(rule: JsonValue) -> Rule:
    """Compile a name, a position, true, operators, or a list of rules applied in turn."""
    if rule is True or isinstance(rule, str):
        return partial(at_path, path=parse_path(rule))
    if type(rule) is int:
        return partial(_at_position, rule)
    if isinstance(rule, list):
        if all(isinstance(part, str) for part in rule):
            return partial(at_path, path=parse_path(rule))
        return partial(_in_turn, [compile_rule(part) for part in rule])
    if isinstance(rule, dict):
        parts = [_OPERATORS[name](operand) for name, operand in rule.items() if name in _OPERATORS]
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
            isinstance(value, list)
            and len(value) > len(start)
            and all(map(is_same, start, value, strict=False))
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
    inverted_positions: dict[object, int] = {}
    for position, choice in enumerate(choices):
        if not isinstance(choice, list | dict):
            inverted_positions.setdefault((type_of(choice), choice), ~position)
    return lambda value: (
        0 if isinstance(value, (list, dict)) else inverted_positions.get((type_of(value), value), 0)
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


class _Budget:
    """The memory that one query may still use."""

    def __init__(self) -> None:
        self._left = HELD_BYTES_MAX

    def spend(self, size: int) -> None:
        self._left -= size + ROW_BYTES
        if self._left < 0:
            raise ApiError(
                "usage",
                N_("This query needs too much memory."),
                N_("Use $filter and $map before $sort and $reduce."),
            )

    def hold(self, value: object) -> None:
        self.spend(DECODED_FACTOR * len(encode_value(value)))


def compile_steps(query: Sequence[JsonValue], *, is_live: bool) -> list[Step]:
    """Compile the steps of one call. Raises ApiError."""
    if _count_rules([*query]) > RULES_MAX or _growth([*query]) > GROWTH_MAX:
        raise ApiError("usage", N_("This query is too long."))
    budget = _Budget()
    steps: list[Step] = []
    for step in query:
        match next(iter(step.items()), None) if isinstance(step, dict) else None:
            case ("$filter", rule):
                steps.append(partial(_filter, compile_filter(rule)))
            case ("$map", rule):
                steps.append(partial(_map, compile_map(rule)))
            case ("$reduce" | "$sort" as name, _) if is_live:
                message = N_("{name} needs all items, so the query cannot be live.", name=name)
                raise ApiError("usage", message)
            case ("$reduce", rule):
                steps.append(partial(_reduce, compile_reduce(rule, budget.hold)))
            case ("$sort", list() as paths):
                steps.append(partial(_sort, _compile_order(paths), budget))
            case _:
                raise invalid(step)
    return steps


def run_steps(steps: Iterable[Step], pages: Pages) -> Iterator[list[Encoded]]:
    """Yield the results as pages of JSON texts."""
    for step in steps:
        pages = step(pages)
    for page in pages:
        yield [Encoded(text or encode_value(value)) for value, text in page]


def _filter(matches: Rule, pages: Pages) -> Pages:
    for page in pages:
        yield [row for row in page if matches(row[0])]


def _map(compute: Rule, pages: Pages) -> Pages:
    for page in pages:
        yield [(result, None) for value, _ in page if is_truthy(result := compute(value))]


def _reduce(reduce: Reducer, pages: Pages) -> Pages:
    total: object = None  # as in map-filter-reduce, where a bare $min or $max takes it for 0
    for page in pages:
        for value, _ in page:
            total = reduce(total, value)
        yield []
    if isinstance(total := finished(total), dict):
        total = [*total.values()]
    if total is not None:
        yield from paged((entry, None) for entry in (total if isinstance(total, list) else [total]))


def _compile_order(paths: list[JsonValue]) -> Callable[[object], bytes]:
    """Compile a sort key. ``$reverse`` also applies to later paths, as in compare-at-paths."""
    rising: list[tuple[str, ...]] = []
    falling: list[tuple[str, ...]] = []
    for path in paths:
        if isinstance(path, dict) and "$reverse" in path:
            falling.append(parse_path(path["$reverse"]))
        else:
            (falling or rising).append(parse_path(path))

    def key(value: object, parts: list[tuple[str, ...]]) -> bytes:
        return b"".join([order_key(at_path(value, part)) for part in parts])

    return lambda value: key(value, rising) + inverted(key(value, falling))


def _sort(key_of: Callable[[object], bytes], budget: _Budget, pages: Pages) -> Pages:
    held: list[tuple[bytes, bytes]] = []
    for page in pages:
        for value, text in page:
            held.append((key_of(value), text or encode_value(value)))
            budget.spend(sum(map(len, held[-1])))
        yield []
    held.sort(key=itemgetter(0))
    yield from paged((decode_text(text), text) for _, text in held)


def paged(rows: Iterator[Row]) -> Pages:
    """Split rows into pages, at least one."""
    yield list(islice(rows, PAGE_ITEMS_MAX))
    while page := list(islice(rows, PAGE_ITEMS_MAX)):
        yield page


def _count_rules(rule: JsonValue) -> int:
    if isinstance(rule, dict):
        return sum(1 if name == "$in" else 1 + _count_rules(part) for name, part in rule.items())
    return sum(max(1, _count_rules(part)) for part in rule) if isinstance(rule, list) else 0


def _growth(rule: JsonValue) -> int:
    if isinstance(rule, dict):
        return sum(_growth(part) for name, part in rule.items() if name != "$filter") or 1
    return math.prod(map(_growth, rule)) if isinstance(rule, list) else 1


class _Groups(dict[bytes, object]):
    """The total of each group, by the order key of the values that define it."""


def compile_reduce(rule: JsonValue, hold: Hold) -> Reducer:
    """Compile an aggregate, or an object of them. Other members define groups."""
    group_by: list[Rule] = []
    reduce = _compile(rule, group_by, hold)

    def reduce_group(total: object, item: object) -> object:
        groups = total if isinstance(total, _Groups) else _Groups()
        key = b"".join([order_key(shared(item)) for shared in group_by])
        is_new = key not in groups
        groups[key] = reduce(groups.get(key, UNDEFINED), item)
        if is_new:
            hold(finished(groups[key]))
        return groups

    return reduce_group if group_by else reduce


def finished(total: object) -> object:
    """Return a total with its groups as ordered lists."""
    if isinstance(total, _Groups):
        return [finished(total[key]) for key in sorted(total)]
    if isinstance(total, dict):
        return {name: finished(subtotal) for name, subtotal in total.items()}
    return total


def _compile(rule: JsonValue, group_by: list[Rule], hold: Hold) -> Reducer:
    if isinstance(rule, dict):
        if not has_operator(rule):
            parts = [
                (name, _compile(member_rule, group_by, hold)) for name, member_rule in rule.items()
            ]
            return lambda total, item: {name: go(member(total, name), item) for name, go in parts}
        reducers: dict[str, Reducer] = {**_REDUCERS, "$collect": partial(_collect, hold)}
        if names := [name for name in rule if name in reducers]:
            reduce = reducers[names[0]]
            operand = compile_rule(rule[names[0]])
            return lambda total, item: reduce(total, operand(item))
        if "$reduce" in rule:
            return compile_reduce(rule["$reduce"], hold)
    group_by.append(shared := compile_rule(rule))
    return lambda _total, item: shared(item)


def _collect(hold: Hold, total: object, value: object) -> object:
    hold(value)
    collected = total if isinstance(total, list) else []
    collected.append(value)
    return collected


def _sum(total: object, value: object) -> object:
    return whole(sum(filter(is_truthy, (to_number(total), to_number(value))), 0.0))


def _product(total: object, value: object) -> object:
    return whole(math.prod(map(to_number, filter(is_truthy, (total, value))), start=1.0))


def _extreme(choose: Callable[[float, float], float], total: object, value: object) -> object:
    if total is UNDEFINED:
        return value
    total_number = to_number(total)
    value_number = to_number(value)
    return (
        math.nan
        if math.isnan(total_number) or math.isnan(value_number)
        else whole(choose(total_number, value_number))
    )


_REDUCERS: dict[str, Reducer] = {
    "$count": lambda total, _value: total + 1 if isinstance(total, int) else 1,
    "$sum": _sum,
    "$product": _product,
    "$max": partial(_extreme, max),
    "$min": partial(_extreme, min),
}
