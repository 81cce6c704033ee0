"""Find a server by its folder, socket or address, and connect to it."""

import asyncio
import os
import re
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from pathlib import Path

from lichen.feed.addresses import NetAddress, encode_address, join_host, parse_net_address
from lichen.feed.identity import (
    Identity,
    SecretError,
    generate_identity,
    parse_hmac_key,
    parse_secret_file,
)
from lichen.feed.pasted import clean_pasted
from lichen.library.calls import TIMEOUT_S
from lichen.library.channel import Channel
from lichen.library.client import Client
from lichen.library.errors import ConnectError
from lichen.node.errors import ApiError
from lichen.node.net.endpoints import dial_reason, find_parts, transports_over
from lichen.node.net.local import Dial, find_dial
from lichen.node.net.transports.route import Route
from lichen.node.net.transports.socks import parse_proxy
from lichen.node.runtime.home import PORT_DEFAULT, find_home, network_key_default
from lichen.node.runtime.keyring import Keyring
from lichen.system.permissions import is_own
from lichen.wire.connection import Connection

Location = str | os.PathLike[str]

_match_unix = re.compile(r"unix:(.+?):?~noauth(?::.*)?").fullmatch
_search_address = re.compile(
    r"^(?:net|wss?|onion|tunnel):|^[\w.-]+:\d+$|~shs:|=\.ed25519(?:~|$)"
).search


@asynccontextmanager
async def connect(
    where: Location | None = None,
    *,
    secret: Location | None = None,
    network_key: str | bytes | None = None,
    proxy: str | None = None,
    timeout_s: float = TIMEOUT_S,
) -> AsyncIterator[Client]:
    """Connect to a running server for an ``async with`` block. Raises ConnectError.

    ``where`` is a data folder of Lichen or ssb-server, a Unix socket or a multiserver address; by
    default the folder of the command ``lichen``. For an address, ``secret`` is the file of the key
    to connect with; without it the client is a stranger with a new key.
    """
    if where == "":  # from an unset variable; the program would act as its user
        raise ValueError("where must not be empty. Leave it out for the usual folder.")
    key = parse_key(network_key, "network_key")
    text = clean_pasted(where) if isinstance(where, str) else ""
    try:
        async with asyncio.timeout(timeout_s):
            if _search_address(text):
                identity = None if secret is None else _read_secret(Path(secret))
                channel = await _open_address(text, identity, key, proxy)
            elif secret is not None or proxy is not None:
                raise ValueError("secret and proxy need an address: net:HOST:PORT~shs:KEY")
            elif unix := _match_unix(text):
                channel = await open_socket(Path(unix[1]))
            else:
                channel = await _open_path(where, key)
    except TimeoutError:
        raise ConnectError(f"The server did not answer in {timeout_s:g} s.") from None
    except ApiError as error:
        raise ConnectError(error.words) from error
    try:
        yield Client(channel, timeout_s)
    finally:
        await channel.close()


def parse_key(key: str | bytes | None, name: str) -> bytes | None:
    """Parse a network key, given as bytes or in base64. Raises ValueError."""
    if isinstance(key, str):
        with suppress(ValueError):
            return parse_hmac_key(key.strip())
    elif key is None or len(key) == 32:
        return key
    raise ValueError(f"{name} must be 32 bytes, or their base64.")


async def open_socket(path: Path) -> Channel:
    """Connect to a local socket. Raises ConnectError."""
    try:
        return await _open(*find_dial(path))
    except OSError as error:
        raise _failed(str(path), error) from error


async def _open_path(where: Location | None, key: bytes | None) -> Channel:
    home = find_home(None if where is None else os.fspath(where))
    folder = home.directory
    if os.path.exists(folder) and not folder.is_dir():  # noqa: PTH110, ASYNC240 (never raises)
        return await open_socket(folder)
    for path in (home.socket, folder / "socket"):
        with suppress(OSError):
            if is_own(path):  # it may be in /tmp
                return await open_socket(path)
    return await _open_configured(folder, key)


async def _open_configured(folder: Path, key: bytes | None) -> Channel:
    """Connect as ssb-client does: with the folder's secret, to the port in its config."""
    from lichen.node.migration.config import read_config  # noqa: PLC0415 (imports part of the store)
    from lichen.node.migration.folder import is_ssb_folder  # noqa: PLC0415

    if not is_ssb_folder(folder):
        raise ConnectError(f"No server is running on {folder}. Start one: lichen start")
    config = read_config(folder)
    identity = _read_secret(folder / "secret")
    host = str(config.listening.get("host", "localhost"))
    port = int(config.listening.get("port", PORT_DEFAULT))
    address = encode_address(NetAddress(host, port, identity.id))
    return await _open_address(address, identity, key or config.caps.shs, None)


async def _open_address(
    text: str, identity: Identity | None, key: bytes | None, proxy: str | None
) -> Channel:
    """Try each alternative of an address in turn."""
    first = parse_net_address(text)
    identity = identity or generate_identity(first.seed or os.urandom(32))
    keyring = Keyring(identity, key or network_key_default())
    route = Route()
    route.change(parse_proxy(proxy or "off"))
    try:
        parts = find_parts(text, first.key, transports_over(route))
    except ValueError:
        raise ConnectError('An onion address needs proxy="tor".') from None
    failure: OSError | ValueError = OSError()
    for transport, part in parts:
        try:
            socket_addresses = await transport.look_up(part)
        except (OSError, ValueError) as error:
            socket_addresses = []
            failure = error
        for socket_address in socket_addresses:
            try:
                channel = await _open(keyring.open_connection(first.key), socket_address.connect)
            except OSError as error:
                failure = error
            else:
                if identity.id != first.key:
                    channel.keep_alive()
                return channel
    # Do not show the whole address: that of an invite contains a secret.
    raise _failed(join_host(first.host, first.port), failure) from failure


async def _open(connection: Connection, dial: Dial) -> Channel:
    channel = Channel(connection)
    try:
        await dial(lambda: channel.link)
        await channel.settled.wait()
    except BaseException:
        channel.link.abort("given-up")
        raise
    if channel.reason:
        raise ConnectionError(channel.reason)
    return channel


def _read_secret(path: Path) -> Identity:
    try:
        return parse_secret_file(path.expanduser().read_bytes())
    except (OSError, SecretError) as error:
        raise ConnectError(f"The secret file {path} cannot be used: {error}") from error


def _failed(address: str, error: OSError | ValueError) -> ConnectError:
    from lichen.node.net.failures import explain_failure  # noqa: PLC0415 (imports the store)

    return ConnectError(f"No connection to {address}: {explain_failure(dial_reason(error))}.")
