"""What programs expect in the folder of a running ssb-server: manifest, socket, secret, config.

An existing secret or config is never changed. The socket is a link to the peer's own.
"""

import json
from collections.abc import AsyncIterator, Iterator
from contextlib import ExitStack, asynccontextmanager, contextmanager, suppress
from pathlib import Path
from typing import BinaryIO

from lichen.api.client import OfflineClient
from lichen.node.errors import cannot_write
from lichen.node.logs import log
from lichen.node.migration.config import encode_config
from lichen.node.migration.folder import CONFIG_FILE, in_use, without_server
from lichen.node.runtime.home import Home, write_secret
from lichen.node.runtime.service import Service
from lichen.store.binding import read_binding
from lichen.system.files import atomic_file, make_folder
from lichen.system.locks import lock
from lichen.system.sockets import unix_socket

MANIFEST_FILE = "manifest.json"
SOCKET_FILE = "socket"
ANSWER_S_MAX = 1.0
"""A local socket accepts or refuses a connection at once."""


def refuse_other_server(folder: Path) -> None:
    """Raise ApiError if a server listens on the socket of a folder."""
    with suppress(OSError), unix_socket() as probe:
        probe.settimeout(ANSWER_S_MAX)
        probe.connect(str((folder / SOCKET_FILE).resolve()))
        raise in_use(folder)


@asynccontextmanager
async def serve_folder(service: Service) -> AsyncIterator[None]:
    """Listen as the server of ``settings.ssb_folder``. Without one, only add the manifest."""
    manifest = json.dumps(await OfflineClient(service).call("manifest"), indent=2).encode()
    served = service.settings.ssb_folder
    home = service.home
    folder = Path(served or home.directory)
    with without_server(folder), ExitStack() as stack:
        if served:
            stack.enter_context(_lock_secret(service, folder))
            with _if_possible(folder / SOCKET_FILE) as link:
                if link.is_symlink() or link.is_socket():
                    link.unlink()
                link.symlink_to(home.socket)
                stack.callback(link.unlink, missing_ok=True)
        with _if_possible(folder / MANIFEST_FILE) as path:
            if served or not _is_foreign(path):
                with atomic_file(path) as file:
                    file.write(manifest)
        await service.listen()
        with _if_possible(folder / CONFIG_FILE) as path:
            assert service.listeners is not None, "it listens"
            if served and not path.exists() and (bound := read_binding(home.directory)):
                with atomic_file(path) as file:
                    file.write(encode_config(service.settings.host, service.listeners.port, bound))
        yield


def _is_foreign(manifest: Path) -> bool:
    """Return whether the file lists no methods. Backups and other programs use its name too."""
    return manifest.exists() and b'"whoami"' not in manifest.read_bytes()


def _lock_secret(service: Service, folder: Path) -> BinaryIO:
    """Return the secret file, locked against a peer with another data folder."""
    home = Home(folder)
    try:
        make_folder(folder)
        if not home.secret.exists():
            write_secret(home, service.keyring.identity)
        secret = home.secret.open("rb")
    except OSError as error:
        raise cannot_write(folder, error) from error
    try:
        lock(secret.fileno())
    except BlockingIOError as error:
        secret.close()
        raise in_use(folder) from error
    except OSError:
        pass  # the file system has no locks
    return secret


@contextmanager
def _if_possible(path: Path) -> Iterator[Path]:
    """Log a failed write and continue, so that a peer starts on a full disk or without symlinks."""
    try:
        yield path
    except OSError as error:
        log.warning("not-written", path=str(path), reason=error.strerror)
