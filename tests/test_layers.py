"""A module that is named in a string or a stub obeys the same order as one that is imported."""

import re
import tomllib
from collections.abc import Iterator
from pathlib import Path

import lichen

SOURCE = Path(lichen.__file__).parent
PROJECT = tomllib.loads((Path(__file__).parents[1] / "pyproject.toml").read_text("utf-8"))
NAMED = re.compile(r'"lichen\.([\w.]+)')
IN_STUB = re.compile(r"^from lichen\.([\w.]+)", re.MULTILINE)
ALLOWED = {
    # The registry of commands loads the tables of the program, the features and the apps.
    ("cli.tree", "program"),
    ("cli.tree", "features"),
    ("cli.tree", "apps"),
    # The SDK offers the framework for commands, and one name of a feature.
    ("sdk.cli", "cli"),
    ("sdk.__init__", "features"),
    # Autostart entries run ``python -m lichen.cli.background``, in a process of its own.
    ("node.runtime.autostart", "cli"),
    # These compare the package of an app with the prefix of the built-in ones.
    ("node.interface.app", "apps"),
    ("sdk.testing", "apps"),
}


def heights() -> Iterator[dict[str, int]]:
    """Yield the height of each package in each contract of layers."""
    for contract in PROJECT["tool"]["importlinter"]["contracts"]:
        if contract["type"] == "layers":
            (container,) = contract["containers"]
            yield {
                f"{container}.{name}.": height
                for height, layer in enumerate(reversed(contract["layers"]))
                for name in layer.split(" | ")
            }


def is_upward(module: str, target: str) -> bool:
    for layers in heights():
        ends = [
            height
            for name in (module, target)
            for package, height in layers.items()
            if f"lichen.{name}.".startswith(package)
        ]
        if len(ends) == 2 and ends[0] < ends[1]:
            return True
    return False


def test_the_order_is_that_of_the_contracts() -> None:
    assert is_upward("api.status", "features.reach.reach")
    assert is_upward("features.recovery.backups", "features.hosting.backups")
    assert not is_upward("features.hosting.backups", "features.recovery.backups")
    assert not is_upward("program.web_app", "web.frame")


def test_no_string_names_a_module_above_it() -> None:
    upward_references = set()
    for file in [*SOURCE.rglob("*.py"), *SOURCE.rglob("*.pyi")]:
        module = ".".join(file.relative_to(SOURCE).with_suffix("").parts)
        pattern = IN_STUB if file.suffix == ".pyi" else NAMED
        for target in pattern.findall(file.read_text("utf-8")):
            if is_upward(module, target):
                upward_references.add((module, target.partition(".")[0]))
    assert upward_references == ALLOWED
