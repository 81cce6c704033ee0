"""Circles of circles, between real peers."""

from collections.abc import Callable

import pytest
from circle_scenes import answer, ask, found_circle, notes, poll, refused, text_of, until, verdict

from lichen.apps.circles import api
from lichen.feed.circles import encode_entry
from lichen.feed.identity import generate_identity
from lichen.feed.statements import addressed
from lichen.sdk import MsgId
from lichen.sdk.testing import RunningPeer
from lichen.sdk.web import segment_of

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


Trio = list[RunningPeer]
Skip = Callable[[float], None]


def village(trio: Trio) -> tuple[MsgId, MsgId, MsgId]:
    """Return a village, in which Ana and Cy's street and Ben's street have seats."""
    ana, ben, cy = trio
    mill = found_circle(ana, cy)
    oak = found_circle(ben, name="Oak Row")
    parent = found_circle(ana, name="Village")
    ana.call(api.Join(parent, seat="mill"))
    ben.call(api.Join(parent, seat="oak"))
    ana.call(api.Admit(parent, everybody=True))
    return parent, mill, oak


def test_two_streets_meet_a_pledge_that_each_would_miss(trio: Trio, skip_days: Skip) -> None:
    ana, ben, cy = trio
    parent, _mill, _oak = village(trio)
    assert "sit Village2 members Mill Lane2 membersyou are here Oak Row" in text_of(
        cy.get("/circles")
    )
    with refused("four days"):
        ask(ana, parent, "pledge", "3", count_people=True, until="2d")
    key = ask(ana, parent, "pledge", "3", count_people=True)
    assert [question.duty for question in ben.call(api.ListPolls("waiting"))] == ["pass-down"]
    with refused("in your own circle"):
        answer(ben, key, "3")
    at_mill, at_oak = (delegate.call(api.PassDown(key)).id for delegate in (ana, ben))
    with refused("once"):
        ana.call(api.PassDown(key))
    assert notes(cy, at_mill) == {"totals-public"}
    for peer, copy in (ana, at_mill), (cy, at_mill), (ben, at_oak):
        answer(peer, copy, "3")
    with refused("never closed early"):
        ana.call(api.ClosePoll(at_mill, anyway=True))

    skip_days(5.1)
    assert verdict(cy, at_mill) == verdict(ben, at_oak) == ("met", (0,))
    assert notes(cy, at_mill) == {"result-matches"}
    assert (poll(cy, at_mill).duty, poll(cy, at_mill).options[0].total) == ("act", 2)
    reports = {(row.seat, *(row.totals or ()), row.report) for row in poll(cy, key).answers}
    assert reports == {("Mill Lane", 2, "matches"), ("Oak Row", 1, "matches")}
    assert "All circles together: 3 people: 3" in text_of(
        cy.get(f"/questions/{segment_of(at_mill)}")
    )


def test_a_false_report_is_noticed_and_contested(trio: Trio, skip_days: Skip) -> None:
    ana, _ben, cy = trio
    parent, mill, _oak = village(trio)
    cy.call(api.Join(parent, seat=mill))
    ana.call(api.Admit(parent, [cy.id]))
    key = ask(ana, parent, "proposal", count_people=True)
    copy = ana.call(api.PassDown(key)).id
    answer(cy, copy, "disagree")
    skip_days(5.1)
    until(lambda: poll(cy, key).answer_count)
    close = next(row.message for row in cy.call(api.Minutes(mill)) if row.poll)
    report = {"circle": mill, "close": close, "totals": [9, 0, 0, 0]}
    details = {"type": "proposal", "choice": None}
    ana.publish({"type": "position", "root": key, "details": details, "report": report})
    assert "report-differs" in notes(cy, copy)
    assert [row.report for row in poll(cy, key).answers] == ["differs"]
    cy.post(f"/questions/{segment_of(key)}", {"act": "contest"})
    assert (poll(ana, key).answer_count, poll(ana, key).electorate) == (0, 2)


