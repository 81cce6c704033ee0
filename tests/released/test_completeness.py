"""A release has answered each of its methods, commands and JSON twins without an error."""

import re
from collections.abc import Iterator
from typing import Any

import pytest
from releases import Release, since

METHODS_LEFT_OUT = {
    "lichen.trust": "only its error is saved: the rest needs a peer that forges signatures",
}
COMMANDS_LEFT_OUT = {
    "lichen trust": "as for its method",
    "lichen reach on": "it asks the machine's router for a port",
    "lichen desktop install": "it registers a program with the machine's desktop",
    "lichen desktop uninstall": "it calls the user's systemd or launchd",
    "lichen service status": "only its error is saved: the rest needs systemd or launchd",
    "lichen service logs": "the same",
    "lichen demo": "it runs several peers with new data until it is interrupted",
    **{
        f"lichen lab sweep {name}": "slow; its `lab run` and the sweep of broadcast are saved"
        for name in ("degree", "election", "flood", "gossip", "joining", "topology")
    },
}
LATER_COMMANDS_LEFT_OUT = {
    f"lichen lab sweep {name}": "as for the other sweeps" for name in ("ants", "slime")
}
"""Further commands without a saved answer, in the releases since f7ebb7a9."""
TWINS_LEFT_OUT = {
    "/{:path}.json": "it stands for the pages that do not exist",
    "/write/held/{}.json": "a twin sees no held posts",
    "/activity/news.json": "its page has no template",
    "/private/key.json": "the same",
    "/blob/{}.json": "its page is a file",
    "/git/{}/raw.json": "the same",
}
"""The JSON twins that always answer with status 404, which is saved."""
LATER_TWINS_LEFT_OUT = {
    "/activity/subscription.json": "its page has no template",
    "/circles/{}/chat-row.json": "its page is a part of another",
}
"""Further JSON twins that always answer with status 404, in the releases since a7f43747."""

pytestmark = pytest.mark.parametrize("release", since("d883760c"), ids=str)


def saved_answers(release: Release) -> Iterator[tuple[str, Any]]:
    """Yield the method, command line or path of each question, and its answer."""
    for group, pairs in release.load("answers").items():
        for question, answer in pairs:
            is_command = group.endswith("commands")
            yield " ".join(["lichen", *question]) if is_command else question[0], answer
    for answers in release.load("stories").values():
        yield from ((label.partition(": ")[2], answer) for label, answer in answers.items())
    for kind, (_, saved) in release.load("servers").items():
        yield f"lichen {kind} start", saved["started"]
        yield from ((f"lichen {line}", answer) for line, answer in saved["commands"].items())


def answered(release: Release) -> set[str]:
    return {
        question
        for question, answer in saved_answers(release)
        if "error" not in answer and not answer.get("exit") and answer.get("status", 200) < 400
    }


def test_methods(release: Release) -> None:
    assert release.load("interface")["methods"].keys() - answered(release) == {*METHODS_LEFT_OUT}


def test_commands(release: Release) -> None:
    """A command and its synonyms count as one. ``test_names.py`` checks that they still are."""
    commands = release.load("interface")["commands"]
    lines = answered(release)
    groups = {command.rpartition(" ")[0] for command in commands}
    begun = {" ".join(line.split()[:count]) for line in lines for count in range(5)}
    synonyms = release.load("interface").get("synonyms", {})
    covered = {synonyms.get(prefix, prefix) for prefix in begun}
    later = LATER_COMMANDS_LEFT_OUT if release in since("f7ebb7a9") else {}
    assert commands.keys() - groups - synonyms.keys() - covered == {*COMMANDS_LEFT_OUT, *later}


def test_json_twins(release: Release) -> None:
    routes = release.load("interface")["routes"]
    twins = {route[4:] for route in routes if route.startswith("GET ") and route.endswith(".json")}

    def twin_of(path: str) -> str:
        """Return the most specific route: ``/circles/new`` is no answer of ``/circles/{}``."""
        patterns = {twin: twin.replace("{:path}", ".*").replace("{}", "[^/]+") for twin in twins}
        fitting = [twin for twin, pattern in patterns.items() if re.fullmatch(pattern, path)]
        return max(fitting, key=lambda twin: len(re.sub(r"\{.*?\}", "", twin)))

    paths = {
        question.partition("?")[0] for question in answered(release) if question.startswith("/")
    }
    later = LATER_TWINS_LEFT_OUT if release in since("a7f43747") else {}
    assert twins - {*map(twin_of, paths)} == {*TWINS_LEFT_OUT, *later}
