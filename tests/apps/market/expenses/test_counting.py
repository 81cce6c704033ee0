"""The rules of expenses against a second count, in a few seeded stories."""

from collections.abc import Callable

import pytest
from expense_checks import CHECKS, parsed
from expense_stories import INVALID_FIELDS, Written
from statement_log import ANA, BEN, CY, crowd, message_id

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


def test_a_bill_that_is_settled_gives_nobody_a_leavers_debt() -> None:
    everybody = ana, bea, cy, dan = crowd(4, "trip")
    steps = [
        (ana, dan, "100", "bill"),
        (cy, ana, "100", "bill"),
        (dan, cy, "100", "payment"),
        (bea, dan, "40", "bill"),
    ]
    messages = []
    for number, (payer, sharer, total, kind) in enumerate(steps):
        name = {"payer": tag_of(payer), "id": f"b{number}"}
        content = BILL | name | {"total": total, "kind": kind, "shares": {tag_of(sharer): 1}}
        messages.append(Written(message_id(number), payer, 1, content, is_valid=True))
    # Within a day, the order of the bills is by chance. So the settled one may be the newest.
    messages[0].content["date"] = "2027-01-02"
    roster = roster_of(everybody, replacements=(), present=(ana, bea, cy), updated=everybody)
    assert Ledger(roster).with_messages(parsed(messages)).plan("EUR") == {(dan, bea): 40_000}


def test_an_objection_for_a_payer_who_has_left_erases_no_debt() -> None:
    everybody = ANA, BEN, CY
    roster = roster_of(everybody, replacements=(), present=(BEN, CY), updated=everybody)
    messages = [
        Written(message_id(1), ANA, 1, BILL, is_valid=True),
        Written(message_id(2), BEN, 1, OBJECTION | {"for": tag_of(ANA)}, is_valid=True),
    ]
    balances = Ledger(roster).with_messages(parsed(messages)).balances("EUR")
    assert balances == {ANA: 60_000, BEN: -30_000, CY: -30_000}
