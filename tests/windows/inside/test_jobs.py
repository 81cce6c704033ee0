"""The job object of a limited process. Wine neither enforces nor reports its limits."""

import asyncio
import sys
from unittest.mock import Mock

import psutil
import pytest
import win32api
import win32con
import win32job
from windows_user import until

from lichen.system.processes import start_limited

PARENT = """
import subprocess, sys, time
child = subprocess.Popen([sys.executable, "-c", "import time; time.sleep(600)"])
print(child.pid, flush=True)
time.sleep(600)
"""


def test_a_limited_process_and_its_child_share_a_job_and_end_together(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    set_limits = Mock(wraps=win32job.SetInformationJobObject)
    monkeypatch.setattr(win32job, "SetInformationJobObject", set_limits)

    async def scene() -> int:
        group = await start_limited((sys.executable, "-c", PARENT), None, 512 << 20, 30)
        try:
            child = int(await group.process.stdout.readline())
            for pid in (group.process.pid, child):
                handle = win32api.OpenProcess(win32con.PROCESS_QUERY_INFORMATION, False, pid)
                assert win32job.IsProcessInJob(handle, group._job)
        finally:
            group.kill()
            await group.process.communicate()
        assert group.is_cut_off
        return child

    child = asyncio.run(scene())
    until(lambda: not psutil.pid_exists(child))
    limits = set_limits.call_args.args[2]
    basic = limits["BasicLimitInformation"]
    assert (limits["ProcessMemoryLimit"], basic["PerProcessUserTimeLimit"]) == (
        512 << 20,
        3 * 10**8,
    )
    assert basic["LimitFlags"] & win32job.JOB_OBJECT_LIMIT_PROCESS_MEMORY
    assert basic["LimitFlags"] & win32job.JOB_OBJECT_LIMIT_PROCESS_TIME
