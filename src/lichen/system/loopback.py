"""The port on 127.0.0.1 at which the owner's browser reaches the web app.

Cookies ignore ports. So whoever listens on another port of 127.0.0.1, and gets the browser to go
there, receives the session's cookie. Linux makes that cookie useless (``socket_owner``). On Android
any app can listen and open the browser, and nothing reports who owns a connection.

There the browser uses a *secret name* instead, such as ``3f9c….localhost``. Browsers resolve every
such name to this machine by themselves, and send its cookies only to that name. The name stays
secret only while this process holds the port, because an open tab tells name and cookie to whoever
listens there next. So each listener draws a new name, and its user must end all earlier sessions.
"""

import errno
import secrets
import socket
from typing import Self

from lichen.system import android
from lichen.system.sockets import allow_restart

HOST = "127.0.0.1"
_NAME_BYTES = 10
_NO_IPV6 = frozenset({errno.EAFNOSUPPORT, errno.EADDRNOTAVAIL})


class Listener(socket.socket):
    """A socket that listens on ``HOST``. A duplicate keeps the port, and so also the name."""

    secret_name = ""
    """The only host name under which a browser may be signed in; "" if ``HOST`` is used."""
    _ipv6_claim: socket.socket | None = None

    def dup(self) -> Self:
        """Return a copy that stays open after this socket is closed."""
        copy = super().dup()
        copy.secret_name = self.secret_name
        copy._ipv6_claim = self._ipv6_claim and self._ipv6_claim.dup()
        return copy

    def close(self) -> None:
        """Give up the port, unless a duplicate is open."""
        super().close()
        if self._ipv6_claim is not None:
            self._ipv6_claim.close()


def listen(port: int) -> Listener:
    """Listen on a port, or on any free one for 0. Raises ``OSError``."""
    # asyncio sets TCP_NODELAY only if the socket's protocol is IPPROTO_TCP. Without it, the end of
    # each page waits 40 ms for the browser to acknowledge its start.
    listener = Listener(socket.AF_INET, socket.SOCK_STREAM, socket.IPPROTO_TCP)
    try:
        allow_restart(listener)
        listener.bind((HOST, port))
        listener.listen()  # only this claims the port: two sockets may be bound to it
        if android.IS_ANDROID:
            listener._ipv6_claim = _claim_on_ipv6(listener.getsockname()[1])
            listener.secret_name = f"{secrets.token_hex(_NAME_BYTES)}.localhost"
    except OSError:
        listener.close()
        raise
    return listener


def _claim_on_ipv6(port: int) -> socket.socket | None:
    """Keep other programs from a port of ::1; return None if the system has no such address.

    Browsers try ::1 first for a name under ``localhost``. This socket does not listen, so they are
    refused there and go on to ``HOST``. Raises ``OSError`` if another program has the port.
    """
    claim = None
    try:
        claim = socket.socket(socket.AF_INET6)
        claim.bind(("::1", port))  # without SO_REUSEADDR, which would let others bind it too
    except OSError as error:
        if claim is not None:
            claim.close()
        if error.errno not in _NO_IPV6:
            raise
        return None
    return claim
