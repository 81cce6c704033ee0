"""A member's balances, loans and offers, after what can happen to her key or to her circle.

Ana founds the circle. Bea owes Ben money, is owed hours by him, has lent him a hose, has borrowed
his saw, and offers a ladder.
"""

import asyncio
import csv
import json
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from decimal import Decimal
from functools import partial
from itertools import product
from typing import Any

import pytest
from circle_scenes import found_circle, refused, text_of, until
from command_line import lichen as lichen  # noqa: PLC0414 (a fixture)
from saved_scenes import shared_scene
from sizes import sliced

from lichen.apps.activity.api import ListActivity
from lichen.apps.circles import api as circles
from lichen.apps.market.accounts import api as accounts
from lichen.apps.market.accounts.rules import Account
from lichen.apps.market.bills.api import SplitBill
from lichen.apps.market.deals.api import AcceptOffer, GetDeal, ListDeals, TakeStep
from lichen.apps.market.export.api import ExportMarket
from lichen.apps.market.offers.api import AddOffer, ListOffers
from lichen.apps.market.paths import LOANS_PATH, account_path, bill_path, deal_path, offer_path
from lichen.cli.output import Output
from lichen.features.recovery.api.move import Move, PreviewMove
from lichen.feed.uris import to_uri
from lichen.sdk import ApiError, Circle
from lichen.sdk.testing import RunningPeer, peers
from lichen.sdk.web import segment_of

pytestmark = pytest.mark.slow


NEW_KEYS = ("replaced", "moved")
CONTINUATIONS = ("deputy", "member")
ENDS = ("left", "removed")
EVENTS = (*NEW_KEYS, *CONTINUATIONS, *ENDS)
PAIRS = [" ".join(pair) for pair in product(EVENTS, repeat=2) if not {*pair} <= {*ENDS}]
WARNING = "is the new identity of"


def circle_of(peer: RunningPeer, key: str) -> Circle:
    peer.call(circles.GetCircle(key))
    return peer._service.peer_for("").circles.get(key)


def account_of(peer: RunningPeer, key: str) -> Account:
    return peer.call(accounts.GetStatement(key)).account


def lend(lender: RunningPeer, borrower: RunningPeer, title: str, circle: str | None) -> Any:
    """Agree on a loan, and return the id of the deal."""
    offer: Any = lender.call(AddOffer(title=title, way="lend", circle=circle)).id
    deal = borrower.call(AcceptOffer(offer, due="2099-05-01")).id
    lender.call(TakeStep(deal, "agree"))
    return deal


