"""A data folder whose identity has published nothing, so that a backup may replace it."""

import os
from collections.abc import Iterator
from pathlib import Path

import apsw

from lichen.features.recovery.handover import unused_secret_name
from lichen.feed.identity import Identity
from lichen.node.errors import ApiError
from lichen.node.runtime.home import Home, load_identity
from lichen.store.binding import LOG_FILE
from lichen.store.blobs import has_javascript_log
from lichen.store.errors import StoreError
from lichen.store.handover import (
    INCOMING_FOLDER,
    Handover,
    discard_incoming,
    finish_handover,
    is_staged,
    stage_handover,
)
from lichen.store.lock import DirectoryLock
from lichen.store.maintenance.backup import read_facts
from lichen.store.maintenance.files import RESTORING_FILE, SECRET_FILE
from lichen.store.maintenance.manifest import copying_to
from lichen.store.maintenance.report import Progress
from lichen.store.maintenance.restore import NO_DATA, Restore, not_empty
from lichen.system.files import replace_file
from lichen.words import N_


def refuse_server(home: Home) -> None:
    """Raise ApiError for the folder of a room or pub, whose key is in use without any message."""
    is_restore_unfinished = os.path.exists(home.directory / RESTORING_FILE)  # noqa: PTH110 (never raises)
    if home.server_kind and not is_restore_unfinished:
        message = N_("{path} is the folder of a server.", path=home.directory)
        raise ApiError("refused", message, N_("Choose another one with --home."))


def unused_identity(home: Home) -> Identity | None:
    """Return the identity of a directory if it certainly has no message there. Only reads."""
    directory = home.directory
    try:
        names = {path.name for path in directory.iterdir()} - NO_DATA
        if RESTORING_FILE in names or is_staged(directory) or has_javascript_log(directory):
            return None
        is_used = names != {SECRET_FILE} and read_facts(directory / LOG_FILE).own_sequence > 0
        return None if is_used else load_identity(home)
    except OSError, ApiError, StoreError, apsw.Error:
        return None


class KeylessRestore(Restore):
    """The restore of a plain backup without a secret in place of an unused identity.

    The directory does not open until its owner adds the secret, so no peer may run on it.
    """

    def __init__(self, backup: Path, home: Home) -> None:
        super().__init__(backup, home.directory / INCOMING_FOLDER)
        self._home = home

    def run(self) -> Iterator[Progress]:
        """Restore the backup, and keep the unused secret file. Raises ``StoreError``."""
        directory = self._home.directory
        with DirectoryLock(directory):
            if (unused := unused_identity(self._home)) is None:
                raise not_empty(directory)
            discard_incoming(directory)
            try:
                yield from super().run()
                if self.manifest.feed is None:
                    raise not_empty(directory)
                handover = Handover(
                    self.manifest.feed, is_guarded=True, old_secret=None, settings={}
                )
                with copying_to(directory):
                    stage_handover(directory, handover, None)
                    replace_file(self._home.secret, directory / unused_secret_name(unused.id))
            finally:
                finish_handover(directory)  # or discard what is not committed
