"""What programs expect in the folder of a running ssb-server: manifest, socket, secret, config.

An existing secret or config is never changed. The socket is a link to the peer's own.
"""

import fcntl
import json
import socket
from collections.abc import AsyncIterator, Iterator
from contextlib import ExitStack, asynccontextmanager, contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING

from lichen.node.client import OfflineClient
from lichen.node.errors import cannot_write
from lichen.node.home import Home, write_secret
from lichen.node.logs import log
from lichen.node.moving.config import encode_config
from lichen.node.moving.folder import CONFIG_FILE, in_use, without_server
from lichen.store.binding import read_binding
from lichen.store.disk import make_folder, new_file

if TYPE_CHECKING:
    from lichen.node.service import Service

MANIFEST_FILE, SOCKET_FILE = "manifest.json", "socket"
ANSWER_S_MAX = 1.0
"""A socket of this machine accepts or refuses at once."""


def refuse_other_server(folder: Path) -> None:
    """Raise ApiError if a server listens on the socket of a folder."""
    with suppress(OSError), socket.socket(socket.AF_UNIX) as probe:
        probe.settimeout(ANSWER_S_MAX)
        probe.connect(str((folder / SOCKET_FILE).resolve()))
        raise in_use(folder)


@asynccontextmanager
async def serving(service: "Service", folder: Path | None) -> AsyncIterator[None]:
    """Be the server of a folder. For None, only write the manifest into the data directory."""
    manifest = json.dumps(await OfflineClient(service).call("manifest"), indent=2).encode()
    place = folder or service.home.directory
    with ExitStack() as stack:
        stack.enter_context(without_server(place))
        try:
            if folder is not None:
                stack.enter_context(_furnished(service, folder))
        except OSError as error:
            raise cannot_write(place, error) from error
        try:
            _replace(place / MANIFEST_FILE, manifest)
        except OSError as error:  # a peer starts on a full disk, too
            log.warning("manifest-not-written", reason=error.strerror)
        yield


@contextmanager
def _furnished(service: "Service", folder: Path) -> Iterator[None]:
    home, link = Home(folder), folder / SOCKET_FILE
    make_folder(folder)
    if not home.secret.exists():
        write_secret(home, service.keyring.identity)
    with home.secret.open("rb") as secret:
        with suppress(OSError):  # not every disk has locks
            try:  # against a Lichen with another data directory
                fcntl.flock(secret, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError as error:
                raise in_use(folder) from error
        bound = read_binding(service.home.directory)
        if bound and service.doors and not (folder / CONFIG_FILE).exists():
            config = encode_config(service.settings.host, service.doors.port, bound)
            _replace(folder / CONFIG_FILE, config)
        with ExitStack() as stack:
            try:
                if link.is_symlink() or link.is_socket():
                    link.unlink()
                link.symlink_to(service.home.socket)
                stack.callback(link.unlink, missing_ok=True)
            except OSError as error:  # the disk has no links; most programs use the port
                log.warning("socket-not-linked", path=str(link), reason=error.strerror)
            yield


def _replace(path: Path, data: bytes) -> None:
    scratch = path.with_name(f"{path.name}.new")
    scratch.unlink(missing_ok=True)
    with new_file(scratch) as file:
        file.write(data)
    scratch.replace(path)