def test_ending_a_seat_warns_of_its_report(trio: Trio, skip_days: Skip) -> None:
    ana, ben, cy = trio
    parent, _mill, _oak = village(trio)
    cy.call(api.Join(parent))
    ana.call(api.Admit(parent, [cy.id]))
    key = ask(ana, parent, "proposal", count_people=True)
    answer(ben, ben.call(api.PassDown(key)).id, "agree")
    skip_days(5.1)
    until(lambda: poll(ana, key).answer_count)
    path = f"/circles/{segment_of(parent)}"
    warning = "loses the totals that Ben"
    assert warning in text_of(ana.get(f"{path}/members/{segment_of(ben.id)}"))
    assert warning in text_of(ben.get(f"{path}/settings"))
    assert warning in ben.run("circle", "leave", "village").stderr


def test_a_copy_stays_with_the_old_steward(trio: Trio) -> None:
    ana, _ben, cy = trio
    parent, mill, _oak = village(trio)
    copy = ana.call(api.PassDown(ask(ana, parent, "proposal", count_people=True))).id
    ana.call(api.NameDeputy(mill, cy.id))
    answer(cy, copy, "agree")
    new = cy.call(api.Continue(mill)).id
    assert "old-copy" in notes(cy, copy)
    with refused("comes from a wider circle"):
        cy.call(api.AskAgain(copy))
    until(lambda: cy.call(api.GetCircle(new)).member_count == 2)
    cy.call(api.Join(parent, new))
    ana.call(api.Admit(parent, [cy.id]))
    second = cy.call(api.PassDown(poll(cy, copy).origin or "")).id
    assert "two-copies" in notes(cy, second)
    assert "withdraw that answer first" in text_of(cy.get(f"/questions/{segment_of(second)}"))
    assert "Withdraw my answer" in text_of(cy.get(f"/questions/{segment_of(copy)}"))
    with refused(f"lichen poll answer {copy[:9]} --withdraw"):
        answer(cy, second, "agree")


def test_one_person_answers_one_copy(trio: Trio) -> None:
    ana, ben, cy = trio
    parent, _mill, oak = village(trio)
    cy.call(api.Join(oak))
    ben.call(api.Admit(oak, [cy.id]))
    key = ask(ana, parent, "choice", "Red", "Blue", count_people=True)
    at_mill, at_oak = (delegate.call(api.PassDown(key)).id for delegate in (ana, ben))
    answer(cy, at_mill, "red")
    with refused("another circle"):
        answer(cy, at_oak, "red")
    answer(cy, at_mill, withdraw=True)
    assert answer(cy, at_oak, "red").messages


def test_a_circle_is_never_its_own_ancestor(trio: Trio) -> None:
    ana, ben, _cy = trio
    parent, mill, oak = village(trio)
    for circle, seat in (mill, parent), (parent, parent):
        with refused("in itself"):
            ana.call(api.Join(circle, seat=seat))
    with refused("Only a member"):
        ana.call(api.Join(parent, seat=oak))

    last = ben.call(api.Minutes(oak))[-1].message
    ben.publish({"type": "circle", "circle": oak, "after": last, "seats": {ben.id: parent}})
    for path in "/circles", f"/circles/{segment_of(oak)}", f"/circles/{segment_of(parent)}":
        assert "Oak Row" in text_of(ben.get(path))


def test_whoever_is_in_a_report_cannot_pledge_again_above(trio: Trio, skip_days: Skip) -> None:
    ana, _ben, cy = trio
    parent, _mill, _oak = village(trio)
    cy.call(api.Join(parent))
    ana.call(api.Admit(parent, [cy.id]))
    key = ask(ana, parent, "pledge", "2", count_people=True)
    copy = ana.call(api.PassDown(key)).id
    answer(cy, copy, "2")
    skip_days(5.1)
    until(lambda: poll(cy, key).answer_count)
    assert "totals of 1 circle." in text_of(ana.get(f"/questions/{segment_of(key)}/close"))
    with refused("in your own circle"):
        answer(ana, key, withdraw=True)
    answer(cy, copy, withdraw=True)
    assert (poll(cy, key).cannot_answer, poll(cy, key).duty) == ("elsewhere", None)
    with refused("another circle"):
        answer(cy, key, "2")

    cy.publish({"type": "position", "root": key, "details": {"type": "pledge", "choice": 0}})
    assert (poll(ana, key).state, poll(ana, key).options[0].total) == ("open", 1)
    assert [row.is_counted for row in poll(cy, key).answers if row.author == cy.id] == [False]


