"""The delays of ``make campaign-delays`` reach the threads of a peer in another process."""

import json
import os
import re
import subprocess
import sys
from pathlib import Path

import delays
import pytest

PROJECT = Path(__file__).resolve().parents[2]
RECORD_PAUSES = """
import json, sys, threading
import delays

pauses = []
def record(pause_s):
    method_name = sys._getframe(1).f_locals["method_name"]
    pauses.append((threading.current_thread().name, method_name, pause_s))
delays.sleep = record
"""
USE_PEER = """
import asyncio
from pathlib import Path
from lichen.api.sessions import LOCAL_API
from lichen.node.runtime.home import Home, Settings
from lichen.node.runtime.service import Service
from running_peers import Author

async def use_peer():
    service = Service(Home(Path(sys.argv[1])), Settings(port=0, host="127.0.0.1"), [], LOCAL_API)
    await service.open(is_online=False)
    await asyncio.wrap_future(service.store.ingest(Author(1).write(1)))
    await asyncio.wrap_future(service.store.wait_folded())
    await service.blobs.add(b"a file")
    await service.close()

delays.PAUSES_S = (0.001,)
asyncio.run(use_peer())
"""
USE_POOL = """
from concurrent.futures import ThreadPoolExecutor

with ThreadPoolExecutor(1) as pool:
    for _ in range(20):
        pool.submit(int)
"""


def pauses_of(program: str, seed: str, *arguments: Path) -> list[list[object]]:
    """Run a program in a new process; return the thread, method and length of each pause."""
    command = [sys.executable, "-c", f"{RECORD_PAUSES}{program}print(json.dumps(pauses))"]
    variables = os.environ | {delays.SEED_VARIABLE: seed}
    output = subprocess.check_output(
        [*command, *arguments], env=variables, cwd=PROJECT / "tests" / "support"
    )
    return json.loads(output)


def test_the_writer_and_the_workers_of_a_peer_pause(tmp_path: Path) -> None:
    pauses = pauses_of(USE_PEER, "1", tmp_path / "peer")
    assert {method for _, method, _ in pauses} == set(delays.DELAYED.values())
    assert {"store-writer", "asyncio_0"} <= {thread for thread, _, _ in pauses}


def test_the_seed_chooses_the_pauses() -> None:
    assert pauses_of(USE_POOL, "1") == pauses_of(USE_POOL, "1") != pauses_of(USE_POOL, "2")


def test_without_a_seed_nothing_pauses() -> None:
    assert pauses_of(USE_POOL, "") == []


def run_campaign(folder: Path, seed: str, exit_code: int) -> subprocess.CompletedProcess[str]:
    """Run the campaign with a stand-in for pytest, which prints its seed and exits."""
    program = folder / "pytest"
    program.write_text(f'#!/bin/sh\necho "pytest got ${delays.SEED_VARIABLE}"\nexit {exit_code}\n')
    program.chmod(0o700)
    command = ["make", "--old-file=needs-quick", "campaign-delays", f"BIN={folder}", f"SEED={seed}"]
    return subprocess.run(command, cwd=PROJECT, capture_output=True, text=True, check=False)


@pytest.mark.parametrize(("seed", "exit_code", "run_count"), [("", 0, 5), ("17", 0, 1), ("", 1, 1)])
def test_the_campaign_prints_each_seed_and_stops_at_a_failure(
    seed: str, exit_code: int, run_count: int, tmp_path: Path
) -> None:
    campaign = run_campaign(tmp_path, seed, exit_code)
    used_seeds = re.findall(r"SEED=(\d+)\npytest got \1\n", campaign.stdout)
    assert len(set(used_seeds)) == run_count
    assert not seed or used_seeds == [seed]
    assert bool(campaign.returncode) == bool(exit_code)
