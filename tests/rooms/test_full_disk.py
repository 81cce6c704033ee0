"""Rooms and pubs on a full disk: they say so, start, serve their members, and recover.

Each test runs ``full_disk.py`` in a private namespace with a small disk. That needs root on Linux.
"""

import os
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = [pytest.mark.slow, pytest.mark.unix("mounts a disk"), pytest.mark.needs("root")]

SCRIPT = Path(__file__).with_name("full_disk.py")
HELPERS = [str(SCRIPT.parents[1] / folder) for folder in ("js", "support")]


@pytest.mark.parametrize(
    "life",
    [
        *("stopped_room", "killed_room", "released_room", "room_without_inodes"),
        *("pub", "deleting_pub", "deleting_stopped_pub", "banning_pub", "banning_stopped_pub"),
        *("joining_pub", "flooded_pub", "flooded_stopped_pub", "removing_peer"),
    ],
)
def test_life_on_a_full_disk(tmp_path: Path, life: str) -> None:
    (tmp_path / "disk").mkdir()
    mount_and_run = 'mount -t tmpfs -o size=16m,nr_inodes=200 tmpfs "$3/disk" && exec "$@"'
    arguments = [sys.executable, str(SCRIPT), str(tmp_path), life]
    lived = subprocess.run(
        ["unshare", "-m", "sh", "-c", mount_and_run, "sh", *arguments],
        env={**os.environ, "PYTHONPATH": os.pathsep.join([os.environ["PYTHONPATH"], *HELPERS])},
        capture_output=True,
        text=True,
        timeout=240,
        check=False,
    )
    assert (lived.returncode, lived.stdout) == (0, "lived\n"), lived.stderr
