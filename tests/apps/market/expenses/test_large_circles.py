"""What one more bill costs, and how large a bill can be."""

from typing import Any

import pytest
from circle_scenes import found_circle, refused, until
from expense_scenes import balances, friends, written

from lichen.apps.circles.api import GetCircle
from lichen.apps.market.expenses import books, ledger
from lichen.apps.market.expenses.api import CreateBill, GetBill, ListBills
from lichen.apps.market.expenses.content import (
    NOTE_CHARACTERS_MAX,
    NUMBER_LIMIT,
    BillName,
    Terms,
    Version,
    tag_of,
)
from lichen.apps.market.expenses.roster import roster_of
from lichen.feed.circles import MEMBERS_MAX, encode_entry
from lichen.feed.identity import generate_identity


def test_one_more_bill_is_the_only_one_that_is_read_and_counted(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    read_ids = set()
    counted_ids = set()
    parse_message = books.parse_message
    count_bill = ledger.count_bill

    def note_reading(content: Any, envelope: Any) -> Any:
        read_ids.add(content["id"])
        return parse_message(content, envelope)

    def note_counting(messages: Any, roster: Any) -> Any:
        counted_ids.add(messages[0].name.id)
        return count_bill(messages, roster)

    with friends(2) as (ana, bea):
        trip = found_circle(ana, bea, is_private=True)
        for euros in (2, 4, 6):
            ana.call(CreateBill(trip, f"{euros} EUR"))
        assert balances(ana, trip) == balances(bea, trip) == {ana.id: 6, bea.id: -6}

        monkeypatch.setattr(books, "parse_message", note_reading)
        monkeypatch.setattr(ledger, "count_bill", note_counting)
        bea.call(CreateBill(trip, "10 EUR", id="new"))
        assert balances(ana, trip) == balances(bea, trip) == {ana.id: 1, bea.id: -1}
        assert read_ids == counted_ids == {"new"}


def test_the_plan_with_leavers_follows_edits_without_a_recount() -> None:
    ana, bea, cy, debtor, creditor = keys = [
        generate_identity(bytes([n]) * 32).id for n in range(5)
    ]

    def version(payer: Any, number: int, day: int, euros: dict[Any, int]) -> Any:
        weights = {tag_of(person): share for person, share in euros.items()}
        terms = Terms(
            unit="EUR", total=str(sum(euros.values())), date=f"2026-01-0{day}", weights=weights
        )
        envelope: Any = {"key": f"%{day}{number}", "sequence": 1, "claimed_ms": 0, "received_ms": 0}
        name = BillName(tag_of(payer), str(day))
        return Version(**envelope, author=payer, name=name, number=number, terms=terms)

    empty = ledger.Ledger(roster_of(keys, replacements=[], present=keys[:3], updated=keys))
    before = empty.with_messages(
        [
            version(bea, 1, 1, {debtor: 5}),
            version(creditor, 1, 2, {bea: 9}),
            version(creditor, 1, 3, {cy: 30}),
            version(ana, 1, 4, {debtor: 40, cy: 50}),
        ]
    )
    after = before.with_messages(
        [version(ana, 2, 4, {debtor: 10, cy: 50}), version(creditor, 2, 3, {cy: 3})]
    )
    assert after.plan("EUR") == {
        (debtor, ana): 15_000,
        (cy, creditor): 12_000,
        (cy, ana): 41_000,
        (bea, ana): 4_000,
    }
    assert before.plan("EUR")[debtor, ana] == 45_000
    assert [bill.terms.total for bill in after.newest_first] == ["60", "3", "9", "5"]


def test_a_bill_for_200_fits_into_a_message_and_a_larger_one_is_refused() -> None:
    with friends(1) as (ana,):
        trip = found_circle(ana, is_private=True)
        others = [generate_identity(seed.to_bytes(32)).id for seed in range(1, MEMBERS_MAX)]
        for added in (others[:50], others[50:100], others[100:150], others[150:]):
            circle = ana._service.peer_for("market").circles.get(trip)
            entry = encode_entry(trip, circle.last, {"add": added})
            ana.publish(entry | {"recps": [circle.group]})
            until(
                lambda added=added: (
                    ana.call(GetCircle(trip)).member_count > others.index(added[-1]) + 1
                )
            )

        def bill_with(weight: int) -> CreateBill:
            weights = dict.fromkeys([ana.id, *others], weight)
            note = "x" * NOTE_CHARACTERS_MAX
            return CreateBill(trip, "99999999.99 EUR", note, weights=weights, id="i" * 32)

        before = written(ana)
        with refused("This bill is too large for one message. Shorten the note"):
            ana.call(bill_with(NUMBER_LIMIT - 1))
        assert (written(ana), ana.call(ListBills(trip))) == (before, [])

        key = ana.call(bill_with(99_999_999)).key
        assert len(ana.call(GetBill(str(key))).shares) == MEMBERS_MAX
