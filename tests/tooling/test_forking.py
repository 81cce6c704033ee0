"""A forked process behaves like one that was really started."""

import os
import signal
import subprocess
import sys
from pathlib import Path
from typing import Any

import forking
import pytest
import timeouts
from sizes import IS_FULL

pytestmark = pytest.mark.slow


CAN_FORK = sys.platform == "linux" and not IS_FULL
INHERITED = """
import atexit, os, sys, threading, time
print(__name__, sys.argv, sys.path[0], os.getppid(), os.getpgrp(), os.getcwd(), os.umask(0))
print(sorted(os.environ.items()), time.tzname, sorted(os.listdir("/dev/fd")), input())
print(sys.stdout.line_buffering, sys.stdout.encoding, sys.stderr.errors, file=sys.stderr)
atexit.register(print, "last")
threading.Thread(target=lambda: print(threading.main_thread().join())).start()
"""
LIMITS = """
from lichen.node.interface import peer
from lichen.node.runtime import limits
print(*peer.Peer.folded_all.__defaults__, limits.SUSPENDED_S_MIN)
"""


def is_forked(**options: Any) -> bool:
    command = [sys.executable, "-c", "import sys; sys.exit('lichen' in sys.modules)"]
    return bool(forking.run(command, check=False, **options).returncode)


@pytest.mark.parametrize("end", ["", "sys.exit(7)", "sys.exit('why')", "os.kill(os.getpid(), 9)"])
def test_a_fork_inherits_prints_and_ends_as_a_real_start_does(end: str, tmp_path: Path) -> None:
    command = [sys.executable, "-c", INHERITED + end, "Zoë", tmp_path]
    options = {"cwd": tmp_path, "env": os.environ | {"TZ": "JST-9"}, "input": b"typed\n"}
    real, forked = (
        vars(run(command, capture_output=True, check=False, **options))
        for run in (subprocess.run, forking.run)
    )
    assert b"Traceback" not in real["stderr"]
    assert forked == real


def test_an_error_fails_the_process() -> None:
    ended = forking.run([sys.executable, "-c", "1 / 0"], capture_output=True, check=False)
    assert ended.returncode == 1
    assert b"ZeroDivisionError" in ended.stderr


def test_a_session_can_be_killed_as_soon_as_it_is_started() -> None:
    command = [sys.executable, "-c", "input()"]
    with forking.spawn(command, stdin=subprocess.PIPE, start_new_session=True) as process:
        os.killpg(process.pid, signal.SIGTERM)
        assert process.wait() == -signal.SIGTERM


def test_a_start_is_real_where_a_fork_would_differ() -> None:
    assert is_forked() == CAN_FORK
    assert not is_forked(env=os.environ | {"LICHEN_LANGUAGE": "de"})
    assert not is_forked(env=os.environ | {"PYTHONHASHSEED": "4711"})
    assert not is_forked(process_group=0)


@pytest.mark.real_start
def test_a_test_can_ask_for_real_starts() -> None:
    assert not is_forked()


@pytest.mark.parametrize("run", [subprocess.run, forking.run], ids=["real", "forked"])
def test_children_have_the_raised_timeouts(run: Any) -> None:
    output = run([sys.executable, "-c", LIMITS], capture_output=True, check=True).stdout
    assert [*map(float, output.split())] == [timeouts.ANSWER_S, timeouts.STALL_S]


def test_every_raised_timeout_exists(real_timeouts: None) -> None:
    assert len(timeouts.REAL) == sum(map(len, timeouts.RAISED.values()))
    assert None not in timeouts.REAL.values()


def test_a_test_can_ask_for_real_timeouts(real_timeouts: None) -> None:
    output = forking.run([sys.executable, "-c", LIMITS], capture_output=True, check=True).stdout
    assert max(map(float, output.split())) < timeouts.ANSWER_S
