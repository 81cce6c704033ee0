"""Find the browser for the tests, or install Debian's on request.

Tries ``LICHEN_CHROMIUM``, then Chromium or Chrome under their usual names. The headless shell is
preferred: it has the same engine, and draws no toolbar for each window.
"""

import os
import shutil

import debian

VARIABLE = "LICHEN_CHROMIUM"
SHELL = "chromium-headless-shell"
NAMES = (SHELL, "chromium", "chromium-browser", "google-chrome")
FONTS = ("fonts-noto-core", "fonts-noto-color-emoji", "fonts-droid-fallback")


def find_browser() -> str | None:
    """Return the path of a browser, None where there is none."""
    program = os.environ.get(VARIABLE)
    if program:
        return shutil.which(program)
    return next((path for path in map(shutil.which, NAMES) if path), None)


def find_windowed_browser() -> str | None:
    """Return a whole browser. The headless shell has no page that warns about a certificate."""
    names = (os.environ.get(VARIABLE, ""), *NAMES)
    return next((path for path in map(shutil.which, names) if path and SHELL not in path), None)


def install(package: str) -> None:
    """If allowed, install a browser and fonts for the writing systems of the tests."""
    if not os.environ.get(VARIABLE):
        debian.install(package, *FONTS)
