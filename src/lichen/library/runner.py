"""Runs an embedded peer. This is the only module here that imports the store and the apps."""

import os

from lichen.apps import all_apps
from lichen.daemon import Frontend, Run
from lichen.library.errors import StartError
from lichen.node.logs import log
from lichen.node.migration.folder import is_ssb_folder
from lichen.node.runtime.home import Home
from lichen.store.binding import LOG_FILE


class EmbeddedRun(Run):
    """A run that leaves signals and the service manager to its program."""

    def end(self) -> None:
        """Ask the peer to close."""
        self._end()

    def _on_serving(self) -> None:
        return

    def _on_signals(self) -> None:
        return

    async def _is_peer_there(self) -> bool:
        """Return whether a peer runs on the folder, or this run was asked to end.

        Either stops the wait for a folder in use.
        """
        return self._ended.is_set() or await super()._is_peer_there()


def embedded_run(home: Home, frontend: Frontend) -> EmbeddedRun:
    """Prepare a run with all apps, as in any other folder. Raises ApiError or StartError."""
    folder = home.directory
    exists = os.path.exists  # False without permission
    if exists(home.secret) and not exists(folder / LOG_FILE) and is_ssb_folder(folder):
        raise StartError(
            f"{folder} is the folder of another SSB server. A second log for its key would fork "
            "the feed. Use connect(), or move it with `lichen import`.",
            "refused",
        )
    log.to_logging()
    return EmbeddedRun(home, all_apps(), lambda _notice: None, None, frontend, lambda _words: None)
