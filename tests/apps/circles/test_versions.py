"""The rules of corrections, replacements and rotas."""

from functools import partial
from itertools import product
from typing import Any

import pytest
from msgspec.structs import replace
from statement_log import (
    ANA,
    BEN,
    CY,
    DATES,
    DAY_MS,
    DEADLINE_MS,
    DEE,
    GROUP,
    START_MS,
    StatementLog,
    message_id,
    tally_of,
)

from lichen.apps.circles import content, corrections, rota, rules, versions
from lichen.apps.circles.content import Poll, Vote, encode_change, encode_time, encode_withdrawal
from lichen.feed.message import MsgId
from lichen.feed.statements import Statement

SATURDAY, SUNDAY, MONDAY = DATES


@pytest.fixture
def log() -> StatementLog:
    return StatementLog()


@pytest.fixture
def circle(log: StatementLog) -> MsgId:
    return log.found(ANA, BEN, CY, DEE)


def with_dates(log: StatementLog, old: Poll, *dates: str, **members: Any) -> Poll:
    return log.ask("date", old.circle, dates, replaces=old.key, **{"asker": old.asker, **members})


def silence(log: StatementLog, *statements: Statement) -> None:
    for statement in statements:
        rest = {name: value for name, value in statement.content.items() if name != "title"}
        log.statements[log.statements.index(statement)] = replace(
            statement, content=rest, is_silenced=True
        )


def test_answers_follow_their_dates_through_a_chain(log: StatementLog, circle: MsgId) -> None:
    first = log.ask("date", circle, [SUNDAY, MONDAY])
    log.answer(first, BEN, 0, maybe=(1,))
    second = with_dates(log, first, SATURDAY, SUNDAY)
    log.answer(second, CY, 0, 1)
    third = with_dates(log, second, *DATES)
    log.answer(third, DEE, 0)
    log.answer(first, DEE, 1)
    tally = log.tally(first)
    assert (tally.poll, tally.count.totals) == (third, (1, 2, 1, 0, 0, 1))
    unseen = {answer.author: answer.unseen for answer in tally.count.answers}
    assert unseen == {BEN: (0,), CY: (2,), DEE: (0,)}

    log.close(third)
    assert log.tally(second).state == "checked"
    alone = content.read_poll_messages(third.key, log.statements)
    assert alone is not None
    unaware = rules.tally(alone, log.circle(circle))
    assert (unaware.state, unaware.verdict) == ("reported", rules.Verdict("chosen", (1,)))


def test_an_answer_frees_only_slots_that_its_author_saw(log: StatementLog, circle: MsgId) -> None:
    old = log.ask("sign-up", circle, ["Cake", "Gate"], details={"needed": [1, 1]})
    log.answer(old, BEN, 0, 1)
    slots = ["Bar", "Cake", "Gate"]
    new = log.ask("sign-up", circle, slots, details={"needed": [1, 1, 1]}, replaces=old.key)
    apart = replace(new, replaces=None)  # as Lichen 0.3.0 reads it
    for poll, choices, totals in (
        (apart, [0], (1, 1, 1)),
        (old, [0], (1, 1, 0)),
        (apart, [2], (0, 1, 1)),
        (new, [2], (0, 0, 1)),
    ):
        log.answer(poll, BEN, *choices)
        assert log.tally(old).count.totals == totals


@pytest.mark.parametrize("details", [{"ends": [SUNDAY]}, {"days": [0]}])
def test_another_length_is_another_date(log: StatementLog, details: dict[str, object]) -> None:
    old = log.ask("date", None, [SATURDAY], details={"days": []})
    log.answer(old, BEN, 0)
    (answer,) = log.tally(with_dates(log, old, SATURDAY, details=details)).count.answers
    assert (answer.vote, answer.unseen) == (Vote(), (0,))


@pytest.mark.parametrize(
    "members",
    [
        {"title": "Who pays?"},
        {"body": "You pay."},
        {"asker": CY},
        {"asker": ANA},
        {"count": "people"},
        {"details": {"zone": "Asia/Tokyo"}},
    ],
)
def test_answers_serve_no_other_question(
    log: StatementLog, circle: MsgId, members: dict[str, Any]
) -> None:
    old = log.ask("date", circle, [SATURDAY], asker=BEN)
    answer = log.answer(old, DEE, 0)
    new = with_dates(log, old, SATURDAY, **members)
    assert (log.tally(old).poll, log.tally(new).count.answers) == (old, ())
    log.close(new, listed=[answer], totals=[1, 0])
    assert log.tally(new).state == "reported"


def test_a_poll_is_replaced_once_and_not_after_its_close(log: StatementLog) -> None:
    old = log.ask("date", None, [SATURDAY])
    log.answer(old, BEN, 0)
    new = with_dates(log, old, SATURDAY, SUNDAY)
    log.close(new)
    for version in old, new:
        assert not log.tally(with_dates(log, version, *DATES)).count.answers


