"""Socket options, errors and certificates that differ between systems."""

import asyncio
import errno
import os
import socket
import ssl
import struct
import sys
from contextlib import suppress
from pathlib import Path
from typing import Any

from lichen.system import android
from lichen.system.permissions import user_id

HAS_UNIX_SOCKETS = sys.platform != "win32"
PORT_TAKEN = frozenset({errno.EADDRINUSE, errno.EACCES})
"""The errors of a port in use. Windows gives ``EACCES`` if it is reserved, or bound exclusively."""
RETRY_PAUSE_S = 0.01
_NO_ROUTE = frozenset(
    {errno.ENETUNREACH, errno.EHOSTUNREACH, errno.ENETDOWN, errno.EADDRNOTAVAIL, errno.EAFNOSUPPORT}
)
_CONNECT_ERRNOS_WINDOWS = {
    121: errno.ETIMEDOUT,
    1225: errno.ECONNREFUSED,
    1231: errno.ENETUNREACH,
    1232: errno.EHOSTUNREACH,
}
"""The errors of ``ConnectEx``, to which Python gives the errno EINVAL."""
_CONNECTION_LOST_WINDOWS = frozenset({64, 10054})
"""ERROR_NETNAME_DELETED and WSAECONNRESET."""


def is_unreachable(error: OSError) -> bool:
    """Return whether a connection failed for lack of a route."""
    return error.errno in _NO_ROUTE


async def connect(stream: socket.socket, address: Any) -> None:
    """Like ``sock_connect``, with the same errors on every system."""
    try:
        await asyncio.get_running_loop().sock_connect(stream, address)
    except OSError as error:
        number = getattr(error, "winerror", 0)
        if number in _CONNECT_ERRNOS_WINDOWS:
            raise OSError(_CONNECT_ERRNOS_WINDOWS[number], error.strerror) from error
        raise


def bind_reason(error: OSError) -> str:
    """Return why a port cannot be bound, without the address that Python appends.

    Windows describes a port in use with a long sentence about sockets.
    """
    if error.errno == errno.EADDRINUSE:
        return "Address already in use"
    return str(error.strerror).partition(" (while")[0]


def allow_restart(listener: socket.socket) -> None:
    """Let a listener bind a port on which closed connections linger.

    Windows allows that anyway; there the option would let it take another program's port.
    """
    if sys.platform != "win32":
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)


def share_port(datagrams: socket.socket) -> None:
    """Let several programs receive the broadcasts to one UDP port, as Node does."""
    datagrams.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    if sys.platform != "win32" and sys.platform not in {"linux", "android"}:
        datagrams.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)


def prefer_stable_address(probe: socket.socket) -> None:
    """Ask for a source address of IPv6 that is not temporary. Windows has no such option."""
    # IPV6_ADDR_PREFERENCES, and IPV6_PREFER_TEMPADDR of macOS
    if option := {"linux": (72, 2), "android": (72, 2), "darwin": (63, 0)}.get(sys.platform):
        with suppress(OSError):
            probe.setsockopt(socket.IPPROTO_IPV6, *option)


def discard_on_close(stream: socket.socket) -> None:
    """Make ``close`` drop the bytes that are not sent yet."""
    linger = struct.pack("hh" if sys.platform == "win32" else "ii", 1, 0)
    stream.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, linger)


def unix_socket(kind: socket.SocketKind = socket.SOCK_STREAM) -> socket.socket:
    """Return a new Unix socket. Raises ``OSError`` where there are none."""
    if sys.platform == "win32":
        raise OSError(errno.EAFNOSUPPORT, "this system has no Unix sockets")
    return socket.socket(socket.AF_UNIX, kind)


def short_folder() -> Path:
    """Return the folder for Unix sockets whose usual path is too long.

    Other users may be able to write there, so the caller needs a private subfolder. No environment
    variable is read, since cron or su may not set it.
    """
    return android.TERMUX_FOLDER / "usr/tmp" if sys.platform == "android" else Path("/tmp")  # noqa: S108


async def connect_unix(path: Path | str) -> socket.socket:
    """Return a connected Unix socket. Raises ``OSError``."""
    stream = unix_socket()
    try:
        stream.setblocking(False)
        await asyncio.get_running_loop().sock_connect(stream, os.fspath(path))
    except BaseException:
        stream.close()
        raise
    return stream


def is_same_user(stream: socket.socket) -> bool:
    """Return whether the program at the other end of a Unix socket runs as the same user.

    Where the system cannot report that, the folder's mode (0700) is the only protection.
    """
    option = getattr(socket, "SO_PEERCRED", None)
    # proot pretends that we are root, but reports the real user for a program of another login.
    if option is None or android.IS_ANDROID:
        return True
    size = struct.calcsize("3i")
    _pid, uid, _gid = struct.unpack("3i", stream.getsockopt(socket.SOL_SOCKET, option, size))
    return str(uid) == user_id()


def client_tls() -> ssl.SSLContext:
    """Return a TLS context that trusts what the system trusts, or what OpenSSL's variables name.

    Python from python.org has no root certificates on macOS. On Windows it reads the system's.
    """
    is_chosen = os.environ.get("SSL_CERT_FILE") or os.environ.get("SSL_CERT_DIR")
    if is_chosen or sys.platform != "darwin":
        return ssl.create_default_context()
    import truststore  # noqa: PLC0415 (slow)

    return truststore.SSLContext(ssl.PROTOCOL_TLS_CLIENT)


def duplicate[Socket: socket.socket](listener: Socket) -> Socket:
    """Return a copy of a listener of the running event loop, which stays open after the original.

    On Windows both share one completion port, and asyncio would fail to attach the copy to it.
    """
    copy = listener.dup()
    proactor = getattr(asyncio.get_running_loop(), "_proactor", None)
    if proactor is not None and listener in proactor._registered:
        proactor._registered.add(copy)
    return copy


def survive_resets() -> None:
    """Keep the listeners and UDP sockets of the running event loop open, whatever others do.

    On Windows, asyncio closes a listener if a client resets its connection before it is accepted
    (CPython issue 93821), and logs a reset during ``close`` as an error. A datagram that was
    sent to a closed port makes the next receive fail, and a transport then stops reading.
    """
    loop = asyncio.get_running_loop()
    proactor = getattr(loop, "_proactor", None)
    if proactor is None:
        return

    async def repeat(name: str, sock: socket.socket, *more: object) -> object:
        while True:
            try:
                result = await getattr(type(proactor), name)(proactor, sock, *more)
                if result[1] is not None:  # the other end's address
                    return result
            except OSError:
                if sock.fileno() == -1:
                    raise
            await asyncio.sleep(RETRY_PAUSE_S)

    proactor.accept = lambda *arguments: loop.create_task(repeat("accept", *arguments))
    proactor.recvfrom = lambda *arguments: loop.create_task(repeat("recvfrom", *arguments))
    if loop.get_exception_handler() is None:
        loop.set_exception_handler(_report_unless_reset)


def _report_unless_reset(loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
    code = getattr(context.get("exception"), "winerror", 0)
    task = context.get("future")
    # A task of the proactor gets the error of a failed accept, too, whatever its code.
    is_accept = isinstance(task, asyncio.Task) and "accept_coro" in repr(task.get_coro())
    if code not in _CONNECTION_LOST_WINDOWS and not (code and is_accept):
        loop.default_exception_handler(context)
