"""Methods, commands and pages answer on the release's data as the release did.

From b76538dc on, a run takes only a slice of what the previous release was asked too.
"""

import json
from collections.abc import Callable, Iterable
from typing import Any

import pytest
from corrections import unexplained
from releases import RELEASES, Release, since
from replay import READING, Machine, Peer, ask_server
from replayed_stories import STORIES
from saved_answers import differences
from sizes import sliced
from transcript import Transcript

LINES_MAX = 4
"""Differences that are printed for one question."""
PARTS = 24
"""The repeated questions are divided into this many slices."""


def chosen(release: Release, names_of: Callable[[Release], list[str]]) -> list[str]:
    """Return the names that are new in a release, and this run's slice of the others."""
    names = names_of(release)
    if release not in since("b76538dc"):
        return names
    earlier = {*names_of(RELEASES[RELEASES.index(release) - 1])}
    repeated = [name for name in names if name in earlier]
    left_out = {*repeated} - {*sliced(repeated, PARTS)}
    return [name for name in names if name not in left_out]


def writing_groups(release: Release) -> list[str]:
    return [group for group in release.load("answers") if group not in READING]


def story_names(release: Release) -> list[str]:
    return [*release.load("stories")]


WRITING = [(release, group) for release in RELEASES for group in chosen(release, writing_groups)]
PLAYED = [(release, name) for release in since("d883760c") for name in chosen(release, story_names)]


def compare(release: Release, answers: Iterable[tuple[list[Any], Any, Any]]) -> None:
    """Take each question with the saved and the present answer, and fail with the differences."""
    broken = []
    for question, saved, actual in answers:
        lines = (f"{release.label(question)} -> {line}" for line in differences(saved, actual))
        broken += unexplained(release, lines)[:LINES_MAX]
    if broken:
        pytest.fail("\n".join(broken), pytrace=False)


def check(release: Release, peer: Peer, group: str) -> None:
    pairs = release.load("answers")[group]
    compare(release, ((question, saved, peer.answer(group, question)) for question, saved in pairs))


@pytest.fixture(scope="module")
def peer(shared_machine: Machine) -> Peer:
    return shared_machine.enter_context(shared_machine.peer("anna"))


def test_reading_methods(release: Release, peer: Peer) -> None:
    check(release, peer, "reads")


@pytest.mark.parametrize("group", ["pages", "read commands"])
def test_reading(release: Release, peer: Peer, group: str) -> None:
    def labels_of(labelled_release: Release) -> list[str]:
        return [
            labelled_release.label(question)
            for question, _ in labelled_release.load("answers")[group]
        ]

    labels = {*chosen(release, labels_of)}
    pairs = [pair for pair in release.load("answers")[group] if release.label(pair[0]) in labels]
    compare(release, ((question, saved, peer.answer(group, question)) for question, saved in pairs))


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
    transcript = Transcript(machine, release.ids)
    saved = release.load("stories")[name]
    STORIES[name](transcript)
    compare(release, (([label], saved[label], transcript.answers.get(label)) for label in saved))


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