@pytest.mark.parametrize("replaced", [[0], [1, 0]])
def test_polls_in_a_cycle_stand_alone(log: StatementLog, replaced: list[int]) -> None:
    polls = [log.ask("date", None, DATES, replaces=message_id(number)) for number in replaced]
    assert [log.tally(poll).poll for poll in polls] == polls


def test_a_steward_cannot_change_the_steps(log: StatementLog, circle: MsgId) -> None:
    old = log.ask("pledge", circle, [3], asker=BEN)
    log.answer(old, CY, 0)
    log.enter(circle, ANA, remove=[BEN])
    assert not log.tally(log.ask("pledge", circle, [1], replaces=old.key)).count.answers
    assert (log.tally(old).is_stranded, log.tally(old).closer) == (True, None)


def test_a_take_over_survives_what_the_asker_did_meanwhile(
    log: StatementLog, circle: MsgId
) -> None:
    old = log.ask("date", circle, [SATURDAY], asker=BEN)
    seen = log.write(BEN, encode_change(old, "Picnic"))
    log.answer(old, CY, 0)
    rival = with_dates(log, old, SATURDAY, SUNDAY)
    log.write(BEN, encode_withdrawal(old))
    log.write(BEN, encode_change(old, "Nonsense"))
    log.answer(rival, DEE, 0, 1)
    log.close(rival)
    log.enter(circle, ANA, remove=[BEN])
    new = with_dates(log, old, SATURDAY, asker=ANA, saw=seen.key)
    tally = log.tally(old)
    assert (tally.poll, tally.title, tally.count.totals) == (new, "Picnic", (2, 0))
    assert (log.tally(rival).state, log.tally(rival).replaced_by) == ("checked", new.key)

    log.close(new)
    ben = log.feeds[BEN]
    for length, others in product(range(len(ben) + 1), ([], log.feeds[CY] + log.feeds[DEE])):
        state = tally_of(new.key, [*log.feeds[ANA], *ben[:length], *others]).state
        assert state == ("checked" if others and length >= rival.statement.sequence else "reported")
    silence(log, *ben[2:])
    assert (log.tally(rival).state, log.tally(new).state) == ("checked", "checked")


def test_the_take_over_of_a_silenced_poll_outlasts_the_silence(
    log: StatementLog, circle: MsgId
) -> None:
    old = log.ask("date", circle, [SATURDAY], asker=BEN, body="Hidden for a time")
    log.answer(old, CY, 0)
    log.enter(circle, ANA, remove=[BEN])
    new = with_dates(log, old, SATURDAY, asker=ANA)
    assert log.tally(old).poll == old
    log.enter(circle, ANA, key="second", until={BEN: 0})
    log.enter(circle, ANA, add=[BEN])
    assert (log.tally(old).poll, log.tally(new).count.totals) == (new, (1, 0))


def test_an_omitted_answer_stays_omitted(log: StatementLog, circle: MsgId) -> None:
    old = log.ask("pledge", circle, [3], asker=BEN, count="people")
    log.answer(old, CY, 0)
    log.write(BEN, content.encode_omission(old, [(CY, 99)]))
    log.enter(circle, ANA, remove=[BEN])
    new = log.ask("pledge", circle, [3], replaces=old.key, count="people")
    assert log.tally(new).count.totals == (0,)
    log.answer(new, CY, 0)
    assert log.tally(new).count.totals == (1,)


def test_only_the_asker_corrects_and_the_original_is_decided(
    log: StatementLog, circle: MsgId
) -> None:
    poll = log.ask("proposal", circle, asker=BEN, body="Soon")
    log.answer(poll, CY, 0)
    first = log.write(BEN, encode_change(poll, "A ladder?"))
    log.write(DEE, content.encode_answer(poll, Vote((0,)), saw=first.key))
    last = log.write(BEN, encode_change(poll, body=""))
    log.write(ANA, content.encode_answer(poll, Vote((0,)), saw=last.key))
    log.write(ANA, encode_change(poll, "Mine"))
    log.write(BEN, {"type": "poll-change", "root": poll.key, "title": [], "closesAt": 7, "body": 1})
    tally = log.tally(poll)
    assert (tally.text.title, tally.title, tally.body) == ("Well?", "A ladder?", "")
    seen = {
        answer.author: corrections.earlier_text(tally, answer) for answer in tally.count.answers
    }
    assert seen == {CY: poll.text, DEE: content.Text(first, "A ladder?", "Soon"), ANA: None}


def test_a_steward_extends_only_while_in_office(log: StatementLog, circle: MsgId) -> None:
    poll = log.ask("proposal", circle, asker=BEN)
    later, latest = (encode_change(poll, deadline_ms=DEADLINE_MS + n * DAY_MS) for n in (1, 2))
    log.write(BEN, latest)
    log.write(ANA, later)
    log.enter(circle, ANA, steward=CY)
    log.write(ANA, latest)
    log.write(CY, encode_change(poll, deadline_ms=START_MS))
    log.answer(poll, DEE, 0, at_ms=DEADLINE_MS + 1)
    log.close(poll)
    log.write(CY, latest)
    tally = log.tally(poll)
    assert (tally.poll.deadline_ms, tally.count.totals[0]) == (DEADLINE_MS + DAY_MS, 1)


