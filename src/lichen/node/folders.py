"""Folders that the owner chooses for backups, as people type their paths."""

import os
from pathlib import Path

from lichen.node.errors import ApiError
from lichen.words import N_


def parse_path(typed: str) -> Path:
    """Return the absolute path of a text with quotes, ``~`` or ``file://``. Raises ApiError."""
    text = typed.strip().strip("\"'“”„")
    if text.startswith("file://"):  # as file managers copy it
        from urllib.request import url2pathname  # noqa: PLC0415 (slow)

        text = url2pathname(text.removeprefix("file://"))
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
