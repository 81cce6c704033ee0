"""The rules of circles and polls, on valid messages in which any member is any JSON value.

``LICHEN_FUZZ_EXAMPLES`` says how many inputs each kind of poll gets.
"""

import copy
import os
from collections.abc import Iterator
from functools import cache, partial
from types import SimpleNamespace
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from msgspec.structs import replace
from sizes import sized
from statement_log import ANA, BEN, CY, DATES, DEE, EVE, GROUP, START_MS, StatementLog, message_id

from lichen.apps.circles import board, content, corrections, pledges, rota, rules, versions
from lichen.apps.circles.kinds import Kind
from lichen.apps.circles.membership import notices
from lichen.feed import circles, group_access
from lichen.feed.boxes import later_keys
from lichen.feed.statements import Statement

pytestmark = pytest.mark.slow


DETAILS_TYPES = [kind.traits.details_type for kind in Kind]
EXAMPLES = int(os.environ.get("LICHEN_FUZZ_EXAMPLES", sized("25", "200")))
KEYS = "keys"
STREET = message_id("street")
OLD_STREET = message_id("old street")
OPTIONS = {"choice": "ab", "date": DATES, "pledge": [2, 3], "sign-up": "ab"}
LIKELY = [
    *(
        ANA,
        BEN,
        CY,
        DEE,
        STREET,
        OLD_STREET,
        *map(message_id, range(16)),
        *DETAILS_TYPES,
    ),
    *(
        *rules.VERDICTS,
        *circles.RULES,
        *DATES,
        GROUP,
        "key",
        "people",
        "\ud800",
        "0001-01-01T00:00+23:59",
    ),
    *(-1, 0, 1, 2, content.NUMBER_MAX, 2**53, 1e308),
]
SCALARS = st.sampled_from(LIKELY) | st.none() | st.booleans() | st.floats() | st.text(max_size=20)
NAMES = st.sampled_from([ANA, BEN, DEE, STREET, "type", "choice", "circle", "totals"])
VALUES = st.recursive(
    SCALARS, lambda inner: st.lists(inner, max_size=4) | st.dictionaries(NAMES, inner), max_leaves=5
)


def valid_messages(kind: str) -> list[Statement]:
    """Return messages that have every member that the rules read."""
    if kind == KEYS:
        return valid_key_messages()
    log = StatementLog(GROUP)
    rule = {"pass": "consent", "quorum": 10}
    circle = log.write(ANA, {"type": "circle", "name": "a", "continues": STREET, **rule}).key
    log.enter(circle, ANA, add=[BEN, CY], remove=[DEE], steward=ANA, seats={CY: STREET})
    log.enter(circle, ANA, parent=STREET, left=True, deputy=BEN, pin=circle, digest="i")
    log.enter(circle, ANA, add=[EVE], remove=[DEE], replaces={EVE: DEE}, moved={OLD_STREET: STREET})
    request = circles.encode_request(circle, ANA, circle, is_joined=True)
    log.write(DEE, request | {"seat": STREET, "name": "b", "reads": 2, "continues": OLD_STREET})
    details = {"needed": [1, 2], "unit": "EUR", "zone": "UTC", "days": [0]}
    details |= {"starts": DATES[:2], "ends": [*DATES[1:], None][: len(OPTIONS.get(kind, ()))]}
    more = {"details": details, "body": "c", "count": "people", "origin": None, **rule}
    poll = log.ask(kind, circle, OPTIONS.get(kind, ()), **more)
    vote = content.Vote((0,), (1,), 5, (ANA,))
    log.write(BEN, content.encode_answer(poll, vote, reason="d", guest="e", is_done=True))
    log.answer(poll, ANA, 1)
    log.report(poll, CY, STREET, (1,) * poll.width)
    close = log.close(poll)
    result = {"verdict": "met", "totals": close.content["totals"], "close": close.key}
    log.write(ANA, content.encode_outcome(poll, [0], "f") | {"result": result})
    add_changes(log, poll)
    return log.statements


def add_changes(log: StatementLog, poll: content.Poll) -> None:
    """Add a second poll, which is corrected, replaced, and left to the steward by its asker."""
    question = poll.statement.content | {"count": None}
    old = content.parse_poll(log.write(BEN, question))
    change = log.write(BEN, content.encode_change(old, "g", "h", 2 * START_MS)).key
    log.write(CY, content.encode_answer(old, content.Vote((0,)), saw=change))
    log.write(BEN, content.encode_omission(old, [(CY, 1)]))
    log.write(BEN, content.encode_withdrawal(old))
    log.write(BEN, question | {"replaces": old.key})
    log.statements[-1] = group_access.silenced(log.statements[-1])
    log.answer(content.parse_poll(log.statements[-1]), CY, 0)
    log.enter(poll.circle, ANA, remove=[BEN], until={BEN: 5})
    log.write(ANA, content.encode_withdrawal(old))
    log.close(content.parse_poll(log.write(ANA, question | {"replaces": old.key, "saw": change})))


