"""The menu entry on Windows: a shortcut in the Start menu, and a registry key for links."""

import errno
import subprocess
import sys
from contextlib import suppress
from pathlib import Path
from typing import Any

from lichen.system.desktop.entry import SCHEME, Entry
from lichen.system.desktop.session import Program

# The CSIDL numbers of the user's folders in the Start menu.
PROGRAMS = 2
STARTUP = 7
_DONT_VERIFY = 0x4000
LINKS_KEY = rf"Software\Classes\{SCHEME}"
_COMMAND_KEY = rf"{LINKS_KEY}\shell\open\command"


class Shortcut(Entry):
    """A shortcut. It needs no variables: programs in the menu have the same as a console."""

    @property
    def path(self) -> Path:
        """Return the path of the shortcut."""
        return known_folder(PROGRAMS) / f"{self.title}.lnk"

    def install(self) -> None:
        """Write or replace the shortcut, and make it open the links."""
        icon = self._part(".ico")
        self._write_icon(icon)
        write_shortcut(self.path, self.command, icon)
        # A quote in a link ends the argument, but what follows is still behind ``--``.
        line = subprocess.list2cmdline(self.command).replace("%", "%%") + ' -- "%1"'
        write_value(LINKS_KEY, "", f"URL:{SCHEME}")
        write_value(LINKS_KEY, "URL Protocol", "")
        write_value(rf"{LINKS_KEY}\DefaultIcon", "", str(icon))
        write_value(_COMMAND_KEY, "", line)

    def remove(self) -> None:
        """Remove the shortcut, and the key for links unless another program has taken it."""
        self.path.unlink(missing_ok=True)
        self._remove_parts(".ico")
        arguments = subprocess.list2cmdline(self.command[1:]).replace("%", "%%")
        if f" {arguments} -- " in read_value(_COMMAND_KEY):
            delete_key(LINKS_KEY)


def known_folder(number: int) -> Path:
    """Return one of the user's special folders, also if it was moved or does not exist yet."""
    if sys.platform != "win32":
        raise NotImplementedError
    from win32com.shell import shell  # noqa: PLC0415

    return Path(shell.SHGetFolderPath(0, number | _DONT_VERIFY, 0, 0))


def write_shortcut(path: Path, command: Program, icon: Path | None = None) -> None:
    """Write a .lnk file. Works in any thread."""
    if sys.platform != "win32":
        raise NotImplementedError
    import pythoncom  # noqa: PLC0415
    from win32com.shell import shell  # noqa: PLC0415

    path.parent.mkdir(parents=True, exist_ok=True)
    try:
        pythoncom.CoInitialize()
        link: Any = pythoncom.CoCreateInstance(
            shell.CLSID_ShellLink, None, pythoncom.CLSCTX_INPROC_SERVER, shell.IID_IShellLink
        )
        link.SetPath(command[0])
        link.SetArguments(subprocess.list2cmdline(command[1:]))
        link.SetWorkingDirectory(str(Path.home()))
        if icon:
            link.SetIconLocation(str(icon), 0)
        link.QueryInterface(pythoncom.IID_IPersistFile).Save(str(path), 0)
    except pythoncom.com_error as error:
        raise OSError(errno.EIO, error.args[1], str(path)) from error


def read_value(key: str) -> str:
    """Return the default value of one of the user's keys, or "" if there is none."""
    if sys.platform == "win32":
        import winreg  # noqa: PLC0415

        with suppress(FileNotFoundError):
            return winreg.QueryValue(winreg.HKEY_CURRENT_USER, key)
    return ""


def write_value(key: str, name: str, value: str) -> None:
    """Set a text in one of the user's keys."""
    if sys.platform == "win32":
        import winreg  # noqa: PLC0415

        with winreg.CreateKey(winreg.HKEY_CURRENT_USER, key) as opened:
            winreg.SetValueEx(opened, name, 0, winreg.REG_SZ, value)


def delete_key(key: str) -> None:
    """Delete one of the user's keys with all keys below it."""
    if sys.platform == "win32":
        import winreg  # noqa: PLC0415

        with winreg.OpenKey(winreg.HKEY_CURRENT_USER, key) as opened:
            names = [winreg.EnumKey(opened, no) for no in range(winreg.QueryInfoKey(opened)[0])]
        for name in names:
            delete_key(rf"{key}\{name}")
        winreg.DeleteKey(winreg.HKEY_CURRENT_USER, key)
