"""Who has the own feed: what peers note, what they are asked, and what their answers count for."""

from typing import Any

import orjson
import pytest

from lichen.gossip import effects, events
from lichen.gossip.calls.receipts import ANSWER_S_MAX
from lichen.wire.events import CallKind, EndCall, OpenCall


@pytest.fixture
def brain(make_probe: Any) -> Any:
    probe = make_probe()
    probe.hold(0, 3)
    return probe


def meet(brain: Any, notes: dict[int, int], saved: int = 0) -> Any:
    connection = brain.connect_ebt(1, notes)
    brain.tell(events.ReceiptRecalled(connection, saved))
    brain.wait(1)
    return connection


def questions(brain: Any) -> list[Any]:
    calls = brain.commands(OpenCall, brain.everything)
    return [each for each in calls if each.name == ("createHistoryStream",)]


def receipts(brain: Any) -> list[int]:
    return [each.sequence for each in brain.of(effects.SaveReceipt, brain.everything)]


def has(sequence: int) -> dict[int, int]:
    """Return notes of a peer that gets the own feed from somebody else."""
    return {0: sequence * 2 + 1}


def answer(brain: Any, connection: Any, sequence: int, **options: Any) -> None:
    """Answer the last question with an own message, and have the store compare it."""
    call = questions(brain)[-1].call
    brain.give(connection, brain.message(0, sequence, **options), call=call)
    brain.ingest()
    brain.end(connection, call)


def asked(brain: Any) -> list[int]:
    return [orjson.loads(each.args)[0]["seq"] for each in questions(brain)]


@pytest.mark.parametrize(
    ("notes", "saved", "told"),
    [(has(3), 3, []), (has(900), 3, []), ({0: -1}, 0, []), ({}, 3, [])],
)
def test_nobody_is_asked_without_need(brain: Any, notes: Any, saved: int, told: Any) -> None:
    meet(brain, notes, saved)
    brain.wait(60)
    assert (questions(brain), receipts(brain)) == ([], told)


def test_a_peer_is_asked_until_it_gives_the_newest_message(brain: Any) -> None:
    connection = meet(brain, has(1))
    (first,) = questions(brain)
    assert orjson.loads(first.args) == [{"id": brain.own, "seq": 3, "limit": 1, "keys": False}]
    brain.end(connection, first.call)
    answer(brain, connection, 1)
    brain.wait(1)
    brain.end(connection, questions(brain)[-1].call)
    brain.wait(1)
    answer(brain, connection, 3)
    brain.wait(60)
    assert (asked(brain), receipts(brain)) == ([3, 1, 3, 3], [1, 3])


@pytest.mark.parametrize(("claim", "sequences"), [(2, [3, 2]), (3, [3]), (900, [3])])
def test_another_message_at_the_lower_sequence_proves_a_fork(
    brain: Any, claim: int, sequences: list[int]
) -> None:
    connection = meet(brain, has(claim), saved=1)
    if claim < 3:
        brain.end(connection, questions(brain)[0].call)
    answer(brain, connection, sequences[-1], branch=1)
    brain.wait(60)
    (exchange,) = brain.node.exchanges()
    assert (asked(brain), receipts(brain), exchange.is_other_branch) == (sequences, [0], True)
    assert brain.log.is_forked(brain.own)


def test_a_forged_answer_is_neither_a_receipt_nor_a_fork(brain: Any) -> None:
    answer(brain, meet(brain, has(3)), 3, branch=1, valid=False)
    brain.wait(60)
    (exchange,) = brain.node.exchanges()
    assert (receipts(brain), exchange.is_other_branch) == ([], False)
    assert not brain.log.is_forked(brain.own)


@pytest.mark.parametrize("error", [None, "method not allowed", "silence"])
def test_a_peer_that_cannot_answer_counts_by_sequence(brain: Any, error: str | None) -> None:
    connection = meet(brain, has(900))
    assert not receipts(brain)
    if error != "silence":
        brain.end(connection, questions(brain)[0].call, error)
    brain.wait(60)
    assert (asked(brain), receipts(brain)) == ([3], [3])


def test_wrong_answers_count_for_nothing_and_an_endless_one_is_ended(brain: Any) -> None:
    connection = meet(brain, has(0))
    call = questions(brain)[0].call
    for item in (b"true", b"\xff", brain.message(2, 3)):
        brain.give(connection, item, call=call)
    assert EndCall(call) in brain.commands(EndCall, brain.wait(ANSWER_S_MAX))
    assert not receipts(brain)
    assert not brain.of(effects.Ingest, brain.everything)


@pytest.mark.parametrize(("error", "told"), [(None, [0]), ("too many streams", [])])
def test_a_peer_that_lost_the_feed_counts_no_longer(brain: Any, error: Any, told: Any) -> None:
    connection = meet(brain, {}, saved=3)
    brain.tell(events.ReceiptsWanted(is_urgent=True))
    brain.end(connection, questions(brain)[0].call, error)
    assert receipts(brain) == told


def test_a_peer_that_asks_back_is_not_sent_a_feed_twice(brain: Any) -> None:
    connection = meet(brain, has(1))
    args = orjson.dumps([{"id": brain.own, "seq": 2, "live": True}])
    brain.call(connection, "createHistoryStream", args=args, kind=CallKind.SOURCE)
    assert (brain.commands(EndCall), brain.of(effects.SendMessages)) == ([EndCall(-1)], [])
