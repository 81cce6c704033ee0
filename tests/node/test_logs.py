"""What asyncio reports by itself reaches the process log without private text."""

import subprocess
import sys

import pytest

PROGRAM = """
import asyncio
from lichen.node.logs import log

def fail(text):
    raise ValueError(text)

async def fail_soon():
    await asyncio.sleep(0)
    fail("the key is under the mat")

async def main():
    {cause}
    for _ in range(5):
        await asyncio.sleep(0)

log.to_stderr("warning")
asyncio.run(main())
"""


@pytest.mark.parametrize(
    "cause",
    [
        "asyncio.shield(fail_soon()).cancel()",
        "asyncio.create_task(fail_soon())",
        "asyncio.get_running_loop().call_soon(fail, 'the key is under the mat')",
    ],
    ids=["shielded work", "forgotten task", "callback"],
)
def test_an_error_that_nobody_awaits_is_logged_without_its_message(cause: str) -> None:
    command = [sys.executable, "-c", PROGRAM.format(cause=cause)]
    logged = subprocess.run(command, capture_output=True, text=True, check=True).stderr
    assert "level=error event=unhandled" in logged
    assert "in fail" in logged
    assert "ValueError" in logged
    assert "under the mat" not in logged
