"""Founding, joining, leaving and continuing circles, between real peers."""

import pytest
from circle_scenes import answer, ask, found_circle, poll, refused, text_of, until

from lichen.apps.circles import api
from lichen.feed.refs import feed_id_from_bytes
from lichen.sdk.testing import RunningPeer
from lichen.sdk.web import segment_of

pytestmark = pytest.mark.slow


Trio = list[RunningPeer]


def members(peer: RunningPeer, key: str) -> list[str]:
    return [*peer.call(api.GetCircle(key)).members]


def test_a_circle_from_its_founding_to_a_new_steward(trio: Trio) -> None:
    ana, ben, cy = trio
    key = ana.call(api.Create("  Mill   Lane ")).id
    assert [(listed.name, listed.role) for listed in ben.call(api.ListCircles(others=True))] == [
        ("Mill Lane", "outsider")
    ]
    with refused("has not asked"):
        ana.call(api.Admit(key, [ben.id]))
    assert ben.call(api.Join("MILL")).messages
    assert not ben.call(api.Join(key[:9])).messages
    cy.call(api.Join(key))
    with refused("Only the steward"):
        ben.call(api.Admit(key, [ben.id]))
    ana.call(api.Admit(key, [ben.id]))
    ana.call(api.Remove(key, [cy.id]))
    assert (cy.call(api.GetCircle(key)).role, cy.call(api.ListCircles())) == ("outsider", [])

    cy.call(api.Join(key))
    with refused("Hand it over"):
        ana.call(api.Leave(key))
    with refused("Only a member"):
        ana.call(api.HandOver(key, cy.id))
    ana.call(api.HandOver(key, ben.id))
    ben.call(api.Admit(key, everybody=True))
    ana.call(api.Leave(key))
    until(lambda: members(cy, key) == [ben.id, cy.id])
    ana.call(api.Join(key))
    assert [applicant.feed for applicant in ben.call(api.GetCircle(key)).applicants] == [ana.id]
    assert [row.event for row in cy.call(api.Minutes(key))] == [
        "founded",
        "name",
        "admitted",
        "declined",
        "steward",
        "admitted",
        "left",
    ]


def test_being_listed_is_not_joining(trio: Trio) -> None:
    ana, ben, _cy = trio
    key = ana.publish({"type": "circle", "name": "Unasked", "add": [ben.id]}).key
    question = ask(ana, key, "proposal")
    assert (ben.call(api.ListCircles()), ben.call(api.ListPolls())) == ([], [])
    assert ben.call(api.GetCircle(key)).role == "listed"
    with refused("Only members"):
        answer(ben, question, "agree")
    ben.call(api.Join(key))
    assert [question.duty for question in ben.call(api.ListPolls())] == ["answer"]


def test_a_full_circle_refuses_early(trio: Trio) -> None:
    ana, ben, cy = trio
    key = last = ana.call(api.Create("Town")).id
    ben.call(api.Join(key))
    for part in range(2):
        feeds = [feed_id_from_bytes(bytes([part, n]) * 16) for n in range(99 + part)]
        last = ana.publish({"type": "circle", "circle": key, "after": last, "add": [*feeds]}).key
    with refused("circle of circles"):
        ana.call(api.Admit(key, [ben.id]))
    with refused("at most 200"):
        cy.call(api.Join(key))


def test_continuing_in_a_new_group_shuts_somebody_out(trio: Trio) -> None:
    ana, ben, cy = trio
    old = found_circle(ana, ben, cy, is_private=True)
    ana.call(api.Change(old, rule="Consent", quorum=50))
    question = ask(ana, old, "choice", "Red", "Blue", title="Paint")
    new = ben.call(api.Create("Mill Lane 2", continues=old, people=[cy.id])).id
    details = ben.call(api.GetCircle(new))
    assert details.group not in (None, ben.call(api.GetCircle(old)).group)
    assert (details.rule, details.quorum) == ("consent", 50)

    cy.call("groups.accept", {"group": details.group})
    cy.call(api.Join(new))
    until(lambda: members(cy, new) == [ben.id, cy.id])
    assert "2 of 3 have moved" in text_of(cy.get(f"/circles/{segment_of(old)}"))
    assert "Still open in the old circle Paint" in text_of(cy.get(f"/circles/{segment_of(new)}"))
    again = cy.call(api.AskAgain(question, circle=new)).id
    assert poll(ben, again).electorate == 2
    assert ana.call(api.GetCircle(old)).moves == []
    with refused("no such circle"):
        ana.call(api.GetCircle(new))


def test_a_removed_member_is_not_admitted_again_by_itself(trio: Trio) -> None:
    ana, ben, cy = trio
    old = found_circle(ana, ben, cy)
    new = ben.call(api.Create("Again", continues=old)).id
    ana.call(api.Join(new))
    until(lambda: ana.id in members(ben, new))
    ben.call(api.Remove(new, [ana.id]))
    ana.call(api.Join(new))
    cy.call(api.Join(new))
    until(lambda: cy.id in members(ben, new))
    assert members(ben, new) == [ben.id, cy.id]


@pytest.mark.parametrize("name", ["", " \n", "x" * 101])
def test_a_name_is_one_short_line(trio: Trio, name: str) -> None:
    with refused("100 characters" if name.strip() else "needs a name"):
        trio[0].call(api.Create(name, private=True))
    assert trio[0].call("groups.list") == []
