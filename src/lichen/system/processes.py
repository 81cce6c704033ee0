"""Processes: children with limits on memory and time, whether one lives, and open files.

Linux enforces ``ulimit``, and Windows the limits of a job object. macOS ignores the limit on
memory, so there the use of memory is polled.
"""

import asyncio
import errno
import os
import signal
import subprocess
import sys
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

POLLS_MEMORY = sys.platform == "darwin"
POLL_S = 0.05
CONSOLE_START_S = 1.0
SHELL = "/bin/sh" if os.path.exists("/bin/sh") else "sh"  # noqa: PTH110 (Termux has it elsewhere)
_LIMITED = 'ulimit -c 0; ulimit -v "$1" 2>/dev/null; ulimit -t "$2"; shift 2; exec "$@"'
_PIPE = subprocess.PIPE

if sys.platform == "win32":
    import win32api
    import win32con
    import win32job

    from lichen.system.windows import os_errors

    NO_WINDOW = subprocess.CREATE_NO_WINDOW
    """The ``creationflags`` of a child that gets no console window, and no Ctrl-C from ours."""
    _LIMIT_CODES = (0xC000_0044, 1816)
    """STATUS_QUOTA_EXCEEDED and ERROR_NOT_ENOUGH_QUOTA."""
else:
    NO_WINDOW = 0
    _LIMIT_CODES = (-signal.SIGXCPU, -signal.SIGKILL)
    """How the system ends a process at its CPU limit; any other signal is a crash."""


class ProcessGroup:
    """A process with pipes, and its descendants."""

    def __init__(self, process: asyncio.subprocess.Process, job: int | None = None) -> None:
        self.process = process
        self._job = job
        self._is_killed = False

    @property
    def is_cut_off(self) -> bool:
        """Return whether ``kill`` or a limit has ended the process."""
        return self._is_killed or self.process.returncode in _LIMIT_CODES

    def kill(self) -> None:
        """Kill all processes of the group, which also closes their pipes."""
        self._is_killed = True
        if sys.platform == "win32":
            assert self._job is not None, "it was started in one"
            win32job.TerminateJobObject(self._job, 1)
        else:
            with suppress(ProcessLookupError, PermissionError):  # macOS, if all have exited
                os.killpg(self.process.pid, signal.SIGKILL)

    def _poll_memory(self, bytes_max: int) -> None:
        import psutil  # noqa: PLC0415 (slow, and only on macOS)

        if self.process.returncode is not None:
            return
        with suppress(psutil.Error):  # one has just exited
            first = psutil.Process(self.process.pid)
            members = (first, *first.children(recursive=True))
            if any(member.memory_info().rss > bytes_max for member in members):
                self.kill()
        asyncio.get_running_loop().call_later(POLL_S, self._poll_memory, bytes_max)


if sys.platform == "win32":

    async def start_limited(
        arguments: Sequence[str], folder: Path | None, memory_bytes: int, cpu_s: int
    ) -> ProcessGroup:
        """Start a program with limits that also apply to each of its descendants."""
        import psutil  # noqa: PLC0415 (slow)

        if arguments[1:] and arguments[0].rstrip(". ").lower().endswith((".bat", ".cmd")):
            raise OSError(errno.EINVAL, "a batch file would run its arguments as commands")
        job = _make_job(memory_bytes, cpu_s)
        process = await asyncio.create_subprocess_exec(
            *arguments,
            stdin=_PIPE,
            stdout=_PIPE,
            stderr=_PIPE,
            cwd=folder,
            creationflags=NO_WINDOW | win32con.CREATE_SUSPENDED,  # until it is in the job
        )
        try:
            with os_errors():
                handle = win32api.OpenProcess(win32con.PROCESS_ALL_ACCESS, False, process.pid)
                win32job.AssignProcessToJobObject(job, handle)
            psutil.Process(process.pid).resume()
        except BaseException:
            process.kill()
            raise
        return ProcessGroup(process, job)

    def _make_job(memory_bytes: int, cpu_s: int) -> int:
        kind = win32job.JobObjectExtendedLimitInformation
        with os_errors():
            job: int = win32job.CreateJobObject(None, "")  # type: ignore[assignment,func-returns-value]
            limits = win32job.QueryInformationJobObject(job, kind)
            limits["ProcessMemoryLimit"] = memory_bytes
            limits["BasicLimitInformation"] |= {
                "PerProcessUserTimeLimit": cpu_s * 10_000_000,
                "LimitFlags": win32job.JOB_OBJECT_LIMIT_PROCESS_MEMORY
                | win32job.JOB_OBJECT_LIMIT_PROCESS_TIME
                | win32job.JOB_OBJECT_LIMIT_DIE_ON_UNHANDLED_EXCEPTION
                | win32job.JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE,
            }
            win32job.SetInformationJobObject(job, kind, limits)
        return job

else:

    async def start_limited(
        arguments: Sequence[str], folder: Path | None, memory_bytes: int, cpu_s: int
    ) -> ProcessGroup:
        """Start a program with limits that also apply to each of its descendants."""
        kilobytes = "unlimited" if POLLS_MEMORY else str(memory_bytes // 1024)
        process = await asyncio.create_subprocess_exec(
            SHELL,
            "-c",
            _LIMITED,
            "sh",
            kilobytes,
            str(cpu_s),
            *arguments,
            stdin=_PIPE,
            stdout=_PIPE,
            stderr=_PIPE,
            cwd=folder,
            start_new_session=True,
        )
        group = ProcessGroup(process)
        if POLLS_MEMORY:
            asyncio.get_running_loop().call_later(POLL_S, group._poll_memory, memory_bytes)
        return group


def is_alive(pid: int) -> bool:
    """Return whether a process exists and has not ended."""
    import psutil  # noqa: PLC0415 (slow, and rarely needed)

    try:
        return bool(psutil.Process(pid).status() != psutil.STATUS_ZOMBIE)
    except psutil.Error:
        return False


def kill_child(process: subprocess.Popen[bytes]) -> None:
    """Kill a child that may still be starting.

    Under Wine a console that is half made outlives the child, and holds its pipes open.
    """
    if sys.platform == "win32":
        with suppress(subprocess.TimeoutExpired):
            process.wait(CONSOLE_START_S)
    process.kill()


def widen_pipe(descriptor: int, size_bytes: int) -> None:
    """Enlarge a pipe if possible; this only saves context switches."""
    if sys.platform == "linux":
        import fcntl  # noqa: PLC0415 (not on every system)

        with suppress(OSError):
            fcntl.fcntl(descriptor, fcntl.F_SETPIPE_SZ, size_bytes)


def raise_file_limit(wanted: int) -> None:
    """Allow this process ``wanted`` open files and sockets, or as many as the system permits."""
    if sys.platform != "win32":
        import resource  # noqa: PLC0415 (not on every system)

        soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
        allowed = wanted if hard == resource.RLIM_INFINITY else min(wanted, hard)
        if 0 <= soft < allowed:
            with suppress(ValueError, OSError):  # it may permit fewer than it reports
                resource.setrlimit(resource.RLIMIT_NOFILE, (allowed, hard))
