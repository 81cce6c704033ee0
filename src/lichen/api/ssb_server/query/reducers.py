"""``$reduce``: totals over all items, or over each group of them."""

import math
from collections.abc import Callable
from functools import partial

from lichen.api.ssb_server.query.rules import Rule, compile_rule, has_operator, whole
from lichen.api.ssb_server.query.values import UNDEFINED, is_truthy, member, order_key, to_number
from lichen.feed.canonical import JsonValue

Reducer = Callable[[object, object], object]
"""Takes the total so far and an item, and gives the new total."""
Hold = Callable[[object], None]
"""Is told of each value that stays in memory."""


class _Groups(dict[bytes, object]):
    """The total of each group, by the order key of what its items share."""


def compile_reduce(rule: JsonValue, hold: Hold) -> Reducer:
    """Compile a total, or an object of them. Members that are no totals make groups."""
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
        return {name: finished(each) for name, each in total.items()}
    return total


def _compile(rule: JsonValue, group_by: list[Rule], hold: Hold) -> Reducer:
    if isinstance(rule, dict):
        if not has_operator(rule):
            parts = [(name, _compile(each, group_by, hold)) for name, each in rule.items()]
            return lambda total, item: {name: go(member(total, name), item) for name, go in parts}
        reducers: dict[str, Reducer] = {**_REDUCERS, "$collect": partial(_collect, hold)}
        if names := [name for name in rule if name in reducers]:
            reduce, operand = reducers[names[0]], compile_rule(rule[names[0]])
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
    one, other = to_number(total), to_number(value)
    return math.nan if math.isnan(one) or math.isnan(other) else whole(choose(one, other))


_REDUCERS: dict[str, Reducer] = {
    "$count": lambda total, _value: total + 1 if isinstance(total, int) else 1,
    "$sum": _sum,
    "$product": _product,
    "$max": partial(_extreme, max),
    "$min": partial(_extreme, min),
}
