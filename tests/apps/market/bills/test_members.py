"""Open entries of somebody who leaves the circle, or comes back with a new identity."""

from collections.abc import Iterator
from typing import Any

import pytest
from circle_scenes import found_circle, refused, text_of, until

from lichen.apps.activity.api import ListActivity
from lichen.apps.circles import api as circles
from lichen.apps.market.accounts import api as accounts
from lichen.apps.market.bills.api import SplitBill
from lichen.apps.market.paths import account_path, bill_path
from lichen.features.recovery.api.move import PreviewMove
from lichen.sdk.testing import RunningPeer, peers
from lichen.sdk.web import segment_of

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


Street = list[RunningPeer]


@pytest.fixture
def street() -> Iterator[Street]:
    with peers(3) as neighbours:
        for peer, name in zip(neighbours, ("Ana", "Dan", "Cleo"), strict=True):
            peer.call("social.introduce", name)
        yield neighbours


def lend(creditor: RunningPeer, debtor: RunningPeer, circle: str, amount: str) -> Any:
    """Let somebody owe an amount, and return the account."""
    split = creditor.call(SplitBill(amount, "Soup", circle, people=[debtor.id], without_owner=True))
    debtor.call(accounts.ConfirmEntry(split.shares[0].entry, limit="1000"))
    return split.account


def news(peer: RunningPeer) -> list[str]:
    return [entry.detail for entry in peer.call(ListActivity(limit=100)).items]


def test_the_bill_of_somebody_who_has_left_says_so(street: Street) -> None:
    ana, dan, cleo = street
    lane = found_circle(*street, is_private=True)
    account: Any = ana.call(accounts.ProposeAccount("1000 EUR", circle=lane)).id
    split = dan.call(SplitBill("9 EUR", "Bread", lane, people=[ana.id, cleo.id]))
    share: Any = split.shares[0].entry
    dan.call(circles.Leave(lane))
    until(lambda: all(dan.id not in e.call(circles.GetCircle(lane)).members for e in (ana, cleo)))
    for peer in (ana, cleo):
        for path in ("/", "/activity", bill_path(share), account_path(account)):
            page = peer.get(path)
            assert "Dan is no longer in the circle" in text_of(page), path
            assert dan.id[:6] not in text_of(page), path
            if path != account_path(account):
                assert 'value="agree"' not in page.text, path
            assert 'value="confirm"' not in page.text, path
    assert "Dan" in ana.run("market", "account", "show", account).stderr
    with refused("is not in the circle"):
        ana.call(accounts.ConfirmEntry(share))
    ana.post(bill_path(share), {"act": "dispute"})
    assert "Bread" not in text_of(ana.get("/"))


def test_a_repayment_to_a_replaced_identity_names_the_way_out(street: Street) -> None:
    cleo, old, new = street[::-1]
    lane = found_circle(cleo, old, new, is_private=True)
    split = old.call(SplitBill("8 EUR", "Soup", lane, people=[cleo.id]))
    account: Any = split.account
    cleo.call(accounts.ConfirmEntry(split.shares[0].entry, limit="1000"))
    stuck = cleo.call(accounts.Repay(account)).id
    cleo.call(circles.Replace(lane, new.id, old.id))
    until(lambda: new.call(accounts.GetStatement(account)).account.replaced)
    for answer in (accounts.ConfirmEntry(stuck), accounts.DisputeEntry(stuck)):
        with refused("Its author can withdraw it"):
            new.call(answer)
    new.call(accounts.AgreeToAccount(account, "1000"))
    for peer in (cleo, new):
        assert "Its author can withdraw it" in text_of(peer.get(account_path(account)))
    with refused(f"dispute {stuck}"):
        cleo.call(accounts.Repay(account))
    cleo.call(accounts.DisputeEntry(stuck))
    again = cleo.call(accounts.Repay(account)).id
    assert new.call(accounts.ConfirmEntry(again)).balance.value == "0"


def test_somebody_who_cannot_read_new_entries_has_to_write_them(street: Street) -> None:
    ana, dan, cleo = street
    lane = found_circle(*street, is_private=True)
    account = lend(cleo, dan, lane, "10 EUR")
    path = account_path(account)
    ana.call(accounts.AgreeToAccount(account, "1000"))
    cleo.call(SplitBill("6 EUR", "Tea", lane, people=[ana.id]))
    early = dan.call(accounts.Repay(account, "4")).id
    ana.call(circles.RemoveForGood(lane, [cleo.id], anyway=True))
    until(lambda: dan.call(accounts.GetStatement(account)).account.keyless == (cleo.id,))

    for entry in (accounts.Repay(account), accounts.Charge(account, "1", person=cleo.id)):
        with refused("Ask the other person to write the entry"):
            dan.call(entry)
    page = text_of(dan.get(path))
    assert "they must write the entry" in page
    assert "This entry waits for somebody who cannot read new entries" in page
    for promise in ("I paid it back", "counts once it is confirmed", "Once it is confirmed"):
        assert promise not in page
    assert f'value="{cleo.id}"' not in dan.get(path).text
    assert [gap.kind for gap in ana.call(accounts.GetStatement(account)).gaps] == ["outside"]

    dan.call(accounts.DisputeEntry(early))
    paid = cleo.call(accounts.Pay(account, "10", person=dan.id))
    assert paid.final_balance.value == "0"  # Ana cannot confirm her share any more
    assert dan.call(accounts.ConfirmEntry(paid.id)).balance.value == "0"