class Street:
    """The peers, and what has become of Bea and the circle."""

    def __init__(self, running: list[RunningPeer]) -> None:
        self.ana, self.ben, self.bea, *self.spare_keys = running
        ben = self.ben
        bea = self.bea
        self.first_key = bea
        self.steward = self.ana
        self.circle = found_circle(self.ana, ben, bea, is_private=True)
        self.group: Any = circle_of(ben, self.circle).group
        self.is_here = True
        self.is_continued = False
        self.can_take_over = False
        """Her present key has her place by the minutes of the accounts' own circle."""

        bill = ben.call(
            SplitBill("30 EUR", "Soup", self.circle, people=[bea.id], without_owner=True)
        )
        self.money: Any = bill.account
        self.share: Any = bill.shares[0].entry
        bea.call(accounts.ConfirmEntry(self.share, limit="1000"))
        self.hours = ben.call(accounts.ProposeAccount("10 h", circle=self.circle)).id
        bea.call(accounts.AgreeToAccount(self.hours, "10"))
        bea.call(accounts.ConfirmEntry(ben.call(accounts.Pay(self.hours, "2", person=bea.id)).id))
        self.hose = lend(bea, ben, "Hose", self.circle)
        self.saw = lend(ben, bea, "Saw", self.circle)
        self.ladder: Any = bea.call(AddOffer(title="Ladder", way="lend", circle=self.circle)).id

    @property
    def has_new_key(self) -> bool:
        return self.bea is not self.first_key

    def happen(self, event: str) -> None:
        if event in NEW_KEYS:
            self._admit_new_key(has_moved=event == "moved")
        elif event in CONTINUATIONS:
            self._continue(by_deputy=event == "deputy")
        else:
            if event == "left":
                self.bea.call(circles.Leave(self.circle))
            else:
                self.steward.call(circles.Remove(self.circle, [self.bea.id]))
            until(lambda: self.bea.id not in circle_of(self.ben, self.circle).members)
            self.is_here = False
            self.can_take_over = self.can_take_over and self.is_continued

    def _admit_new_key(self, *, has_moved: bool) -> None:
        old = self.bea
        new = self.spare_keys.pop()
        self.steward.call(circles.Invite(self.circle, [new.id]))
        new.call("groups.accept", {"group": self.group})
        new.call(circles.Join(self.circle))
        until(lambda: new.id in circle_of(self.steward, self.circle).members)
        if has_moved:
            new.call(Move(lost=old.id, digest=new.call(PreviewMove(lost=old.id)).digest))
        self.steward.call(circles.Replace(self.circle, new.id, old.id))
        until(lambda: old.id in circle_of(new, self.circle).replaced)
        self.bea = new
        self.is_here = True
        self.can_take_over = not self.is_continued

    def _continue(self, *, by_deputy: bool) -> None:
        old = self.circle
        following = [self.ana, self.ben, *([self.bea] if self.is_here else [])]
        if by_deputy:
            deputy = self.ben if self.steward is self.ana else self.ana
            self.steward.call(circles.NameDeputy(old, deputy.id))
            self.circle = deputy.call(circles.Continue(old)).id
            self.steward = deputy
        else:
            create = circles.Create("Mill Road", group=self.group, continues=old)
            self.circle = self.steward.call(create).id
            for peer in following:
                if peer is not self.steward:
                    peer.call(circles.Join(self.circle))
        ids = {peer.id for peer in following}
        until(lambda: ids <= {*circle_of(self.ben, self.circle).members})
        self.is_continued = True


@contextmanager
def street_after(history: str) -> Iterator[Street]:
    events = history.split()
    with shared_scene(3 + sum(event in NEW_KEYS for event in events), Street) as street:
        for event in events:
            street.happen(event)
        yield street


def own_matters(street: Street) -> str:
    """Return what Bea is told before she moves away or, if she is gone, leaves the chat."""
    if street.is_here:
        return text_of(street.bea.get(f"/circles/moving-away?circle={segment_of(street.circle)}"))
    return " ".join(street.bea._network.step(lambda: street.bea._service.unsettled(street.group)))


def check_own_matters(street: Street) -> None:
    matters = own_matters(street)
    if street.has_new_key:
        assert "Your old identity owes 30 EUR" in matters
        assert "Your old identity is owed 2 h" in matters
        assert "“Hose” was on loan or promised" in matters
        assert "Ladder” was" not in matters
    else:
        assert all(part in matters for part in ("You owe 30", "You are owed 2 h", "Hose", "Saw"))


def check_matters_for_removal(street: Street) -> None:
    ben = street.ben
    matters = ben._network.step(lambda: ben._service.unsettled_of(street.group, street.bea.id))
    for part in ("(EUR)", "(h)", "Hose", "Saw"):
        assert sum(part in matter for matter in matters) == 1, part


def check_offers(street: Street) -> None:
    def ladders() -> list[Any]:
        lists = (street.ben.call(ListOffers(circle=key)) for key in (street.circle, None))
        in_circle, anywhere = (
            [o.author for o in offers if o.title == "Ladder"] for offers in lists
        )
        assert in_circle == anywhere
        return in_circle

    assert ladders() == ([street.bea.id] if street.is_here and not street.has_new_key else [])
    again = f"{offer_path(street.ladder)}/again"
    may_list_again = street.is_here and street.has_new_key
    assert street.bea.get(LOANS_PATH).text.count(again) == may_list_again
    if may_list_again:
        street.bea.post(again, {})
        assert ladders() == [street.bea.id]
        assert again not in street.bea.get(LOANS_PATH).text


def check_ending_loans(street: Street) -> None:
    ben = street.ben
    for deal in (street.hose, street.saw):
        ben.call(TakeStep(deal, "finish"))
    assert ben.call(ListDeals()) == []
    # A lender who still has her key can confirm that the hose is back.
    assert ben.call(GetDeal(street.hose)).stage == ("done" if street.has_new_key else "reported")
    assert ("Hose" in "".join(ben.call(ExportMarket("due")))) != street.has_new_key


