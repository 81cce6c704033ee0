"""An onion service, kept through the control port of a Tor on this machine.

An *onion service* gives this peer an address at which friends reach it through Tor, whatever its
router allows. ``Reach`` runs ``keep_onion`` while the owner has this switched on, and offers the
reported address to friends. Tor passes their connections to a separate port on loopback. The same
Tor's SOCKS port lets this peer dial the onion addresses of others.

The service belongs to the control connection, so it ends with the peer, even after a kill. Its key
decides the address, and is a file that no backup contains, so that a lost computer does not keep
the address of a restored peer. A copied folder has the key, and does not use it before its owner
says that it is the only copy.
"""

import asyncio
import re
from collections.abc import AsyncGenerator
from contextlib import aclosing, closing, suppress
from pathlib import Path

from lichen.features.reach.tor_control import Control, TorError, find_in, not_permitted, not_tor
from lichen.features.reach.way import Report, WayState
from lichen.feed.addresses import PORT_DEFAULT, NetAddress, encode_address, join_host
from lichen.gossip import events
from lichen.node.errors import ApiError
from lichen.node.neighbours.public import is_loopback
from lichen.node.net.links import Link
from lichen.node.net.transports.route import FROM_ONION
from lichen.node.net.transports.socks import Proxy
from lichen.node.runtime import limits
from lichen.node.runtime.context import Context
from lichen.node.runtime.home import ONION_KEY_FILE
from lichen.store.errors import DataDirCopied
from lichen.system.files import write_file
from lichen.system.sockets import connect_unix
from lichen.words import N_

CONTROL = "onion-control"
"""The setting with the address of the control port; without it, ``USUAL_CONTROLS`` are tried."""
PASSWORD_FILE = "onion-password-file"  # noqa: S105 (the name of a setting)
"""The setting with the path of the password. The password itself is never stored."""
USUAL_CONTROLS = ("/run/tor/control", "127.0.0.1:9051", "127.0.0.1:9151")
"""Debian's socket, the usual port, and that of Tor Browser."""

RETRY_S_MIN = 1.0  # the first wait after a failure; each next one is twice as long
RETRY_S_MAX = 15.0  # a Tor that is started later is found this soon
STREAMS_MAX = 8  # connections on one circuit: a friend needs two, and a flood must build circuits
HANDSHAKES_MAX = limits.HANDSHAKES_MAX // 2  # through the onion, so that others keep the rest

_LOOPBACK = "127.0.0.1"
_KEY = rb"(ED25519-V3:[A-Za-z0-9+/]{86}==)"
"""The pattern of a service's private key, as Tor writes it."""


def parse_control(text: str) -> str:
    """Return the normal form of ``PORT``, ``HOST:PORT`` or a socket's path. Raises ApiError."""
    text = text.strip().removeprefix("unix:")
    if text.startswith("/") and text.isprintable():
        return text
    host, _, port = text.rpartition(":")
    host = _LOOPBACK if host.lower() in {"", "localhost"} else host.strip("[]")
    # A Tor elsewhere would get password and key unencrypted, and could not reach our listener.
    if not (is_loopback(host) and re.fullmatch("[0-9]{1,5}", port) and 0 < int(port) < 1 << 16):
        raise ApiError(
            "usage",
            N_("This is not the address of a control port on this computer."),
            N_("Examples: 9051, 127.0.0.1:9151, /run/tor/control"),
        )
    return join_host(host, int(port))


async def keep_onion(context: Context, _port: int, report: Report) -> None:
    """Keep an onion service until cancelled, and let the peer dial through the same Tor.

    Every failure is reported and retried. The peer's own port is not used; see ``_OnionListener``.
    """
    report(WayState("trying"))
    wait_s = RETRY_S_MIN
    with closing(_OnionListener(context)) as listener:
        while True:
            try:
                async with aclosing(_serve(context, listener)) as states:
                    async for state in states:
                        wait_s = RETRY_S_MIN
                        report(state)
            except (TorError, OSError) as error:
                tor_error = _explain(error)
                report(WayState("failed", (), tor_error.cause, tor_error.explanation))
            await asyncio.sleep(wait_s)
            wait_s = min(2 * wait_s, RETRY_S_MAX)


