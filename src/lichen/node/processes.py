"""Other programs, run by an app with limits on their memory, time and output.

A file made to harm whoever reads it ends such a process, not the peer.
"""

import asyncio
import os
import signal
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path

import msgspec

MEMORY_BYTES_MAX = 1 << 30
CPU_S_MAX = 30
OUTPUT_BYTES_MAX = 64 << 20
WAITS_PER_CPU_S = 3
"""How many times as long as it may compute a process may take, on a busy machine."""
_ERROR_BYTES_MAX = 64 * 1024
_READ_BYTES = 1 << 16
_LIMIT_CODES = (-signal.SIGXCPU, -signal.SIGKILL)
"""How the system ends what computes too long; any other signal is a fault of the program."""
# Some systems know not every limit; the others hold all the same.
_LIMITED = 'ulimit -c 0; ulimit -v "$1" 2>/dev/null; ulimit -t "$2"; shift 2; exec "$@"'


class Ended(msgspec.Struct, frozen=True):
    """What came of a process.

    ``code``: its exit code, less than 0 for the signal of a crash; None if a limit ended it.
    """

    code: int | None
    output: bytes
    errors: bytes


async def run_limited(
    arguments: Sequence[str],
    *,
    data: bytes = b"",
    folder: Path | None = None,
    memory_bytes: int = MEMORY_BYTES_MAX,
    cpu_s: int = CPU_S_MAX,
    output_bytes: int = OUTPUT_BYTES_MAX,
) -> Ended:
    """Run a program with ``data`` as its standard input, and return what it wrote.

    Its session is its own: what it started ends with it, also when the caller is cancelled.
    """
    start = asyncio.create_subprocess_exec(
        "/bin/sh",
        *("-c", _LIMITED, "sh", str(memory_bytes // 1024), str(cpu_s)),
        *arguments,
        stdin=asyncio.subprocess.PIPE,
        stdout=asyncio.subprocess.PIPE,
        stderr=asyncio.subprocess.PIPE,
        cwd=folder,
        start_new_session=True,
    )
    starting = asyncio.ensure_future(start)
    try:
        running = _Running(await asyncio.shield(starting))
    except asyncio.CancelledError:  # asyncio would end the process, but not what it has started
        running = _Running(await starting)
        running.end()
        await running.talk(b"", 0)
        raise
    timer = asyncio.get_running_loop().call_later(WAITS_PER_CPU_S * cpu_s, running.end)
    work = asyncio.ensure_future(running.talk(data, output_bytes))
    try:
        return await asyncio.shield(work)
    except asyncio.CancelledError:
        running.end()
        await work
        raise
    finally:
        timer.cancel()


class _Running:
    """A process, and all that it starts."""

    def __init__(self, process: asyncio.subprocess.Process) -> None:
        self._process = process
        self._is_ended = False

    def end(self) -> None:
        """End it for a limit; what is read from it then comes to an end."""
        self._is_ended = True
        with suppress(ProcessLookupError):
            os.killpg(self._process.pid, signal.SIGKILL)

    async def talk(self, data: bytes, output_bytes: int) -> Ended:
        """Give it its input and take what it writes, up to its end."""
        output, errors, _ = await asyncio.gather(
            self._read(self._process.stdout, output_bytes, self.end),
            self._read(self._process.stderr, _ERROR_BYTES_MAX),
            self._feed(data),
        )
        code = await self._process.wait()
        is_whole = code not in _LIMIT_CODES and not self._is_ended
        return Ended(code, output, errors) if is_whole else Ended(None, b"", errors)

    async def _read(
        self,
        pipe: asyncio.StreamReader | None,
        bytes_max: int,
        on_more: Callable[[], None] | None = None,
    ) -> bytes:
        """Read to the end; what is more than ``bytes_max`` is dropped."""
        assert pipe is not None, "it was asked for"
        pieces: list[bytes] = []
        size = 0
        while piece := await pipe.read(_READ_BYTES):
            size += len(piece)
            if size <= bytes_max:
                pieces.append(piece)
            elif on_more is not None:
                on_more()
        return b"".join(pieces)

    async def _feed(self, data: bytes) -> None:
        assert self._process.stdin is not None, "it was asked for"
        with suppress(ConnectionError):  # it need not read all of it
            self._process.stdin.write(data)
            await self._process.stdin.drain()
        self._process.stdin.close()
        with suppress(ConnectionError):  # or asyncio logs it as never retrieved
            await self._process.stdin.wait_closed()
