"""``open``: sign a browser in to the web app of the running peer."""

import os
import sys
from pathlib import Path


def has_screen() -> bool:
    """Return whether there is a display. A text browser would take over the terminal."""
    if sys.platform in {"darwin", "win32"}:
        return True
    return bool(os.environ.get("DISPLAY") or os.environ.get("WAYLAND_DISPLAY"))


def open_file(file: Path) -> bool:
    """Open a file in the browser, and return whether one was found. May block."""
    if not has_screen():
        return False
    import webbrowser  # noqa: PLC0415 (most starts open none)

    try:
        return webbrowser.open(file.as_uri())
    except (webbrowser.Error, OSError):
        return False