def test_only_those_who_could_settle_with_a_leaver_are_told(street: Street) -> None:
    ana, dan, cleo = street
    lane = found_circle(*street, is_private=True)
    account = lend(cleo, dan, lane, "12.50 EUR")
    cleo.call(circles.Leave(lane))
    until(lambda: dan.call(accounts.GetStatement(account)).gaps)
    assert "{name} is no longer in the circle, and has an open balance" in news(dan)
    assert not [detail for detail in news(ana) if "balance" in detail or "account" in detail]
    for peer in (ana, dan):
        listed = text_of(peer.get("/market/accounts"))
        assert "Check the balances" not in listed
        assert "waiting for a second person" not in listed
    form = dan.get(f"{account_path(account)}?repay=").text.partition('id="new-entry"')[2]
    assert "only if they still use Lichen" in form
    assert 'value="12.50 EUR"' in form
    assert cleo.call(accounts.ConfirmEntry(dan.call(accounts.Repay(account)).id))
    assert not [detail for detail in news(dan) if "balance" in detail]


def test_a_share_that_counts_although_it_was_withdrawn_says_so(street: Street) -> None:
    ana, dan, _cleo = street
    lane = found_circle(ana, dan, is_private=True)
    split = ana.call(SplitBill("10 EUR", "Soup", lane, people=[dan.id], without_owner=True))
    account: Any = split.account
    share: Any = split.shares[0].entry
    dan.call(accounts.AgreeToAccount(account, "1000"))
    with dan.offline():
        dan.call(accounts.ConfirmEntry(share))
        ana.call(accounts.DisputeEntry(share))
    item = "{name} had already confirmed an entry that you withdrew, so it counts"
    until(lambda: item in news(ana))
    assert item not in news(dan)
    assert "This entry was withdrawn, but" in text_of(ana.get(account_path(account)))
    assert "This entry was withdrawn, but" in ana.run("market", "account", "show", account).stderr
    ana.call(accounts.CorrectEntry(share, "8"))
    assert item not in news(ana)


def test_the_warnings_before_leaving_link_to_the_account(street: Street) -> None:
    ana, dan, _cleo = street
    lane = found_circle(ana, dan, is_private=True)
    link = f'<a href="{account_path(lend(ana, dan, lane, "5 EUR"))}">You owe'
    circle = segment_of(lane)
    for path in (f"/circles/{circle}/settings", f"/circles/moving-away?circle={circle}"):
        assert link in dan.get(path).text, path


def test_a_block_is_no_warning_for_somebody_who_does_not_take_part(street: Street) -> None:
    ana, dan, cleo = street
    lane = found_circle(*street, is_private=True)
    account = lend(cleo, dan, lane, "5 EUR")
    dan.publish({"type": "contact", "contact": cleo.id, "blocking": True})
    until(lambda: ana.call(accounts.GetStatement(account)).gaps)
    assert "Check the balances" in text_of(dan.get("/market/accounts"))
    assert "Check the balances" not in text_of(ana.get("/market/accounts"))


def test_two_first_bills_are_explained(street: Street) -> None:
    ana, dan, cleo = street
    lane = found_circle(*street, is_private=True)
    with cleo.offline():
        cleo.call(SplitBill("30 USD", "Coffee", lane))
        ana.call(SplitBill("10 USD", "Tea", lane))
        assert "more than one account" not in text_of(dan.get("/market/accounts"))
    for path in ("/market/accounts", f"/circles/{segment_of(lane)}"):
        assert "more than one account" in text_of(dan.get(path))
    assert "more than one account" in dan.run("market", "account", "list").stderr


def test_a_debtor_is_told_whom_to_name_and_what_to_settle_before_a_move(street: Street) -> None:
    ana, dan, cleo = street
    lane = found_circle(*street, is_private=True)
    account = lend(cleo, dan, lane, "12 EUR")
    lend(ana, dan, lane, "10 EUR")
    with refused("Add --with and a person, such as: Cleo, Ana"):
        dan.call(accounts.Repay(account))
    debt = "You owe 22 EUR in the account “Mill Lane (EUR)”."
    assert debt in dan.run("identity", "move", "--dry-run").stdout
    assert debt in text_of(dan.get("/recovery/move"))
    assert dan.call(PreviewMove()).unsettled == []


def test_a_bill_for_one_person_is_not_charged_to_everybody(street: Street) -> None:
    ana, dan, _cleo = street
    lane = found_circle(*street, is_private=True)
    bill = {"amount": "30 EUR", "note": "Pizza", "circle": lane}
    for member in ("person", "to"):
        for is_dry_run in (True, False):
            with refused(f"would ignore {member}"):
                ana.call(SplitBill.METHOD, bill | {member: [dan.id], "dryRun": is_dry_run})
    assert ana.call("market.accounts.list") == []
