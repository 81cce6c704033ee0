"""The messages of a poll: what is written, what is refused, and what hostile ones cost."""

import sys
from collections.abc import Callable
from itertools import pairwise
from typing import Any

import pytest
from msgspec.structs import replace
from statement_log import (
    ANA,
    BEN,
    DATES,
    DEADLINE_MS,
    GROUP,
    START_MS,
    StatementLog,
    crowd,
    message_id,
)

from lichen.apps.circles import content
from lichen.apps.circles.board import task_of
from lichen.apps.circles.content import NUMBER_MAX, Poll, Report, Vote
from lichen.apps.circles.kinds import NAMES, Kind
from lichen.feed.circles import MEMBERS_MAX

CIRCLE = message_id("circle")
CLOSE = message_id("close")
QUESTIONS: dict[str, dict[str, Any]] = {
    "proposal": {"pass": "consent", "quorum": 50, "count": "people", "origin": message_id("top")},
    "choice": {"choices": ["Oak", "Ash"], "body": "For the *green*"},
    "date": {"choices": DATES, "details": {"zone": "Europe/Berlin"}},
    "pledge": {"choices": [500, 1000], "details": {"unit": "EUR"}},
    "sign-up": {"choices": ["Saturday", "Sunday"], "details": {"needed": [3, 1]}},
    "task": {},
}


@pytest.fixture
def log() -> StatementLog:
    return StatementLog()


def ask(log: StatementLog, kind: str, **changes: Any) -> Poll:
    return log.ask(kind, CIRCLE, **QUESTIONS[kind] | changes)


@pytest.mark.parametrize("kind", NAMES)
def test_a_poll_is_read_as_it_was_written(log: StatementLog, kind: str) -> None:
    poll = ask(log, kind)
    again = content.parse_poll(log.write(ANA, content.encode_poll(poll)))
    assert replace(again, statement=poll.statement) == poll
    assert (again.kind, again.deadline_ms) == (kind, None if kind == "task" else DEADLINE_MS)


@pytest.mark.parametrize(
    ("kind", "vote"),
    [
        ("proposal", Vote((0,))),
        ("proposal", Vote(report=Report(CIRCLE, CLOSE, (3, 2, 0, 0)))),
        ("date", Vote(report=Report(CIRCLE, None, None))),
        ("date", Vote((0, 2), (1,))),
        ("date", Vote()),
        ("pledge", Vote((1,), (), 250, (BEN,))),
        ("sign-up", Vote((0, 1))),
        *((kind, None) for kind in NAMES),
    ],
)
def test_an_answer_is_read_as_it_was_written(log: StatementLog, kind: str, vote: Any) -> None:
    poll = ask(log, kind)
    written = log.write(ANA, content.encode_answer(poll, vote, reason="Because"))
    assert content.parse_answer(poll, written) == content.SignedAnswer(written, vote, "", "Because")


def test_a_close_lists_20_characters_of_each_answer(log: StatementLog) -> None:
    poll = log.ask("proposal")
    keys = [log.answer(poll, author, 0).key for author in sorted([ANA, BEN])]
    assert log.close(poll).content == {
        "type": "poll-close",
        "root": poll.key,
        "counted": keys[0][1:21] + keys[1][1:21],
        "totals": [2, 0, 0, 0],
    }


@pytest.mark.parametrize(
    "details",
    [
        None,
        {"type": "dot", "choices": ["a"]},
        {"type": ["chooseOne"], "choices": ["a"]},
        {"type": "chooseOne", "choices": []},
        {"type": "chooseOne", "choices": "ab"},
        {"type": "meetingTime", "choices": [DATES[0], "Saturday"]},
        {"type": "meetingTime", "choices": ["0001-01-01T00:00:00+23:00"]},
        {"type": "meetingTime", "choices": ["9999-12-31T23:59:59-23:00"]},
        {"type": "pledge", "choices": [5, 3]},
        {"type": "pledge", "choices": [3, 3]},
        {"type": "pledge", "choices": [0, 3]},
        {"type": "pledge", "choices": [True]},
        {"type": "pledge", "choices": [2.5]},
        {"type": "pledge", "choices": [*range(1, 14)]},
        {"type": "signUp", "choices": ["a", "b"], "needed": [1]},
        {"type": "signUp", "choices": ["a"]},
    ],
)
def test_a_poll_with_malformed_options_is_not_read(log: StatementLog, details: Any) -> None:
    key = log.write(ANA, {"type": "poll", "title": "Well?", "details": details}).key
    assert content.read_poll_messages(key, log.statements) is None


@pytest.mark.parametrize(
    ("kind", "details"),
    [
        *(("choice", {"choice": choice}) for choice in (2, -1, True, 0.5, "0", [0])),
        ("choice", {}),
        ("choice", {"type": "proposal", "choice": 0}),
        ("choice", {"type": "proposal", "choice": None}),
        ("date", {"choices": [0, 3]}),
        ("date", {"choices": [0], "maybe": [3]}),
        *(("pledge", {"choice": 0, "amount": amount}) for amount in (None, 0, -5, 1.5, NUMBER_MAX)),
    ],
    ids=str,
)
def test_an_answer_that_fits_no_option_is_malformed(kind: str, details: dict[str, Any]) -> None:
    poll = ask(log := StatementLog(), kind)
    typed_details = {"type": Kind(kind).traits.details_type, **details}
    answer = log.write(BEN, {"type": "position", "root": poll.key, "details": typed_details})
    messages = content.read_poll_messages(poll.key, log.statements)
    assert (messages.answers, messages.malformed) == ((), {content.mark_of(answer.key)})


