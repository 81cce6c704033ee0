"""The rules of circles and polls, on valid messages in which any member is any JSON value.

``LICHEN_FUZZ_EXAMPLES`` says how many inputs each kind of poll gets.
"""

import copy
import os
from collections.abc import Iterator
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from msgspec.structs import replace
from sizes import sized
from statement_log import ANA, BEN, CY, DATES, DEE, START_MS, StatementLog, message_id

from lichen.apps.circles import board, content, rules
from lichen.feed import circles
from lichen.feed.statements import Statement

EXAMPLES = int(os.environ.get("LICHEN_FUZZ_EXAMPLES", sized("50", "200")))
STREET = message_id("street")
OPTIONS = {"choice": "ab", "date": DATES, "pledge": [2, 3], "sign-up": "ab"}
LIKELY = [
    *(ANA, BEN, CY, STREET, *map(message_id, range(8)), *content.DETAILS_TYPES.values()),
    *(*rules.VERDICTS, *circles.RULES, "people", "\ud800", "0001-01-01T00:00+23:59"),
    *(-1, 0, 1, 2, content.NUMBER_MAX, 2**53, 1e308),
]
SCALARS = st.sampled_from(LIKELY) | st.none() | st.booleans() | st.floats() | st.text(max_size=20)
NAMES = st.sampled_from([ANA, BEN, "type", "choice", "circle", "totals"])
VALUES = st.recursive(
    SCALARS, lambda inner: st.lists(inner, max_size=4) | st.dictionaries(NAMES, inner), max_leaves=5
)


def valid_messages(kind: str) -> list[Statement]:
    """Return messages that have every member that the rules read."""
    log = StatementLog()
    rule = {"pass": "consent", "quorum": 10}
    circle = log.write(ANA, {"type": "circle", "name": "a", "continues": STREET, **rule}).key
    log.enter(circle, ANA, add=[BEN, CY], remove=[DEE], steward=ANA, seats={CY: STREET})
    log.enter(circle, ANA, parent=STREET, left=True)
    request = circles.encode_request(circle, ANA, circle, is_joined=True)
    log.write(DEE, request | {"seat": STREET, "name": "b"})
    details = {"needed": [1, 2], "unit": "EUR", "zone": "UTC"}
    more = {"details": details, "body": "c", "count": "people", "origin": None, **rule}
    poll = log.ask(kind, circle, OPTIONS.get(kind, ()), **more)
    vote = content.Vote((0,), (1,), 5, (ANA,))
    log.write(BEN, content.encode_answer(poll, vote, reason="d", guest="e", is_done=True))
    log.answer(poll, ANA, 1)
    log.report(poll, CY, STREET, (1,) * poll.width)
    close = log.close(poll)
    result = {"verdict": "met", "totals": close.content["totals"], "close": close.key}
    log.write(ANA, content.encode_outcome(poll, [0], "f") | {"result": result})
    return log.statements


def places_in(value: Any) -> Iterator[tuple[Any, Any]]:
    """Yield each container with each of its keys. The type of a message is always a text."""
    keys = value if isinstance(value, dict) else range(len(value)) if type(value) is list else ()
    for key in keys:
        if key != "type" or value[key] in content.DETAILS_TYPES.values():
            yield value, key
            yield from places_in(value[key])


def read_all(statements: list[Statement]) -> None:
    for each in statements:
        circles.subjects_of(each)
        content.subjects_of(each)
    circle = circles.read_circle(statements[0].key, statements)
    assert circle.steward in circle.members
    assert {*circle.seats, *circle.leavers()} <= {*circle.members} <= {*circle.feeds}
    assert {*circle.applicants()} <= {*circle.requests}
    if messages := content.read_poll_messages(statements[4].key, statements):
        tally, options = rules.tally(messages, circle), range(len(messages.poll.options))
        assert len(tally.count.totals) == len(tally.latest.totals) == messages.poll.width
        assert tally.verdict is None or {*tally.verdict.choices} <= {*options}
        if messages.poll.kind == content.TASK:
            assert 0 <= board.task_of(tally, START_MS).weight <= 3


def copied(statements: list[Statement]) -> tuple[list[Statement], list[tuple[Any, Any]]]:
    copies = [replace(each, content=copy.deepcopy(each.content)) for each in statements]
    return copies, [place for each in copies for place in places_in(each.content)]


@pytest.mark.parametrize("kind", content.KINDS)
def test_any_values(kind: str) -> None:
    valid = valid_messages(kind)
    changes = st.tuples(st.sampled_from(range(len(copied(valid)[1]))), VALUES)

    @settings(max_examples=EXAMPLES)
    @given(st.lists(changes, min_size=1, max_size=6))
    def target(changed: list[tuple[int, Any]]) -> None:
        statements, places = copied(valid)
        for index, value in changed:
            container, key = places[index]
            container[key] = value
        read_all(statements)

    target()


@pytest.mark.parametrize("kind", content.KINDS)
def test_each_member_as_null_and_as_a_deep_list(kind: str) -> None:
    deep: list[Any] = []
    for _ in range(2000):
        deep = [deep]
    statements, places = copied(valid_messages(kind))
    for container, key in places:
        for value in (None, deep, container[key]):
            container[key] = value
            read_all(statements)
