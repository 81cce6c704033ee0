"""Which name counts, and which names look alike."""

from typing import Any

import pytest

from lichen.people.confusables import shapes_of
from lichen.people.rules import Claim, rank_names

TALK = {"owner": "dinosaur", "a": "Mikey", "b": "Mikey"}
VIEW: Any = ("me", {"a", "b", "c", "d", "e", "owner"}, "owner")


@pytest.mark.parametrize(
    ("said", "name", "source"),
    [
        (TALK, "Mikey", "circle"),
        ({**TALK, "me": "Mike"}, "Mike", "mine"),
        ({**TALK, "b": None}, "dinosaur", "owner"),
        ({**TALK, "b": None, "x": "Mikey", "y": "Mikey"}, "dinosaur", "owner"),
        ({**TALK, "c": "dinosaur"}, "Mikey", "circle"),
        ({**TALK, "c": "dinosaur", "d": "dinosaur"}, "dinosaur", "circle"),
        ({**TALK, **dict.fromkeys("cde", "Mister")}, "Mister", "circle"),
        ({"a": "Mikey", "x": "Fool", "y": "Fool"}, "Mikey", "others"),
    ],
)
def test_the_name_that_counts(said: Any, name: str, source: str) -> None:
    claims = [Claim(*pair) for pair in said.items()]
    viewer, follows, owner = VIEW
    ranked = rank_names(claims, viewer, follows, owner)
    assert (ranked[0].text, ranked[0].source) == (name, source)
    private, *public = rank_names(claims[::-1], viewer, follows, owner, "Michael")
    assert (private.text, public) == ("Michael", ranked)


@pytest.mark.parametrize(
    ("one", "other", "is_alike"),
    [
        ("Bert", "\u0412\u0435rt", True),
        ("Nina", "\u039dina", True),
        ("DAVE", "\u13a0\u13aa\u13d9\u13ac", True),
        ("hugo", "\u0570\u057d\u0581\u0585", True),
        ("carl", "\u03f2arl", True),
        ("Olga", "O\u05d5ga", True),
        ("Anna", "An\u3164na\u2800", True),
        ("Emma", "\U0001d404rnma", True),
        ("\u0412\u0435\u0440\u0430", "\u0432\u0435\u0440\u0430", True),
        ("\u0643\u0631\u064a\u0645", "\u06a9\u0631\u06cc\u0645", True),
        ("\u529b", "\u30ab", True),
        ("Anna", "Anne", False),
        ("Nina", "Vina", False),
        ("\u0412\u0435\u0440\u0430", "\u041b\u0435\u0440\u0430", False),
        ("!", "?", False),
    ],
)
def test_names_that_look_alike(one: str, other: str, is_alike: bool) -> None:
    assert bool(shapes_of(one) & shapes_of(other)) == is_alike
