"""Divides the tests between ``make test`` and ``make test-systems``, by ``tests/suites.toml``.

Tests whose needs the machine does not meet are left out and named. In CI they fail.
"""

import ast
import re
import tomllib
from collections import defaultdict
from collections.abc import Generator
from functools import cache
from pathlib import Path
from typing import NamedTuple

import needs
import pytest
import sizes

from lichen.system.locks import take_turn

FOLDER_NEEDS = {"browser": "chromium", "interop": "js", "namespaces": "root"}
SLICING = ("sliced", "crossed")
SIGNS_OF_SYSTEMS = re.compile(rb"mark\.needs|hypothesis|\b(?:sliced|crossed)\(")
"""Of the files that are not slow, the second suite imports only those that contain one of these."""


class Lists(NamedTuple):
    slow: list[str]
    main_paths: dict[str, list[str]]

    def all_main_paths(self) -> list[str]:
        return [path for paths in self.main_paths.values() for path in paths]


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--suite", choices=needs.OF_SUITE, help="run only the tests of this suite")


@cache
def read_lists(project: Path) -> Lists:
    return Lists(**tomllib.loads((project / "tests" / "suites.toml").read_text("utf-8")))


def is_in(container: str, name: str) -> bool:
    """Return whether a folder, file, test or case is the named one, or contains it."""
    return name == container or name.startswith(
        (f"{container}/", f"{container}::", f"{container}[")
    )


@cache
def name_of(path: Path, config: pytest.Config) -> str:
    return path.as_posix().removeprefix(f"{config.rootpath.as_posix()}/tests/")


@cache
def is_slow(path: Path, config: pytest.Config) -> bool:
    name = name_of(path, config)
    return any(is_in(slow_path, name) for slow_path in read_lists(config.rootpath).slow)


@cache
def main_paths_in(path: Path, config: pytest.Config) -> list[str]:
    name = name_of(path, config)
    return [
        main_path
        for main_path in read_lists(config.rootpath).all_main_paths()
        if is_in(name, main_path)
    ]


@cache
def needs_of_folder(path: Path, config: pytest.Config) -> set[str]:
    return {FOLDER_NEEDS[at] for at in FOLDER_NEEDS if is_in(at, name_of(path, config))}


def needs_of(item: pytest.Item) -> set[str]:
    marked = {name for marker in item.iter_markers("needs") for name in marker.args}
    return marked | needs_of_folder(item.path, item.config)


def is_quick(item: pytest.Item) -> bool:
    name = item.nodeid.removeprefix("tests/")
    is_main_path = any(
        is_in(main_path, name) for main_path in main_paths_in(item.path, item.config)
    )
    is_chosen = is_main_path or not is_slow(item.path, item.config)
    return is_chosen and needs_of(item) <= set(needs.OF_SUITE["quick"])


@cache
def slicing_parts(path: Path) -> set[str]:
    """Return the names of the tests in a file that take a slice, and ``""`` for any other code."""
    return {
        part.name if getattr(part, "name", "").startswith("test_") else ""
        for part in ast.parse(path.read_bytes()).body
        if any(isinstance(node, ast.Name) and node.id in SLICING for node in ast.walk(part))
    }


def is_varied(item: pytest.Function) -> bool:
    """Return whether a test may have other cases in another slice."""
    may_slice = any(hasattr(item.module, name) for name in SLICING)
    has_slices = may_slice and not slicing_parts(item.path).isdisjoint(("", item.originalname))
    return not sizes.IS_FULL and (has_slices or hasattr(item.obj, "is_hypothesis_test"))


def is_in_suite(item: pytest.Function, suite: str) -> bool:
    return is_quick(item) if suite == "quick" else not is_quick(item) or is_varied(item)


@cache
def is_imported_by(suite: str, path: Path, config: pytest.Config) -> bool:
    if is_slow(path, config):
        return suite != "quick" or bool(main_paths_in(path, config))
    return suite == "quick" or bool(SIGNS_OF_SYSTEMS.search(path.read_bytes()))


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Spare each suite from importing the files of the other."""
    suite = config.getoption("suite")
    if not suite or collection_path.suffix != ".py":
        return None
    return not is_imported_by(suite, collection_path, config) or None


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Function]) -> None:
    if suite := config.getoption("suite"):
        unseen = (item for item in items if not is_imported_by("systems", item.path, config))
        if lost := [item.nodeid for item in unseen if is_in_suite(item, "systems")]:
            raise pytest.UsageError(f"The second suite would miss {lost}; see SIGNS_OF_SYSTEMS.")
        items[:] = [item for item in items if is_in_suite(item, suite)]


@cache
def is_met(name: str, config: pytest.Config) -> bool:
    """Return whether a need is met. Before a suite, make has installed what it could."""
    need = needs.NEEDS[name]
    if config.getoption("suite"):
        return bool(need.is_met())
    with take_turn(Path(__file__)):
        return needs.provide(need)


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    for name in sorted(needs_of(item)):
        if not is_met(name, item.config):
            pytest.skip(f"These need {needs.NEEDS[name].what}. {needs.NEEDS[name].remedy}")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport() -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Turn a skipped test into a failure in CI, where everything needed must be installed."""
    report = yield
    if needs.IS_CI and report.skipped:
        report.outcome = "failed"
        report.longrepr = f"CI must be able to run this: {report.longrepr}"
    return report


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    """Name what was left out, and why."""
    files = defaultdict(list)
    for report in terminalreporter.stats.get("skipped", ()):
        files[report.longrepr[2].removeprefix("Skipped: ")].append(report.nodeid.split("::")[0])
    if files:
        terminalreporter.section("left out", yellow=True)
    for reason, names in sorted(files.items()):
        terminalreporter.line(reason)
        for name in sorted(set(names)):
            terminalreporter.line(f"{names.count(name):5} in {name}")
