"""A suggestion is a likely meaning, or there is none."""

from collections.abc import Callable
from typing import Any

import pytest

from lichen.cli.exits import Exit
from lichen.cli.suggestions import COMMAND_MEANINGS, SUBCOMMAND_MEANINGS
from lichen.cli.tree import built_in_tree

Lichen = Callable[..., Any]


@pytest.mark.parametrize(
    ("typed", "offered"),
    [
        ("stauts", ": lichen status"),
        ("lgo", ": lichen log"),
        ("folow", ": lichen follow"),
        ("Post", ": lichen post"),
        ("posts", ": lichen post"),
        ("peer", ": lichen peers"),
        ("unlike", ": lichen like --undo"),
        ("pull", ": lichen sync"),
        ("circle craete", ": lichen circle create"),
        ("poll vote", ": lichen poll answer"),
        ("log --limt 3", " '--limit'?"),
        ("poll close x --force", " '--anyway'?"),
    ],
)
def test_likely(typed: str, offered: str, lichen: Lichen) -> None:
    ended = lichen(*typed.split())
    assert ended.code == Exit.USAGE
    assert f"Did you mean{offered}\n" in ended.err


@pytest.mark.parametrize(
    "typed",
    ["untrust", "report", "restart", "lock", "rebase", "add", "log --all", "poll close x --yes"],
)
def test_unlikely(typed: str, lichen: Lichen) -> None:
    ended = lichen(*typed.split())
    assert ended.code == Exit.USAGE
    assert "Did you mean" not in ended.err


def test_each_meaning_is_a_command_and_none_of_its_words_is(lichen: Lichen) -> None:
    for line, synonyms in COMMAND_MEANINGS.items():
        path, dashes, flag = line.partition(" --")
        assert dashes + flag in (ended := lichen("help", *path.split())).out, line
        assert ended.code == Exit.DONE, line
        assert not {*synonyms.split()} & built_in_tree().commands.keys()
    for typed, meant in SUBCOMMAND_MEANINGS.items():
        assert lichen("help", *typed.split()).code == Exit.USAGE, typed
        assert lichen("help", *meant.split()).code == Exit.DONE, meant
