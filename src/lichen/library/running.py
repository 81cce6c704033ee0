"""The run of an embedded peer. This module imports the store and the apps; no other here does."""

from lichen.apps import load_apps
from lichen.node.home import Home
from lichen.node.logs import log
from lichen.node.running import Face, Run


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
        """Also stop waiting for a folder in use when asked to end."""
        return self._ended.is_set() or await super()._is_peer_there()


def embedded_run(home: Home, face: Face) -> EmbeddedRun:
    """Prepare a run with all apps, so that the folder is like any other. Raises ApiError."""
    log.to_logging()
    return EmbeddedRun(home, load_apps(), lambda _notice: None, None, face, lambda _words: None)
