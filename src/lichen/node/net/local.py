"""How the user's programs reach the local API, on both ends.

The running peer calls ``listen``, and commands and the library call ``find_dial``. Only programs of
the same user may get in.

A Unix socket in a private folder needs no handshake. Windows has none that Python can use, so the
peer listens on loopback, and the file at the socket's path holds the port. Every user can connect
to that, so both ends prove the owner's key in the secret handshake. That handshake also requires a
common *network key*, which is here derived from the data folder's path: a copy of the folder does
not reach the peer of the original.
"""

import asyncio
import hashlib
import os
from collections.abc import Awaitable, Callable
from functools import partial
from pathlib import Path

from lichen.feed.identity import Identity, SecretError, parse_secret_file
from lichen.feed.message import FeedId
from lichen.node.errors import cannot_write
from lichen.node.net.links import Link, LinkOwner
from lichen.node.runtime import limits
from lichen.node.runtime.home import Home, make_private_directory
from lichen.system import sockets
from lichen.system.files import remove_file, write_file
from lichen.system.permissions import restrict
from lichen.wire.connection import Connection

LOOPBACK = "127.0.0.1"
PORT_BYTES_MAX = 6
"""The longest content of the port's file: five digits and a newline."""
Dial = Callable[[Callable[[], Link]], Awaitable[object]]
"""Opens the socket, and attaches the link that the given function creates."""


async def listen(home: Home, identity: Identity, accept: Callable[[Link], None]) -> asyncio.Server:
    """Listen, and pass each link of the owner to ``accept``, which gives it its session.

    The caller has locked the data folder, so an existing socket is stale.
    """
    loop = asyncio.get_running_loop()
    path = home.socket
    make_private_directory(path.parent)
    remove_file(path)
    gate = _Gate(identity.id, accept)
    if sockets.HAS_UNIX_SOCKETS:
        server = await loop.create_unix_server(
            lambda: Link(gate, Connection.plain(), is_client=False), str(path)
        )
        restrict(path)
        return server
    server = await loop.create_server(
        lambda: Link(gate, _handshake(home, identity, None), is_client=False), LOOPBACK, 0
    )
    try:
        write_file(path, b"%d\n" % server.sockets[0].getsockname()[1])
    except OSError as error:
        server.close()
        raise cannot_write(path, error) from error
    return server


class _Gate(LinkOwner):
    """Owns a link until its other end is known to be a program of the owner."""

    def __init__(self, own_id: FeedId, accept: Callable[[Link], None]) -> None:
        self._own_id = own_id
        self._accept = accept

    def identified(self, link: Link, peer: FeedId) -> bool:
        link.allow_calls(limits.LOCAL_CALLS_MAX)
        return peer == self._own_id

    def ready(self, link: Link) -> None:
        # A link on loopback has proved the key. One on a Unix socket has no handshake, and so no
        # ``peer``; the system is asked whose program it is. Where it cannot tell, only file
        # permissions keep other users out.
        if link.peer == self._own_id or sockets.is_same_user(
            link.transport.get_extra_info("socket")
        ):
            self._accept(link)
        else:
            link.abort("other-user")


def find_dial(path: Path) -> tuple[Connection, Dial]:
    """Return a client's protocol stack for the socket at a path, and how to open that socket.

    Nothing is connected yet. Raises ``OSError``.
    """
    if not path.is_file():  # a Unix socket, or nothing, in which case the dial fails
        return Connection.plain(), partial(_dial_socket, path)
    # The file is in a subfolder of the data folder.
    home = Home(path.parent.parent)
    with path.open("rb") as file:
        port = file.read(PORT_BYTES_MAX).strip()
    if not port.isdigit() or int(port) > 65535:
        raise ConnectionRefusedError("it is not a socket")
    try:
        identity = parse_secret_file(home.secret.read_bytes())
    except SecretError as error:
        raise ConnectionRefusedError("the secret file is damaged") from error
    return _handshake(home, identity, identity.id), partial(_dial_port, int(port))


async def _dial_socket(path: Path, new_link: Callable[[], Link]) -> None:
    stream = await sockets.connect_unix(path)
    await asyncio.get_running_loop().create_connection(new_link, sock=stream)


async def _dial_port(port: int, new_link: Callable[[], Link]) -> None:
    await asyncio.get_running_loop().create_connection(new_link, LOOPBACK, port)


def _handshake(home: Home, identity: Identity, remote: FeedId | None) -> Connection:
    """Return a stack with the secret handshake. ``remote`` is the server's id; None on a server."""
    folder = os.fsencode(os.path.normcase(home.directory.resolve()))
    return Connection(
        identity=identity,
        network_key=hashlib.sha256(b"lichen local API in " + folder).digest(),
        ephemeral_seed=os.urandom(32),
        remote=remote,
    )