def check_taking_over(street: Street) -> None:
    bea = street.bea
    assert ("agree to the account" in text_of(bea.get("/market/accounts"))) == street.can_take_over
    assert (WARNING in text_of(street.ben.get(account_path(street.hours)))) == street.has_new_key
    if street.can_take_over:
        for key in (street.money, street.hours):
            bea.call(accounts.AgreeToAccount(key, "1000"))
        paid = bea.call(accounts.Repay(street.money, "5"))
        street.ben.call(accounts.ConfirmEntry(paid.id))
        assert account_of(street.ben, street.money).balances[bea.id] == -25
    else:
        assert account_of(street.ben, street.money).balances[street.first_key.id] == -30


def check_exports(peer: RunningPeer, key: str) -> None:
    """Check that each export adds up to the balances of the statement."""
    balances = account_of(peer, key).balances
    lines = "".join(peer.call(ExportMarket("entries", key))).splitlines()
    changes = [Decimal(row["my_change"] or 0) for row in csv.DictReader(lines)]
    assert sum(changes) == balances.get(peer.id, 0)

    nodes = json.loads("".join(peer.call(ExportMarket("all"))))["@graph"]
    stated: Counter[str] = Counter()
    summed: Counter[str] = Counter()
    for node in nodes:
        if node.get("conformsTo") == to_uri(key) and "accountingQuantity" in node:
            stated[node["@id"]] = Decimal(node["accountingQuantity"]["hasNumericalValue"])
        elif node.get("resourceConformsTo") == to_uri(key):
            amount = Decimal(node["resourceQuantity"]["hasNumericalValue"])
            summed[node["resourceInventoriedAs"]] -= amount
            summed[node["toResourceInventoriedAs"]] += amount
    if peer.id in balances:
        displayed = Counter({f"{to_uri(key)}#{to_uri(f)}": value for f, value in balances.items()})
        assert stated == summed == displayed


@pytest.mark.parametrize("history", [*EVENTS, *sliced(PAIRS, 8)])
def test_everything_of_a_member_after(history: str) -> None:
    with street_after(history) as street:
        check_own_matters(street)
        check_matters_for_removal(street)
        check_offers(street)
        check_ending_loans(street)
        check_taking_over(street)
        for peer in {street.ben, street.bea, street.first_key}:
            check_exports(peer, street.money)


def test_the_list_of_accounts_has_the_command_that_takes_a_balance_over() -> None:
    with street_after("replaced") as street:
        bea = street.bea
        advice = bea.run("market", "account", "list").stderr
        assert "Your old identity owes 30 EUR in this account. To take that balance over" in advice
        assert f'account agree {street.money[:12]} "1000 EUR"' in advice
        bea.run("market", "account", "agree", street.money[:12], "1000 EUR")
        assert "You owe 30 EUR" in own_matters(street)
        assert "identity owes" not in own_matters(street)


def test_a_debt_is_named_after_a_move_that_the_steward_has_not_recorded() -> None:
    with street_after("") as street:
        lost = street.bea.id
        new = street.ana
        new.call(Move(lost=lost, digest=new.call(PreviewMove(lost=lost)).digest))
        matters = new._network.step(lambda: new._service.unsettled(street.group))
        assert "Your old identity owes 30 EUR" in " ".join(matters)


def test_a_key_that_cannot_agree_is_not_told_to() -> None:
    with street_after("replaced removed") as street:
        with pytest.raises(ApiError, match="old identity owes") as refusal:
            street.bea.call(accounts.Repay(street.money))
        assert not refusal.value.hint
        page = text_of(street.ben.get(account_path(street.hours)))
        assert "only the old identity can confirm" in page
        assert "I paid it back" not in page
        left = "{name} is no longer in the circle, and has an open balance"
        assert left in [item.detail for item in street.ben.call(ListActivity(limit=100)).items]


