"""Which bills are said to have charged a leaver, when a clock is wrong or entries cross."""

from types import SimpleNamespace
from typing import Any

import pytest
from statement_log import ANA, BEN, CY, message_id

from lichen.apps.market.expenses.books import Book
from lichen.apps.market.expenses.content import BillKind, BillName, Terms, Version, tag_of
from lichen.apps.market.expenses.leavers import charged_leavers
from lichen.apps.market.expenses.ledger import Ledger
from lichen.apps.market.expenses.roster import roster_of
from lichen.feed.message import FeedId
from lichen.feed.statements import Statement

MINUTE_MS = 60_000
MONTH = 30 * 24 * 60
"""In minutes."""


@pytest.mark.parametrize(
    ("claimed", "received", "arrived_first", "is_charged"),
    [
        pytest.param(MONTH, -60, True, False, id="the author's clock was a month ahead"),
        pytest.param(2, -2, True, False, id="the author's clock was minutes ahead"),
        pytest.param(MONTH, MONTH, True, False, id="this peer's clock was ahead"),
        pytest.param(MONTH, 61, False, False, id="one sync brought both"),
        pytest.param(30, 30, True, True, id="the author had not heard of the departure"),
        pytest.param(MONTH, 120, False, True, id="dated ahead, and long after the departure"),
        pytest.param(-60, 120, False, True, id="dated back"),
    ],
)
def test_a_bill_and_a_departure(
    claimed: int, received: int, arrived_first: bool, is_charged: bool
) -> None:
    """The times are in minutes after Ben has left. His notice arrives here after an hour."""
    notice = Statement(message_id(1), BEN, 1, {}, received_ms=60 * MINUTE_MS, received_no=2)
    circle: Any = SimpleNamespace(notice_of=lambda _leaver: notice)
    version = Version(
        key=message_id(2),
        author=ANA,
        sequence=1,
        claimed_ms=claimed * MINUTE_MS,
        received_ms=received * MINUTE_MS,
        received_no=1 if arrived_first else 3,
        name=BillName(tag_of(ANA), "dinner"),
        number=1,
        terms=Terms(unit="EUR", total="6.00", date="2027-01-01", weights={tag_of(BEN): 1}),
    )
    roster = roster_of((ANA, BEN), replacements=(), present=(ANA,), updated=(ANA, BEN))
    book = Book((circle,), circle, Ledger(roster).with_messages([version]), ANA)
    assert charged_leavers(book, book.ledger.bills[version.name]) == ([BEN] if is_charged else [])


def entry(
    author: FeedId, payer: FeedId, euros: int, sharer: FeedId, *, claimed: int, received: int
) -> Version:
    """Return a repayment to Ben, or else a bill. The times are in minutes after he has left."""
    kind: BillKind = "payment" if sharer == BEN else "bill"
    weights = {tag_of(sharer): 1}
    return Version(
        key=message_id(received),
        author=author,
        sequence=1,
        claimed_ms=claimed * MINUTE_MS,
        received_ms=received * MINUTE_MS,
        name=BillName(tag_of(payer), str(euros)),
        number=1,
        terms=Terms(unit="EUR", total=str(euros), date="2027-01-01", weights=weights, kind=kind),
    )


@pytest.mark.parametrize(
    ("other", "marked"),
    [
        pytest.param(entry(BEN, CY, 30, BEN, claimed=40, received=90), [], id="his own surplus"),
        pytest.param(entry(BEN, CY, 30, BEN, claimed=20, received=59), [], id="his, in one sync"),
        pytest.param(entry(CY, CY, 30, BEN, claimed=70, received=70), ["30"], id="a later surplus"),
        pytest.param(entry(CY, CY, 30, BEN, claimed=20, received=20), ["55"], id="an earlier one"),
        pytest.param(entry(BEN, CY, 30, BEN, claimed=20, received=20), ["55"], id="his, known"),
    ],
)
def test_a_repayment_is_measured_by_what_was_due(other: Version, marked: list[str]) -> None:
    """Ben is owed 55, which Ana pays an hour after he has left. Somebody enters 30 more."""
    notice = Statement(message_id(1), BEN, 1, {}, received_ms=0, received_no=2)
    circle: Any = SimpleNamespace(notice_of=lambda _leaver: notice)
    debt = entry(BEN, BEN, 55, ANA, claimed=-60, received=-60)
    repayment = entry(ANA, ANA, 55, BEN, claimed=60, received=60)
    roster = roster_of((ANA, BEN, CY), replacements=(), present=(ANA, CY), updated=(ANA, BEN, CY))
    book = Book((circle,), circle, Ledger(roster).with_messages([debt, repayment, other]), ANA)
    bills = book.ledger.bills.values()
    assert [bill.terms.total for bill in bills if charged_leavers(book, bill)] == marked
