"""Bills and loans that peers of 0.4.0 and 0.5.0 took part in; see ``harness/saved_feeds.py``."""

from pathlib import Path

import pytest
from saved_feeds import Reader, reading

from lichen.apps.market.paths import expenses_path

pytestmark = pytest.mark.slow


def settlement(reader: Reader) -> tuple[dict[str, float], set[str]]:
    """Return the balances of Lane, and who must update before all shares count."""
    plan = reader.call("market.expenses.settle", circle="lane")
    balances = {
        person: float(amount)
        for currency in plan["currencies"]
        for person, amount in currency["balances"].items()
    }
    return balances, {*plan["awaited"]}


def test_a_share_that_0_4_0_has_confirmed_counts(tmp_path: Path) -> None:
    with reading("account-0.4.0", "mal", tmp_path) as mal:
        mal.receive(before="repayment")
        statement = mal.call("market.accounts.statement", id="account")
        assert statement["account"]["balances"] == {
            "ana": "57.32",
            "bea": "-28.66",
            "mal": "-28.66",
        }
        mal.receive()
        statement = mal.call("market.accounts.statement", id="account")
        assert statement["account"]["balances"] == {"ana": "28.66", "bea": "0", "mal": "-28.66"}
        bills = [entry["bill"] for entry in statement["entries"] if entry["bill"]]
        assert [(bill["total"], bill["shares"]) for bill in bills] == [("86", 3)] * 2


@pytest.mark.parametrize("scene", ["loan-0.4.0", "loan-0.5.0"])
def test_a_ladder_was_borrowed_and_returned(scene: str, tmp_path: Path) -> None:
    with reading(scene, "mal", tmp_path) as mal:
        for before, state in ("agreement", "asked"), ("handover", "agreed"), ("", "done"):
            mal.receive(before=before)
            assert mal.call("market.deal", id="loan")["deal"]["state"] == state
        people = mal.call("circles.people", circle="lane")
        assert {person["feed"]: person["place"] for person in people} == {"ana": "1", "mal": "2"}


def test_the_share_of_a_steward_of_0_5_0_counts_from_the_update(tmp_path: Path) -> None:
    """Mal has removed Cy and changed the key. Then he admitted Bea, and Ana paid 90 EUR."""
    with reading("steward-0.5.0", "bea", tmp_path) as bea:
        bea.receive(before="mal_updates")
        assert {*bea.call("circles.get", circle="lane")["members"]} == {"mal", "ana", "bea"}
        assert settlement(bea) == ({"ana": 30, "bea": -30}, {"mal"})
        bea.peer.sign_in()
        page = bea.peer.http.get(expenses_path(bea.ids["lane"])).raise_for_status()
        assert "do not count yet" in page.text
        bea.receive()
        assert settlement(bea) == ({"ana": 60, "bea": -30, "mal": -30}, set())


def test_members_of_0_5_0_owe_nothing_under_either_key(tmp_path: Path) -> None:
    """Mal has joined before a change of key, and Ned after it. Then Ana paid 90 EUR."""
    with reading("members-0.5.0", "ana", tmp_path) as ana:
        ana.receive()
        assert {*ana.call("circles.get", circle="lane")["members"]} == {"ana", "mal", "ned"}
        assert settlement(ana) == ({}, {"mal", "ned"})
