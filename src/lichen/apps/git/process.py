"""Runs git on a bare repository, with resource limits and without the user's configuration."""

import os
import shutil
from collections.abc import Mapping
from pathlib import Path

from lichen.node.interface.processes import CPU_S_MAX, HAS_SHELL, OUTPUT_BYTES_MAX
from lichen.sdk import ApiError, ProcessResult, run_limited
from lichen.text.lines import clean_line
from lichen.words import N_

ERROR_CHARACTERS_MAX = 300
_ENVIRONMENT = {
    "LC_ALL": "C",
    "GIT_CONFIG_NOSYSTEM": "1",
    "GIT_ATTR_NOSYSTEM": "1",
    "GIT_NO_REPLACE_OBJECTS": "1",
    "GIT_LITERAL_PATHSPECS": "1",
}
# Threads and mapped packs count against the memory limit.
_SMALL = "-c pack.threads=1 -c core.packedGitLimit=256m -c core.packedGitWindowSize=32m"


def no_git_hosting() -> ApiError:
    """Return the error of every method and page on a system where this app does not work."""
    return ApiError("not-installed", N_("Git hosting does not work on Windows."))


def find_git() -> str:
    """Return the path of the git executable. Raises ApiError."""
    if not HAS_SHELL:
        raise no_git_hosting()
    found = shutil.which("git")
    if found is None:
        raise ApiError("not-installed", N_("Git is not installed."), N_("Install git first."))
    return found


async def run_git(
    path: Path,
    *arguments: str,
    data: bytes | Path = b"",
    environment: Mapping[str, str] | None = None,
    cpu_s: int = CPU_S_MAX,
    output_bytes: int = OUTPUT_BYTES_MAX,
) -> ProcessResult:
    """Run git on the repository at ``path``, with bytes or a file as its input."""
    variables = {"PATH": os.environ.get("PATH", os.defpath), **_ENVIRONMENT, **(environment or {})}
    command = ["env", "-i", *(f"{name}={value}" for name, value in variables.items())]
    command += [find_git(), f"--git-dir={path}", *_SMALL.split(), *arguments]
    if isinstance(data, Path):
        command, data = ["sh", "-c", 'exec "$@" <"$0"', str(data), *command], b""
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
    ended = await run_git(
        path, *arguments, data=data, environment=environment, cpu_s=cpu_s, output_bytes=output_bytes
    )
    if ended.code is None:
        raise ApiError("limit", N_("Git needed too much time or memory and was stopped."))
    if ended.code:
        raise ApiError("failed", N_("Git failed: {words}", words=error_line(ended)))
    return ended.output


def error_line(ended: ProcessResult) -> str:
    """Return git's error output as one printable line."""
    return clean_line(ended.errors.decode("utf-8", "replace"), ERROR_CHARACTERS_MAX)


def lines_of(*texts: str) -> bytes:
    """Encode texts as input for git, one per line."""
    return "".join(f"{text}\n" for text in texts).encode()