def test_whoever_leaves_a_street_answers_in_the_other_once_that_is_known(trio: Trio) -> None:
    ana, ben, cy = trio
    parent, mill, oak = village(trio)
    cy.call(api.Join(oak))
    ben.call(api.Admit(oak, [cy.id]))
    key = ask(ana, parent, "choice", "Red", "Blue", count_people=True)
    at_mill, at_oak = (delegate.call(api.PassDown(key)).id for delegate in (ana, ben))
    answer(cy, at_mill, "red")
    with cy.offline():
        cy.call(api.Leave(mill))
        assert poll(cy, at_oak).cannot_answer == "elsewhere-pending"
    until(lambda: poll(cy, at_oak).duty)
    answer(cy, at_oak, "red")
    assert [row.is_counted for row in poll(cy, at_mill).answers] == [False]

    cy.call(api.Join(mill))
    ana.call(api.Admit(mill, [cy.id]))
    assert [poll(ana, copy).answer_count for copy in (at_mill, at_oak)] == [0, 1]


def test_a_street_counts_although_its_steward_hands_over(trio: Trio, skip_days: Skip) -> None:
    ana, ben, cy = trio
    parent, mill, _oak = village(trio)
    key = ask(ana, parent, "choice", "Green", "Blue", count_people=True)
    at_mill, at_oak = (delegate.call(api.PassDown(key)).id for delegate in (ana, ben))
    answer(ana, at_mill, "green")
    answer(cy, at_mill, "green")
    answer(ben, at_oak, "blue")
    ana.call(api.HandOver(mill, cy.id))
    assert "no-seat" in notes(cy, at_mill)
    skip_days(8.1)  # all closes are due at once, so the village has to wait for the reports
    assert verdict(cy, at_mill) == verdict(ben, key) == ("chosen", (0,))
    assert [option.total for option in poll(ben, key).options] == [2, 1]


def test_a_silent_street_is_no_part_of_the_quorum(trio: Trio, skip_days: Skip) -> None:
    ana, ben, _cy = trio
    parent, _mill, _oak = village(trio)
    key = ask(ana, parent, "proposal", count_people=True, quorum=100)
    _at_mill, at_oak = (delegate.call(api.PassDown(key)).id for delegate in (ana, ben))
    answer(ben, at_oak, "agree")
    skip_days(8.1)
    assert verdict(ben, key) == ("no-quorum", ())


def test_a_street_is_told_that_the_village_closed_without_it(trio: Trio, skip_days: Skip) -> None:
    ana, _ben, cy = trio
    key = ask(ana, village(trio)[0], "proposal", count_people=True)
    copy = ana.call(api.PassDown(key)).id
    answer(cy, copy, "agree")
    with refused("totals of some circles"):
        ana.call(api.ClosePoll(key))
    ana.call(api.ClosePoll(key, anyway=True))
    assert "left-out" in notes(cy, copy)
    assert [row.is_counted for row in poll(cy, copy).answers] == [False]
    assert "Veto" not in text_of(cy.get(f"/questions/{segment_of(copy)}"))
    with cy.offline():
        skip_days(5.1)
        assert "waiting" not in notes(cy, copy)


@pytest.mark.vital
def test_a_public_street_is_told_that_a_private_question_cannot_reach_it(trio: Trio) -> None:
    ana, ben, _cy = trio
    council = found_circle(ana, ben, name="Council", is_private=True)
    ben.call(api.Join(council, seat=found_circle(ben)))
    ana.call(api.Admit(council, [ben.id]))
    with refused("public circle"):
        ask(ana, council, "proposal", count_people=True)
    ana.call(api.Join(council, seat=found_circle(ana, name="House", is_private=True)))
    key = ask(ana, council, "proposal", count_people=True)
    assert (poll(ben, key).cannot_answer, notes(ana, key)) == ("seat-public", {"seat-public"})


