"""Finds the folder of a JavaScript peer, usually ``~/.ssb``, and locks out its server.

Lichen imports such a folder, and may then serve the programs that used it. The old server has the
same secret key, so if both published, the feed would split (fork) for good.

Such a server has no lock of its own, but LevelDB locks each of its indexes. Holding these locks
proves that no server runs, and prevents one from starting.
"""

import errno
import os
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from lichen.node.errors import ApiError
from lichen.store.blobs import has_javascript_log
from lichen.system.locks import keep_out_leveldb
from lichen.words import N_

LOGS = ("flume/log.offset", "db2/log.bipf")
"""The logs of ssb-db and of ssb-db2, in reading order.

ssb-db2 starts with a copy of the older log, and the copy can differ.
"""
CONFIG_FILE = "config"
_LOCKS = ("flume/*/LOCK", "db2/indexes/*/LOCK", "blobs_push/LOCK")
"""Patterns for the lock files of the LevelDB databases that a server opens."""

_locked_folders: set[Path] = set()
"""The folders that this process has locked.

Closing any descriptor of a file releases the process's lock on it, so their lock files must not be
opened again.
"""


def app_name() -> str:
    """Return the name under which ssb-config (npm) looks for settings."""
    return os.environ.get("ssb_appname") or "ssb"  # noqa: SIM112 (it is spelt so)


def user_folder() -> Path:
    """Return the home folder; unlike ``Path.home``, also for an account that has none."""
    return Path(os.path.expanduser("~"))  # noqa: PTH111


def usual_folder() -> Path:
    """Return the folder that JavaScript programs use, unless a config file names another."""
    name = app_name()
    path = os.environ.get(f"{name}_path")
    return Path(path).absolute() if path else user_folder() / f".{name}"


def is_ssb_folder(folder: Path) -> bool:
    """Return whether JavaScript programs use a folder, or would by default."""
    has_config = os.path.isfile(folder / CONFIG_FILE)  # noqa: PTH113 (False if access is denied)
    is_usual = folder.name.startswith(".ssb") or folder == usual_folder()
    return has_config or is_usual or has_javascript_log(folder)


def log_stamps(folder: Path) -> dict[str, str]:
    """Return for each log in a folder a text that changes whenever the log does.

    The keys are those of ``LOGS`` that exist. The text is empty for a log that cannot be accessed.
    """
    stamps = {}
    for name in LOGS:
        path = folder / name
        try:
            status = path.stat()
            stamps[name] = f"{status.st_size} {status.st_mtime_ns}"
        except OSError as error:
            # An inaccessible log, or one behind a broken link, is not absent: reading it will fail.
            is_behind_broken_link = any(map(_is_broken_link, (path, path.parent)))
            if is_behind_broken_link or error.errno not in (errno.ENOENT, errno.ENOTDIR):
                stamps[name] = ""
    return stamps


def _is_broken_link(path: Path) -> bool:
    return os.path.lexists(path) and not os.path.exists(path)  # noqa: PTH110 (it never raises)


def can_import(folder: Path) -> bool:
    """Return whether a folder has a secret or a log."""
    return any(map(os.path.exists, (folder / name for name in ("secret", *LOGS))))


def in_use(folder: Path) -> ApiError:
    """Return the error for a folder that already has a server."""
    return ApiError(
        "locked",
        N_("Another server is running on {path}.", path=folder),
        N_("Stop it first: two programs that share a secret key split its feed for good."),
    )


@contextmanager
def without_server(folder: Path) -> Iterator[None]:
    """Lock JavaScript servers out of a folder, without changing it.

    Raises ApiError if one runs. If this process holds the locks already, it does nothing, and the
    first holder releases them.
    """
    real_folder = folder.resolve()
    with ExitStack() as stack:
        if real_folder not in _locked_folders:
            _locked_folders.add(real_folder)
            stack.callback(_locked_folders.discard, real_folder)
            for path in (lock for pattern in _LOCKS for lock in folder.glob(pattern)):
                try:
                    stack.enter_context(keep_out_leveldb(path))
                except OSError as error:
                    if error.errno == errno.EAGAIN:  # otherwise the file system has no locks
                        raise in_use(folder) from error
        yield