@pytest.mark.parametrize("totals", [(1,), (1, 2, 3), (1, -1), (1, NUMBER_MAX)], ids=str)
def test_a_report_has_one_total_for_each_option(log: StatementLog, totals: Any) -> None:
    poll = ask(log, "choice")
    assert content.parse_answer(poll, log.report(poll, ANA, CIRCLE, totals)) is None


def test_nobody_counts_twice_for_one_option(log: StatementLog) -> None:
    date = log.ask("date", None, DATES)
    pledge = log.ask("pledge", None, [2])
    log.answer(date, BEN, 1, 1, maybe=(1, 2, 2))
    log.write(
        BEN, content.encode_answer(ask(log, "pledge"), Vote((0,), (), 9)) | {"root": pledge.key}
    )
    assert log.tally(date).count.totals == (0, 1, 0, 0, 0, 1)
    assert log.tally(pledge).count.totals == (1,)


def test_a_unit_counts_even_if_this_python_cannot_print_it(log: StatementLog) -> None:
    poll = log.ask("pledge", None, [500], details={"unit": "\U000e0fff"})
    log.answer(poll, BEN, 0, amount=700)
    assert log.tally(poll).count.totals == (700,)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("2031-05-17T18:30:00.000Z", 1_936_809_000_000),
        ("2031-05-17T20:30:00+02:00", 1_936_809_000_000),
        ("2031-05-17T18:30:00", 1_936_809_000_000),
        ("2031-02-30T00:00:00Z", None),
        (1_936_809_000_000, None),
    ],
)
def test_a_deadline_does_not_depend_on_the_readers_zone(text: Any, expected: int | None) -> None:
    assert ask(StatementLog(), "choice", closesAt=text).deadline_ms == expected


def test_hostile_text_becomes_one_short_line(log: StatementLog) -> None:
    text = "a\u202e\x1b[2J\nb" + "c" * 1000
    poll = ask(log, "sign-up", title=text, choices=[text, {}])
    guest = content.parse_answer(poll, log.answer(poll, BEN, 0, guest=text)).guest
    line = f"{'a[2J b':c<199}…"
    assert (poll.title, poll.options, guest) == (line, (line, ""), line)


def test_no_repr_shows_private_text() -> None:
    poll = ask(log := StatementLog(GROUP), "sign-up", title="secret")
    log.answer(poll, BEN, 0, guest="secret")
    tally = log.tally(poll)
    assert "secret" not in repr(
        [poll, tally, tally.messages, tally.messages.answers, log.statements]
    )


# Cost


def chain_of_companions(log: StatementLog, count: int) -> Poll:
    poll = log.ask("pledge", None, range(1, 13))
    people = crowd(count + 1)
    for author, companion in pairwise(people):
        log.answer(poll, author, 0, companions=(companion,))
    return poll


def long_minutes(log: StatementLog, count: int) -> Poll:
    circle = last = log.found(ANA)
    poll = log.ask("proposal", circle, origin=CLOSE)
    for author in crowd(count):
        last = log.enter(circle, ANA, last, remove=[author], seats={author: None})
        log.write(
            author, {"type": "circle-member", "circle": circle, "joined": True, "after": last}
        )
        log.enter(circle, author, last, type="poll-close", root=poll.key)
        log.write(author, content.encode_outcome(poll, [], ""))
    return poll


def many_guests(log: StatementLog, count: int) -> Poll:
    poll = log.ask("sign-up", log.found(ANA), "a", details={"needed": [1]})
    for guest in range(count):
        log.answer(poll, ANA, 0, guest=str(guest))
    return poll


def many_traces(log: StatementLog, count: int) -> Poll:
    poll = log.ask("task")
    for author in crowd(count):
        log.answer(poll, author, 1)
    return poll


def lines_run(scene: Callable[[StatementLog, int], Poll], count: int) -> int:
    """Return how many lines of Python it takes to read a poll."""
    log = StatementLog()
    lines = 0
    previous = sys.gettrace()
    poll = scene(log, count)

    def trace(*_arguments: object) -> Any:
        nonlocal lines
        lines += 1
        return trace

    sys.settrace(trace)
    try:
        tally = log.tally(poll)
        if poll.kind == "task":
            task_of(tally, START_MS)
    finally:
        sys.settrace(previous)
    return lines


@pytest.mark.parametrize("scene", [chain_of_companions, long_minutes, many_guests, many_traces])
def test_the_cost_grows_linearly(scene: Callable[[StatementLog, int], Poll]) -> None:
    assert lines_run(scene, 2 * MEMBERS_MAX) < 4.2 * lines_run(scene, MEMBERS_MAX // 2)
