"""A result follows the rules and the advice that people saw when they answered."""

import time
from collections.abc import Callable

import pytest
from circle_scenes import answer, ask, found_circle, notes, poll, refused, text_of, verdict
from statement_log import (
    AGREE,
    ANA,
    BEN,
    BLOCK,
    CY,
    DAY_MS,
    DEADLINE_MS,
    DEE,
    EVE,
    START_MS,
    StatementLog,
)

from lichen.apps.circles import api, board, content, copies, duties, pledges, proposals
from lichen.apps.circles.pledges import Need
from lichen.apps.circles.polls import actions, closes, deadlines
from lichen.sdk.testing import RunningPeer
from lichen.sdk.web import segment_of

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


Trio = list[RunningPeer]


def test_one_wrong_clock_closes_nothing(trio: Trio, monkeypatch: pytest.MonkeyPatch) -> None:
    ana, ben, cy = trio
    key = ask(ana, found_circle(ana, ben, cy), "proposal")
    answer(ana, key, "agree")
    peer = ana._service.peer_for("circles")
    monkeypatch.setattr(type(peer.replication), "unheard", lambda *_: [])
    for module in actions, closes:  # pings and messages keep the true time
        monkeypatch.setattr(module, "now_ms", lambda: time.time() * 1000 + 31 * DAY_MS)
    ana._network.step(lambda: duties.perform(peer))
    assert poll(ben, key).state == "open"
    with refused("Check the clock"):
        ana.call(api.ClosePoll(key))


@pytest.mark.parametrize(("received_ms", "is_early"), [(START_MS, True), (DEADLINE_MS, False)])
def test_a_close_is_marked_if_it_arrives_early(received_ms: int, is_early: bool) -> None:
    log = StatementLog()
    proposal = log.ask("proposal")
    close = content.encode_close(proposal, None, (), (0, 0, 0, 0))
    log.write(ANA, close, START_MS + 31 * DAY_MS, received_ms=received_ms)
    assert deadlines.arrived_early(log.tally(proposal)) == is_early


def test_a_veto_outlasts_a_change_of_rule(trio: Trio) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy)
    ana.call(api.Change(circle, rule="consent", quorum=60))
    key = ask(ben, circle, "proposal")
    uncopied = ask(ben, circle, "proposal", rule="two-thirds")
    for peer, choice in (ana, "agree"), (ben, "agree"), (cy, "veto"):
        answer(peer, key, choice)
    with refused("once it is closed"):
        ana.call(api.Change(circle, rule="majority"))
    ana.call(api.ClosePoll(uncopied, anyway=True))
    ana.call(api.Change(circle, rule="majority", quorum=0))
    ana.call(api.ClosePoll(key, anyway=True))
    assert (verdict(cy, key), notes(cy, key)) == (("rejected", ()), {"early"})
    assert poll(cy, key).quorum == 60
    again = poll(cy, ben.call(api.AskAgain(key, zone="UTC")).id)
    assert (again.rules, again.quorum) == (["majority"], 0)


def test_a_proposal_that_crossed_a_change_of_rule_is_marked() -> None:
    log = StatementLog()
    circle = log.found(ANA, BEN, CY, **{"pass": "consent"})
    proposal = log.ask("proposal", circle, asker=BEN)
    entry = {"type": "circle", "circle": circle, "after": log.circle(circle).last}
    log.write(ANA, entry | {"pass": "majority"}, START_MS + 1)
    log.answer(proposal, ANA, AGREE)
    log.answer(proposal, BEN, AGREE)
    assert not proposals.is_decided_by_change(log.tally(proposal))
    log.answer(proposal, CY, BLOCK)
    assert proposals.is_decided_by_change(log.tally(proposal))


def test_only_the_steward_of_the_time_omits_answers() -> None:
    log = StatementLog()
    circle = log.found(ANA, BEN, CY, DEE)
    proposal = log.ask("proposal", circle)
    for feed in CY, DEE:
        log.answer(proposal, feed, AGREE)
    log.withdraw(proposal, CY)
    assert copies.may_count(log.tally(proposal), CY)
    log.write(ANA, content.encode_omission(proposal, copies.to_omit(log.tally(proposal)).items()))
    log.enter(circle, ANA, steward=BEN)
    for liar in ANA, CY:
        log.write(liar, content.encode_omission(proposal, [(DEE, 9)]))
    assert not copies.may_count(log.tally(proposal), CY)
    assert [answer.author for answer in log.tally(proposal).count.answers] == [DEE]