def test_a_close_wins_over_a_withdrawal(log: StatementLog, circle: MsgId) -> None:
    poll = log.ask("proposal", circle, asker=BEN)
    log.write(CY, encode_withdrawal(poll))
    assert log.tally(poll).closer == ANA
    log.write(BEN, encode_withdrawal(poll))
    assert log.tally(poll).closer is None
    log.close(poll, ANA)
    tally = log.tally(poll)
    assert (tally.state, tally.withdrawal, tally.outcome) == ("checked", None, None)


def test_a_steward_withdraws_for_a_former_member(log: StatementLog, circle: MsgId) -> None:
    poll = log.ask("date", circle, [SATURDAY], asker=BEN)
    log.enter(circle, ANA, remove=[BEN])
    log.enter(circle, ANA, steward=CY)
    log.write(ANA, encode_withdrawal(poll))
    assert log.tally(poll).withdrawal is None
    withdrawal = log.write(CY, encode_withdrawal(poll))
    log.enter(circle, CY, add=[BEN], steward=DEE)
    assert log.tally(poll).withdrawal == withdrawal
    log.close(poll, BEN)
    assert (log.tally(poll).state, log.tally(poll).withdrawal) == ("checked", None)


def test_a_silenced_answer_counts_only_in_a_close() -> None:
    log = StatementLog(GROUP)
    poll = log.ask("date", None, [SATURDAY])
    answer = log.write(BEN, content.encode_answer(poll, Vote((0,)), reason="Rude"))
    changes = encode_change(poll, body="Rude"), encode_withdrawal(poll)
    silence(log, answer, *(log.write(ANA, change) for change in changes))
    log.close(poll, BEN, [answer])
    tally = log.tally(poll)
    assert (tally.messages.answers, tally.correction, tally.withdrawal) == ((), None, None)
    silence(log, log.close(poll, listed=[answer], totals=[1, 0]))
    tally = log.tally(poll)
    assert (tally.state, tally.count.answers[0].reason) == ("checked", "")


def test_a_silenced_poll_is_missing(log: StatementLog) -> None:
    poll = log.ask("proposal")
    silence(log, poll.statement)
    read = partial(content.read_poll_messages, statements=log.statements)
    messages = read(poll.key)
    assert messages is not None
    assert versions.tallies(messages, None, read) == {poll.key: None}


def test_a_silenced_version_needs_an_answer_of_its_own(log: StatementLog, circle: MsgId) -> None:
    first = log.ask("date", circle, [SATURDAY], asker=BEN)
    log.answer(first, CY, 0)
    second = with_dates(log, first, SUNDAY)
    third = with_dates(log, second, MONDAY)
    silence(log, first.statement, second.statement, third.statement, log.answer(third, BEN, 0))
    assert log.tally(third).poll.key == first.key
    log.answer(third, DEE, 0)
    assert log.tally(first).poll.key == third.key


def test_a_shift_does_not_return_with_its_holder(log: StatementLog, circle: MsgId) -> None:
    starts = [START_MS + DAY_MS, DEADLINE_MS]
    details = {"needed": [1, 1], "starts": [*map(encode_time, starts)]}
    poll = log.ask("sign-up", circle, ["Early", "Late"], details=details)
    log.answer(poll, BEN, 0, 1)
    log.answer(poll, BEN, 1, guest="Kim")
    entry = {"type": "circle", "circle": circle, "after": log.circle(circle).last, "remove": [BEN]}
    removal = log.write(ANA, entry, START_MS + 2 * DAY_MS)
    assert [(e.author, rota.slots_of(e)) for e in log.tally(poll).count.answers] == [(BEN, {0})]
    assert log.tally(poll).latest.totals == (1, 0)
    log.enter(circle, ANA, add=[BEN])
    assert log.tally(poll).latest.totals == (1, 0)
    assert [*rota.releases(log.tally(poll))] == [(removal, {1})]
    log.answer(poll, BEN, 0, 1, at_ms=START_MS + 3 * DAY_MS)
    assert log.tally(poll).latest.totals == (1, 1)


def test_a_shift_locks_at_its_start(log: StatementLog, circle: MsgId) -> None:
    starts = [START_MS + DAY_MS, DEADLINE_MS]
    details = {"needed": [1, 1], "starts": [*map(encode_time, starts)]}
    poll = log.ask("sign-up", circle, ["Early", "Late"], details=details)
    log.answer(poll, BEN, 0, 1)
    given_up = log.withdraw(poll, BEN, starts[0])
    log.answer(poll, CY, 0, 1, at_ms=starts[0])
    tally = log.tally(poll)
    assert {answer.author: rota.slots_of(answer) for answer in tally.count.answers} == {
        BEN: {0},
        CY: {1},
    }
    assert [rota.next_shift(tally, BEN, start_ms) for start_ms in starts] == [0, None]
    removal = log.enter(circle, ANA, remove=[CY])
    freed = {cause.key: slots for cause, slots in rota.releases(log.tally(poll))}
    assert freed == {given_up.key: {1}, removal: {1}}
