"""Honest people who follow the advice count nothing twice, however they sync."""

import asyncio
from collections.abc import Awaitable
from contextlib import suppress
from decimal import Decimal
from random import Random
from types import SimpleNamespace
from typing import Any

import apsw
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from sizes import sized

from lichen.apps.market.accounts import actions, conflicts, content, queries
from lichen.apps.market.accounts.rules import Advice, Entry
from lichen.apps.market.accounts.view import AccountsView
from lichen.feed.refs import feed_id_from_bytes, msg_id_from_bytes
from lichen.node.errors import ApiError
from lichen.store.schema import connect
from lichen.store.views import FoldRow

DEAL = msg_id_from_bytes(bytes(32))
PRICE = Decimal(2)
LIVES = settings(max_examples=sized(15, 100))
IN_PARTS = pytest.mark.parametrize("part", range(sized(1, 3)))
"""Keeps each test short at the full size."""

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("among_friends")]


class Member:
    """An in-memory peer on which the real view, queries and actions of accounts run."""

    def __init__(self, number: int, rng: Random) -> None:
        self.id = feed_id_from_bytes(bytes([number]) * 32)
        self._rng = rng
        self.feed: list[FoldRow] = []
        self.log = SimpleNamespace(last_no=0)
        self._heard = 0
        self.peer: Any = self
        self._db = connect(":memory:", apsw.SQLITE_OPEN_READWRITE)
        self._db.execute(AccountsView.schema)
        views = SimpleNamespace(
            read=lambda sql, values: self._db.execute(sql, values).fetchall(), folded=lambda _: ()
        )
        self.private = SimpleNamespace(views=views, folded=self._folded, publish=self.publish)
        self.circles = SimpleNamespace(folded=self._folded, joined=list)

    def lock(self, _name: str) -> asyncio.Lock:
        return asyncio.Lock()

    async def _folded(self, *_views: str) -> None:
        """Return at once, since messages are folded on arrival."""

    async def publish(self, body: Any, people: Any) -> FoldRow:
        key, body = msg_id_from_bytes(self._rng.randbytes(32)), {**body, "recps": [*people]}
        self.feed.append(FoldRow(0, key, self.id, len(self.feed) + 1, 0, 0, body, body["type"]))
        AccountsView().fold(self._db, self.feed[-1:])
        return self.feed[-1]

    def receive(self, other: Member, most: int | None = None) -> None:
        new = other.feed[self._heard :][:most]
        self._heard += len(new)
        AccountsView().fold(self._db, new)

    def statement(self) -> Any:
        (account,) = queries.accounts_of(self.peer)
        return queries.statement_of(self.peer, account, count=200)


class Pair:
    """Ada, who pays, and Bo."""

    def __init__(self, seed: int) -> None:
        self.rng = Random(seed)
        self.both = self.ada, self.bo = Member(1, self.rng), Member(2, self.rng)
        self.account: Any = None

    async def begin(self) -> None:
        people = [member.id for member in self.both]
        limit = Decimal(20)
        self.account = (await self.ada.publish(content.encode_account("h", limit), people)).key
        await self.bo.publish(content.encode_limit(self.account, "h", limit), people)
        self.meet()

    def meet(self) -> None:
        self.ada.receive(self.bo)
        self.bo.receive(self.ada)

    def pay(self, who: Member, amount: Decimal = PRICE, deal: Any = None) -> Awaitable[Any]:
        return actions.record(who.peer, self.account, self.ada.id, self.bo.id, amount, "", deal)

    async def paid(self, amount: int) -> Any:
        key = await self.pay(self.ada, Decimal(amount))
        self.meet()
        await actions.answer(self.bo.peer, key, True)
        self.meet()
        return key

    async def confirm_unchecked(self, who: Member, key: Any) -> None:
        """Confirm as earlier versions did."""
        answer = content.encode_answer(self.account, "h", key, True)
        await who.publish(answer, [member.id for member in self.both])

    def totals(self) -> set[Decimal]:
        return {member.statement().account.balances[self.bo.id] for member in self.both}