def test_a_task_stays_done_when_somebody_leaves() -> None:
    log = StatementLog()
    circle = log.found(ANA, BEN)
    done = log.ask("task", circle)
    other = log.ask("task", circle)
    log.answer(done, BEN, 2)
    log.enter(circle, ANA, remove=[BEN])
    log.answer(other, BEN, 2, at_ms=START_MS + 1)
    statuses = [board.task_of(log.tally(task), START_MS).status for task in (done, other)]
    assert statuses == ["done", "needed"]


@pytest.mark.parametrize(
    ("step", "companions", "need"),
    [
        (3, {ANA: (DEE,), BEN: (DEE,)}, Need(0, 0, (DEE,))),
        (4, {ANA: (BEN,), BEN: (DEE,)}, Need(0, 1, (DEE,))),
        (4, {ANA: (CY,), BEN: (DEE,)}, Need(0, 0, tuple(sorted((CY, DEE))))),
        (2, {ANA: (), BEN: (DEE,)}, Need(0, 1)),
        (2, {ANA: (EVE,)}, Need(0, 2)),  # Eve is no member
    ],
)
def test_a_pledge_names_those_for_whom_others_wait(step: int, companions: dict, need: Need) -> None:
    log = StatementLog()
    pledge = log.ask("pledge", log.found(ANA, BEN, CY, DEE), [step])
    for feed, awaited in companions.items():
        log.answer(pledge, feed, 0, companions=awaited)
    assert pledges.need_of(log.tally(pledge)) == need


def test_the_advice_on_a_pledge_comes_true(trio: Trio, skip_days: Callable[[float], None]) -> None:
    ana, ben, cy = trio
    key = ask(ana, found_circle(ana, ben, cy), "pledge", "3")
    path = f"/questions/{segment_of(key)}"
    for peer in ana, ben:
        answer(peer, key, "3", companions=[cy.id])
    assert "With Cy it would reach 3 people." in text_of(ben.get(path))
    assert poll(cy, key).if_chosen == [0]
    skip_days(7.5)
    assert poll(cy, key).if_chosen == [None]
    answer(cy, key, "3")
    assert "Enough so far" not in text_of(cy.get(path))


def test_a_settled_tie_shows_its_choice(trio: Trio) -> None:
    ana, ben, _cy = trio
    circle = found_circle(ana, ben)
    key = ask(ana, circle, "choice", "Green", "Blue")
    answer(ana, key, "green")
    answer(ben, key, "blue")
    ana.call(api.ClosePoll(key, anyway=True))
    assert "which you can settle" in text_of(ana.get("/activity"))
    ana.call(api.WriteOutcome(key, choices=["blue"]))
    assert verdict(ben, key) == ("tie", (0, 1))
    for page in "minutes", "minutes.csv", "questions?list=closed":
        assert "Chosen after a tie: Blue" in ben.get(f"/circles/{segment_of(circle)}/{page}").text


def test_a_stricter_rule_can_be_undone_and_defeats_no_proposal(trio: Trio) -> None:
    ana, ben, _cy = trio
    circle = found_circle(ana, ben)
    key = ask(ben, circle, "proposal")
    ana.call(api.Change(circle, rule="consent", quorum=90))
    assert not notes(ben, key)
    ana.call(api.Change(circle, rule="majority", quorum=0))
    answer(ben, key, "agree")
    with refused("once it is closed"):
        ana.call(api.Change(circle, quorum=90))


def test_a_street_that_lost_its_seat_is_named() -> None:
    log = StatementLog()
    street = log.found(BEN)
    village = log.found(ANA, BEN, seats={BEN: street})
    proposal = log.ask("proposal", village, count="people")
    assert copies.unseated_delegates(log.tally(proposal)) == []
    log.enter(village, ANA, remove=[BEN])
    assert copies.unseated_delegates(log.tally(proposal)) == [BEN]


@pytest.mark.vital
def test_a_private_pledge_is_found_by_its_correction_and_misses_a_companion(trio: Trio) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy, is_private=True)
    key = ask(ana, circle, "pledge", "2", title="A laddre")
    ana.call(api.ChangePoll(key, title="A ladder"))
    assert "A ladder" in text_of(ben.get("/search?q=is:private+ladder"))
    answer(ben, key, "2", companions=[cy.id])
    ana.call(api.Remove(circle, [cy.id]))
    assert notes(ben, key) == {"companion-gone"}


def test_whoever_answered_while_apart_is_told_that_it_did_not_count(trio: Trio) -> None:
    ana, ben, _cy = trio
    key = ask(ana, found_circle(ana, ben), "proposal")
    with ben.offline():
        answer(ben, key, "disagree")
        ana.call(api.ClosePoll(key, anyway=True))
    assert "closed without your answer" in text_of(ben.get("/activity"))
