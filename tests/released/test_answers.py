"""Reading methods, rooms and pubs answer on a release's data as the release did."""

import json
from collections.abc import Iterable
from typing import Any

import pytest
from corrections import present_form, unexplained
from releases import Release
from replay import Machine, ask_server
from saved_answers import differences

pytestmark = pytest.mark.slow


LINES_MAX = 4
"""Differences that are printed for one question."""


def compare(release: Release, answers: Iterable[tuple[list[Any], Any, Any]]) -> None:
    """Take each question with the saved and the present answer, and fail with the differences."""
    broken = []
    for question, saved, actual in answers:
        lines = (f"{release.label(question)} -> {line}" for line in differences(saved, actual))
        broken += unexplained(release, lines)[:LINES_MAX]
    if broken:
        pytest.fail("\n".join(broken), pytrace=False)


def check_reading_methods(release: Release, machine: Machine) -> None:
    with machine.peer("anna") as peer:
        answers = [
            (call, saved, peer.answer_call(*present_call))
            for call, saved in release.load("answers")["reads"]
            if (present_call := present_form(call))
        ]
    compare(release, answers)


def test_reading_methods(release: Release, shared_machine: Machine) -> None:
    check_reading_methods(release, shared_machine)


def test_views_rebuilt_from_the_log_give_the_same_answers(
    release: Release, machine: Machine
) -> None:
    for name in ("views.db", "private.db"):
        (machine.folder / "anna" / name).unlink()
    check_reading_methods(release, machine)


@pytest.mark.parametrize("kind", ["room", "pub"])
def test_a_server_starts_and_knows_its_members(
    release: Release, shared_machine: Machine, kind: str
) -> None:
    questions, saved = release.load("servers")[kind]
    assert release.ids["ben"] in json.dumps(saved["commands"][f"{kind} members"])
    compare(release, [([kind], saved, ask_server(shared_machine, kind, questions))])


@pytest.mark.parametrize(
    ("saved", "found", "count"),
    [
        ({"a": [1, "<string>"]}, {"a": [1.0, "text"], "new": 2}, 0),
        ({"a": None}, {"b": None}, 1),
        ({"a": 1, "b": False}, {"a": True, "b": 0}, 2),
        ("<number>", "1", 1),
        ([1, 2], [2, 1], 2),
        ([], [1], 1),
        (['{"@context":1,"@graph":[1,', "2]}"], ['{"@context":1,"@graph":[3,2]}'], 1),
        (["<at least>", 1, 2, 3], [4, 2, 1], 1),
        ([{"check": 1}, {"check": 2}], [{"check": 3}, {"check": 1}], 1),
    ],
)
def test_only_additions_pass_the_comparison(saved: Any, found: Any, count: int) -> None:
    assert len(list(differences(saved, found))) == count
