"""The published vectors of SLIP-39, and the search for a key among doubtful shares."""

import json
from dataclasses import replace
from itertools import combinations
from pathlib import Path
from typing import Any

import pytest
from shamir_mnemonic import MnemonicError, Share, combine_mnemonics, generate_mnemonics

from lichen.features.recovery.slip39 import combine, set_of, split
from lichen.feed.identity import generate_identity

CASES = json.loads((Path(__file__).parents[2] / "vectors/slip39/vectors.json").read_text("utf-8"))[
    "cases"
]
OWNER = generate_identity(bytes(range(32)))


@pytest.mark.parametrize("case", CASES, ids=[case["name"].split(".")[0] for case in CASES])
def test_published_vector(case: dict[str, Any]) -> None:
    if case["secret"]:
        assert combine_mnemonics(case["shares"], b"TREZOR").hex() == case["secret"]
    else:
        with pytest.raises(MnemonicError):
            combine_mnemonics(case["shares"], b"TREZOR")
    keys = {set_of(share) for share in case["shares"]}
    for threshold, _ in filter(None, keys):
        assert combine(case["shares"], threshold, OWNER.id) is None


def test_any_three_of_five_give_the_key_and_no_two_do() -> None:
    shares = split(OWNER, 3, 5)
    for subset in combinations(shares, 3):
        assert combine(subset, 3, OWNER.id) == (OWNER, set())
        assert combine_mnemonics(subset) == OWNER.seed, "other programs read them too"
    assert not any(combine(subset, 2, OWNER.id) for subset in combinations(shares, 2))
    assert combine(shares, 3, generate_identity(bytes(32)).id) is None


@pytest.mark.parametrize("places", [(0,), (4,), (0, 2)])
def test_wrong_shares_are_found_wherever_they_are(places: tuple[int, ...]) -> None:
    shares = split(OWNER, 3, 5)
    for index in places:
        shares[index] = replace(Share.from_mnemonic(shares[index]), value=bytes(32)).mnemonic()
    assert combine(shares, 3, OWNER.id) == (OWNER, {shares[index] for index in places})


def test_shares_that_lichen_would_not_make_belong_to_no_set() -> None:
    share = Share.from_mnemonic(split(OWNER, 2, 2)[0])
    assert set_of(share.mnemonic()) == (2, share.identifier)
    for change in {"iteration_exponent": 15}, {"member_threshold": 1}, {"group_count": 2}:
        assert set_of(replace(share, **change).mnemonic()) is None
    assert set_of(generate_mnemonics(1, [(2, 2)], bytes(16), iteration_exponent=0)[0][0]) is None
    assert set_of("no words \ud800") is None
