"""Asking, answering and closing, between real peers."""

import json
from collections.abc import Callable

import pytest
from circle_scenes import answer, ask, found_circle, notes, poll, refused, text_of, until, verdict

from lichen.apps.circles import api
from lichen.sdk.testing import RunningPeer
from lichen.sdk.web import segment_of

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


Trio = list[RunningPeer]
Skip = Callable[[float], None]


def updates(peer: RunningPeer) -> str:
    return text_of(peer.get("/activity?kind=update"))


def test_a_late_objection_is_shown_and_changes_nothing(trio: Trio) -> None:
    ana, ben, cy = trio
    key = ask(ben, found_circle(ana, ben, cy), "proposal", rule="consent")
    assert [question.id for question in cy.call(api.ListPolls("waiting"))] == [key]
    answer(ana, key, "Yes")
    assert not answer(ana, key, "agree").messages
    with refused("Only the steward"):
        ben.call(api.ClosePoll(key, anyway=True))
    with cy.offline():
        answer(cy, key, "veto", reason="Too loud")
        with refused("--anyway"):
            ana.call(api.ClosePoll(key))
        ana.call(api.ClosePoll(key, anyway=True))
    assert not ana.call(api.ClosePoll(key, anyway=True)).messages
    for peer in trio:
        assert (poll(peer, key).state, verdict(peer, key)) == ("checked", ("passed", ()))
        assert notes(peer, key) == {"early", "would-change"}
    page = text_of(ana.get(f"/questions/{segment_of(key)}"))
    assert "Cy: Veto · not counted Too loud" in page
    with refused("closed"):
        answer(ben, key, "agree")


def test_somebody_who_joins_a_met_pledge_simply_takes_part(trio: Trio) -> None:
    ana, ben, _cy = trio
    key = ask(ana, found_circle(*trio), "pledge", "2", title="Bench")
    answer(ana, key, 0)
    answer(ben, key, 0)
    until(lambda: all(poll(peer, key).verdict for peer in trio))
    late = trio[2].run("poll", "answer", key, "2")
    assert "takes part" in late.stdout + late.stderr
    assert "not counted" not in late.stdout + late.stderr


def test_the_closer_waits_a_day_and_for_news_from_everybody(trio: Trio, skip_days: Skip) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy)
    key = ask(ben, circle, "choice", "Red", "Blue", until="2d")
    later = ask(ben, circle, "choice", "Red", "Blue", until="3d")
    answer(ben, key, "blue")
    skip_days(1.5)
    assert "ends within a day" in updates(cy)
    with ana.offline():
        answer(cy, key, 1)
        skip_days(2)
        assert "waits for you" in updates(ana)
        with refused("No news from 2 of 3"):
            ana.call(api.ClosePoll(key))
        with refused("deadline has passed"):
            answer(ana, key, 0)
    assert verdict(cy, key) == ("chosen", (1,))
    assert (poll(cy, key).answer_count, notes(cy, key)) == (2, set())
    assert (poll(cy, later).state, notes(cy, later)) == ("open", {"waiting"})


def test_a_deleted_voter_makes_a_result_unchecked_and_not_wrong(trio: Trio) -> None:
    ana, ben, cy = trio
    key = ask(ana, found_circle(ana, ben, cy), "proposal")
    ben.call("moderation.remove", {"id": cy.id})
    answer(cy, key, "agree")
    ana.call(api.ClosePoll(key, anyway=True))
    assert (poll(ben, key).state, verdict(ben, key)) == ("reported", ("passed", ()))
    page = text_of(ben.get(f"/questions/{segment_of(key)}"))
    assert "Passed (not checked yet)" in page
    assert f"You block {cy.id[:9]}" in page
    assert (poll(ben, key).unanswered, poll(ana, key).unanswered) == ([], [ana.id, ben.id])


def test_a_closer_who_has_deleted_a_member_is_asked(trio: Trio) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy)
    key = ask(ana, circle, "pledge", "1")
    other = ask(ben, circle, "pledge", "1")
    ana.call("moderation.remove", {"id": cy.id})
    answer(ben, key, "1")
    answer(ben, other, "1")
    assert verdict(ana, other) == ("met", (0,))
    assert poll(ana, key).state == "open"
    page = text_of(ana.get(f"/questions/{segment_of(key)}/close"))
    assert "You block 1 member" in page
    assert "UnblockRemove from the circleHand over" in page


def test_an_invalid_close_decides_nothing(trio: Trio) -> None:
    ana, ben, _cy = trio
    key = ask(ana, None, "choice", "Red", "Blue")
    mark = answer(ben, key, 0).messages[0][1:21]
    ana.publish({"type": "poll-close", "root": key, "counted": mark, "totals": [0, 1]})
    assert (poll(ben, key).state, poll(ben, key).verdict) == ("invalid", None)
    assert "do not match the answers" in text_of(ben.get(f"/questions/{segment_of(key)}"))
    assert poll(ana, ben.call(api.AskAgain(key)).id).asker == ben.id


def test_a_pledge_closes_at_its_top_step_and_tells_everybody(trio: Trio) -> None:
    ana, ben, cy = trio
    key = ask(ben, found_circle(ana, ben, cy, is_private=True), "pledge", "2, 3")
    answer(ana, key, "2", companions=[cy.id])
    answer(ben, key, "2")
    assert ([e.total for e in poll(cy, key).options], poll(cy, key).if_chosen) == ([1, 1], [1, 1])
    with refused("no part"):
        answer(ben, key, done=True)
    answer(cy, key, "3")
    assert verdict(ana, key) == ("met", (1,))
    assert "A pledge is met, and you are in it" in updates(ana)
    assert [question.id for question in ana.call(api.ListPolls("promises"))] == [key]
    answer(ana, key, done=True)
    assert ana.call(api.ListPolls("promises")) == []
    assert [row.author for row in poll(cy, key).answers if row.is_done and row.is_counted] == [
        ana.id
    ]
    answer(cy, key, withdraw=True)
    assert (verdict(ben, key), notes(ben, key)) == (("met", (1,)), {"withdrawn", "broken"})


