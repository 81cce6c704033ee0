"""Debian's programs for tests, unpacked into ``build/debian``.

They are not installed, because installing a server starts it on the machine's real network. The
few that must be installed are installed only in CI or on request.
"""

import os
import re
import shutil
import subprocess
from functools import cache
from pathlib import Path

from lichen.system.locks import take_turn

FOLDER = Path(__file__).resolve().parents[2] / "build" / "debian"
REQUEST = "LICHEN_INSTALL_PACKAGES"
"""The variable that allows apt-get to change the system."""
FETCH_S_MAX = 240
INSTALL_S_MAX = 540
APT = ("apt-get", "--option", f"Dir::Cache::pkgcache={FOLDER / 'lists.bin'}")
"""Containers switch this cache off, and each call then parses all lists of packages."""
PACKAGES = {
    "certutil": "libnss3-tools",
    "miniupnpd": "miniupnpd-nftables",
    "nft": "nftables",
    "pebble-challtestsrv": "pebble",
    "tor-gencert": "tor",
}


def package_of(name: str) -> str:
    """Return the package that has a program."""
    return PACKAGES.get(name, name)


def find(name: str) -> str | None:
    """Return the path of a program that is installed or unpacked already."""
    return shutil.which(name) or shutil.which(name, path=FOLDER / package_of(name))


@cache
def program(name: str) -> str:
    """Return the path of the machine's program, or of a script that runs Debian's."""
    if path := find(name):
        return path
    root = FOLDER / package_of(name)
    script = root / name
    root.mkdir(parents=True, exist_ok=True)
    with take_turn(root):  # tests run side by side
        if not script.exists():
            _unpack(package_of(name), root)
            real = next(path for path in root.rglob(f"*bin/{name}") if not path.is_symlink())
            libraries = ":".join({str(path.parent) for path in root.rglob("lib*.so*")})
            script.write_text(f'#!/bin/sh\nLD_LIBRARY_PATH="{libraries}" exec "{real}" "$@"\n')
            script.chmod(0o755)
    return str(script)


def may_change_system() -> bool:
    """Return whether the process is root on Debian, and is in CI or asked to install."""
    is_asked = any(os.environ.get(name, "").lower() in {"1", "true"} for name in ("CI", REQUEST))
    return is_asked and shutil.which("apt-get") is not None and os.geteuid() == 0


def how_to_install(*packages: str) -> str:
    """Return the advice for someone who lacks these packages."""
    return (
        f"On Debian: apt install {' '.join(packages)}, or run this again as root with {REQUEST}=1."
    )


def install(*packages: str) -> None:
    """Install packages that start no server, if the system may be changed."""
    if not may_change_system():
        return
    print(f"installing {packages[0]} with apt-get", flush=True)
    environment = os.environ | {"DEBIAN_FRONTEND": "noninteractive"}
    for step in (("update",), ("install", "-y", "--no-install-recommends", *packages)):
        subprocess.run(
            ["apt-get", "-qq", *step],
            env=environment,
            stdout=subprocess.DEVNULL,
            check=True,
            timeout=INSTALL_S_MAX,
        )


def _unpack(package: str, root: Path) -> None:
    """Unpack a package and those of its dependencies that the machine lacks."""
    try:
        _download(package, root)
    except subprocess.CalledProcessError:  # the machine has no lists of packages, or old ones
        if not may_change_system():
            raise
        _run(root, *APT, "update")
        _download(package, root)
    for archive in root.glob("*.deb"):
        _run(root, "dpkg", "-x", archive.name, ".")
        archive.unlink()


def _download(package: str, root: Path) -> None:
    plan = _run(root, *APT, "install", "--simulate", "--no-install-recommends", package)
    _run(root, *APT, "download", package, *re.findall(r"^Inst (\S+)", plan, re.MULTILINE))


def _run(root: Path, *command: str) -> str:
    return subprocess.run(
        command, cwd=root, check=True, capture_output=True, text=True, timeout=FETCH_S_MAX
    ).stdout
