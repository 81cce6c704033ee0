"""Chooses the order for a query, and the range of it that the first ``$filter`` can match.

The choice is that of flumeview-query and flumeview-links. The range may have records that the
filter does not match.
"""

import msgspec

from lichen.api.ssb_server.query.rules import invalid
from lichen.api.ssb_server.query.tables import MESSAGES, PLACE_BYTES_MAX, Order, Table
from lichen.api.ssb_server.query.values import UNDEFINED, at_path, is_truthy, member, to_text
from lichen.feed.canonical import JsonValue

Bounds = tuple[object, object]
"""The lowest and the highest value, both included."""
_UNBOUNDED: Bounds = (None, UNDEFINED)
_OF_TYPE: dict[str, Bounds] = {"string": ("", []), "boolean": (False, True)}


class Plan(msgspec.Struct, frozen=True):
    """How a query is answered. Without an ``order`` the whole log is read.

    ``low`` and ``high`` have a value for each field of the order. ``steps`` remain to be run.
    """

    table: Table
    order: Order | None
    low: list[object]
    high: list[object]
    scores: dict[str, int]
    steps: list[JsonValue]

    def only_text(self, *field: str) -> str | None:
        """Return the string that a field equals throughout the range, if there is one."""
        fields = self.order.stored_fields if self.order else []
        for each, low, high in zip(fields, self.low, self.high, strict=False):
            if not isinstance(low, str) or low != high:
                break
            if each == field:
                return low
        return None

    def is_whole_range(self) -> bool:
        """Return whether the result is every record of the range, unchanged."""
        match self.steps:
            case [{"$filter": pattern, **others}] if self.order and not others:
                return len(self.order.place(self.low)) < PLACE_BYTES_MAX and self._ensures(pattern)
        return False

    def _ensures(self, pattern: object, *field: str) -> bool:
        if isinstance(pattern, dict) and pattern:
            return all(self._ensures(each, *field, name) for name, each in pattern.items())
        # An index has U+FFFD for a lone surrogate too.
        return (
            isinstance(pattern, str)
            and "\ufffd" not in pattern
            and self.only_text(*field) == pattern
        )


def make_plan(table: Table, steps: list[JsonValue], named: JsonValue, *, reverse: bool) -> Plan:
    """Plan a query; ``named`` is the order that the caller asks for, if any. Raises ApiError."""
    pattern = at_path(steps, ("0", "$filter"))
    scores: dict[str, int] = {}
    if named:
        if (order := table.orders.get(to_text(named))) is None:
            raise invalid({"index": named})
    elif order := _sorted_by(table, member(steps[-1], "$sort") if steps else None):
        # ssb-query sorts anyway, which undoes `reverse` and applies to the output of a map.
        is_plain = all(member(step, "$filter") is not UNDEFINED for step in steps[:-1])
        if table is not MESSAGES or (is_plain and not reverse):
            steps = steps[:-1]
    else:
        scored = ((name, _score(table, each, pattern)) for name, each in table.orders.items())
        scores = {name: score for name, score in scored if score}
        order = table.orders[max(scores, key=scores.__getitem__)] if scores else None
    bounds = [_bounds(at_path(pattern, field)) for field in (order.fields if order else ())]
    low, high = [each[0] for each in bounds], [each[1] for each in bounds]
    return Plan(table, order, low, high, scores, steps)


def _sorted_by(table: Table, paths: object) -> Order | None:
    if not isinstance(paths, list):
        return None
    fields = [tuple(path) if isinstance(path, list) else (path,) for path in paths]
    return next((order for order in table.orders.values() if order.fields == fields), None)


def _score(table: Table, order: Order, pattern: object) -> int:
    """Count the leading fields that the pattern narrows; an exact one counts more than a range."""
    score = 0
    for field in order.fields:
        if (rule := at_path(pattern, field)) is UNDEFINED:
            break
        low, high = _bounds(rule)
        points = 2 if rule is None or low == high else int((low, high) != _UNBOUNDED)
        if table is not MESSAGES:
            points += 1  # flumeview-links counts any mention of a field
        if not points:
            break
        score = score * score + points
    return score


def _bounds(rule: object) -> Bounds:
    if isinstance(rule, list):
        parts = [_bounds(each) for each in rule]
        return [low for low, _ in parts], [high for _, high in parts]
    if not isinstance(rule, dict):
        return _UNBOUNDED if rule in _UNBOUNDED else (rule, rule)
    if "$eq" in rule:
        return rule["$eq"], rule["$eq"]
    if is_truthy(start := rule.get("$prefix")):
        return start, [*start, UNDEFINED] if isinstance(start, list) else f"{start}\uffff"
    low, high = _OF_TYPE.get(to_text(rule.get("$is")), _UNBOUNDED)
    return rule.get("$gt", rule.get("$gte", low)), rule.get("$lt", rule.get("$lte", high))
