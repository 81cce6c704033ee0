"""The arithmetic of shares, and which entries count as the shares of a bill."""

from decimal import Decimal
from itertools import permutations
from typing import Any

import apsw
import pytest
from hypothesis import given
from hypothesis import strategies as st

from lichen.apps.market.accounts import content
from lichen.apps.market.accounts.payments import divide_debt
from lichen.apps.market.accounts.view import AccountsView
from lichen.apps.market.amounts import VALUE_MAX, Amount
from lichen.apps.market.bills.rules import divide, proposed_limit
from lichen.feed.refs import feed_id_from_bytes, msg_id_from_bytes
from lichen.store.views import FoldRow

ANA, BEA = (feed_id_from_bytes(bytes([number]) * 32) for number in range(2))
ACCOUNT = msg_id_from_bytes(bytes(32))
BILL = {"id": "dinner", "total": "86", "shares": 4}


def row(sequence: int, author: Any = ANA, **changes: Any) -> FoldRow:
    entry = content.encode_entry(ACCOUNT, "EUR", BEA, ANA, Decimal("21.5"), bill={**BILL})
    entry |= {"recps": [ANA, BEA], **changes}
    key = msg_id_from_bytes(bytes([sequence]) * 32)
    return FoldRow(sequence, key, author, sequence, 0, 0, entry, content.ENTRY)


def folded(*rows: FoldRow) -> tuple[int, list[Any]]:
    """Return the number of entries, and the ids of those that are shares."""
    db = apsw.Connection(":memory:")
    db.execute(AccountsView.schema)
    for fold_row in rows:
        AccountsView().fold(db, [fold_row])
    shares = [key for (key,) in db.execute("SELECT entry FROM market_shares")]
    return db.execute("SELECT count(*) FROM market_entries").get, shares


@given(st.integers(200, 10**9), st.integers(1, content.SHARES_MAX))
def test_a_share_is_whole_cents_and_leaves_less_than_one_for_each(cents: int, count: int) -> None:
    total = Decimal(cents) / 100
    share = divide(Amount(total, "EUR"), count)
    assert share * 100 == cents // count
    entry = content.encode_entry(
        ACCOUNT, "EUR", BEA, ANA, share, bill=content.encode_bill("x", total, count)
    )
    assert content.parse_bill(entry, int(share * 1000)) == ("x", cents * 10, count)


@pytest.mark.parametrize(("unit", "share"), [("JPY", "33"), ("KWD", "33.333"), ("min", "33")])
def test_a_share_can_be_paid_in_its_unit(unit: str, share: str) -> None:
    assert divide(Amount(Decimal(100), unit), 3) == Decimal(share)


def test_a_new_account_has_a_round_limit_for_many_bills() -> None:
    totals = ("4.5", "86", "100.01", "8600", str(VALUE_MAX))
    limits = [proposed_limit(Decimal(total)) for total in totals]
    assert limits == [1000, 1000, 2000, 90_000, VALUE_MAX]


@pytest.mark.parametrize(
    "changes",
    [
        *({"bill": bill} for bill in (None, "x", [], 4, {})),
        *({"bill": BILL | {"id": bill_id}} for bill_id in ("", 7, "a b", "x" * 65, "\ud800")),
        *({"bill": BILL | {"total": total}} for total in (86, "0", "-86", "8.6", "860", "1e9", [])),
        *({"bill": BILL | {"shares": shares}} for shares in (0, -4, 40, 4.5, "4", 10**30, None)),
        {"bill": BILL | {"shares": True, "total": "21.5"}},
        {"amount": "21.51"},
        {"corrects": ACCOUNT},
        {"deal": ACCOUNT},
        {"author": BEA},
    ],
)
def test_an_entry_with_a_false_bill_is_an_ordinary_one(changes: dict[str, Any]) -> None:
    assert folded(row(1, **changes)) == (1, [])


@pytest.mark.parametrize("digest", [7, [], {}, "", "\ud800", "a" * 17])
def test_a_share_stays_one_whatever_names_its_people(digest: Any) -> None:
    share = row(1, bill=BILL | {"people": digest})
    assert folded(share) == (1, [share.key])


def test_only_the_first_share_of_a_person_belongs_to_the_bill() -> None:
    rows = [row(1), row(2), row(3, amount="43", bill=BILL | {"shares": 2})]
    for order in permutations([*rows, rows[0]]):
        assert folded(*order) == (3, [rows[0].key])


@given(st.lists(st.tuples(st.integers(-50, 50), st.integers(-50, 50)), max_size=5))
def test_a_debt_is_divided_fully_and_overpays_nobody(others: list[tuple[int, int]]) -> None:
    claims: Any = {n: claim for n, (claim, _) in enumerate(others)}
    between: Any = {n: owed for n, (_, owed) in enumerate(others)}
    debt = max(sum(claims.values()), 0)
    parts = divide_debt(debt, claims, between)
    assert sum(parts.values()) == debt
    assert all(0 < part <= claims[feed] for feed, part in parts.items())
