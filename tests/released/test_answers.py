"""Methods, commands and pages answer on the release's data as the release did."""

import json
import re
from collections.abc import Iterator
from typing import Any

import pytest
from corrections import CORRECTIONS
from replay import Machine, Peer, ask_server, load, unpack
from saved_answers import differences

ANSWERS = load("answers")
LINES_MAX = 4
"""Differences that are printed for one question."""
NAMES = {value: f"${name}" for name, value in load("ids").items() if isinstance(value, str)}


def label_of(question: list[Any]) -> str:
    """Return a question as it is written in ``recorder/questions.py``."""
    label = " ".join(each if isinstance(each, str) else json.dumps(each) for each in question)
    for key, name in NAMES.items():
        segment = key[1:44].replace("+", "-").replace("/", "_")
        label = label.replace(key, name).replace(f"/{segment}", f"/{name}")
    return label


def check(peer: Peer, group: str) -> None:
    found = peer.answers(group, [question for question, _ in ANSWERS[group]])
    broken = []
    for (question, saved), answer in zip(ANSWERS[group], found, strict=True):
        lines = [f"{label_of(question)} -> {line}" for line in differences(saved, answer)]
        lines = [line for line in lines if not any(re.search(each, line) for each in CORRECTIONS)]
        broken += lines[:LINES_MAX]
    if broken:
        pytest.fail("\n".join(broken), pytrace=False)


@pytest.fixture(scope="module")
def peer(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Peer]:
    with Machine(unpack("data", tmp_path_factory.mktemp("released"))).peer("anna") as running:
        yield running


@pytest.mark.parametrize("group", ["reads", "pages", "read commands"])
def test_reading(peer: Peer, group: str) -> None:
    check(peer, group)


@pytest.mark.parametrize("group", ["writes", "write commands"])
def test_writing(machine: Machine, group: str) -> None:
    with machine.peer("anna") as peer:
        check(peer, group)


def test_views_rebuilt_from_the_log_give_the_same_answers(machine: Machine) -> None:
    for name in ("views.db", "private.db"):
        (machine.folder / "anna" / name).unlink()
    with machine.peer("anna") as peer:
        check(peer, "reads")


def test_methods_and_routes_exist(peer: Peer) -> None:
    saved = load("interface")
    assert list(differences(saved["methods"], peer.kinds)) == []
    assert {*saved["routes"]} - {*peer.routes()} == set()


@pytest.mark.parametrize("kind", ["room", "pub"])
def test_a_server_starts_and_knows_its_members(machine: Machine, kind: str) -> None:
    questions, saved = load("servers")[kind]
    assert load("ids")["ben"] in json.dumps(saved["commands"][f"{kind} members"])
    assert list(differences(saved, ask_server(machine, kind, questions))) == []


@pytest.mark.parametrize(
    ("saved", "found", "count"),
    [
        ({"a": [1, "<string>"]}, {"a": [1.0, "text"], "new": 2}, 0),
        ({"a": None}, {"b": None}, 1),
        ({"a": 1, "b": False}, {"a": True, "b": 0}, 2),
        ("<number>", "1", 1),
        ([1, 2], [2, 1], 2),
        ([], [1], 1),
        ([{"check": 1}, {"check": 2}], [{"check": 3}, {"check": 1}], 1),
    ],
)
def test_only_additions_pass_the_comparison(saved: Any, found: Any, count: int) -> None:
    assert len(list(differences(saved, found))) == count
