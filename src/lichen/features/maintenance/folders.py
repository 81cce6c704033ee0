"""Parses and checks the paths that the owner gives for a backup, often in a web form.

No shell has processed such a text. It may be pasted with quotes, begin with ``~``, or be a
``file://`` address.

The peer may also see other files than its owner does. As a system service or in a container, it can
have *private places*, where the same path leads elsewhere, or which are deleted with the container.
A backup there would be out of the owner's reach, so it is refused. So is one that would be deleted
with Termux, the app in which Lichen runs on Android.

"Blocks" means that a function may wait for a disk, so the peer calls it in a thread.
"""

import os
import re
from pathlib import Path

from lichen.node.errors import ApiError
from lichen.node.interface.shared_paths import not_shared, suggest_folder
from lichen.system import features
from lichen.system.drives import is_deleted_with_termux
from lichen.system.mounts import is_hidden_from_system
from lichen.system.names import is_text, path_of_uri
from lichen.words import N_

SHARED_STORAGE_HINT = N_(
    "The shared storage is /sdcard. To allow access to it, run: termux-setup-storage"
)
_QUOTED = re.compile(r"""["“”„](?P<double>.*?)["“”]?|'(?P<single>.*?)'?""", re.DOTALL)
"""A text in straight or typographic quotes. The closing one may be missing."""


def parse_path(typed: str) -> Path:
    """Return the absolute path of a text with quotes, ``~`` or ``file://``. Raises ApiError."""
    text = typed if os.path.lexists(typed) else typed.strip()  # a name can end with a space
    if quoted := _QUOTED.fullmatch(text):
        # Within single quotes, a shell writes an apostrophe as '\''.
        text = quoted["double"] or (quoted["single"] or "").replace("'\\''", "'")
    if text.startswith("file://"):  # as file managers copy it
        text = path_of_uri(text)
    # Unlike Path's methods, the functions of os.path do not raise for a long or forbidden name.
    # No path can contain NUL, so that is replaced.
    path = Path(os.path.expanduser(text.replace("\0", "\ufffd")))  # noqa: PTH111
    # A relative path would depend on the peer's working directory.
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
            missing_disk_hint(N_("Check the spelling, and that the disk is connected.")),
        )
    return path


def missing_disk_hint(on_computer: str) -> str:
    """Return the advice for a folder that is not there. A phone has no disk to connect."""
    return SHARED_STORAGE_HINT if features.RUNS_IN_TERMUX else on_computer


def parse_backup_folder(typed: str, data_folder: Path) -> Path:
    """Like ``parse_folder``, for a folder in which a backup outlasts the peer. Blocks.

    A command can compare what a path means to it and to the peer. A web page cannot, so the peer
    judges by its own mounts. A private place is accepted if the data folder is in one of the same
    kind, since the owner then works there as well.
    """
    from lichen.api.shared_paths import is_private_place  # noqa: PLC0415 (slow, and not for --help)

    path = parse_path(typed)
    if is_deleted_with_termux(path):
        message = N_("A backup in {path} would be deleted with Termux.", path=path)
        raise ApiError("refused", message, SHARED_STORAGE_HINT)
    if is_private_place(path, data_folder):
        raise _private_place_error(path, data_folder)
    # Last, so that a private place is not just reported as a folder that does not exist.
    return parse_folder(typed)


def refuse_hidden(path: Path, data_folder: Path) -> None:
    """Raise ApiError if the peer's service cannot see what its owner has at a path. Blocks.

    This is for reading a backup, so unlike ``parse_backup_folder``, it accepts what is deleted with
    a container. If the data folder is hidden too, the owner works in the same sandbox, and sees the
    same files.
    """
    if is_hidden_from_system(path) and not is_hidden_from_system(data_folder):
        raise _private_place_error(path, data_folder)


def _private_place_error(path: Path, data_folder: Path) -> ApiError:
    """Return the error for a private place, with a usable folder as its hint if any is known."""
    from lichen.api.shared_paths import writable_folders  # noqa: PLC0415 (slow, and not for --help)

    folders = writable_folders(data_folder)
    hint = N_("Choose a disk or volume that the service or container of Lichen may use.")
    return ApiError("refused", not_shared(path), suggest_folder(folders[0]) if folders else hint)


def refuse_archive(path: Path) -> None:
    """Raise ApiError for a ZIP file, such as the backup that a hosted member downloads."""
    if path.suffix.lower() == ".zip" and os.path.isfile(path):  # noqa: PTH113 (never raises)
        raise zip_file_error(path)


def zip_file_error(path: Path | str) -> ApiError:
    """Return the error for a ZIP file in place of a backup."""
    message = N_("{path} is a ZIP file.", path=path)
    return ApiError("usage", message, N_("Unpack it, and choose the folder that was in it."))


def spell_path(path: Path) -> str:
    """Return an absolute path as a text for a form, which ``parse_path`` reads back.

    A name that is not UTF-8 becomes a ``file://`` address.
    """
    return str(path) if is_text(path) else path.as_uri()
