"""Open entries of somebody who leaves the circle, or comes back with a new identity."""

from collections.abc import Iterator
from typing import Any

import pytest
from circle_scenes import found_circle, refused, text_of, until

from lichen.apps.circles import api as circles
from lichen.apps.market.accounts import api as accounts
from lichen.apps.market.app import account_path, bill_path
from lichen.apps.market.bills.api import SplitBill
from lichen.sdk.testing import RunningPeer, peers

Street = list[RunningPeer]


@pytest.fixture
def street() -> Iterator[Street]:
    with peers(3) as found:
        for peer, name in zip(found, ("Ana", "Dan", "Cleo"), strict=True):
            peer.call("social.introduce", name)
        yield found


def test_the_bill_of_somebody_who_has_left_says_so(street: Street) -> None:
    ana, dan, cleo = street
    lane = found_circle(*street, is_private=True)
    account: Any = ana.call(accounts.ProposeAccount("1000 EUR", circle=lane)).id
    split = dan.call(SplitBill("9 EUR", "Bread", lane, people=[ana.id, cleo.id]))
    share: Any = split.shares[0].entry
    dan.call(circles.Leave(lane))
    until(lambda: ana.call(circles.GetCircle(lane)).member_count == 2)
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
