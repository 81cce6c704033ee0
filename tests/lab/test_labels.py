"""Labels become descriptions."""

import pytest

from lichen.lab.labels import spell_out

TERMS = {"n = {}": "{} peers", "peers": "people", "C": "clustering", "C(0)": "ring"}


@pytest.mark.parametrize(
    ("label", "words"),
    [
        ("C, n = 1,000, n = 0.5", "clustering, 1,000 peers, 0.5 peers"),
        ("C(0) of peers", "ring of people"),
        ("TCP, mean = 3", "TCP, mean = 3"),
    ],
)
def test_whole_terms_are_replaced_once_and_the_longest_first(label: str, words: str) -> None:
    assert spell_out(label, TERMS) == words
