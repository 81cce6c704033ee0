"""Which value a ref has, and which names and packs are accepted."""

from itertools import permutations

import pytest

from lichen.apps.git import rules, values
from lichen.apps.git.content import Update, is_ref_name, parse_update
from lichen.apps.git.team.rules import Trust

MAIN = "refs/heads/main"


def push(key: str, sha: str | None, *after: str, at: int = 0) -> Update:
    """``a2`` is the second update of ``a``; the commit ``xy`` descends from ``x``."""
    return Update(key, key[0], int(key[1]), at, {MAIN: sha}, after)


AGREED = [push("c1", "x"), push("a1", "xy", "c1"), push("b1", "xy", "a1")]
"""Two have agreed on ``xy``, and the third is behind."""


@pytest.mark.parametrize(
    ("threshold", "updates", "expected"),
    [
        (1, [push("a1", "xy", at=9), push("a2", "x")], ["x"]),
        (1, [push("a1", "xy", at=9), push("b1", "z", "a1")], ["z"]),
        (1, [push("a1", "x"), push("s1", "y", "a1"), push("b1", "z", "s1")], ["z"]),
        (1, [push("a1", "x"), push("a2", "xy", at=2), push("b1", "xz", "a1", at=1)], ["xy", "xz"]),
        (1, [push("a1", "xy"), push("b1", "x", at=1)], ["xy"]),
        (1, [push("a1", "x"), push("b1", None, at=1)], ["x"]),
        (1, [push("a1", "x"), push("b1", None, "a1")], [None]),
        (2, [push("a1", "x"), push("s1", "x")], []),
        (2, [push("a1", "xyz"), push("b1", "xy"), push("c1", "x")], ["xy"]),
        (2, [push("a1", "x"), push("b1", "x"), push("b2", "z", "a1")], ["x"]),
        (2, [push("a1", "x"), push("b1", "x"), push("b2", None, "a1")], ["x"]),
        (2, [push("a1", "x"), push("b1", "x"), push("b2", None), push("a2", None)], [None]),
        (2, [*AGREED, push("a2", "xyp", "b1"), push("b2", "xyq", "a2")], ["xy"]),
        (2, [*AGREED, push("a2", "xp", "b1"), push("b2", "xq", "a2")], ["xy"]),
        (2, [*AGREED, push("a2", "x", "b1")], ["xy"]),
        (2, [*AGREED, push("a2", "x", "b1"), push("b2", "x", "a2")], ["x"]),
        (2, [*AGREED, push("a2", "xp", "b1"), push("b2", "xpq", "a2")], ["xp"]),
        (2, [*AGREED, push("c2", "xp", at=8), push("d1", "xp", at=9)], ["xp", "xy"]),
    ],
)
def test_value_is_the_same_in_any_order(
    threshold: int, updates: list[Update], expected: list
) -> None:
    trust = Trust("a", ("b", "c", "d"), (), tuple("abcd"), threshold, released=tuple("abcd"))
    for arrived in permutations(updates):
        ordered = rules.in_order(arrived)
        claims = [claim for claim in rules.claims_of(ordered) if claim.author != "s"]
        decided = values.decide(claims, rules.clocks_of(ordered, trust), trust, str.startswith)
        assert [claim.sha for claim in decided] == expected


def test_names_of_refs() -> None:
    bad = ["../../config", "a\nb", "a b", "-f", "a.lock", "a/", "a//b", ".a", "a@{1}", "\x1b[2J"]
    bad += ["\x9b2J", "a\u202eb", "\ud800", "HEAD", "a" * 300, "a:b", "a\\b", ""]
    assert not [name for name in bad if is_ref_name(f"refs/heads/{name}")]
    assert not any(map(is_ref_name, ["HEAD", "refs/heads", "refs/proposals/a/b", 3]))
    assert all(map(is_ref_name, ["refs/heads/größe/<b>", "refs/bugs/1", "refs/tags/v1.0-rc"]))


@pytest.mark.parametrize("odd", [None, 1, "x", [[]], [{"link": []}], {MAIN: "--all"}, {MAIN: {}}])
def test_members_of_the_wrong_type_are_absent(odd: object) -> None:
    content = dict.fromkeys(("refs", "packs", "indexes", "head", "repoBranch", "partial"), odd)
    content |= dict.fromkeys(("applied", "team", "echo"), odd)
    assert parse_update("k", "a", 1, 0, content) == Update("k", "a", 1)