async def follow_advice(who: Member, entry: Entry, advice: Any) -> None:
    """Answer an open entry as the statement says. This is never refused."""
    if advice is None and entry.author != who.id:
        await actions.answer(who.peer, entry.id, True)
    elif advice and advice.kind == conflicts.DONE and entry.state == "claimed":
        await actions.answer(who.peer, entry.id, False)


async def act(pair: Pair, who: Member, wish: Any) -> None:
    statement = who.statement()
    entry = pair.rng.choice([*statement.waiting * 3, None])
    if entry is None:
        with suppress(ApiError):  # there is nothing to change, or an own entry waits
            await wish(who)
    elif pair.rng.random() < 0.5:  # a change of mind
        await actions.answer(who.peer, entry.id, False)
    else:
        await follow_advice(who, entry, statement.advice.get(entry.id))


async def live_apart(pair: Pair, wish: Any, allowed: set[Decimal]) -> None:
    """Act at random with one-way and interrupted syncs, then sync fully and finish."""
    for who in pair.rng.sample(pair.both, pair.rng.choice([1, 2])):
        with suppress(ApiError):
            await wish(who)
    for _ in range(12):
        who, other = pair.rng.sample(pair.both, 2)
        who.receive(other, pair.rng.choice([0, 1, 1, None]))
        for _ in range(pair.rng.choice([1, 2])):
            await act(pair, who, wish)
        assert pair.totals() <= allowed
    for who in (*pair.both, *pair.both):
        pair.meet()
        for entry in who.statement().waiting:
            statement = who.statement()
            if entry in statement.waiting:
                await follow_advice(who, entry, statement.advice.get(entry.id))
        with suppress(ApiError):
            await wish(who)
    pair.meet()


@IN_PARTS
@LIVES
@given(seed=st.integers())
def test_a_payment_that_both_correct_ends_at_the_right_amount(part: int, seed: int) -> None:
    async def scene(pair: Pair) -> None:
        await pair.begin()
        first, right = await pair.paid(5), Decimal(5)
        for _ in range(2):
            before, right = right, Decimal(pair.rng.choice([0, 3, 5, 8]))

            def wish(who: Member, right: Decimal = right) -> Awaitable[Any]:
                return actions.correct(who.peer, first, right)

            await live_apart(pair, wish, {before, right})
            assert pair.totals() == {right}
            assert all(advice.forbids for advice in pair.ada.statement().advice.values())

    asyncio.run(scene(Pair(3 * seed + part)))


@IN_PARTS
@LIVES
@given(seed=st.integers())
def test_two_opinions_give_one_of_them_and_no_third_amount(part: int, seed: int) -> None:
    async def scene(pair: Pair) -> None:
        await pair.begin()
        first, opinions = await pair.paid(5), {pair.ada: Decimal(3), pair.bo: Decimal(4)}

        def wish(who: Member) -> Awaitable[Any]:
            return actions.correct(who.peer, first, opinions[who])

        await live_apart(pair, wish, {Decimal(5), *opinions.values()})
        assert pair.totals() in ({Decimal(3)}, {Decimal(4)})

    asyncio.run(scene(Pair(3 * seed + part)))


@IN_PARTS
@LIVES
@given(seed=st.integers())
def test_a_deal_that_both_pay_is_paid_once(part: int, seed: int) -> None:
    async def scene(pair: Pair) -> None:
        await pair.begin()
        await live_apart(pair, lambda who: pair.pay(who, deal=DEAL), {Decimal(0), PRICE})
        assert pair.totals() == {PRICE}

    asyncio.run(scene(Pair(3 * seed + part)))


@pytest.mark.parametrize("seed", range(4))
def test_a_withdrawal_frees_no_rival_but_a_new_entry_replaces_both(seed: int) -> None:
    async def scene(pair: Pair) -> None:
        await pair.begin()
        first = await pair.paid(5)
        written = {
            await actions.correct(member.peer, first, Decimal(3)): member for member in pair.both
        }
        (low, winner), (high, loser) = sorted(written.items())
        await actions.answer(winner.peer, low, False)
        pair.meet()
        with pytest.raises(ApiError, match="Enter it again"):
            await actions.answer(winner.peer, high, True)
        again = await actions.correct(loser.peer, first, Decimal(3))
        pair.meet()
        await actions.answer(winner.peer, again, True)
        pair.meet()
        assert (pair.totals(), loser.statement().waiting) == ({Decimal(3)}, [])

    asyncio.run(scene(Pair(seed)))


