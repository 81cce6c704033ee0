"""A data folder whose identity has published nothing, so that a backup may replace it.

Somebody who starts Lichen on a new computer gets a new identity, before they can restore their old
one. ``lichen restore`` uses this module to tell such an *unused* identity from one that must not be
replaced. The replacement is *staged*: prepared in ``INCOMING_FOLDER``, and committed by one file
(``store/handover.py``).
"""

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
    """Raise ApiError for the folder of a room or pub, whose key is in use without any message.

    A folder whose restore was interrupted is not refused, so that the restore can be repeated.
    """
    is_restore_unfinished = os.path.exists(home.directory / RESTORING_FILE)  # noqa: PTH110 (never raises)
    if home.server_kind and not is_restore_unfinished:
        message = N_("{path} is the folder of a server.", path=home.directory)
        raise ApiError("refused", message, N_("Choose another one with --home."))


def unused_identity(home: Home) -> Identity | None:
    """Return the identity of a data folder if it certainly has no message there. Only reads.

    None means anything else: no identity, a used one, or a folder that cannot be judged.
    """
    directory = home.directory
    try:
        names = {path.name for path in directory.iterdir()} - NO_DATA
        # A restore or a change of identity is unfinished, or the JavaScript implementation keeps
        # its messages here, which Lichen's log does not show.
        if RESTORING_FILE in names or is_staged(directory) or has_javascript_log(directory):
            return None
        # A folder with only a secret file has no log to read.
        is_used = names != {SECRET_FILE} and read_facts(directory / LOG_FILE).own_sequence > 0
        return None if is_used else load_identity(home)
    except OSError, ApiError, StoreError, apsw.Error:
        return None


class KeylessRestore(Restore):
    """The restore of a plain backup without a secret file, in place of an unused identity.

    Afterwards the data folder does not open until its owner adds their secret file. So no running
    peer can restart with this backup, as it does with others, and none may hold the folder's lock.
    """

    def __init__(self, backup: Path, home: Home) -> None:
        super().__init__(backup, home.directory / INCOMING_FOLDER)
        self._home = home

    def run(self) -> Iterator[Progress]:
        """Restore the backup, and rename the unused secret file. Raises ``StoreError``."""
        directory = self._home.directory
        with DirectoryLock(directory):
            # Checked again under the lock, since a peer may have published after the caller's
            # check.
            if (unused := unused_identity(self._home)) is None:
                raise not_empty(directory)
            discard_incoming(directory)
            try:
                yield from super().run()
                if self.manifest.feed is None:
                    raise not_empty(directory)
                # The guard stops publishing until other peers were asked for newer own messages.
                handover = Handover(
                    self.manifest.feed, is_guarded=True, old_secret=None, settings={}
                )
                with copying_to(directory):
                    stage_handover(directory, handover, None)
                    replace_file(self._home.secret, directory / unused_secret_name(unused.id))
            finally:
                finish_handover(directory)  # carries out a committed change, and discards any other
