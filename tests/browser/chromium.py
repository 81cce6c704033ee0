"""Find the browser for the tests, or install Debian's if there is none.

Tries ``LICHEN_CHROMIUM``, then Chromium or Chrome under their usual names. If there is none,
Debian's is installed where that is permitted; otherwise instructions are printed. The headless
shell is preferred: it has the same engine, and draws no toolbar for each window.
"""

import os
import shutil
import subprocess
import sys

VARIABLE = "LICHEN_CHROMIUM"
SHELL = "chromium-headless-shell"
NAMES = (SHELL, "chromium", "chromium-browser", "google-chrome")
PACKAGES = (SHELL, "chromium", "fonts-noto-core", "fonts-noto-color-emoji", "fonts-droid-fallback")
INSTALL_S_MAX = 540


def find_browser() -> str | None:
    """Return the path of a browser, None where there is none."""
    named = os.environ.get(VARIABLE)
    if named:
        return shutil.which(named)
    return next((path for path in map(shutil.which, NAMES) if path), None)


def find_windowed_browser() -> str:
    """Return a whole browser. The headless shell has no page that warns about a certificate."""
    names = (os.environ.get(VARIABLE, ""), *NAMES)
    found = next((path for path in map(shutil.which, names) if path and SHELL not in path), None)
    assert found, "there is no Chromium besides the headless shell"
    return found


def install() -> None:
    """Install Debian's Chromium, and fonts for the writing systems that the tests use."""
    environment = os.environ | {"DEBIAN_FRONTEND": "noninteractive"}
    for step in (("update",), ("install", "-y", "--no-install-recommends", *PACKAGES)):
        subprocess.run(
            ["apt-get", "-q", *step],
            env=environment,
            stdout=sys.stderr,
            check=True,
            timeout=INSTALL_S_MAX,
        )


def main() -> int:
    """Make sure that there is a browser. Return 1 if none can be installed."""
    if find_browser():
        return 0
    if os.environ.get(VARIABLE):
        print(f"{VARIABLE} names no program: {os.environ[VARIABLE]}", file=sys.stderr)
        return 1
    if os.geteuid() == 0 and shutil.which("apt-get"):
        print("installing Chromium with apt-get", flush=True)
        install()
        if find_browser():
            return 0
    print(
        "The browser tests need Chromium, and none is here. Install it (Debian: apt install"
        f" chromium), or name one in {VARIABLE}.",
        file=sys.stderr,
    )
    return 1


if __name__ == "__main__":
    sys.exit(main())
