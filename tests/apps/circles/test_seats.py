"""Circles of circles, between real peers."""

from collections.abc import Callable

from circle_scenes import answer, ask, found_circle, notes, poll, refused, text_of, until, verdict

from lichen.apps.circles import api
from lichen.sdk import MsgId
from lichen.sdk.testing import RunningPeer
from lichen.sdk.web import segment_of

Trio = list[RunningPeer]
Skip = Callable[[float], None]


def village(trio: Trio) -> tuple[MsgId, MsgId, MsgId]:
    """Return a village, in which Ana and Cy's street and Ben's street have seats."""
    ana, ben, cy = trio
    mill, oak = found_circle(ana, cy), found_circle(ben, name="Oak Row")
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
    assert [each.duty for each in ben.call(api.ListPolls("waiting"))] == ["pass-down"]
    with refused("in your own circle"):
        answer(ben, key, "3")
    at_mill, at_oak = (each.call(api.PassDown(key)).id for each in (ana, ben))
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


def test_one_person_answers_one_copy(trio: Trio) -> None:
    ana, ben, cy = trio
    parent, _mill, oak = village(trio)
    cy.call(api.Join(oak))
    ben.call(api.Admit(oak, [cy.id]))
    key = ask(ana, parent, "choice", "Red", "Blue", count_people=True)
    at_mill, at_oak = (each.call(api.PassDown(key)).id for each in (ana, ben))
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
