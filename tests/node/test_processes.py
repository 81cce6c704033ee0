"""External programs that apps run, and their limits."""

import asyncio
import gc
import os
import sys
import time
from pathlib import Path

import psutil
import pytest

from lichen.node.interface.processes import run_limited

pytestmark = pytest.mark.slow


NEWLINE = os.linesep.encode()


def python(program: str) -> list[str]:
    return [sys.executable, "-c", program]


def test_input_and_output_are_passed(tmp_path: Path) -> None:
    program = "import os, sys; sys.stderr.write(os.getcwd()); print(sys.stdin.read().upper())"
    ended = asyncio.run(run_limited(python(program), data=b"abc", folder=tmp_path))
    assert (ended.code, ended.output) == (0, b"ABC" + NEWLINE)
    assert Path(ended.errors.decode()).samefile(tmp_path)


def test_it_need_not_read_everything(caplog: pytest.LogCaptureFixture) -> None:
    assert asyncio.run(run_limited(python(""), data=b"x" * (1 << 22))).code == 0
    gc.collect()  # asyncio then logs unretrieved errors
    assert caplog.records == []


def test_a_program_that_fails_says_so() -> None:
    ended = asyncio.run(
        run_limited(python("import sys; print('no', file=sys.stderr); sys.exit(7)"))
    )
    assert (ended.code, ended.errors) == (7, b"no" + NEWLINE)


@pytest.mark.parametrize(
    ("program", "limits"),
    [
        ("while True: pass", {"cpu_s": 1}),
        ("import time; time.sleep(60)", {"cpu_s": 1}),
        ("import sys\nwhile True: sys.stdout.write('x' * 65536)", {"output_bytes": 1 << 20}),
    ],
    ids=["computes", "sleeps", "writes"],
)
def test_an_endless_program_is_killed(
    program: str, limits: dict[str, int], monkeypatch: pytest.MonkeyPatch
) -> None:
    if "sleep" in program:
        monkeypatch.setattr("lichen.node.interface.processes.WAITS_PER_CPU_S", 0.1)
    assert asyncio.run(run_limited(python(program), **limits)).code is None  # type: ignore[arg-type]


@pytest.mark.skipif(sys.platform == "darwin", reason="there it is killed instead")
@pytest.mark.unix("Wine ignores the limits of jobs")
def test_its_memory_is_limited() -> None:
    ended = asyncio.run(run_limited(python("bytearray(1 << 30)"), memory_bytes=1 << 28))
    assert ended.code == 1
    assert b"MemoryError" in ended.errors


def _wait_for_text(file: Path) -> None:
    while not (file.exists() and file.read_text()):
        time.sleep(0.01)


@pytest.mark.parametrize(
    "turns", [pytest.param(2, marks=pytest.mark.unix("the program is still suspended then")), 50]
)
def test_its_children_are_killed_when_the_caller_is_cancelled(tmp_path: Path, turns: int) -> None:
    pid_file = tmp_path / "pid"
    program = (
        "import pathlib, subprocess\n"
        f"child = subprocess.Popen({python('import time; time.sleep(600)')!r})\n"
        f"pathlib.Path({str(pid_file)!r}).write_text(str(child.pid))\n"
        "child.wait()"
    )

    async def run() -> None:
        work = asyncio.create_task(run_limited(python(program)))
        for _ in range(turns):
            await asyncio.sleep(0)
        _wait_for_text(pid_file)  # blocks the loop while it is still connecting the pipes
        work.cancel()
        with pytest.raises(asyncio.CancelledError):
            await work

    asyncio.run(run())
    pid = int(pid_file.read_text())
    deadline = time.monotonic() + 30
    while _is_running(pid):
        assert time.monotonic() < deadline
        time.sleep(0.01)


def _is_running(pid: int) -> bool:
    try:  # the process that reaps orphans may be slow
        return psutil.Process(pid).status() != psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return False
