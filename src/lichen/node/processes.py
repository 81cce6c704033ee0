"""Runs external programs with limits on their memory, time and output.

A malicious file then ends such a process, and not the peer.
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
"""The wall-clock limit as a multiple of the CPU limit, to allow for a busy machine."""
_ERROR_BYTES_MAX = 64 * 1024
_READ_BYTES = 1 << 16
_LIMIT_CODES = (-signal.SIGXCPU, -signal.SIGKILL)
"""How the system ends a process at its CPU limit; any other signal is a crash."""
# Some systems do not support every limit; the others still apply.
_LIMITED = 'ulimit -c 0; ulimit -v "$1" 2>/dev/null; ulimit -t "$2"; shift 2; exec "$@"'


class ProcessResult(msgspec.Struct, frozen=True):
    """The exit code, standard output and standard error of a process.

    ``code`` is negative for the signal of a crash, and None if a limit ended the process;
    ``output`` is then empty.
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
) -> ProcessResult:
    """Run a program with ``data`` as its standard input, and return its result.

    It is killed if it exceeds ``cpu_s``, three times that in wall-clock time, or ``output_bytes``,
    and also if the caller is cancelled. Its child processes are killed with it. ``memory_bytes``
    limits its address space, and ``folder`` is its working directory.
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
        group = _ProcessGroup(await asyncio.shield(starting))
    except asyncio.CancelledError:  # asyncio would kill the process, but not its children
        group = _ProcessGroup(await starting)
        group.end()
        await group.communicate(b"", 0)
        raise
    timer = asyncio.get_running_loop().call_later(WAITS_PER_CPU_S * cpu_s, group.end)
    work = asyncio.ensure_future(group.communicate(data, output_bytes))
    try:
        return await asyncio.shield(work)
    except asyncio.CancelledError:
        group.end()
        await work
        raise
    finally:
        timer.cancel()


class _ProcessGroup:
    """A process and its descendants."""

    def __init__(self, process: asyncio.subprocess.Process) -> None:
        self._process = process
        self._is_ended = False

    def end(self) -> None:
        """Kill the process group, which also closes its pipes."""
        self._is_ended = True
        with suppress(ProcessLookupError):
            os.killpg(self._process.pid, signal.SIGKILL)

    async def communicate(self, data: bytes, output_bytes: int) -> ProcessResult:
        output, errors, _ = await asyncio.gather(
            self._read(self._process.stdout, output_bytes, self.end),
            self._read(self._process.stderr, _ERROR_BYTES_MAX),
            self._feed(data),
        )
        code = await self._process.wait()
        is_whole = code not in _LIMIT_CODES and not self._is_ended
        return ProcessResult(code, output, errors) if is_whole else ProcessResult(None, b"", errors)

    async def _read(
        self,
        pipe: asyncio.StreamReader | None,
        bytes_max: int,
        on_more: Callable[[], None] | None = None,
    ) -> bytes:
        """Read to the end, dropping everything beyond ``bytes_max``."""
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