def test_amounts_add_up_exactly(trio: Trio) -> None:
    ana, ben, cy = trio
    key = ask(ana, None, "pledge", "0.30; 100", unit="EUR", to=[ben.id])
    with refused("how much"):
        answer(ana, key, 0)
    with refused("Name only people"):
        answer(ana, key, 0, amount="1", companions=[cy.id])
    answer(ana, key, 0, amount="0,10")
    answer(ben, key, "0.3", amount="€0.20")
    assert "Enough so far for 0.30 EUR" in text_of(ben.get(f"/questions/{segment_of(key)}"))
    with refused("no such question"):
        poll(cy, key)


def test_two_people_take_the_last_place_while_apart(trio: Trio) -> None:
    ana, ben, cy = trio
    key = ask(ana, found_circle(ana, ben, cy), "sign-up", "Cake = 2", "Tea")
    answer(ana, key, "cake", guest="Gran")
    with cy.offline():
        answer(cy, key, "cake")
        answer(ben, key, "cake", "tea")
    assert [option.total for option in poll(ana, key).options] == [3, 1]
    assert all("More people than needed" in updates(peer) for peer in (ben, cy))
    with refused("“Tea” is full"):
        answer(ana, key, "tea")
    answer(ana, key, guest="GRAN", withdraw=True)
    assert notes(cy, key) == set()


def test_a_claim_lapses_and_a_task_fades(trio: Trio, skip_days: Skip) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy)
    gate, hedge = (ask(ana, circle, "task", title=title) for title in ("Gate", "Hedge"))

    def board() -> list[tuple[str, str]]:
        return [(e.title, e.task.status) for e in cy.call(api.ListPolls("board", circle)) if e.task]

    answer(ben, gate, "take")
    assert board() == [("Gate", "taken"), ("Hedge", "needed")]
    skip_days(6.5)
    assert "unless you renew it" in updates(ben)
    skip_days(37)
    assert board() == [("Gate", "needed"), ("Hedge", "faded")]
    answer(ana, hedge, "needed")
    assert board() == [("Hedge", "needed"), ("Gate", "needed")]


def test_an_outcome_settles_a_tie(trio: Trio) -> None:
    ana, ben, cy = trio
    dates = ("2031-05-17 18:30", "18.5.2031", "2031-05-19")
    key = ask(ben, found_circle(ana, ben, cy), "date", *dates, zone="Europe/Lisbon")
    answer(ana, key, "2031-05-17", maybe=["3"])
    answer(cy, key, "2")
    with refused("not closed yet"):
        ben.call(api.WriteOutcome(key, "Soon"))
    ben.call(api.ClosePoll(key, anyway=True))
    assert verdict(cy, key) == ("tie", (0, 1))
    with refused("tied"):
        ben.call(api.WriteOutcome(key, choices=[2]))
    with refused("who asked"):
        ana.call(api.WriteOutcome(key, choices=[0]))
    ben.call(api.WriteOutcome(key, "At the mill", ["1"]))
    page = cy.get(f"/questions/{segment_of(key)}").text
    assert 'name="start" value="2031-05-17T18:30"' in page
    assert 'name="zone" value="Europe/Lisbon"' in page


def test_edits_and_deletions_change_no_result(trio: Trio) -> None:
    ana, ben, _cy = trio
    key = ask(ana, None, "choice", "Red", "Blue")
    (answer_key,) = answer(ben, key, 0).messages
    ana.call(api.ClosePoll(key, anyway=True))
    before = poll(ana, key)
    for peer, message in (ben, answer_key), (ana, key):
        peer.publish({"type": "edit", "original": message, "text": "Blue"})
        peer.publish({"type": "drop-content-request", "hash": message, "sequence": 5})
    assert (poll(ana, key), before.state) == (before, "checked")


@pytest.mark.vital
def test_nothing_of_a_private_circle_is_public(trio: Trio) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, name="Secret Lane", is_private=True)
    town = found_circle(ana, cy)
    key = ask(ben, circle, "proposal", title="Secret plan")
    answer(ana, key, "agree", reason="Secret reason")
    with refused("readers of that circle"):
        ana.call(api.AskAgain(key, circle=town))
    assert (
        ana.get(f"/questions/new?again={segment_of(key)}&circle={segment_of(town)}").status == 403
    )
    with refused("only in a private circle"):
        ana.call(api.Join(town, seat=circle))
    ana.call(api.ClosePoll(key, anyway=True))
    ben.call(api.WriteOutcome(key, "Secret outcome"))
    ben.call(api.AskAgain(key))
    public = json.dumps([e["value"]["content"] for e in cy.call("createLogStream")])
    assert [secret for secret in ("Secret", circle, key) if secret in public] == []

    # A public answer to a private question, and a public question that names the circle.
    details = {"type": "proposal", "choice": 1}
    ben.publish({"type": "position", "root": key, "details": details})
    assert len(poll(ana, key).answers) == 1
    bait = cy.publish({"type": "poll", "title": "Hm", "circle": circle, "details": details}).key
    with refused("not here"):
        answer(ana, bait, "agree")
    assert "Secret" not in text_of(ana.get(f"/questions/{segment_of(bait)}"))
    assert bait not in [question.id for question in ana.call(api.ListPolls(circle=circle))]
    until(lambda: "Secret plan" in text_of(ana.get("/search?q=secret+is:private")))
