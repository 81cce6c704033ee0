"""Questions and requests to join from somebody whom the owner does not follow."""

import re

import pytest

from lichen.apps.circles import api
from lichen.sdk.testing import RunningPeer

pytestmark = pytest.mark.slow


def counts(peer: RunningPeer) -> list[int]:
    """Return the numbers beside Circles and Activity."""
    page = peer.get("/circles").text
    matches = (
        re.search(rf'data-watch="{name}[^"]*">(\d+)<', page) for name in ("circles", "activity")
    )
    return [int(match[1]) if match else 0 for match in matches]


def test_unknown_people_raise_no_count(trio: list[RunningPeer]) -> None:
    ana, ben, cy = trio
    ana.publish({"type": "contact", "contact": cy.id, "following": False})
    circle = ana.call(api.Create("Street")).id
    before = counts(ana)
    cy.call(api.Join(circle))
    question = cy.call(api.Ask("proposal", "Now?", to=[ana.id, ben.id])).id
    assert counts(ana) == before
    assert [question.is_request for question in ana.call(api.ListPolls("all"))] == [True]
    assert "Now?" not in ana.get("/circles").text
    assert "1 person wants to join" in ana.get("/circles").text

    ben.call(api.Join(circle))
    assert counts(ana) == [before[0] + 1, before[1] + 1]
    ana.call(api.Admit(circle, [cy.id]))
    assert [(question.id, question.is_request) for question in ana.call(api.ListPolls("all"))] == [
        (question, False)
    ]
    assert "Now?" in ana.get("/circles").text
