"""The steps of a query: ``$filter``, ``$map``, ``$reduce`` and ``$sort``.

A step turns pages of rows into pages of rows. It gives a page, possibly empty, for each one it
takes. So whoever runs a query regains control after a bounded amount of work, and can stop there.
"""

import math
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from itertools import islice
from operator import itemgetter

from lichen.api.ssb_server.query.reducers import Reducer, compile_reduce, finished
from lichen.api.ssb_server.query.rules import (
    Rule,
    compile_filter,
    compile_map,
    invalid,
    parse_path,
)
from lichen.api.ssb_server.query.values import (
    at_path,
    decode_text,
    encode_value,
    inverted,
    is_truthy,
    order_key,
)
from lichen.api.ssb_server.streams.engine import PAGE_ITEMS_MAX
from lichen.feed.canonical import JsonValue
from lichen.node.app import Encoded
from lichen.node.errors import ApiError
from lichen.words import N_

Row = tuple[object, bytes | None]
"""A value, with its JSON text if that is known: a stored message keeps its bytes."""
Pages = Iterator[list[Row]]
Step = Callable[[Pages], Pages]

HELD_BYTES_MAX = 128 << 20
"""Estimated memory of the ``$sort`` and ``$reduce`` steps of a query; 100,000 messages fit."""
ROW_BYTES = 200
"""What Python needs for a held row beside its text."""
DECODED_FACTOR = 3
"""A decoded value is about so many times as large as its text."""
RULES_MAX = 100
"""Parts of a query, each of which costs time for every message. Real queries have about ten."""
GROWTH_MAX = 1000
"""Copies of an item that maps could put into one result; their numbers multiply."""


class _Budget:
    """The memory that one query may still fill."""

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
                words = N_("{name} needs all items, so the query cannot be live.", name=name)
                raise ApiError("usage", words)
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
        yield from paged((each, None) for each in (total if isinstance(total, list) else [total]))


def _compile_order(paths: list[JsonValue]) -> Callable[[object], bytes]:
    """``$reverse`` holds for its path and for all later ones, as in compare-at-paths."""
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
    """Cut rows into pages, of which there is at least one."""
    yield list(islice(rows, PAGE_ITEMS_MAX))
    while page := list(islice(rows, PAGE_ITEMS_MAX)):
        yield page


def _count_rules(rule: JsonValue) -> int:
    if isinstance(rule, dict):
        return sum(1 if name == "$in" else 1 + _count_rules(each) for name, each in rule.items())
    return sum(max(1, _count_rules(each)) for each in rule) if isinstance(rule, list) else 0


def _growth(rule: JsonValue) -> int:
    if isinstance(rule, dict):
        return sum(_growth(each) for name, each in rule.items() if name != "$filter") or 1
    return math.prod(map(_growth, rule)) if isinstance(rule, list) else 1