def test_a_replaced_creditor_is_named_beside_every_repayment() -> None:
    with street_after("") as street:
        ben = street.ben
        old = street.bea
        old.call(circles.SetProfile(street.circle, name="Bea"))
        bill = old.call(
            SplitBill("50 EUR", "Wine", street.circle, people=[ben.id], without_owner=True)
        )
        share: Any = bill.shares[0].entry
        ben.call(accounts.ConfirmEntry(share))
        impostor = street.ana
        impostor.call(circles.SetProfile(street.circle, name="Eve"))
        impostor.call(circles.Replace(street.circle, impostor.id, old.id))
        warning = f"The steward says that Eve is the new identity of Bea ({old.id[:9]}…)."
        path = account_path(street.money)
        assert "I paid it back" not in text_of(ben.get(path))
        with refused("once it has agreed"):
            ben.call(accounts.Repay(street.money))

        impostor.call(accounts.AgreeToAccount(street.money, "1000"))
        for page, payment in ((path, "Pay Eve 20 EUR"), (bill_path(share), "I paid it back")):
            advice = f"{warning} Make sure that you pay the right person. {payment}"
            assert advice in text_of(ben.get(page))
        assert WARNING in ben.get(f"{path}?repay=").text.partition('id="new-entry"')[2]
        for command in ("show", "repay"):
            assert warning in ben.run("market", "account", command, street.money).stderr


def test_offers_of_somebody_who_has_yet_to_follow_the_deputy_stay_listed() -> None:
    with street_after("") as street, street.bea.offline():
        street.ana.call(circles.NameDeputy(street.circle, street.ben.id))
        new = street.ben.call(circles.Continue(street.circle)).id
        assert street.bea.id not in circle_of(street.ben, new).members
        assert "Ladder" in [offer.title for offer in street.ben.call(ListOffers(circle=new))]
        news = [item.detail for item in street.ben.call(ListActivity(limit=100)).items]
        assert not [sentence for sentence in news if "no longer in the circle" in sentence]


def test_the_original_of_a_members_continuation_keeps_its_offers() -> None:
    with street_after("") as street:
        ana = street.ana
        ben = street.ben
        lane = street.circle
        rival = ben.call(circles.Create("Rival", group=street.group, continues=lane)).id
        ana.call(AddOffer(title="Rake", way="lend", circle=lane))
        ana.call(circles.Join(rival))
        until(lambda: ana.id in circle_of(ben, rival).members)

        def titles(circle: str | None) -> list[str]:
            return [offer.title for offer in ben.call(ListOffers(circle=circle))]

        assert titles(None) == titles(rival) == ["Rake", "Saw"]
        assert titles(lane) == ["Rake", "Ladder", "Saw", "Hose"]
        assert ben.call(GetDeal(ben.call(AcceptOffer(street.ladder)).id)).stage == "asked"
        rake = ben.call(ListOffers(circle=rival))[0].id
        ben.call(circles.Hide(rival, rake))
        with refused("No longer available"):
            ben.call(AcceptOffer(rake))


def test_a_deal_about_a_public_offer_can_be_ended_alone() -> None:
    with peers(3) as (ana, old, new):
        lane = found_circle(ana, old, new, is_private=True)
        borrowed, disputed = (lend(old, ana, title, None) for title in ("Tent", "Stove"))
        lent = lend(ana, old, "Van", None)
        for deal in (borrowed, disputed):
            old.call(TakeStep(deal, "handover"))
        ana.call(TakeStep(borrowed, "receipt"))
        ana.call(TakeStep(disputed, "cancel"))
        with refused("You cannot do this now"):
            ana.call(TakeStep(borrowed, "finish"))
        ana.call(circles.Replace(lane, new.id, old.id, for_good=True, anyway=True))

        assert "You can end this alone" in text_of(ana.get(deal_path(borrowed)))
        assert 'value="finish"' in ana.get(deal_path(borrowed)).text
        assert " finish " in ana.run("market", "deal", lent).stderr
        page = text_of(ana.post(deal_path(borrowed), {"act": "finish"}))
        assert "Completed" in page
        assert "Waiting for" not in page
        assert "Completed" in ana.run("market", "deal", lent, "finish").stdout
        assert "Cancelled" in text_of(ana.get(deal_path(disputed)))
        assert ana.call(ListDeals()) == []
        assert "VEVENT" not in "".join(ana.call(ExportMarket("due")))
        assert ana.call(GetDeal(borrowed)).deal.state == "returning"  # as the signatures have it
        assert [task for task in ana.call(PreviewMove()).tasks if task.kind == "deal"] == []


