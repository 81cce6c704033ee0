"""The bills of the Workshop, in Anna's data.

Anna has paid 86 EUR for a dinner, Ben 120 for timber, and Cleo 15 for a taxi. Ben has confirmed his
share of the dinner, and Anna and Cleo theirs of the timber. Anna has paid 5 back to Ben.
"""

import pytest
from releases import Release, since
from replay import Machine

pytestmark = [pytest.mark.slow, pytest.mark.parametrize("release", since("f7ebb7a9"), ids=str)]


def test_saved_bills_are_settled_and_none_is_entered_twice(
    release: Release, machine: Machine
) -> None:
    ids = release.ids
    account = {"id": ids["workshop_account"]}
    (machine.folder / "anna/private.db").unlink()  # so that the messages themselves are read
    with machine.peer("anna") as anna:

        def balances() -> list[str]:
            by_person = anna.call("market.accounts.statement", account)["account"]["balances"]
            return [by_person[ids[name]] for name in ("anna", "ben", "cleo")]

        assert balances() == ["-6.34", "46.34", "-40"]

        dinner = {"amount": "86 EUR", "note": "Dinner", "circle": ids["workshop"], "id": "dinner-1"}
        repeat = anna.answer_write("market.accounts.split", dinner)
        shares = {share["entry"] for share in repeat["result"]["shares"]}
        assert shares == {ids["ben_dinner"], ids["cleo_dinner"]}
        assert repeat["published"] == []

        anna.answer_write("market.accounts.confirm", {"id": ids["anna_taxi"]})
        assert balances() == ["-11.34", "46.34", "-35"]

        repayment = anna.answer_write("market.accounts.repay", account | {"person": ids["ben"]})
        (entry,) = repayment["published"]
        assert entry["recps"] == [ids["workshop_group"]]
        # Once everything is confirmed, only Cleo's share of the dinner is left.
        assert repayment["result"]["finalBalance"]["value"] == "28.66"
