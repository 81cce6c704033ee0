"""An entry in the applications menu that also opens ``ssb:`` links: what all systems share."""

import shlex
from abc import ABC, abstractmethod
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

import platformdirs

from lichen.system.desktop.session import Program, write_text

SCHEME = "ssb"


@dataclass(frozen=True)
class Entry(ABC):
    """A menu entry of the current user. Its methods raise OSError."""

    name: str
    """Letters, digits and hyphens."""
    title: str
    """Shown in the menu; also a file name."""
    command: Program
    """Gets ``--`` and the link, if there is one, so that no link can be an option."""
    variables: Mapping[str, str]
    logo: Path
    """A square picture."""

    @property
    @abstractmethod
    def path(self) -> Path:
        """Return the file or bundle that exists while the entry is installed."""

    @abstractmethod
    def install(self) -> None:
        """Write or replace the entry, and make it open the links."""

    @abstractmethod
    def remove(self) -> None:
        """Remove whatever exists of the entry."""

    def _part(self, suffix: str) -> Path:
        """Return the path of a file that the entry refers to."""
        folder = platformdirs.user_data_path("lichen-desktop", appauthor=False)
        return folder / f"{self.name}{suffix}"

    def _remove_parts(self, *suffixes: str) -> None:
        for suffix in suffixes:
            self._part(suffix).unlink(missing_ok=True)
        with suppress(OSError):  # other entries have files in it
            self._part("").parent.rmdir()

    def _write_icon(self, path: Path) -> None:
        """Write the logo in the format of the path's suffix."""
        from PIL import Image  # noqa: PLC0415 (slow)

        path.parent.mkdir(parents=True, exist_ok=True)
        with Image.open(self.logo) as logo:
            logo.convert("RGBA").save(path)

    def _write_script(self, path: Path) -> None:
        """Write a shell script that runs the command with the script's arguments."""
        exports = (
            f"export {name}={shlex.quote(value)}\n"
            for name, value in self.variables.items()
            if name.isascii() and name.isidentifier()
        )
        text = f'#!/bin/sh\n{"".join(exports)}exec {shlex.join(self.command)} -- "$@"\n'
        write_text(path, text)