def test_a_new_key_is_told_only_what_it_can_do_about_its_old_entries() -> None:
    with shared_scene(4, Street) as street:
        old = street.bea
        ben = street.ben
        repayment = old.call(accounts.Repay(street.money)).id
        charge = old.call(accounts.Charge(street.hours, "1", person=ben.id)).id
        street.happen("replaced")
        bea = street.bea
        with refused("with your old identity, so you cannot"):
            bea.call(accounts.DisputeEntry(repayment))
        with refused("The other person can dispute it"):
            bea.call(accounts.DisputeEntry(charge))
        ben.call(accounts.DisputeEntry(charge))

        assert "still use Lichen" not in bea.run("market", "account", "list").stderr
        warnings = bea.run("market", "account", "show", street.money).stderr
        assert "still use Lichen" not in warnings
        assert "has not answered an entry" in warnings
        assert "another member" not in warnings


def test_a_balance_that_stays_behind_is_listed_with_its_old_circle() -> None:
    with shared_scene(4, Street) as street:
        street.happen("deputy")
        ben = street.ben
        path = f"/circles/{segment_of(street.circle)}"
        ben.call(SplitBill("9 EUR", "Pie", street.circle))
        assert "(EUR) old circle" in text_of(street.bea.get(path))
        assert "You owe 30 EUR" in text_of(street.bea.get(path))
        assert "(EUR) (old circle)”" in own_matters(street)

        street.happen("replaced")
        debt = "Your old identity owes 30 EUR in this account."
        listing = street.bea.run("market", "account", "list")
        assert listing.stdout.count("(old circle)") == 2
        assert debt in listing.stderr
        assert "not agreed yet" not in listing.stdout.splitlines()[-1]
        for page in (path, "/market/accounts"):
            assert debt in text_of(street.bea.get(page))
        assert all(street.bea.id in a.balances for a in street.bea.call(accounts.ListAccounts()))


def test_asking_a_replaced_key_is_warned_of_first(
    lichen: Callable[..., Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    with street_after("deputy replaced") as street:
        ben = street.ben
        warning = "only the old identity can confirm a"
        assert warning in text_of(ben.get(f"{account_path(street.money)}/split"))
        split = ("split", "12", "Pie", "--account", street.money)
        home = str(ben._service.home.directory)
        monkeypatch.setattr(Output, "can_ask", lambda _out: True)
        monkeypatch.setattr(Output, "confirm", lambda _out, _question: False)
        for command in (split, ("repay", street.hours)):
            run = partial(lichen, "market", "account", *command, "--home", home)
            result = ben._network.step(partial(asyncio.to_thread, run))
            assert warning in result.err
            assert "Nothing was published" in result.err
        for key in (street.money, street.hours):
            assert ben.call(accounts.GetStatement(key)).waiting == []

        script = ben.run("market", "account", *split)
        assert (script.returncode, warning in script.stderr) == (0, True)


def test_a_name_in_a_bill_means_the_only_member_who_has_it() -> None:
    with street_after("replaced") as street:
        for key in (street.first_key, street.bea):
            key.call("publish", {"type": "about", "about": key.id, "name": "Bea"})
        for option in (("--circle", street.circle), ("--account", street.money)):
            result = street.ben.run(
                "market", "account", "split", "8", "Tea", "Bea", *option, "--json"
            )
            assert [s["person"] for s in json.loads(result.stdout)["shares"]] == [street.bea.id]


def test_a_loan_that_was_ended_alone_is_not_offered_for_cancelling() -> None:
    with street_after("replaced") as street:
        assert " cancel " not in street.ben.run("market", "deal", street.hose, "finish").stderr
        assert 'value="cancel"' not in street.ben.get(deal_path(street.hose)).text
        page = text_of(street.bea.get(LOANS_PATH))
        assert "Hose May still be on loan It is back, list it" in page
        assert "your old identity has borrowed is missing" in page