def test_a_correction_that_repeats_a_withdrawn_but_confirmed_one_is_refused() -> None:
    async def scene(pair: Pair) -> None:
        await pair.begin()
        first = await pair.paid(5)
        early = await actions.correct(pair.ada.peer, first, Decimal(3))
        pair.meet()
        await actions.answer(pair.bo.peer, early, True)
        await actions.answer(pair.ada.peer, early, False)
        late = await actions.correct(pair.ada.peer, first, Decimal(4))
        pair.meet()
        with pytest.raises(ApiError, match="confirmed meanwhile"):
            await actions.answer(pair.bo.peer, late, True)
        await pair.confirm_unchecked(pair.bo, late)
        assert pair.bo.statement().advice == {late: Advice(conflicts.DOUBLE, early, Decimal(4))}

    asyncio.run(scene(Pair(0)))


@pytest.mark.parametrize("kind", ["correction", "deal", "payment"])
def test_a_confirmed_double_is_marked_until_the_offered_correction(kind: str) -> None:
    async def scene(pair: Pair) -> None:
        await pair.begin()
        if kind == "correction":
            first = await pair.paid(5)
            keys = [await actions.correct(member.peer, first, Decimal(3)) for member in pair.both]
        else:
            keys = [await pair.pay(e, deal=DEAL if kind == "deal" else None) for e in pair.both]
        pair.meet()
        assert list(pair.ada.statement().advice) == [max(keys)]
        for who, key in zip(pair.both, keys[::-1], strict=True):
            await pair.confirm_unchecked(who, key)
        pair.meet()
        assert pair.totals() == {Decimal(1 if kind == "correction" else 4)}
        for who in pair.both:
            ((key, advice),) = who.statement().advice.items()
            assert (key, advice.kind, advice.other) == (max(keys), conflicts.DOUBLE, min(keys))
            await actions.correct(who.peer, key, advice.amount)
        pair.meet()
        for who in pair.both:
            statement = who.statement()
            for entry in statement.waiting:
                await follow_advice(who, entry, statement.advice.get(entry.id))
        pair.meet()
        assert pair.totals() == {Decimal(3 if kind == "correction" else 2)}
        assert pair.ada.statement().advice == pair.bo.statement().advice == {}

    asyncio.run(scene(Pair(0)))


def test_equal_entries_that_follow_each_other_are_no_doubles() -> None:
    async def scene(pair: Pair) -> None:
        await pair.begin()
        first = await pair.paid(5)
        for who, other, write in (
            (pair.bo, pair.ada, lambda: pair.pay(pair.bo, Decimal(5))),
            (pair.ada, pair.bo, lambda: actions.correct(pair.ada.peer, first, Decimal(4))),
            (pair.bo, pair.ada, lambda: actions.correct(pair.bo.peer, first, Decimal(3))),
        ):
            key = await write()
            pair.meet()
            await actions.answer(other.peer, key, True)
            pair.meet()
            assert who.statement().advice == {}
        assert pair.totals() == {Decimal(8)}

    asyncio.run(scene(Pair(0)))


def test_a_busy_week_hides_no_duplicate_and_adds_no_work() -> None:
    async def scene(pair: Pair, others: int) -> int:
        await pair.begin()
        people = [member.id for member in pair.both]
        first, second = await pair.pay(pair.ada), await pair.pay(pair.bo)
        other = content.encode_entry(pair.account, "h", pair.ada.id, pair.bo.id, PRICE + 1)
        for _ in range(others):
            await pair.ada.publish(other, people)
        pair.meet()
        entries = [await queries.open_entry(pair.ada.peer, key) for key in (first, second)]
        steps: list[None] = []
        pair.ada._db.set_progress_handler(lambda: bool(steps.append(None)), 1)
        advice = queries.advice_for(pair.ada.peer, entries)
        assert {entry.kind for entry in advice.values()} == {conflicts.DOUBLE}
        return len(steps)

    assert asyncio.run(scene(Pair(1), 2_000)) <= 1.1 * asyncio.run(scene(Pair(1), 1))
