"""Divides the tests between ``make test`` and ``make test-systems``.

The first runs what is not marked ``slow``, and the tests marked ``main_path``. The second runs all
others, and again those whose cases depend on the commit. Of a file that is marked ``rotating``, it
runs a third and all that is marked ``vital``.

Tests whose needs the machine does not meet are left out and named. In CI they fail.
"""

import ast
import re
import zlib
from collections import defaultdict
from collections.abc import Generator
from functools import cache
from pathlib import Path

import needs
import pytest
import sizes

from lichen.system.locks import take_turn

FOLDER_NEEDS = {"browser": "chromium", "interop": "js", "namespaces": "root"}
SLICING = ("sliced", "crossed")
TURNS = 3
SLOW_FILE = re.compile(rb"(?m)^pytestmark = \[?\s*pytest\.mark\.(?:slow|campaign)\b")
"""The first suite does not import such a file, unless it has a main path."""
SIGNS_OF_SYSTEMS = re.compile(rb"mark\.(?:slow|needs)|hypothesis|\b(?:sliced|crossed)\(")
"""The second suite imports only the files that contain one of these."""


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--suite", choices=needs.OF_SUITE, help="run only the tests of this suite")


@cache
def needs_of_folder(path: Path, config: pytest.Config) -> set[str]:
    tests = config.rootpath / "tests"
    return {need for folder, need in FOLDER_NEEDS.items() if path.is_relative_to(tests / folder)}


def needs_of(item: pytest.Item) -> set[str]:
    marked = {name for marker in item.iter_markers("needs") for name in marker.args}
    return marked | needs_of_folder(item.path, item.config)


def is_quick(item: pytest.Item) -> bool:
    is_chosen = bool(item.get_closest_marker("main_path")) or not item.get_closest_marker("slow")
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


def is_rotating(item: pytest.Function) -> bool:
    """Return whether a test takes turns. So does a property that the first suite has run."""
    if is_quick(item):
        return hasattr(item.obj, "is_hypothesis_test")
    return bool(item.get_closest_marker("rotating")) and not item.get_closest_marker("vital")


def resting(items: list[pytest.Function]) -> set[pytest.Function]:
    """Return the rotating tests that this slice leaves out. Each file keeps at least one."""
    by_file = defaultdict(list)
    for item in sorted(items, key=lambda item: item.nodeid):
        if is_rotating(item):
            by_file[item.path].append(item)
    left_out = set()
    for path, tests in by_file.items():
        # Without a shift, one slice would get the larger part of every file.
        shift = zlib.crc32(path.name.encode())
        left_out |= {*tests} - {*sizes.sliced(tests, min(TURNS, len(tests)), shift)}
    return left_out


@cache
def is_imported_by(suite: str, path: Path) -> bool:
    source = path.read_bytes()
    if suite == "quick":
        return b"mark.main_path" in source or not SLOW_FILE.search(source)
    return bool(SIGNS_OF_SYSTEMS.search(source))


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Spare each suite from importing the files of the other."""
    suite = config.getoption("suite")
    if not suite or collection_path.suffix != ".py":
        return None
    return not is_imported_by(suite, collection_path) or None


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Function]) -> None:
    if suite := config.getoption("suite"):
        unseen = (item for item in items if not is_imported_by("systems", item.path))
        if lost := [item.nodeid for item in unseen if is_in_suite(item, "systems")]:
            raise pytest.UsageError(f"The second suite would miss {lost}; see SIGNS_OF_SYSTEMS.")
        chosen = [item for item in items if is_in_suite(item, suite)]
        left_out = resting(chosen) if suite == "systems" else set()
        items[:] = [item for item in chosen if item not in left_out]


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
