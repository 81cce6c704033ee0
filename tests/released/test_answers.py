"""Methods, commands and pages answer on the release's data as the release did."""

import json
from collections.abc import Iterable
from typing import Any

import pytest
from corrections import unexplained
from releases import RELEASES, Release, since
from replay import READING, Machine, Peer, ask_server
from replayed_stories import STORIES
from saved_answers import differences
from transcript import Transcript

LINES_MAX = 4
"""Differences that are printed for one question."""
WRITING = [
    (each, group) for each in RELEASES for group in each.load("answers") if group not in READING
]
PLAYED = [(each, name) for each in since("d883760c") for name in each.load("stories")]


def compare(release: Release, answers: Iterable[tuple[list[Any], Any, Any]]) -> None:
    """Take each question with the saved and the present answer, and fail with the differences."""
    broken = []
    for question, saved, found in answers:
        lines = (f"{release.label(question)} -> {line}" for line in differences(saved, found))
        broken += unexplained(release, lines)[:LINES_MAX]
    if broken:
        pytest.fail("\n".join(broken), pytrace=False)


def check(release: Release, peer: Peer, group: str) -> None:
    pairs = release.load("answers")[group]
    compare(release, ((each, saved, peer.answer(group, each)) for each, saved in pairs))


@pytest.fixture(scope="module")
def peer(shared_machine: Machine) -> Peer:
    return shared_machine.enter_context(shared_machine.peer("anna"))


@pytest.mark.parametrize("group", READING)
def test_reading(release: Release, peer: Peer, group: str) -> None:
    check(release, peer, group)


def test_methods_and_routes_exist(release: Release, peer: Peer) -> None:
    saved = release.load("interface")
    assert list(differences(saved["methods"], peer.kinds)) == []
    assert {*saved["routes"]} - {*peer.routes()} == set()


def test_views_rebuilt_from_the_log_give_the_same_answers(
    release: Release, machine: Machine
) -> None:
    for name in ("views.db", "private.db"):
        (machine.folder / "anna" / name).unlink()
    with machine.peer("anna") as peer:
        check(release, peer, "reads")


@pytest.mark.parametrize("kind", ["room", "pub"])
def test_a_server_starts_and_knows_its_members(
    release: Release, machine: Machine, kind: str
) -> None:
    questions, saved = release.load("servers")[kind]
    assert release.ids["ben"] in json.dumps(saved["commands"][f"{kind} members"])
    compare(release, [([kind], saved, ask_server(machine, kind, questions))])


@pytest.mark.parametrize(("release", "group"), WRITING, ids=str)
def test_writing(release: Release, machine: Machine, group: str) -> None:
    with machine.peer("anna") as peer:
        check(release, peer, group)


@pytest.mark.parametrize(("release", "name"), PLAYED, ids=str)
def test_a_story(release: Release, machine: Machine, name: str) -> None:
    transcript, saved = Transcript(machine, release.ids), release.load("stories")[name]
    STORIES[name](transcript)
    compare(release, (([each], saved[each], transcript.answers.get(each)) for each in saved))


@pytest.mark.parametrize(
    ("saved", "found", "count"),
    [
        ({"a": [1, "<string>"]}, {"a": [1.0, "text"], "new": 2}, 0),
        ({"a": None}, {"b": None}, 1),
        ({"a": 1, "b": False}, {"a": True, "b": 0}, 2),
        ("<number>", "1", 1),
        ([1, 2], [2, 1], 2),
        ([], [1], 1),
        (["<at least>", 1, 2, 3], [4, 2, 1], 1),
        ([{"check": 1}, {"check": 2}], [{"check": 3}, {"check": 1}], 1),
    ],
)
def test_only_additions_pass_the_comparison(saved: Any, found: Any, count: int) -> None:
    assert len(list(differences(saved, found))) == count
