"""The page of an account says what to do, as the commands do. The rest is a step away."""

import re
from collections.abc import Iterator
from typing import Any

import pytest
from circle_scenes import found_circle, text_of, until

from lichen.apps.circles.api import Leave
from lichen.apps.market.accounts import api as accounts
from lichen.apps.market.bills.api import SplitBill
from lichen.apps.market.paths import account_path
from lichen.sdk.testing import RunningPeer, peers
from lichen.sdk.web import segment_of

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


Street = list[RunningPeer]
NAMES = ("Ana", "Bea", "Cy", "Dan")


@pytest.fixture(scope="module")
def street() -> Iterator[Street]:
    with peers(4) as running:
        for peer, name in zip(running, NAMES, strict=True):
            peer.call("social.introduce", name)
        yield running


@pytest.fixture
def lane(street: Street) -> str:
    return found_circle(*street, is_private=True)


def split(payer: RunningPeer, debtors: Street, amount: str, circle: str) -> Any:
    """Enter a bill that all confirm, and return its account."""
    bill = payer.call(SplitBill(amount, "Dinner", circle, people=[peer.id for peer in debtors]))
    for debtor, share in zip(debtors, bill.shares, strict=True):
        debtor.call(accounts.ConfirmEntry(share.entry, limit="1000"))
    return bill.account


def test_pages_and_commands_propose_the_same_payments(street: Street, lane: str) -> None:
    ana, bea, cy, dan = street
    split(ana, [bea, cy, dan], "100 EUR", lane)
    account = split(bea, [ana, cy, dan], "60 EUR", lane)
    path = account_path(account)
    proposed = {
        debtor: dict(re.findall(r"Pay (\w+) (\d+) EUR I paid", text_of(debtor.get(path))))
        for debtor in (cy, dan)
    }
    assert sorted(proposed.values(), key=len) == [{"Ana": "40"}, {"Ana": "20", "Bea": "20"}]
    assert text_of(bea.get(path)).count("To settle up: 20 EUR to you") == 1

    for debtor, payments in proposed.items():
        printed = debtor.run("market", "account", "show", account).stderr
        for name, amount in payments.items():
            creditor = street[NAMES.index(name)]
            assert f"{amount} EUR from you to {name}" in printed
            assert (
                f'value="{amount} EUR"'
                in debtor.get(f"{path}?repay={segment_of(creditor.id)}").text
            )
            repaid = debtor.run("market", "account", "repay", account, "--with", creditor.id)
            assert f"{amount} EUR as paid back to {name}" in repaid.stderr
    for creditor in (ana, bea):
        for entry in creditor.call(accounts.GetStatement(account)).waiting:
            creditor.call(accounts.ConfirmEntry(entry.id))
    assert not any(ana.call(accounts.GetStatement(account)).account.balances.values())


def test_somebody_who_is_even_settles_with_a_leaver(street: Street, lane: str) -> None:
    ana, bea, cy, dan = street
    split(dan, [bea], "20 EUR", lane)
    account = split(bea, [cy], "20 EUR", lane)
    dan.call(Leave(lane))
    until(lambda: bea.call(accounts.GetStatement(account)).gaps)
    text = text_of(bea.get(account_path(account)))
    assert "Your balance: 0 EUR Pay Dan 10 EUR" in text
    assert "So you also get 10 EUR." in text
    for debtor, creditor in ((cy, bea), (bea, dan)):
        creditor.call(accounts.ConfirmEntry(debtor.call(accounts.Repay(account)).id))
    assert not any(ana.call(accounts.GetStatement(account)).account.balances.values())


def test_limits_and_the_statement_are_a_step_away(street: Street, lane: str) -> None:
    ana, bea, _cy, _dan = street
    split(ana, [bea], "8 EUR", lane)
    account = split(ana, [bea], "6 EUR", lane)
    path = account_path(account)
    page = bea.get(path)
    assert "You owe 7 EUR Pay Ana 7 EUR I paid it back" in text_of(page)
    for step, detail in (
        ("statement", "Dinner"),
        ("limits", "1,000 EUR"),
        ("split", "Split among"),
    ):
        assert detail not in text_of(page)
        assert f'href="{path}/{step}"' in page.text
        assert detail in text_of(bea.get(f"{path}/{step}"))
    refusal = bea.post(path, {"act": "leave"}).text
    assert "You can leave when your balance is zero" in refusal
    assert "Leave the account" in refusal

    newer, older = bea.call(accounts.GetStatement(account)).entries
    assert newer.id in bea.get(f"{path}.json").text
    after = f"?after={segment_of(newer.id)}"
    assert text_of(bea.get(path + after)).count("Dinner") == 1
    assert older.id in bea.get(f"{path}.json{after}").text


def test_an_entry_that_is_merely_unanswered_warns_nobody(street: Street, lane: str) -> None:
    ana, bea, cy, _dan = street
    account = split(ana, [bea, cy], "9 EUR", lane)
    ana.call(accounts.Charge(account, "2", person=bea.id))
    page = cy.get(account_path(account))
    assert "Bea has not answered an entry" in re.sub("[\u2068\u2069]", "", text_of(page))
    assert 'class="notice warn"' not in page.text
    printed = cy.run("market", "account", "show", account).stderr
    for text in (text_of(page), printed):
        assert "differ" not in text


def test_an_account_for_hours_begins_with_the_next_step(street: Street, lane: str) -> None:
    ana, bea, _cy, _dan = street
    account = ana.call(accounts.ProposeAccount("10 h", circle=lane)).id
    path = account_path(account)
    assert "Waiting for a second person" in text_of(ana.get(path))
    assert "Ana proposes an account for hours" in text_of(bea.get(path))
    for peer in (ana, bea):
        assert 'id="new-entry" data-part hidden' in peer.get(path).text

    bea.call(accounts.AgreeToAccount(account, "10 h"))
    text = text_of(bea.get(path))
    assert "proposes" not in text
    assert "can only be asked for a share of a bill" in text
    assert text.index("I got help or a thing") < text.index("Split a bill")


def test_a_circle_shows_accounts_only_if_it_has_one(street: Street, lane: str) -> None:
    ana = street[0]
    home = f"/circles/{segment_of(lane)}"
    assert 'id="circle-accounts"' not in ana.get(home).text
    ana.call(accounts.ProposeAccount("10 h", circle=lane))
    assert 'id="circle-accounts"' in ana.get(home).text
