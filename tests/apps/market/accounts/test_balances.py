"""Balances depend only on the set of messages, and count only what both people signed."""

from decimal import Decimal
from random import Random
from types import SimpleNamespace
from typing import Any

import apsw
import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from lichen.apps.market.accounts import content, queries
from lichen.apps.market.accounts.view import PERIOD_BITS, AccountsView
from lichen.feed.refs import feed_id_from_bytes, msg_id_from_bytes
from lichen.store.views import FoldRow

*PEOPLE, STRANGER = (feed_id_from_bytes(bytes([number]) * 32) for number in range(4))
ADA, BO, CY = PEOPLE

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("among_friends")]


class Log:
    """The decrypted messages of an account of three people."""

    def __init__(self) -> None:
        self.rows: list[FoldRow] = []
        self.account = self.say(ADA, content.encode_account("h", Decimal(10)))

    def say(self, author: Any, body: Any, at_ms: float = 0) -> Any:
        number = len(self.rows) + 1
        key, body = msg_id_from_bytes(Random(number).randbytes(32)), {"recps": PEOPLE, **body}
        self.rows.append(FoldRow(number, key, author, number, at_ms, 0, body, body["type"]))
        return key

    def claim(self, author: Any, at_ms: float = 0, **changes: Any) -> Any:
        body = content.encode_entry(self.account, "h", ADA, BO, Decimal(2))
        return self.say(author, body | changes, at_ms)

    def answer(self, author: Any, entry: Any, **changes: Any) -> None:
        self.say(author, content.encode_answer(self.account, "h", entry, confirms=True) | changes)


def peer_with(*batches: list[FoldRow]) -> Any:
    db = apsw.Connection(":memory:")
    db.execute(AccountsView.schema)
    for batch in batches:
        AccountsView().fold(db, batch)
    views = SimpleNamespace(read=lambda sql, bindings: db.execute(sql, bindings).fetchall())
    circles = SimpleNamespace(joined=list)
    return SimpleNamespace(id=ADA, private=SimpleNamespace(views=views), circles=circles)


def books_of(peer: Any) -> Any:
    (account,) = queries.accounts_of(peer)
    return account, list(queries.all_entries(peer, account))


def trade(rng: Random) -> tuple[Log, dict[Any, Decimal]]:
    """Return a log with every kind of answer by everybody, and its expected balances."""
    log = Log()
    balances = dict.fromkeys(PEOPLE, Decimal(0))
    for _ in range(20):
        payer, payee = rng.sample(PEOPLE, 2)
        author, confirmer = rng.sample([payer, payee], 2)
        amount = Decimal(rng.choice(["0.001", "0.1", "7", "999999999"]))
        at_ms = rng.choice([-1, 0, 5, 1e300])
        corrects = rng.choice([None, log.rows[-1].key])
        entry = log.claim(
            author, at_ms, payer=payer, payee=payee, amount=str(amount), corrects=corrects
        )
        answers = [(rng.choice([*PEOPLE, STRANGER]), rng.random() < 0.5) for _ in range(4)]
        for feed, confirms in answers:
            log.answer(feed, entry, confirms=confirms, note=rng.choice("abc"))
        log.say(author, content.encode_limit(log.account, "h", rng.choice([None, amount])))
        if (confirmer, True) in answers:
            balances[payer] -= amount
            balances[payee] += amount
    return log, balances


@given(st.integers())
def test_equal_logs_give_byte_equal_books_whose_sum_is_always_zero(seed: int) -> None:
    rng = Random(seed)
    log, balances = trade(rng)
    expected = books_of(peer_with(log.rows))
    assert expected[0].balances == balances
    rows = log.rows + rng.choices(log.rows, k=40)
    rng.shuffle(rows)
    rows = [msgspec.structs.replace(r, received_no=n, received_ms=n) for n, r in enumerate(rows)]
    cuts = sorted(rng.sample(range(len(rows)), 6))
    parts = [rows[start:end] for start, end in zip([0, *cuts], [*cuts, None], strict=True)]
    apart, _entries = books_of(peer_with(*parts[:3], log.rows[:1]))
    assert sum(apart.balances.values()) == 0
    assert msgspec.json.encode(books_of(peer_with(*parts))) == msgspec.json.encode(expected)


@pytest.mark.parametrize(
    "changes",
    [
        *({"amount": bad} for bad in ("-2", "0", "1e3", "0.0001", "1" * 30, "NaN", 2, None, [])),
        {"unit": "EUR"},
        {"unit": {}},
        {"payer": CY},
        {"payee": ADA},
        {"payee": STRANGER},
        {"payee": [BO]},
        {"corrects": 7},
        {"account": []},
        {"recps": [ADA, BO]},
        {"recps": [*PEOPLE, f"%{ADA[1:45]}.cloaked"]},
    ],
)
def test_a_wrong_entry_is_in_no_book_even_if_confirmed(changes: Any) -> None:
    log = Log()
    good = log.claim(ADA)
    log.answer(BO, log.claim(ADA, **changes))
    account, entries = books_of(peer_with(log.rows))
    assert [entry.id for entry in entries] == [good]
    assert not any(account.balances.values())


def test_the_running_balance_holds_across_pages_and_periods() -> None:
    log = Log()
    for number in range(25):
        log.answer(BO, log.claim(ADA, (number // 2) << (PERIOD_BITS - 2)))
    peer = peer_with(log.rows)
    after = None
    account, _entries = books_of(peer)
    balances: list[Decimal] = []
    for _ in range(9):
        page = queries.statement_of(peer, account, after, 3)
        balances += page.balances.values()
        after = page.entries[-1]
    assert (balances, page.older) == ([Decimal(n) for n in range(-50, 0, 2)], None)
