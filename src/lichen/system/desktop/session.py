"""The login session: its screen, its files, and programs that run in it without a terminal."""

import os
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path

import platformdirs

from lichen.system import android
from lichen.system.files import atomic_file
from lichen.system.shell import browser_address

Program = tuple[str, ...]

OPEN_FILES = 4096
"""The limit to ask for on macOS, which allows 256. A peer needs one for each connection."""


def has_screen() -> bool:
    """Return whether there is a display. A text browser would take over the terminal."""
    if sys.platform in {"darwin", "win32"}:
        return True
    return bool(os.environ.get("DISPLAY") or os.environ.get("WAYLAND_DISPLAY"))


def open_file(file: Path, url: str = "") -> bool:
    """Open a page in the browser, and return whether one was found. May block.

    ``url`` is where the page redirects to, if it does. Only Android uses it: its browser cannot
    read the file. Elsewhere other users would see the address in the list of processes.
    """
    if android.IS_ANDROID:
        return bool(url) and android.open_url(url)
    if not has_screen():
        return False
    import webbrowser  # noqa: PLC0415 (most starts open none)

    try:
        return webbrowser.open(browser_address(file))
    except webbrowser.Error, OSError:
        return False


def python_module(module: str) -> Program:
    """Return the command that runs a module with this Python, and opens no console window.

    The path of an environment's Python stays the same when uv or pipx update it.
    """
    python = sys.executable
    if sys.platform == "win32" and (windowless := Path(python).with_name("pythonw.exe")).exists():
        python = str(windowless)
    return python, "-P", "-m", module  # -P: nothing is imported from the working directory


def log_path(name: str) -> Path:
    """Return the log file of a program without a terminal. It is outside every data folder."""
    if sys.platform == "darwin":
        return Path.home() / "Library" / "Logs" / f"{name}.log"
    return platformdirs.user_state_path("lichen-desktop", appauthor=False) / f"{name}.log"


def write_text(path: Path, text: str) -> None:
    """Write a file of the session in one step. A link to it stays a link."""
    path.parent.mkdir(parents=True, exist_ok=True)
    try:
        with atomic_file(path.resolve()) as file:
            file.write(os.fsencode(text))
    except OSError as error:
        error.filename = path  # instead of the temporary one
        raise


def start_detached(command: Sequence[str]) -> subprocess.Popen[bytes]:
    """Start a program that outlives this process and its terminal."""
    flags = 0
    if sys.platform == "win32":
        flags = subprocess.CREATE_NO_WINDOW | subprocess.CREATE_NEW_PROCESS_GROUP
    return subprocess.Popen(  # noqa: S603
        command,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
        cwd=Path(command[0]).anchor,  # a working directory cannot be deleted on Windows
        start_new_session=True,
        creationflags=flags,
    )