def valid_key_messages() -> list[Statement]:
    """Return a removal for good, a change of the key, and a deputy's continuation."""
    log = StatementLog(GROUP)
    circle = log.found(ANA, BEN, CY, DEE, deputy=BEN)
    log.write(BEN, {"type": "circle-member", "circle": circle, "reads": 2})
    log.enter(circle, ANA, remove=[CY], until={CY: 0})
    log.write(CY, {"type": group_access.EXCLUDE, "excludes": [ANA], "recps": [GROUP]})
    log.write(CY, {"type": "position", "reason": "a", "guest": "b"})
    log.enter(circle, ANA, key="key", until={CY: 2, EVE: 0})
    log.write(ANA, *later_keys.encode_keys([later_keys.LaterKey(GROUP, bytes(32))], [BEN], ANA))
    log.write(ANA, later_keys.encode_switch("key"))
    new = log.write(BEN, {"type": "circle", "name": "c", "continues": circle, "add": [DEE]}).key
    log.write(ANA, circles.encode_request(new, BEN, new, is_joined=True))
    log.enter(new, BEN, add=[EVE], remove=[DEE], replaces={EVE: DEE})
    return log.statements


def places_in(value: Any) -> Iterator[tuple[Any, Any]]:
    """Yield each container with each of its keys. The type of a message is always a text."""
    keys = value if isinstance(value, dict) else range(len(value)) if type(value) is list else ()
    for key in keys:
        if key != "type" or value[key] in DETAILS_TYPES:
            yield value, key
            yield from places_in(value[key])


def read_all(statements: list[Statement]) -> None:
    for statement in statements:
        circles.subjects_of(statement)
        content.subjects_of(statement)
    circle = circles.read_circle(statements[0].key, statements)
    assert circle.steward in circle.members
    assert {*circle.seats, *circle.leavers()} <= {*circle.members} <= {*circle.feeds}
    assert {*circle.applicants()} <= {*circle.requests}
    assert circle.deputy in {None, *circle.members} - {circle.steward}
    assert circle.replaced.keys().isdisjoint(circle.members)
    assert all(old in circle.earlier_keys(circle.newest_key(old)) for old in circle.replaced)
    assert circle.moved_seats.keys().isdisjoint(circle.seats.values())
    notices._is_approved(circle, SimpleNamespace(digest="i", edit=None))
    read = cache(partial(content.read_poll_messages, statements=statements))
    tallies: dict[str, rules.Tally | None] = {}
    for statement in statements:
        if statement.type == content.POLL and statement.key not in tallies and read(statement.key):
            tallies |= versions.tallies(read(statement.key), circle, read)
    for tally in filter(None, tallies.values()):
        read_tally(tally)
    if not tallies:
        read_keys(statements)


def read_tally(tally: rules.Tally) -> None:
    poll = tally.poll
    assert len(tally.count.totals) == len(tally.latest.totals) == poll.width
    assert tally.verdict is None or {*tally.verdict.choices} <= {*range(len(poll.options))}
    assert {len(poll.starts), len(poll.ends)} <= {0, len(poll.options)}
    for answer in tally.latest.answers:
        corrections.earlier_text(tally, answer)
    rota.next_shift(tally, ANA, START_MS)
    if poll.kind == Kind.PLEDGE:
        pledges.need_of(tally)
    if poll.kind == Kind.TASK:
        assert 0 <= board.task_of(tally, START_MS).weight <= 3


def read_keys(statements: list[Statement]) -> None:
    records = [Statement(STREET, ANA, 1, {"type": group_access.INIT}, GROUP)]
    for statement in statements:
        later_keys.parse_keys(statement.content)
        group_access.silenced(statement)
        if reduced := group_access.record_content(statement.content, GROUP):
            records.append(replace(statement, content=reduced))
    access = group_access.read_access(map(group_access.Record, records))
    assert access.circle.steward in access.members()
    assert access.rules.limit_of(access.circle.steward) > len(statements)
    assert access.left.isdisjoint([*access.awaited(), *access.served_by(ANA)])


def copied(statements: list[Statement]) -> tuple[list[Statement], list[tuple[Any, Any]]]:
    copies = [
        replace(statement, content=copy.deepcopy(statement.content)) for statement in statements
    ]
    return copies, [place for statement in copies for place in places_in(statement.content)]


@pytest.mark.parametrize("kind", [*map(str, Kind), KEYS])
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


@pytest.mark.parametrize("kind", [*map(str, Kind), KEYS])
def test_each_member_as_null_and_as_a_deep_list(kind: str) -> None:
    deep: list[Any] = []
    for _ in range(2000):
        deep = [deep]
    statements, places = copied(valid_messages(kind))
    for container, key in places:
        valid = container[key]
        for value in (None, deep):
            container[key] = value
            read_all(statements)
        container[key] = valid
    read_all(statements)
