"""Prepares this process and its children: the guard, timeouts, delays, reused work, forking."""

import os
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import suppress
from importlib import import_module
from pathlib import Path

import delays
import pytest
import timeouts
from forking.client import Server
from sizes import IS_FULL

STARTUP = str(Path(timeouts.__file__).parent)
SCRIPTS = ("lichen", "git-remote-ssb")

os.environ["PYTHONPATH"] = os.pathsep.join(filter(None, (STARTUP, os.getenv("PYTHONPATH"))))
# The tests expect English on any machine. The command line chooses its language on import.
os.environ["LICHEN_LANGUAGE"] = "en"
# Without bytecode on disk, each process compiles all that it imports.
os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
# Many containers set this. It would hide output that users never get to see.
os.environ.pop("PYTHONUNBUFFERED", None)


@pytest.fixture(autouse=True, scope="session")
def _fork_server() -> Iterator[Server | None]:
    if IS_FULL or sys.platform != "linux":
        yield None
        return
    with (
        # Not below pytest's folder: the path of a socket must be short.
        tempfile.TemporaryDirectory(prefix="lichen-") as folder,
        Server(Path(folder)) as server,
        pytest.MonkeyPatch.context() as patch,
    ):
        for name in SCRIPTS:
            server.write_stub(Path(sys.executable).with_name(name), Path(folder, name))
        patch.setenv("FORKED_SCRIPTS", folder)
        patch.setattr(subprocess.Popen, "_execute_child", lambda *args: server.execute_child(*args))  # noqa: PLW0108 (must bind)
        yield server


@pytest.fixture(autouse=True)
def _real_start(request: pytest.FixtureRequest, _fork_server: Server | None) -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        if _fork_server is not None and request.node.get_closest_marker("real_start"):
            patch.setattr(_fork_server, "is_used", False)
            patch.delenv("FORKED_SCRIPTS")
            patch.delenv(import_module("reuse").FOLDER)
        yield


@pytest.fixture(autouse=True, scope="module")
def _real_views(request: pytest.FixtureRequest) -> Iterator[None]:
    """Copy no empty database, and skip no check of a query, where those are among the subjects."""
    with pytest.MonkeyPatch.context() as patch:
        if request.node.nodeid.startswith(("tests/store/", "tests/crash/")):
            patch.setenv(import_module("reuse").NO_COPIES, "1")
        yield


@pytest.fixture
def real_timeouts(monkeypatch: pytest.MonkeyPatch) -> None:
    """Give this test and its children the timeouts and the network monitor that users have."""
    monkeypatch.setenv(timeouts.KEEP_REAL, "1")
    for module in timeouts.RAISED:
        import_module(module)
    for name, value in timeouts.REAL.items():
        monkeypatch.setattr(name, value)


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    """Say how to get the same delays again."""
    if delays.SEED:
        terminalreporter.line(f"To repeat these delays, set {delays.SEED_VARIABLE}={delays.SEED}")


def pytest_configure(config: pytest.Config) -> None:
    import reuse  # noqa: PLC0415 (imports Lichen, which must follow the lines above)

    if IS_FULL or sys.platform != "linux":
        return
    # A thread that is woken would preempt the one that holds the GIL, only to wait for it.
    with suppress(OSError):
        os.sched_setscheduler(0, os.SCHED_BATCH, os.sched_param(0))
    if reuse.FOLDER not in os.environ:
        folder = tempfile.TemporaryDirectory(prefix="lichen-")
        config.add_cleanup(folder.cleanup)
        os.environ[reuse.FOLDER] = folder.name
    reuse.install()