@pytest.mark.vital
def test_a_seat_moves_with_a_private_street(trio: Trio) -> None:
    ana, ben, cy = trio
    street = found_circle(ana, ben, is_private=True)
    parent = found_circle(cy, ana, ben, name="Village", is_private=True)
    ana.call(api.Join(parent, street))
    cy.call(api.Admit(parent, [ana.id]))
    ana.call(api.NameDeputy(street, ben.id))
    new = ben.call(api.Continue(street)).id
    assert "Ask for a seat" in text_of(ben.get(f"/circles/{segment_of(new)}"))
    until(lambda: ben.call(api.GetCircle(new)).member_count == 2)
    ben.call(api.Join(parent, new))
    assert "You have asked for a seat" in text_of(ben.get(f"/circles/{segment_of(parent)}"))
    assert "asks for the seat of Ana" in text_of(cy.get(f"/circles/{segment_of(parent)}/minutes"))
    with refused("To confirm it"):
        cy.call(api.Admit(parent, everybody=True))
    assert len(cy.call(api.Admit(parent, [ben.id])).messages) == 1
    parent_circle = cy.call(api.GetCircle(parent))
    assert [(seat.circle, seat.delegates) for seat in parent_circle.seats] == [
        (new, [ben.id, ana.id])
    ]
    assert parent_circle.applicants == []
    with refused("has moved"):
        ana.call(api.Join(parent, street))

    key = ask(cy, parent, "proposal")
    page = f"/circles/{segment_of(new)}/members/{segment_of(ana.id)}"
    assert "Ask Cy, the steward of the wider circle" in text_of(ben.get(page))
    assert "to remove that delegate" in ben.run("circle", "remove", new, "Ana").stderr
    with refused("no longer in the circle whose seat"):
        answer(ana, key, "agree")


def test_a_seat_keeps_its_voter_and_returns_when_a_continuation_is_undone(trio: Trio) -> None:
    ana, ben, cy = trio
    street = found_circle(ana, ben, is_private=True)
    parent = found_circle(cy, ana, ben, name="Village", is_private=True)
    silent = generate_identity(bytes(32)).id
    seats = {silent: street, ana.id: street}
    entry = {"add": [silent], "seats": seats}
    last = cy.call(api.Minutes(parent))[-1].message
    group = cy.call(api.GetCircle(parent)).group or ""
    cy.publish(addressed(encode_entry(parent, last, entry), group))
    ana.call(api.Join(parent, street))
    vote = ask(cy, parent, "proposal")
    answer(ana, vote, "agree")
    ana.call(api.NameDeputy(street, ben.id))
    new = ben.call(api.Continue(street)).id
    until(lambda: ben.call(api.GetCircle(new)).member_count == 2)
    ben.call(api.Join(parent, new))
    assert f"admit {parent[:9]} WHO" in cy.run("circle", "show", parent).stderr
    assert f"seat removes {silent[:7]}" in cy.run("circle", "admit", parent, ben.id).stderr
    assert poll(cy, vote).options[0].total == 1
    question = ask(cy, parent, "proposal", count_people=True, title="Bridge")
    answer(ana, ben.call(api.PassDown(question)).id, "agree")

    ana.call(api.RemoveForGood(street, [ben.id]))
    assert "ask-seat" in [note.code for note in ana.call(api.GetCircle(street)).notes]
    ana.call(api.Join(parent, street))
    assert "seat removes Ben" in text_of(cy.get(f"/circles/{segment_of(parent)}/minutes"))
    with refused("To confirm it"):
        cy.call(api.Admit(parent, everybody=True))
    cy.call(api.Admit(parent, [ana.id]))
    parent_circle = cy.call(api.GetCircle(parent))
    assert [(seat.circle, seat.delegates) for seat in parent_circle.seats] == [(street, [ana.id])]
    assert parent_circle.applicants == []
    assert "because your seat moved" in text_of(ben.get("/activity"))
    assert answer(ana, ana.call(api.PassDown(question)).id, "agree").messages


def test_a_seat_waits_for_its_report_and_drops_a_former_member(trio: Trio, skip_days: Skip) -> None:
    ana, ben, cy = trio
    street = found_circle(ben, cy)
    parent = found_circle(ana, name="Village")
    ben.call(api.Join(parent, street))
    ana.call(api.Admit(parent, everybody=True))
    key = ask(ana, parent, "proposal", count_people=True)
    answer(cy, ben.call(api.PassDown(key)).id, "agree")
    skip_days(5.1)
    until(lambda: poll(ana, key).answer_count)
    ben.call(api.NameDeputy(street, cy.id))
    new = cy.call(api.Continue(street)).id
    cy.call(api.Remove(new, [ben.id]))
    cy.call(api.Join(parent, new))
    with refused("once that question is closed"):
        ana.call(api.Admit(parent, everybody=True))
    ana.call(api.ClosePoll(key, anyway=True))
    ana.call(api.Admit(parent, everybody=True))
    assert ana.call(api.GetCircle(parent)).members == [ana.id, cy.id]
