"""Runs external programs with limits on their memory, time and output.

Programs such as git, and the scaling of pictures, work on files from other people. A malicious file
then ends such a process, and not the peer. ``system/processes.py`` has what differs between
operating systems: it starts a ``ProcessGroup``, which is the program with all its descendants.
"""

import asyncio
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path

import msgspec

from lichen.system import features
from lichen.system.processes import ProcessGroup, start_limited

HAS_SHELL = features.HOSTS_GIT
"""Whether programs can be given shell scripts and inherited pipes, which git hosting needs."""
MEMORY_BYTES_MAX = 1 << 30
CPU_S_MAX = 30
OUTPUT_BYTES_MAX = 64 << 20
WAITS_PER_CPU_S = 3
"""The wall-clock limit as a multiple of the CPU limit, to allow for a busy machine."""
ERROR_BYTES_MAX = 64 * 1024
"""How much of standard error is kept. More is dropped, and does not end the process."""
_READ_BYTES = 1 << 16


class ProcessResult(msgspec.Struct, frozen=True):
    """The exit code, standard output and standard error of a process.

    ``code`` is negative for the signal of a crash. It is None if a limit ended the process, and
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
    limits the memory of each, and ``folder`` is its working directory.
    """
    # The start is shielded from cancellation: asyncio would kill the process, but not its children,
    # which would run on.
    starting = asyncio.ensure_future(start_limited(arguments, folder, memory_bytes, cpu_s))
    try:
        group = await asyncio.shield(starting)
    except asyncio.CancelledError:
        group = await starting
        group.kill()
        await _communicate(group, data=b"", output_bytes=0)  # waits until the process has ended
        raise
    timer = asyncio.get_running_loop().call_later(WAITS_PER_CPU_S * cpu_s, group.kill)
    # This is shielded too, so that a cancelled call returns only once the process has ended.
    work = asyncio.ensure_future(_communicate(group, data, output_bytes))
    try:
        return await asyncio.shield(work)
    except asyncio.CancelledError:
        group.kill()
        await work
        raise
    finally:
        timer.cancel()


async def _communicate(group: ProcessGroup, data: bytes, output_bytes: int) -> ProcessResult:
    """Write the input and read both outputs, and return once the process has ended.

    The three run together, since a program blocks when one of its pipes is full.
    """
    output, errors, _ = await asyncio.gather(
        _read(group.process.stdout, output_bytes, group.kill),
        _read(group.process.stderr, ERROR_BYTES_MAX),
        _write_input(group.process.stdin, data),
    )
    code = await group.process.wait()
    if group.is_cut_off:
        return ProcessResult(None, b"", errors)
    return ProcessResult(code, output, errors)


async def _read(
    pipe: asyncio.StreamReader | None, bytes_max: int, on_excess: Callable[[], None] | None = None
) -> bytes:
    """Read to the end, and return the first ``bytes_max``. Any more calls ``on_excess``."""
    assert pipe is not None, "it was asked for"
    pieces: list[bytes] = []
    size = 0
    while piece := await pipe.read(_READ_BYTES):
        if size < bytes_max:
            pieces.append(piece[: bytes_max - size])
        size += len(piece)
        if size > bytes_max and on_excess is not None:
            on_excess()
    return b"".join(pieces)


async def _write_input(pipe: asyncio.StreamWriter | None, data: bytes) -> None:
    assert pipe is not None, "it was asked for"
    with suppress(ConnectionError):  # the program need not read all of its input
        pipe.write(data)
        await pipe.drain()
    pipe.close()
    with suppress(ConnectionError):  # unless it is awaited, asyncio logs it as never retrieved
        await pipe.wait_closed()
