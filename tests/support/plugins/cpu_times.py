"""Measures the CPU time of each file, children included, and starts the slowest files first."""

import os
from collections import Counter
from collections.abc import Generator
from contextlib import suppress
from pathlib import Path

import psutil
import pytest

SAVED = Path(__file__).resolve().parents[2] / "durations.txt"
SAVED_S_MIN = 3
"""The order of quicker files hardly matters."""


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--cpu-times", type=int, default=0, metavar="N", help="show the N files that use most CPU"
    )
    parser.addoption("--save-durations", action="store_true", help=f"update tests/{SAVED.name}")


def pytest_configure(config: pytest.Config) -> None:
    config.pluginmanager.register(Times())


def file_of(test: pytest.Item | pytest.TestReport) -> str:
    return test.nodeid.partition("::")[0]


def read_durations() -> dict[str, float]:
    return {
        file: float(seconds) for seconds, file in map(str.split, SAVED.read_text().splitlines())
    }


def used_s() -> float:
    """Return the CPU time of this process and its descendants, running or ended."""
    total = sum(os.times()[:4])
    for child in psutil.Process().children(recursive=True):
        with suppress(psutil.Error):
            total += sum(child.cpu_times()[:4])
    return total


class Times:
    """Workers add a file's CPU time to its last report, and the main process sums them."""

    def __init__(self) -> None:
        self._before_s = self._final_s = 0.0
        self._is_last_of_file = False
        self._cpu_s: Counter[str] = Counter()
        self._wall_s: Counter[str] = Counter()

    @pytest.hookimpl(trylast=True)
    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> None:
        saved = read_durations()
        items.sort(key=lambda item: -saved.get(file_of(item), 0))

    def pytest_collection_finish(self) -> None:
        self._before_s = used_s()

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_teardown(self, item: pytest.Item, nextitem: pytest.Item | None) -> None:
        self._is_last_of_file = nextitem is None or nextitem.path != item.path
        if nextitem is None:  # the browser is about to end, and its time would be lost
            self._final_s = used_s()

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self) -> Generator[None, pytest.TestReport, pytest.TestReport]:
        report = yield
        if report.when == "teardown" and self._is_last_of_file:
            before_s, self._before_s = self._before_s, self._final_s or used_s()
            # A descendant that has lost its parent takes its time with it.
            report.cpu_s = max(0, self._before_s - before_s)
        return report

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        self._cpu_s[file_of(report)] += getattr(report, "cpu_s", 0)
        self._wall_s[file_of(report)] += report.duration

    def pytest_terminal_summary(
        self, terminalreporter: pytest.TerminalReporter, config: pytest.Config
    ) -> None:
        if hasattr(config, "workerinput"):
            return
        if count := config.getoption("cpu_times"):
            terminalreporter.section("seconds by file: CPU with children, and elapsed")
            for file, seconds in self._cpu_s.most_common(count):
                terminalreporter.line(f"{seconds:7.1f} {self._wall_s[file]:7.1f}  {file}")
            terminalreporter.line(f"{self._cpu_s.total():7.1f} {self._wall_s.total():7.1f}  all")
        if config.getoption("save_durations"):
            self._save(config.rootpath)

    def _save(self, project: Path) -> None:
        lines = (
            f"{seconds:3.0f} {file}\n"
            for file, seconds in sorted({**read_durations(), **self._wall_s}.items())
            if seconds >= SAVED_S_MIN and (project / file).exists()
        )
        SAVED.write_text("".join(lines))
