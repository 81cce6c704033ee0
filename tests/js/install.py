"""Install the JavaScript peers that the interop tests and the benchmarks talk to, and the linter.

Each kind is a folder here with its ``package.json`` and lock file; it is installed into
``build/js/<kind>`` with the Node.js and npm on the ``PATH``. No install script of any package runs.
A second run with the same lock file does nothing.
"""

import hashlib
import platform
import shutil
import subprocess
import sys
from collections.abc import Iterable
from pathlib import Path

PEERS = ("modern", "legacy", "tribes", "room")
PROGRAMS = ("private", "gitssb", "programs", "mnemonic", "push")
TOOLS = ("lint",)
SOURCE = Path(__file__).resolve().parent
TARGET = SOURCE.parents[1] / "build" / "js"
NODE = Path(shutil.which("node") or "node").resolve()
"""A full path, because tests start Node with another ``PATH``, or as another user."""
NODE_MAJOR_MIN = 26
ATTEMPTS = 3
MANNER = 1
"""The version of the installation procedure; raising it installs the packages again."""


def modules(kind: str) -> Path:
    """Return where the packages of a kind of peer are installed."""
    return TARGET / kind / "node_modules"


def is_installed(kind: str) -> bool:
    """Return whether the packages of the current lock file are installed."""
    stamp = _stamp(kind)
    return stamp.exists() and stamp.read_text() == _fingerprint(kind)


def install(kind: str) -> None:
    """Install one kind of peer unless it is there already."""
    import fcntl  # noqa: PLC0415 (not on every system)

    folder = TARGET / kind
    folder.mkdir(parents=True, exist_ok=True)
    with (folder / ".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if is_installed(kind):
            return
        _stamp(kind).unlink(missing_ok=True)
        for name in ("package.json", "package-lock.json"):
            shutil.copyfile(SOURCE / kind / name, folder / name)
        _run_npm(folder)
        _place_prebuilt(modules(kind))
        _stamp(kind).write_text(_fingerprint(kind))


def _run_npm(folder: Path) -> None:
    command = [
        "npm",
        "ci",
        "--ignore-scripts",
        "--prefer-offline",  # the kinds share most packages, and the lock files have their hashes
        "--legacy-peer-deps",
        "--fetch-retry-mintimeout=1000",
        "--fetch-retry-maxtimeout=3000",  # without a network, give up in seconds
        "--no-audit",
        "--no-fund",
        "--no-update-notifier",
        "--loglevel=error",
    ]
    for attempt in range(1, ATTEMPTS + 1):
        result = subprocess.run(command, cwd=folder, check=False)
        if result.returncode == 0:
            return
        print(f"npm ci failed in {folder} (attempt {attempt} of {ATTEMPTS})", file=sys.stderr)
    raise OSError("npm failed")


def _place_prebuilt(folder: Path) -> None:
    """Put a prebuilt file where ssb-validate2-rsjs-node looks: its install script would do it.

    Any of its files serves any Node, as they use only the stable part of Node's interface.
    """
    package = folder / "ssb-validate2-rsjs-node"
    machine = {"x86_64": "x64", "AMD64": "x64"}.get(platform.machine(), platform.machine())
    prebuilt = sorted((package / "prebuilds" / f"{sys.platform}-{machine}").glob("*.node"))
    if prebuilt:
        (package / "dist").mkdir(exist_ok=True)
        shutil.copyfile(prebuilt[-1], package / "dist" / "index.node")


def _stamp(kind: str) -> Path:
    return TARGET / kind / ".installed"


def _fingerprint(kind: str) -> str:
    lock = (SOURCE / kind / "package-lock.json").read_bytes()
    return f"{MANNER} {hashlib.sha256(lock).hexdigest()}"


def install_all(kinds: Iterable[str] = PEERS + PROGRAMS) -> None:
    """Install those of these kinds that are missing."""
    for kind in kinds:
        if not is_installed(kind):
            print(f"installing packages from npm into build/js/{kind}", flush=True)
        install(kind)
