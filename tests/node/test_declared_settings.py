"""Each setting that a user chooses is declared once, and read only through its declaration."""

import ast
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

import lichen
from lichen.api.saved_settings import SAVED
from lichen.cli.settings import START
from lichen.node.net import lan
from lichen.node.runtime import declared_settings as declared

SOURCE = Path(lichen.__file__).parent


def names_passed_to(*functions: str) -> Iterator[str]:
    """Yield the first argument of each call of some functions in the source, if that is a text."""
    for path in SOURCE.rglob("*.py"):
        source = path.read_text("utf-8")
        if not any(f"{name}(" in source or f"{name}[" in source for name in functions):
            continue
        for node in ast.walk(ast.parse(source)):
            match node:
                case ast.Call(func=function, args=[ast.Constant(value=str(name)), *_]):
                    if ast.unparse(function).partition("[")[0].rpartition(".")[2] in functions:
                        yield name


def test_no_name_is_declared_twice_or_used_without_its_declaration() -> None:
    declarations = Counter(names_passed_to("Setting"))
    assert [name for name, count in declarations.items() if count > 1] == []
    assert {*SAVED, *(flag.name for flag in START), "theme", "language"} <= declarations.keys()
    assert declarations.keys() & set(names_passed_to("setting", "set_setting")) == set()
    assert declared.LAN.allowed == lan.CHOICES


@pytest.mark.parametrize(
    ("setting", "saved", "expected"),
    [
        (declared.HOPS, 0, 0),
        (declared.HOPS, None, 2),
        (declared.HOPS, True, 2),
        (declared.HOPS, "3", 2),
        (declared.HOPS, 9, 2),
        (declared.PUBS, False, False),
        (declared.PUBS, 0, True),
        (declared.LANGUAGE, "de", "de"),
        (declared.LANGUAGE, "xx", ""),
        (declared.LANGUAGE, ["de"], ""),
    ],
)
def test_an_invalid_value_reads_as_the_default(setting: Any, saved: Any, expected: Any) -> None:
    local = SimpleNamespace(setting={setting.name: saved}.get)
    assert setting.read(local) == expected
    assert setting.is_saved(local) == (saved == expected)
