"""The program of the last release, which tests run beside the current code.

It is saved as an archive, so the tests need neither git nor a network. It uses the installed
libraries. To move on to the next release, change ``COMMIT`` and run this file.
"""

import lzma
import os
import subprocess
import sys
import tarfile
import tempfile
import tomllib
from pathlib import Path

COMMIT = "f2fa3fa7"
RELEASED = Path(__file__).resolve().parents[1]
ARCHIVE = RELEASED / COMMIT / "program.tar.xz"
SAVED_PATHS = (
    "pyproject.toml",
    "src/lichen",
    *(f":!src/lichen/{name}" for name in ("demo", "lab", "library", "research", "rooms")),
    *(f":!*.{suffix}" for suffix in ("md", "po")),
)
"""What a peer, its pages in English and a host's site need."""
VERSION_MARK = "+saved"
"""Ends the version of the unpacked program, whose number may still be that of the current code."""


def unpack(folder: Path) -> Path:
    """Unpack the program, and return its entry for ``PYTHONPATH``. ``bin`` is beside that entry.

    Compiling it takes seconds, so the tests of a run share one copy. ``folder`` is used where they
    share nothing: see ``support/reuse.py``.
    """
    checkout = Path(os.getenv("TESTS_REUSED", folder), COMMIT)
    if not checkout.exists():
        checkout.parent.mkdir(parents=True, exist_ok=True)
        unpacked = Path(tempfile.mkdtemp(dir=checkout.parent))
        with tarfile.open(ARCHIVE) as archive:
            archive.extractall(unpacked)
        with (unpacked / "src/lichen/version.py").open("a") as file:
            print(f"__version__ += {VERSION_MARK!r}", file=file)
        _write_scripts(unpacked)
        try:
            unpacked.rename(checkout)
        except OSError:
            if not checkout.exists():  # otherwise another process was quicker
                raise
    return checkout / "src"


def _write_scripts(checkout: Path) -> None:
    """Write the programs that an installer would, such as git's helper."""
    project = tomllib.loads((checkout / "pyproject.toml").read_text("utf-8"))["project"]
    (checkout / "bin").mkdir()
    for name, target in project["scripts"].items():
        module, function = target.split(":")
        script = checkout / "bin" / name
        script.write_text(
            f"#!{sys.executable}\nfrom {module} import {function}\nraise SystemExit({function}())\n"
        )
        script.chmod(0o700)


def select(environment: dict[str, str], folder: Path) -> dict[str, str]:
    """Return an environment in which Python and git run the release.

    Start Python anew with it: a process that ``support/forking`` forks has the current code.
    """
    source = unpack(folder)
    return environment | {
        "PYTHONPATH": os.pathsep.join([str(source), environment["PYTHONPATH"]]),
        "PATH": os.pathsep.join([str(source.with_name("bin")), environment["PATH"]]),
    }


def save() -> None:
    """Save the program exactly as it was committed, in place of any earlier one."""
    command = ["git", "archive", COMMIT, "--", *SAVED_PATHS]
    archive = subprocess.check_output(command, cwd=RELEASED.parents[1])
    for earlier in RELEASED.glob(f"*/{ARCHIVE.name}"):
        earlier.unlink()
    ARCHIVE.parent.mkdir(exist_ok=True)
    ARCHIVE.write_bytes(lzma.compress(archive))


if __name__ == "__main__":
    save()
