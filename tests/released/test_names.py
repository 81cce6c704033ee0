"""Python names, module paths, commands and flags of the release are still there."""

import json
import re
from pathlib import Path
from typing import Any

import pytest
import surface
from corrections import CORRECTIONS
from replay import Machine, load
from saved_answers import differences

SAVED = load("interface")


def run_surface(folder: Path, action: str, saved: Any = None) -> Any:
    return json.loads(Machine(folder).python(surface.__file__, action, text=json.dumps(saved)))


def test_names_have_their_members_and_parameters(tmp_path: Path) -> None:
    assert run_surface(tmp_path, "check", SAVED["names"]) == []


def test_every_module_path_can_be_imported(tmp_path: Path) -> None:
    assert run_surface(tmp_path, "import", SAVED["modules"]) == []


def test_commands_have_their_flags_and_arguments(tmp_path: Path) -> None:
    lines = differences(SAVED["commands"], run_surface(tmp_path, "commands"))
    assert [line for line in lines if not any(re.search(each, line) for each in CORRECTIONS)] == []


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
