"""What a removed member is told, and what becomes of their questions."""

import pytest
from circle_scenes import answer, ask, found_circle, poll, refused, text_of, until, verdict

from lichen.apps.circles import api
from lichen.apps.circles.paths import circle_path, poll_path
from lichen.sdk.testing import RunningPeer

pytestmark = pytest.mark.slow


Trio = list[RunningPeer]


def test_the_removed_are_told_and_the_steward_withdraws_their_question(trio: Trio) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy, is_private=True)
    key = ask(ben, circle, "proposal")
    answer(cy, key, "agree")
    with refused("who asked"):
        ana.call(api.WithdrawPoll(key))
    answer(ben, ask(ana, circle, "sign-up", "Grill"), 0)
    pledge = ask(ana, circle, "pledge", "2")
    for peer in ben, cy:
        answer(peer, pledge, "2")
    assert verdict(cy, pledge) == ("met", (0,))
    assert "Still signed up" in text_of(ben.get(f"{circle_path(circle)}/settings"))
    assert "Still signed up" in ana.run("circle", "remove", circle, ben.id).stderr
    page = text_of(cy.get(poll_path(pledge)))
    assert "Counted, but no longer in the circle" in page
    assert "You are still in." in page
    assert "Ana removed you from a circle" in text_of(ben.get("/activity"))
    for path in "/circles", circle_path(circle):
        assert text_of(ben.get(path)).count("The steward has removed you.") == 1
    assert "The steward has removed you." in ben.run("circle", "show", circle).stdout

    with refused("only the steward can withdraw"):
        cy.call(api.WithdrawPoll(key))
    assert poll(ana, key).can_change == ["deadline", "withdraw"]
    ana.post(f"{poll_path(key)}/change", {"act": "withdraw"})
    assert "Ana withdrew this question as the steward" in text_of(cy.get(poll_path(key)))

    task = ask(cy, circle, "task")
    answer(cy, task, "taken")
    with ana.offline():
        cy.call(api.Leave(circle))
        assert poll(cy, task).task.status == "needed"
    ana.call(api.WithdrawPoll(task))
    assert poll(ben, task).is_withdrawn
    assert "removed you" not in text_of(cy.get("/activity"))


def test_a_removal_for_good_hides_no_question_that_a_member_has_answered(trio: Trio) -> None:
    ana, ben, mal = trio
    circle = found_circle(ana, ben, mal, is_private=True)
    with ana.offline():
        ana.call(api.RemoveForGood(circle, [mal.id]))
        key = ask(mal, circle, "date", "2099-01-09", title="Picnic", body="Rude words")
        answer(mal, ask(mal, circle, "proposal", title="Rude words"), "agree")
        answer(ben, key, 0)
        mal.call(api.ChangePoll(key, title="Rude words"))
        mal.call(api.ClosePoll(key, anyway=True))
        result = verdict(ben, key)
    until(lambda: mal.id not in ben.call(api.GetCircle(circle)).members)
    for peer in ana, ben:
        (listed,) = peer.call(api.ListPolls(circle=circle))
        assert (listed.title, listed.state, verdict(peer, key)) == ("Picnic", "checked", result)
        pages = "/", "/activity", poll_path(key), f"{circle_path(circle)}/minutes"
        text = " ".join(text_of(peer.get(path)) for path in pages)
        assert "Picnic" in text
        assert "Rude" not in text
        assert "Discussion" not in text
