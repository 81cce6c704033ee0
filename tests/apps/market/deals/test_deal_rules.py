"""The state of a deal: whose steps count, and that no order changes it."""

from datetime import date
from typing import Any

import apsw
import pytest
from hypothesis import given
from hypothesis import strategies as st

from lichen.apps.market.deals.content import (
    ACTS,
    DealTerms,
    encode_accept,
    encode_step,
    parse_terms,
)
from lichen.apps.market.deals.rules import Step, is_turn, settle
from lichen.apps.market.deals.view import DealsView
from lichen.feed.refs import feed_id_from_bytes, msg_id_from_bytes
from lichen.store.views import FoldRow

# The giver, who offered; the taker; a witness; a stranger.
PEOPLE = {letter: feed_id_from_bytes(letter.encode() * 32) for letter in "gtws"}
GIVER, TAKER, WITNESS, STRANGER = PEOPLE.values()
OFFER, DEAL, *KEYS = (msg_id_from_bytes(bytes([number]) * 32) for number in range(20))
LOAN = DealTerms(OFFER, GIVER, TAKER, "Ladder", "lend", "salt", witnesses=(WITNESS,))
LENT = "g:agree g:handover t:receipt"


@pytest.mark.parametrize(
    ("said", "state", "turn"),
    [
        ("t:agree w:agree s:agree s:cancel w:cancel", "asked", "g"),
        ("g:handover t:receipt", "asked", "g"),
        ("g:agree t:handover g:receipt w:seen", "agreed", ""),
        ("g:agree t:cancel", "cancelled", ""),
        ("g:agree g:handover w:seen", "claimed", "t"),
        ("g:agree t:receipt", "claimed", "g"),
        ("g:agree g:handover t:cancel", "disputed", "g"),
        ("g:agree g:handover g:cancel", "cancelled", ""),
        (f"{LENT} t:cancel t:returned", "lent", ""),
        (f"{LENT} t:return", "returning", "g"),
        (f"{LENT} g:returned", "done", ""),
        ("g:agree g:handover g:returned", "done", ""),
        ("g:agree g:handover t:cancel g:returned", "done", ""),
        ("g:agree g:returned", "agreed", ""),
    ],
)
def test_states(said: str, state: str, turn: str) -> None:
    steps = [Step(KEYS[n], step[2:], PEOPLE[step[0]], n) for n, step in enumerate(said.split())]
    deal = settle(Step(DEAL, "accept", TAKER), LOAN, steps)
    assert deal.state == state
    assert "".join(letter for letter, feed in PEOPLE.items() if is_turn(deal, feed)) == turn
    assert settle(deal.steps[0], LOAN, steps[::-1] * 2) == deal


@pytest.mark.parametrize(
    "wrong",
    [
        {"taker": STRANGER},
        {"giver": TAKER},
        {"price": {"value": "-1", "unit": "h"}},
        {"quantity": {"value": "1e99", "unit": "kg"}},
        {"due": "2031-02-30"},
        {"witnesses": [GIVER]},
        {"witnesses": [{}]},
        {"mode": ["lend"]},
        {"title": None},
    ],
    ids=lambda wrong: next(iter(wrong)),
)
def test_one_wrong_term_voids_the_accept(wrong: dict[str, Any]) -> None:
    assert parse_terms(encode_accept(LOAN), TAKER) == LOAN
    assert parse_terms(encode_accept(LOAN) | wrong, TAKER) is None


@given(st.data())
def test_any_order_gives_the_same_rows(data: st.DataObject) -> None:
    acts = st.tuples(st.sampled_from([GIVER, TAKER]), st.sampled_from(ACTS[:5]))
    rows = [FoldRow(1, DEAL, TAKER, 1, 0, 0, encode_accept(LOAN), "market/accept")]
    for n, (feed, act) in enumerate(data.draw(st.lists(acts, max_size=10)), 2):
        content = encode_step(act, DEAL, str(n), date(2031, 5, n))
        rows.append(FoldRow(n, KEYS[n], feed, n, -n, 0, content, f"market/{act}"))
    tables = []
    for order in (rows, data.draw(st.permutations(rows * 2))):
        view = DealsView(is_public=True)
        db = apsw.Connection(":memory:")
        db.execute(view.schema)
        view.fold(db, order)
        tables.append([*db.execute("SELECT * FROM market_deals; SELECT * FROM market_deal_steps")])
    assert tables[0] == tables[1] != []
