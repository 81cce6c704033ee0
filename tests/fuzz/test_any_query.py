"""Any query over any values ends with an answer or a clear error."""

import json
from contextlib import suppress
from typing import Any

from hypothesis import given
from hypothesis import strategies as st

from lichen.api.ssb_server.query.rules import compile_steps, run_steps
from lichen.api.ssb_server.query.tables import LINKS, make_plan
from lichen.api.ssb_server.query.values import inverted, order_key
from lichen.node.errors import ApiError

NAMES = ["value", "author", "length", "$filter", "$map", "$reduce", "$group", "$sum", "$count"]
NAMES += ["$max", "$min", "$collect", "$product", "$gt", "$lte", "$prefix", "$in", "$is", "$mod"]
NAMES += ["$get", "$ne", "$not", "$type", "$eq", "$int", "$sort", "$reverse", "rel", "\ud800"]
plain = (
    st.none() | st.booleans() | st.integers(-3, 3) | st.floats() | st.sampled_from(["", "a", "1"])
)
rules = st.recursive(
    plain | st.sampled_from(NAMES),
    lambda inner: (
        st.lists(inner, max_size=3) | st.dictionaries(st.sampled_from(NAMES), inner, max_size=3)
    ),
    max_leaves=8,
)
steps = st.dictionaries(st.sampled_from(["$filter", "$map", "$reduce", "$sort"]), rules, max_size=1)


@given(st.lists(steps | rules, max_size=4), st.lists(rules, max_size=4))
def test_any_query_is_answered_or_refused(query: list[Any], items: list[Any]) -> None:
    with suppress(ApiError):
        plan = make_plan(LINKS, query, None, reverse=False)
        if plan.order is not None:
            assert plan.order.place(plan.low)
        compiled = compile_steps(plan.steps, is_live=False)
        for page in run_steps(compiled, iter([[(item, None) for item in items]])):
            for text in page:
                json.loads(text)


@given(st.lists(st.tuples(st.text("\0\1\2aé\uffff🌿", max_size=3), st.floats(allow_nan=False))))
def test_order_keys_sort_as_javascript_does(pairs: list[tuple[str, float]]) -> None:
    expected = sorted(pairs, key=lambda pair: (pair[0].encode("utf-16-be"), pair[1]))
    assert sorted(pairs, key=lambda pair: order_key([*pair])) == expected
    assert sorted(pairs, key=lambda pair: inverted(order_key([*pair]))) == expected[::-1]
