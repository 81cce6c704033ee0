"""Which continuations of a circle share its expenses, between real peers."""

import pytest
from circle_scenes import found_circle, until
from expense_scenes import balances, friends
from statement_log import ANA, BEN, CY, GROUP, StatementLog, person

from lichen.apps.circles import api as circles
from lichen.apps.market.expenses.api import CreateBill, GetSettlement, ListBills
from lichen.apps.market.expenses.roster import Roster, read_roster
from lichen.sdk import FeedId

pytestmark = pytest.mark.slow


HEIR = person("heir")
NEW_CY = person("new Cy")


def test_a_deputys_continuation_shares_the_expenses_also_after_an_undoing() -> None:
    with friends(3) as (ana, bea, cy):
        old = found_circle(ana, bea, cy, is_private=True)
        ana.call(CreateBill(old, "90 EUR"))
        ana.call(circles.NameDeputy(old, bea.id))
        new = bea.call(circles.Continue(old)).id
        until(lambda: bea.call(circles.GetCircle(new)).member_count == 3)
        until(lambda: cy._service.peer_for("").circles.get(new).has_joined(cy.id))
        assert cy.call(CreateBill(new, "30 EUR")).circle == new
        expected = {ana.id: 50, bea.id: -40, cy.id: -10}
        for peer in (ana, bea, cy):
            assert balances(peer, old) == balances(peer, new) == expected

        ana.call(circles.RemoveForGood(old, [bea.id], anyway=True))
        until(lambda: not cy.call(circles.GetCircle(old)).is_continued)
        assert balances(ana, old) == balances(cy, old) == expected
        later = cy.call(CreateBill(old, "8 EUR"))
        assert (later.circle, len(later.shares)) == (old, 2)
        assert balances(ana, old) == {ana.id: 46, bea.id: -40, cy.id: -6}


def test_whoever_has_yet_to_follow_a_deputy_has_not_left() -> None:
    with friends(3) as (ana, bea, cy):
        old = found_circle(ana, bea, cy, is_private=True)
        ana.call(CreateBill(old, "90 EUR"))
        ana.call(circles.NameDeputy(old, bea.id))
        with ana.offline():
            new = bea.call(circles.Continue(old)).id
            assert len(bea.call(CreateBill(new, "30 EUR")).shares) == 3
            assert bea.call(GetSettlement(new)).leavers == []
            bea.call(circles.Remove(new, [ana.id]))
            assert bea.call(GetSettlement(new)).leavers == [ana.id]


def test_a_members_continuation_starts_empty_and_its_replacement_moves_no_credit() -> None:
    with friends(4) as (ana, bea, cy, dan):
        old = found_circle(ana, bea, cy, dan, is_private=True)
        dan.call(CreateBill(old, "90 EUR", people=[ana.id, bea.id]))
        dan.call(circles.Leave(old))
        group = cy.call(circles.GetCircle(old)).group
        rival = cy.call(circles.Create("Rival", group=group, continues=old)).id
        ana.call(circles.Join(rival))
        cy.call(circles.Admit(rival, everybody=True))
        after = cy.call(circles.Minutes(rival))[-1].message
        replacement = {"remove": [dan.id], "replaces": {cy.id: dan.id}, "recps": [group]}
        cy.publish({"type": "circle", "circle": rival, "after": after, **replacement})
        until(lambda: ana._service.peer_for("").circles.get(rival).replaced == {dan.id: cy.id})
        assert cy.call(ListBills(rival)) == []

        cy.call(CreateBill(rival, "10 EUR"))
        for peer in (ana, bea, cy):
            assert balances(peer, old) == {ana.id: -45, bea.id: -45, dan.id: 90}
            assert balances(peer, rival) == {ana.id: -5, cy.id: 5}


def test_a_follower_of_a_dismissed_deputy_is_replaced_and_gets_one_share() -> None:
    with friends(4) as (ana, bea, cy, new_cy):
        old = found_circle(ana, bea, cy, is_private=True)
        ana.call(CreateBill(old, "30 EUR"))
        ana.call(circles.NameDeputy(old, bea.id))
        with ana.offline():
            new = bea.call(circles.Continue(old)).id
            # Bea's peer admits Cy by itself. That entry must not compete with the one below.
            until(lambda: cy.id in bea._service.peer_for("").circles.get(new).members)
            ana.call(circles.NameDeputy(old, None))
        until(lambda: bea._service.peer_for("").circles.get(old).deputy is None)
        after = bea.call(circles.Minutes(new))[-1].message
        group = bea.call(circles.GetCircle(new)).group
        entry = {"add": [new_cy.id], "remove": [cy.id], "replaces": {new_cy.id: cy.id}}
        bea.publish({"type": "circle", "circle": new, "after": after, "recps": [group], **entry})

        shares = bea.call(CreateBill(new, "12 EUR", dry_run=True)).shares
        assert {share.person for share in shares} == {ana.id, bea.id, new_cy.id}


def roster_after_dismissal(follower: FeedId | None, *, heir: FeedId = ANA) -> Roster:
    """Return the roster once Ben, whom Ana has dismissed, has replaced Cy in his continuation."""
    log = StatementLog(GROUP)
    old = log.write(ANA, {"type": "circle"}).key
    log.enter(old, ANA, add=[BEN, CY, HEIR], deputy=BEN)
    new = log.write(BEN, {"type": "circle", "continues": old}).key
    log.enter(new, BEN, add=[ANA, CY, HEIR])
    log.enter(old, ANA, deputy=None)
    log.enter(old, ANA, steward=heir)
    for applicant in filter(None, (follower, NEW_CY)):
        log.write(applicant, {"type": "circle-member", "circle": new, "joined": True})
    log.enter(new, BEN, add=[NEW_CY], remove=[CY], replaces={NEW_CY: CY})
    return read_roster([log.circle(old), log.circle(new)], undone=())


@pytest.mark.parametrize(("follower", "heir"), [(CY, ANA), (HEIR, HEIR)])
def test_a_replacement_holds_if_the_old_key_or_the_steward_has_followed(
    follower: FeedId, heir: FeedId
) -> None:
    roster = roster_after_dismissal(follower, heir=heir)
    assert roster.present == {ANA, BEN, HEIR, NEW_CY}
    assert roster.person_by_key[CY] == NEW_CY


@pytest.mark.parametrize("follower", [None, HEIR])
def test_a_dismissed_deputy_cannot_take_the_balance_of_somebody_who_stayed(
    follower: FeedId | None,
) -> None:
    roster = roster_after_dismissal(follower)
    assert roster.present == {ANA, BEN, HEIR, CY}
    assert roster.person_by_key[CY] == CY