class _OnionListener:
    """A separate port on loopback for Tor, so that connections through the onion are recognised."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self._links: list[Link] = []
        self._server: asyncio.Server | None = None

    async def open(self) -> int:
        """Listen, unless that is done already, and return the port."""
        if self._server is None:
            self._server = await asyncio.get_running_loop().create_server(
                self._accept, _LOOPBACK, 0
            )
        return int(self._server.sockets[0].getsockname()[1])

    def close(self) -> None:
        """Stop listening, and close the links: Tor keeps those of a removed service."""
        if self._server is not None:
            self._server.close()
        for link in self._links:
            link.close("stopping")

    def _accept(self) -> Link:
        """Return the link for a new connection, which begins its handshake or is aborted."""
        shell = self._context.shell
        self._links = [link for link in self._links if link.is_open]
        # A link has no peer until its handshake is done. A flood through the onion displaces the
        # oldest handshake that came through the onion, and no other.
        waiting = [link for link in self._links if link.peer is None]
        if len(waiting) >= HANDSHAKES_MAX:
            shell.handshakes.fail(waiting[0], "too-many-handshakes")
            waiting[0].abort("too-many-handshakes")
        link = Link(shell, self._context.keyring.open_connection(None), is_client=False)
        link.address = FROM_ONION
        if shell.is_crowded:
            shell.handshakes.count("too-many-connections")
            link.abort("too-many-connections")
        else:
            shell.handshakes.begin(link)
            self._links.append(link)
        return link


async def _serve(context: Context, listener: _OnionListener) -> AsyncGenerator[WayState]:
    """Add the service and yield its states, until ``TorError`` or OSError is raised."""
    if isinstance(context.store.pause, DataDirCopied):
        explanation = N_(
            "This data folder is a copy, and two computers cannot share an onion address. "
            "If it is the only one in use, allow publishing."
        )
        raise TorError("copy", explanation)
    with closing(await _find_tor(context)) as control:
        try:
            # Friends can dial the address only once Tor has uploaded its descriptor, which these
            # events report.
            await control.ask("SETEVENTS HS_DESC")
            name = await _add_service(control, context.home.directory / ONION_KEY_FILE, listener)
            address = NetAddress(f"{name}.onion", PORT_DEFAULT, context.keyring.id, None, "onion")
            addresses = (encode_address(address),)
            await _use_socks(context, control)
            explanation = N_(
                "Tor is publishing your address. If this lasts, check that Tor is online."
            )
            yield WayState("trying", addresses, "publishing", explanation)
            while f" UPLOADED {name} ".encode() not in await control.read_line():
                pass
            await control.ask("SETEVENTS")  # no more events
            await _use_socks(context, control)  # Tor opens that port only when it goes online
            explanation = N_(
                "To reach the onion addresses of others, give Tor a SocksPort on 127.0.0.1."
            )
            yield WayState("ready", addresses, "tor", None if context.route.tor else explanation)
            await control.read_line()  # Tor says nothing more, until it hangs up
            raise not_tor()
        finally:
            context.route.tor = None


async def _find_tor(context: Context) -> Control:
    """Return the first control connection that authenticates, or raise the most specific error."""
    chosen_control, file = (context.store.local.setting(name) for name in (CONTROL, PASSWORD_FILE))
    errors = []
    addresses = [chosen_control] if isinstance(chosen_control, str) else USUAL_CONTROLS
    for address in addresses:
        try:
            return await _log_in(address, Path(file) if isinstance(file, str) else None)
        except (TorError, OSError) as error:
            errors.append(_explain(error))
    # The first error that says more than "Tor is not running", if there is one.
    raise min(errors, key=lambda error: error.cause == "no-tor")


async def _log_in(address: str, password_file: Path | None) -> Control:
    """Connect to a control socket's path or to ``HOST:PORT``, and authenticate."""
    if address.startswith("/"):
        control = Control(*await asyncio.open_connection(sock=await connect_unix(address)))
    else:
        host, _, port = address.rpartition(":")
        control = Control(*await asyncio.open_connection(host.strip("[]"), int(port)))
    try:
        await control.authenticate(password_file)
    except BaseException:
        control.close()
        raise
    return control


def _explain(error: TorError | OSError) -> TorError:
    """Return an error as a ``TorError``, which has a cause and a remedy."""
    if isinstance(error, TorError):
        return error
    if isinstance(error, PermissionError):
        return not_permitted()
    explanation = N_(
        "Tor is not running, or its control port is closed. Start Tor Browser, or Tor with "
        "ControlPort 9051 and CookieAuthentication 1."
    )
    return TorError("no-tor", explanation)


async def _add_service(control: Control, path: Path, listener: _OnionListener) -> str:
    """Add the service, and return its name once its key is durable.

    Without a key at ``path``, Tor makes one. An address whose key is not saved would be lost at the
    next start, so it is not given out.
    """
    key = _load_key(path)
    reply = await control.ask(
        f"ADD_ONION {key or 'NEW:ED25519-V3'} Flags=MaxStreamsCloseCircuit "
        f"MaxStreams={STREAMS_MAX} Port={PORT_DEFAULT},{_LOOPBACK}:{await listener.open()}"
    )
    name = find_in(reply, rb"ServiceID=([a-z2-7]{56})\b").decode()
    if not key:
        _save_key(path, find_in(reply, b"PrivateKey=" + _KEY))
    return name


def _load_key(path: Path) -> str:
    """Return the saved key; empty if there is none. Raises ``TorError`` if it is unusable.

    A new key would change the address that friends know, so that is left to the owner.
    """
    with suppress(OSError):
        if not path.exists():
            return ""
        if match := re.fullmatch(_KEY, path.read_bytes().strip()):
            return match[1].decode()
    explanation = N_(
        "{path} is damaged or unreadable. Delete it to get a new onion address.", path=path
    )
    raise TorError("key-unreadable", explanation)


def _save_key(path: Path, key: bytes) -> None:
    try:
        write_file(path, key + b"\n")
    except OSError as error:
        explanation = N_("{path} cannot be written: {words}.", path=path, words=error.strerror)
        raise TorError("key-unsaved", explanation) from error


async def _use_socks(context: Context, control: Control) -> None:
    """Dial onion addresses through Tor's SOCKS port, if it has one on loopback."""
    reply = await control.ask("GETINFO net/listeners/socks")
    match = re.search(rb'"(?:127\.0\.0\.1|0\.0\.0\.0):([0-9]{1,5})"', reply)
    if match and int(match[1]) < 1 << 16:
        context.route.tor = Proxy(_LOOPBACK, int(match[1]))
        # As after sleep, this dials the addresses that wait for a retry, and so the onions among
        # them.
        context.shell.deliver(events.Resumed())
