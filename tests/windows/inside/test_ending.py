"""Ctrl-C and a log-off give a clean end. Wine cannot send Ctrl-Break."""

import subprocess
import sys
from contextlib import closing
from pathlib import Path

import pytest
import win32con
import win32gui
import win32process
from windows_user import CONSOLE, WAIT_S_MAX, User, until

PYTHONW = str(Path(sys.executable).with_name("pythonw.exe"))


def is_next_start_clean(user: User) -> bool:
    user.start("--no-web")
    with closing(user.peer.stderr) as lines:
        for line in lines:
            if b"did not shut down cleanly" in line or b"Press Ctrl-C" in line:
                return b"Press Ctrl-C" in line
    raise AssertionError("the peer has ended")


def window_of(user: User) -> int:
    def find() -> list[int]:
        windows: list[int] = []
        win32gui.EnumWindows(lambda window, _: windows.append(window), None)
        return [
            handle
            for handle in windows
            if win32process.GetWindowThreadProcessId(handle)[1] == user.peer.pid
            and win32gui.GetWindowText(handle) == "Lichen"
        ]

    return until(find)[0]


def test_a_kill_is_noticed(user: User) -> None:
    user.start("--no-web")
    user.kill()
    assert not is_next_start_clean(user)


def test_ctrl_c(user: User) -> None:
    user.start("--web-port", "0")
    press = [sys.executable, CONSOLE, "interrupt", str(user.peer.pid)]
    subprocess.run(press, check=True, timeout=WAIT_S_MAX, creationflags=subprocess.DETACHED_PROCESS)
    assert b"Traceback" not in user.await_end()
    user.kill()  # closes its pipes
    assert is_next_start_clean(user)


@pytest.mark.parametrize("python", [sys.executable, PYTHONW], ids=["console", "without-streams"])
def test_log_off(user: User, python: str) -> None:
    options = {"creationflags": subprocess.DETACHED_PROCESS} if python == PYTHONW else {}
    user.start("--web-port", "0", python=python, **options)
    window = window_of(user)
    assert not win32gui.IsWindowVisible(window)

    assert win32gui.SendMessage(window, win32con.WM_QUERYENDSESSION, 0, 0)
    win32gui.SendMessage(window, win32con.WM_ENDSESSION, False, 0)  # another program objected
    assert user.call("publish", {"type": "post", "text": "Still here"})

    win32gui.SendMessage(window, win32con.WM_ENDSESSION, True, 0)
    user.kill()  # as Windows does once the message is handled
    assert is_next_start_clean(user)
