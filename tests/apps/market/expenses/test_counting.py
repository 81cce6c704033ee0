"""The rules of expenses against a second count, in a few seeded stories."""

from collections.abc import Callable

import pytest
from expense_checks import CHECKS, parsed
from expense_stories import INVALID_FIELDS, Written
from statement_log import ANA, BEN, CY, message_id

from lichen.apps.market.expenses.content import tag_of
from lichen.apps.market.expenses.ledger import Ledger
from lichen.apps.market.expenses.roster import roster_of

NAME = {"payer": tag_of(ANA), "id": "dinner"}
BILL = {
    "type": "market/bill",
    **NAME,
    "version": 1,
    "unit": "EUR",
    "total": "90.00",
    "date": "2027-01-01",
    "shares": {tag_of(person): 1 for person in (ANA, BEN, CY)},
}
OBJECTION = {"type": "market/bill-objection", **NAME, "objects": True}


@pytest.mark.parametrize("check", CHECKS)
def test_a_few_stories(check: Callable[[int], None]) -> None:
    for seed in range(25):
        check(seed)


def test_each_invalid_field_voids_its_message() -> None:
    for content in (BILL, OBJECTION):
        assert parsed([Written(message_id(1), ANA, 1, content, is_valid=True)])
        for field, values in INVALID_FIELDS[str(content["type"])].items():
            for value in values:
                changed = content | {field: value}
                assert not parsed([Written(message_id(1), ANA, 1, changed, is_valid=False)])


def test_an_objection_for_a_payer_who_has_left_erases_no_debt() -> None:
    everybody = ANA, BEN, CY
    roster = roster_of(everybody, replacements=(), present=(BEN, CY), updated=everybody)
    messages = [
        Written(message_id(1), ANA, 1, BILL, is_valid=True),
        Written(message_id(2), BEN, 1, OBJECTION | {"for": tag_of(ANA)}, is_valid=True),
    ]
    balances = Ledger(roster).with_messages(parsed(messages)).balances("EUR")
    assert balances == {ANA: 60_000, BEN: -30_000, CY: -30_000}
