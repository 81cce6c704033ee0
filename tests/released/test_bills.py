"""A bill in a circle where one member runs a release that knows no bills, and then updates."""

from pathlib import Path
from typing import Any

from releases import Release
from replay import Machine, until

from lichen.apps.circles import api as circles
from lichen.apps.market.accounts import api as accounts
from lichen.apps.market.bills.api import SplitBill
from street import Neighbour, Street


def test_the_release_counts_the_same_balances(tmp_path: Path) -> None:
    with Machine(tmp_path) as machine:
        street = Street(machine)
        ana = street.add("ana")
        bea = street.add("bea")
        mal = street.add("mal", Release("a7f43747"))
        lane = ana.call(circles.Create("Lane", private=True, people=[bea.id, mal.id])).id
        street.sync()
        for member in (bea, mal):
            member.client.call("groups.acceptCircle", {"circle": "Lane"})
        until(lambda: ana.call(circles.GetCircle(lane)).member_count == 3)
        split = ana.call(SplitBill("86 EUR", "Dinner", lane))
        account: Any = split.account
        shares: Any = {share.person: share.entry for share in split.shares}
        street.sync()

        def statement(peer: Neighbour) -> Any:
            return peer.client.call("market.accounts.statement", {"id": account})

        def all_count(*balances: str) -> None:
            street.sync()
            expected = dict(zip((ana.id, bea.id, mal.id), balances, strict=True))
            for peer in (ana, bea, mal):
                until(lambda peer=peer: statement(peer)["account"]["balances"] == expected)

        group = {"group": ana.call(circles.GetCircle(lane)).group}
        post = "I paid 86 EUR, to be split: Dinner"
        until(lambda: post in str([*mal.client.source("groups.threads", group)]))
        bea.call(accounts.ConfirmEntry(shares[bea.id], limit="1000"))
        mal.client.call("market.accounts.agree", {"id": account, "limit": "1000"})
        mal.client.call("market.accounts.confirm", {"id": shares[mal.id]})
        all_count("57.32", "-28.66", "-28.66")

        repaid = bea.call(accounts.Repay(account)).id
        street.sync()
        ana.call(accounts.ConfirmEntry(repaid))
        all_count("28.66", "0", "-28.66")

        street.update(mal)
        all_count("28.66", "0", "-28.66")
        bills = [entry["bill"] for entry in statement(mal)["entries"] if entry["bill"]]
        assert bills == [{"id": split.id, "total": "86", "shares": 3}] * 2
