"""Claims of succession: what a signature proves, and what it cannot be used for."""

from typing import Any

import pytest

from lichen.feed.identity import generate_identity
from lichen.feed.moves import (
    Move,
    encode_answer,
    encode_move,
    move_statement,
    parse_answer,
    parse_move,
)

OLD, NEW, OTHER = (generate_identity(bytes([number]) * 32) for number in (1, 2, 3))


def test_the_signature_holds_only_for_both_ids() -> None:
    claim = encode_move(OLD, NEW.id)
    assert parse_move(NEW.id, claim) == Move(OLD.id, NEW.id, is_signed=True)
    assert parse_move(OTHER.id, claim) == Move(OLD.id, OTHER.id, is_signed=False)
    assert parse_move(NEW.id, claim | {"from": OTHER.id}) == Move(OTHER.id, NEW.id, is_signed=False)
    assert parse_move(OLD.id, claim | {"from": NEW.id}) == Move(NEW.id, OLD.id, is_signed=False)
    assert parse_move(NEW.id, encode_move(OLD.id, NEW.id)) == Move(OLD.id, NEW.id, is_signed=False)


def test_the_statement_is_like_nothing_else_that_a_key_signs() -> None:
    statement = move_statement(OLD.id, NEW.id)
    assert statement == f"=lichen-identity-move:{OLD.id}:{NEW.id}".encode()
    assert len(statement) not in {32, 96, 160}  # an HMAC, and the two texts of a handshake


@pytest.mark.parametrize("wrong", [None, 1, "", "@x", [], {}, "\ud800", NEW.id])
def test_wrong_members(wrong: Any) -> None:
    claim = encode_move(OLD, NEW.id)
    assert parse_move(NEW.id, wrong) is None
    assert parse_move(NEW.id, claim | {"from": wrong}) is None
    assert parse_move(NEW.id, claim | {"signature": wrong}) == Move(OLD.id, NEW.id, is_signed=False)
    answer = encode_answer(OLD.id, NEW.id, is_accepted=True)
    assert parse_answer(answer) == (OLD.id, NEW.id, True)
    assert parse_answer(answer | {"from": wrong}) is None
    assert parse_answer(answer | {"accepted": wrong}) == (OLD.id, NEW.id, False)
