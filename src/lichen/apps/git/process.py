"""Runs git on a bare repository, with resource limits and without the user's configuration.

The objects come from other people, so a malicious one must end only git's process, and not the
peer. Git gets no variable of the peer's environment but ``PATH``: without ``HOME`` it reads no
``~/.gitconfig``.
"""

import os
import shutil
from collections.abc import Mapping
from pathlib import Path

from lichen.node.interface.processes import CPU_S_MAX, HAS_SHELL, OUTPUT_BYTES_MAX
from lichen.sdk import ApiError, ProcessResult, run_limited
from lichen.text.lines import clean_line
from lichen.words import N_

ERROR_CHARACTERS_MAX = 300
"""How much of git's error output is shown to the user."""
_ENVIRONMENT = {
    "LC_ALL": "C",  # callers search git's messages for English words
    "GIT_CONFIG_NOSYSTEM": "1",
    "GIT_ATTR_NOSYSTEM": "1",
    "GIT_NO_REPLACE_OBJECTS": "1",  # a pushed ref below refs/replace/ must not swap an object
    "GIT_LITERAL_PATHSPECS": "1",  # a file's name is not a pattern
}
# Threads and mapped packs count against the memory limit.
_LOW_MEMORY_OPTIONS = (
    "-c pack.threads=1 -c core.packedGitLimit=256m -c core.packedGitWindowSize=32m"
)


def no_git_hosting() -> ApiError:
    """Return the error of every method and page on a system where this app does not work."""
    return ApiError("not-installed", N_("Git hosting does not work on Windows."))


def find_git() -> str:
    """Return the path of the git executable. Raises ApiError."""
    # False on Windows. The app needs shell scripts and inherited pipes.
    if not HAS_SHELL:
        raise no_git_hosting()
    executable = shutil.which("git")
    if executable is None:
        raise ApiError("not-installed", N_("Git is not installed."), N_("Install git first."))
    return executable


async def run_git(
    path: Path,
    *arguments: str,
    data: bytes | Path = b"",
    environment: Mapping[str, str] | None = None,
    cpu_s: int = CPU_S_MAX,
    output_bytes: int = OUTPUT_BYTES_MAX,
) -> ProcessResult:
    """Run git on the repository at ``path``, with bytes or a file as its input.

    It does not raise if git fails. The result's ``code`` is None if a limit has ended it.
    """
    variables = {"PATH": os.environ.get("PATH", os.defpath), **_ENVIRONMENT, **(environment or {})}
    command = ["env", "-i", *(f"{name}={value}" for name, value in variables.items())]
    command += [find_git(), f"--git-dir={path}", *_LOW_MEMORY_OPTIONS.split(), *arguments]
    if isinstance(data, Path):
        # The shell connects the file, which is its ``$0``, so a large pack is not read into memory.
        command = ["sh", "-c", 'exec "$@" <"$0"', str(data), *command]
        data = b""
    return await run_limited(
        command, data=data, folder=path, cpu_s=cpu_s, output_bytes=output_bytes
    )


async def read_git(
    path: Path,
    *arguments: str,
    data: bytes = b"",
    environment: Mapping[str, str] | None = None,
    cpu_s: int = CPU_S_MAX,
    output_bytes: int = OUTPUT_BYTES_MAX,
) -> bytes:
    """Return git's output. Raises ApiError: ``limit``, or ``failed`` with git's message."""
    process = await run_git(
        path, *arguments, data=data, environment=environment, cpu_s=cpu_s, output_bytes=output_bytes
    )
    if process.code is None:
        raise ApiError("limit", N_("Git needed too much time or memory and was stopped."))
    if process.code:
        raise ApiError("failed", N_("Git failed: {words}", words=error_line(process)))
    return process.output


def error_line(process: ProcessResult) -> str:
    """Return git's error output as one printable line."""
    return clean_line(process.errors.decode("utf-8", "replace"), ERROR_CHARACTERS_MAX)


def lines_of(*texts: str) -> bytes:
    """Encode texts as input for git, one per line."""
    return "".join(f"{text}\n" for text in texts).encode()
