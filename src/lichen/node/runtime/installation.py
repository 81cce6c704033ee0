"""The installed program: whether an update has replaced it, and how to add an extra.

A peer imports pages and methods on first use. After an update it would mix two versions, so it must
be restarted. The API, the web app and the health check ask ``is_replaced`` in order to say so.

An *extra* is an optional set of dependencies, named in brackets in the install command.
"""

from pathlib import Path

from lichen import version
from lichen.node.errors import ApiError
from lichen.words import N_, Phrase

RESTART = N_(
    "Restart it: run lichen stop or press Ctrl-C in its terminal, and start Lichen again. For a "
    "service: lichen service install"
)


def _installed_at() -> tuple[int | None, int | None]:
    """Return when the code and the installer's list of files were written; None if missing.

    The installer uv links the code from its cache, so only the list is new if an extra is added.
    """
    code = Path(version.__file__)
    listing = code.parents[1] / f"lichen-{version.__version__}.dist-info" / "RECORD"
    return _written_at(code), _written_at(listing)


def _written_at(file: Path) -> int | None:
    try:
        return file.stat().st_mtime_ns
    except OSError:  # uninstalled, or installed for another Python
        return None


_LOADED_AT = _installed_at()
"""The times when this module was imported, which stands for the start of the process."""


def is_replaced() -> bool:
    """Return whether Lichen was updated or removed since this process started."""
    return _installed_at() != _LOADED_AT


def replaced_error() -> ApiError:
    """Return the error for a peer that was updated while it ran."""
    return ApiError("failed", N_("Lichen was updated while it was running."), RESTART)


def extra_hint(extra: str) -> Phrase:
    """Say how to get an extra. It names no package: Lichen is not on PyPI."""
    return N_(
        "Install Lichen again, and add {extra} to the file or folder in the install command.",
        extra=f"[{extra}]",
    )
