"""The menu entry on Linux, by the Desktop Entry and MIME Applications specifications."""

import os
import re
import subprocess
from contextlib import suppress
from pathlib import Path

import platformdirs

from lichen.system.desktop.entry import SCHEME, Entry
from lichen.system.desktop.session import write_text

_TYPE = f"x-scheme-handler/{SCHEME}"
_DEFAULTS = "[Default Applications]"
_TEXT = """\
[Desktop Entry]
Type=Application
Name={title}
GenericName=Secure Scuttlebutt
Keywords=SSB;Scuttlebutt;
Categories=Network;P2P;
Icon={icon}
Exec=/bin/sh {script} %u
MimeType={type};
Terminal=false
StartupNotify=false
"""


class DesktopFile(Entry):
    """A desktop file. It runs a script, because ``xdg-open`` misreads quoted arguments."""

    @property
    def path(self) -> Path:
        """Return the path of the desktop file."""
        return platformdirs.user_data_path("applications") / f"{self.name}.desktop"

    def install(self) -> None:
        """Write or replace the entry, and make it open the links."""
        icon = self._part(".png")
        script = self._part(".sh")
        self._write_icon(icon)
        self._write_script(script)
        values = {"title": self.title, "icon": str(icon), "script": _quoted(str(script))}
        text = _TEXT.format(type=_TYPE, **{key: _escaped(value) for key, value in values.items()})
        write_text(self.path, text)
        self._register(is_default=True)

    def remove(self) -> None:
        """Remove the entry. Links open in the program that had them before."""
        self.path.unlink(missing_ok=True)
        self._remove_parts(".png", ".sh")
        self._register(is_default=False)

    def _register(self, *, is_default: bool) -> None:
        """Put the entry first among the programs for links, or take it out."""
        with suppress(OSError):  # it only maintains a cache, and may not be installed
            update = ("update-desktop-database", self.path.parent)
            subprocess.run(update, capture_output=True, check=False)  # noqa: S603
        file = platformdirs.user_config_path() / "mimeapps.list"
        text = os.fsdecode(file.read_bytes()) if file.exists() else ""
        if is_default or self.path.name in text:
            write_text(file, _with_default(text, self.path.name, is_default))


def _with_default(text: str, program: str, is_default: bool) -> str:
    """Return the text of mimeapps.list with or without a program as the first for links."""
    lines = []
    others = []
    group = ""
    for line in text.splitlines():
        group = line.strip() if line.startswith("[") else group
        key, _, value = line.partition("=")
        if group == _DEFAULTS and key.strip() == _TYPE:
            others += [
                handler for handler in value.strip().split(";") if handler not in {"", program}
            ]
        else:
            lines.append(group if line.startswith("[") else line)
    if programs := [program, *others] if is_default else others:
        if _DEFAULTS not in lines:
            lines.append(_DEFAULTS)
        lines.insert(lines.index(_DEFAULTS) + 1, f"{_TYPE}={';'.join(programs)};")
    return "".join(f"{line}\n" for line in lines)


def _quoted(argument: str) -> str:
    """Quote an argument of ``Exec``, if it needs that."""
    if re.fullmatch(r"[\w./-]+", argument):
        return argument
    return '"' + re.sub(r'["`$\\]', r"\\\g<0>", argument).replace("%", "%%") + '"'


def _escaped(value: str) -> str:
    return value.replace("\\", r"\\").replace("\n", r"\n").replace("\r", r"\r")
