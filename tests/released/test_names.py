"""Python names, module paths, commands and flags of the release are still there."""

import json
from pathlib import Path
from typing import Any

import pytest
import surface
from corrections import unexplained
from releases import RELEASES, Release, public_names, since
from replay import Machine
from saved_answers import differences


def run_surface(machine: Machine, action: str, saved: Any = None) -> Any:
    return json.loads(machine.python(surface.__file__, action, text=json.dumps(saved)))


def test_names_have_their_members_and_parameters(release: Release, shared_machine: Machine) -> None:
    assert run_surface(shared_machine, "check", release.load("interface")["names"]) == []


def test_commands_have_their_flags_and_arguments(release: Release, shared_machine: Machine) -> None:
    saved = release.load("interface")["commands"]
    actual = run_surface(shared_machine, "commands")
    assert unexplained(release, differences(saved, actual)) == []


@pytest.mark.parametrize("release", since("b76538dc"), ids=str)
def test_synonyms_still_mean_the_same_command(release: Release, tmp_path: Path) -> None:
    present = run_surface(Machine(tmp_path), "synonyms")
    for synonym, command in release.load("interface")["synonyms"].items():
        assert present.get(synonym, synonym) == present.get(command, command)


@pytest.mark.parametrize("release", since("d883760c"), ids=str)
def test_attributes_that_only_instances_have_are_still_public(release: Release) -> None:
    """``tests/sdk`` compares the present list with the code."""
    present = public_names(Path(__file__).parents[1] / "sdk" / "public.txt")
    of_classes = release.load("interface")["names"]
    for name, members in public_names(release.folder / "public.txt").items():
        assert members - of_classes[name].keys() <= present.get(name, set()), name


def test_every_module_path_can_be_imported(tmp_path: Path) -> None:
    paths = [path for release in RELEASES for path in release.load("interface")["modules"]]
    assert run_surface(Machine(tmp_path), "import", paths) == []


@pytest.mark.parametrize(
    ("function", "fits"),
    [
        (lambda a, b=0, new=0, *, c=0: None, True),
        (lambda a, renamed=0, *, b=0, c=0: None, True),
        (lambda a, renamed=0, *, c=0: None, False),
        (lambda a, b, *, c=0: None, False),
        (lambda a, new=0, b=0, *, c=0: None, False),
        (lambda a, *, b=0, c=0: None, False),
        (lambda a, b=0: None, False),
    ],
)
def test_a_changed_signature_is_noticed(function: Any, fits: bool) -> None:
    saved = surface.describe(lambda a, b=0, *, c=0: None)
    assert fits != any(surface.check("function", function, saved))
