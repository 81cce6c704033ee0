"""Who has the own feed: what peers note, what they are asked, and what their answers count for."""

from typing import Any

import orjson
import pytest

from lichen.gossip import effects, events
from lichen.gossip.calls.receipts import ANSWER_S_MAX
from lichen.wire.events import CallKind, EndCall, OpenCall


@pytest.fixture
def core(make_probe: Any) -> Any:
    probe = make_probe()
    probe.hold(0, 3)
    return probe


def meet(core: Any, notes: dict[int, int], saved: int = 0) -> Any:
    connection = core.connect_ebt(1, notes)
    core.dispatch(events.ReceiptRecalled(connection, saved))
    core.wait(1)
    return connection


def questions(core: Any) -> list[Any]:
    calls = core.commands(OpenCall, core.everything)
    return [call for call in calls if call.name == ("createHistoryStream",)]


def receipts(core: Any) -> list[int]:
    return [receipt.sequence for receipt in core.of(effects.SaveReceipt, core.everything)]


def has(sequence: int) -> dict[int, int]:
    """Return notes of a peer that gets the own feed from somebody else."""
    return {0: sequence * 2 + 1}


def answer(core: Any, connection: Any, sequence: int, **options: Any) -> None:
    """Answer the last question with an own message, and have the store compare it."""
    call = questions(core)[-1].call
    core.give(connection, core.message(0, sequence, **options), call=call)
    core.ingest()
    core.end(connection, call)


def asked(core: Any) -> list[int]:
    return [orjson.loads(call.args)[0]["seq"] for call in questions(core)]


@pytest.mark.parametrize(
    ("notes", "saved", "told"),
    [(has(3), 3, []), (has(900), 3, []), ({0: -1}, 0, []), ({0: -1}, 2, []), ({}, 3, [])],
)
def test_nobody_is_asked_without_need(core: Any, notes: Any, saved: int, told: Any) -> None:
    meet(core, notes, saved)
    core.wait(60)
    assert (questions(core), receipts(core)) == ([], told)


def test_a_peer_is_asked_until_it_gives_the_newest_message(core: Any) -> None:
    connection = meet(core, has(1))
    (first,) = questions(core)
    assert orjson.loads(first.args) == [{"id": core.own, "seq": 3, "limit": 1, "keys": False}]
    core.end(connection, first.call)
    answer(core, connection, 1)
    core.wait(1)
    core.end(connection, questions(core)[-1].call)
    core.wait(1)
    answer(core, connection, 3)
    core.wait(60)
    assert (asked(core), receipts(core)) == ([3, 1, 3, 3], [1, 3])


@pytest.mark.parametrize(("claim", "sequences"), [(2, [3, 2]), (3, [3]), (900, [3])])
def test_another_message_at_the_lower_sequence_proves_a_fork(
    core: Any, claim: int, sequences: list[int]
) -> None:
    connection = meet(core, has(claim), saved=1)
    if claim < 3:
        core.end(connection, questions(core)[0].call)
    answer(core, connection, sequences[-1], branch=1)
    core.wait(60)
    (exchange,) = core.node.exchanges()
    assert (asked(core), receipts(core), exchange.is_other_branch) == (sequences, [0], True)
    assert core.log.is_forked(core.own)


def test_a_forged_answer_is_neither_a_receipt_nor_a_fork(core: Any) -> None:
    answer(core, meet(core, has(3)), 3, branch=1, valid=False)
    core.wait(60)
    (exchange,) = core.node.exchanges()
    assert (receipts(core), exchange.is_other_branch) == ([], False)
    assert not core.log.is_forked(core.own)


@pytest.mark.parametrize("error", [None, "method not allowed", "silence"])
def test_a_peer_that_cannot_answer_counts_by_sequence(core: Any, error: str | None) -> None:
    connection = meet(core, has(900))
    assert not receipts(core)
    if error != "silence":
        core.end(connection, questions(core)[0].call, error)
    core.wait(60)
    assert (asked(core), receipts(core)) == ([3], [3])


def test_wrong_answers_count_for_nothing_and_an_endless_one_is_ended(core: Any) -> None:
    connection = meet(core, has(0))
    call = questions(core)[0].call
    for item in (b"true", b"\xff", core.message(2, 3)):
        core.give(connection, item, call=call)
    assert EndCall(call) in core.commands(EndCall, core.wait(ANSWER_S_MAX))
    assert not receipts(core)
    assert not core.of(effects.Ingest, core.everything)


@pytest.mark.parametrize(("error", "told"), [(None, [0]), ("too many streams", [])])
def test_a_peer_that_lost_the_feed_counts_no_longer(core: Any, error: Any, told: Any) -> None:
    connection = meet(core, {}, saved=3)
    core.dispatch(events.ReceiptsWanted(is_urgent=True))
    core.end(connection, questions(core)[0].call, error)
    assert receipts(core) == told


def test_a_peer_that_asks_back_is_not_sent_a_feed_twice(core: Any) -> None:
    connection = meet(core, has(1))
    args = orjson.dumps([{"id": core.own, "seq": 2, "live": True}])
    core.call(connection, "createHistoryStream", args=args, kind=CallKind.SOURCE)
    assert (core.commands(EndCall), core.of(effects.SendMessages)) == ([EndCall(-1)], [])
