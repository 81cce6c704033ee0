"""Folders that the owner chooses for backups, as people type their paths."""

import os
import re
from pathlib import Path

from lichen.node.errors import ApiError
from lichen.system.names import is_text, path_of_uri
from lichen.words import N_

_QUOTED = re.compile(r"""["“”„](?P<double>.*?)["“”]?|'(?P<single>.*?)'?""", re.DOTALL)


def parse_path(typed: str) -> Path:
    """Return the absolute path of a text with quotes, ``~`` or ``file://``. Raises ApiError."""
    text = typed if os.path.lexists(typed) else typed.strip()  # a name can end with a space
    if quoted := _QUOTED.fullmatch(text):
        text = quoted["double"] or (quoted["single"] or "").replace("'\\''", "'")
    if text.startswith("file://"):  # as file managers copy it
        text = path_of_uri(text)
    # Unlike Path's methods, the functions of os.path do not raise for a long or forbidden name.
    path = Path(os.path.expanduser(text.replace("\0", "\ufffd")))  # noqa: PTH111
    if not path.is_absolute():
        raise ApiError("usage", N_("A backup needs the full path of its folder."))
    return path


def parse_folder(typed: str) -> Path:
    """Like ``parse_path``, for a folder that exists. Blocks."""
    path = parse_path(typed)
    if not os.path.isdir(path):  # noqa: PTH112
        raise ApiError(
            "not-found",
            N_("There is no folder {path}.", path=path),
            N_("Check the spelling, and that the disk is connected."),
        )
    return path


def refuse_archive(path: Path) -> None:
    """Raise ApiError for a ZIP file, such as the backup that a hosted member downloads."""
    if path.suffix.lower() == ".zip" and os.path.isfile(path):  # noqa: PTH113 (never raises)
        raise still_packed(path)


def still_packed(path: Path | str) -> ApiError:
    """Return the error for a ZIP file in place of a backup."""
    message = N_("{path} is a ZIP file.", path=path)
    return ApiError("usage", message, N_("Unpack it, and choose the folder that was in it."))


def spell_path(path: Path) -> str:
    """Return an absolute path for a form: as a ``file://`` address if its name is not UTF-8."""
    return str(path) if is_text(path) else path.as_uri()
