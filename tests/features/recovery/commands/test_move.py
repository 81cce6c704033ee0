"""``lichen identity move`` asks first, and finishes instead of moving twice."""

import itertools
import shutil
import signal
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from lichen.feed.identity import generate_identity

pytestmark = pytest.mark.slow


ANA, BO = (generate_identity(bytes([number]) * 32).id for number in (1, 2))
KILLER = """
import itertools, os, signal, sys
from lichen.cli.main import run
from lichen.store.local import Local
from lichen.store.log import LogWriter

steps, last = itertools.count(), int(sys.argv[1])

def step():
    if next(steps) == last:
        os.kill(os.getpid(), signal.SIGKILL)

def stepping(function):
    def wrapped(*args, **named):
        step()
        result = function(*args, **named)
        step()
        return result
    return wrapped

LogWriter.append, Local._put = stepping(LogWriter.append), stepping(Local._put)
sys.addaudithook(lambda event, _: event in {"os.rename", "os.remove", "os.rmdir"} and step())
sys.exit(run(sys.argv[2:]))
"""


def test_it_previews_asks_and_moves_once(lichen: Any, tmp_path: Path) -> None:
    home = "--home", str(tmp_path / "home")
    for feed in ANA, BO:
        lichen("follow", feed, *home)
    old = lichen("whoami", *home).out.strip()
    preview = lichen("identity", "move", "--dry-run", "--without", "2", *home).out
    assert (ANA[:6] in preview, BO[:6] in preview, old in preview) == (True, False, True)
    unasked = lichen("identity", "move", *home)
    assert (unasked.code, "--yes" in unasked.err) == (2, True)
    assert lichen("identity", "move", "--from", ANA, *home).code == 4

    moved = lichen("identity", "move", "--yes", "--no-claim", *home)
    assert lichen("whoami", *home).out == moved.out != f"{old}\n"
    assert "lichen identity move --claim" in moved.err
    assert "your id stays" in lichen("identity", "move", "--yes", "-q", *home).err
    (result,) = lichen("identity", "move", "--yes", "--claim", "--json", *home).lines
    assert (result["old"], result["new"], result["isClaimed"]) == (old, moved.out.strip(), True)
    (again,) = lichen("identity", "move", "--yes", "--again", "--json", *home).lines
    assert again["old"] == result["new"]


@pytest.mark.campaign
def test_the_same_command_finishes_after_a_kill_at_any_step(lichen: Any, tmp_path: Path) -> None:
    before = tmp_path / "before"
    lichen("follow", ANA, "--home", str(before))
    old = lichen("whoami", "--home", str(before)).out.strip()
    for last in itertools.count():
        home = "--home", str(shutil.copytree(before, tmp_path / str(last)))
        command = "identity", "move", "--yes", "--json", *home
        killed = subprocess.run(
            [sys.executable, "-c", KILLER, str(last), *command], capture_output=True, check=False
        )
        (result,) = lichen(*command).lines
        assert (result["old"], lichen("whoami", *home).out.strip()) == (old, result["new"])
        authors = [message["value"]["author"] for message in lichen("log", "--json", *home).lines]
        assert sorted(authors) == sorted([old, *[result["new"]] * 4]), last
        if killed.returncode != -signal.SIGKILL:
            break
    assert (killed.returncode, last > 10) == (0, True)
