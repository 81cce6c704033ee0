"""A SOCKS5 client (RFC 1928, with the password of RFC 1929), and the parser of proxy addresses.

``route.py`` connects a socket to the proxy, and calls ``greet`` and then ``ask_for``, each with a
timeout. After that, the socket carries the bytes of the target. Replies are read to the exact byte,
so that none of the target's are consumed.

The proxy always resolves host names itself, so ``socks5://`` and ``socks5h://`` mean the same.
"""

import asyncio
import socket
from urllib.parse import unquote_to_bytes, urlsplit

import msgspec

from lichen.feed.addresses import is_host
from lichen.node.errors import ApiError
from lichen.words import N_

PORT_DEFAULT = 1080
TOR = "127.0.0.1:9050"
"""The default SOCKS port of Tor on this machine."""
CREDENTIAL_BYTES_MAX = 255  # the protocol has one byte for the length of a user name or password

_PASTED_AROUND = " \t\r\n\ufeff\"'<>\u201c\u201d\u201e"
"""What may surround a pasted address: white space, a byte order mark, quotes and brackets."""
_VERSION = 5
_ADDRESS_IS_NAME = 3
_ADDRESS_BYTES = {1: 4, 4: 16}
"""The length of an address by its type in a reply: IPv4 and IPv6."""
_REFUSALS = {2: "proxy-forbids", 5: "connection-refused", 6: "no-answer"}
"""The reason for each error code of a reply that has one: not allowed, refused, expired."""


class ProxyError(OSError):
    """A connection through a proxy failed; the message is the slug of the reason."""


class Proxy(msgspec.Struct, frozen=True):
    """A SOCKS5 server."""

    host: str
    port: int
    user: bytes = b""
    password: bytes = b""


def parse_proxy(text: str) -> Proxy | None:
    """Read ``[socks5://][USER:PASSWORD@]HOST[:PORT]``, ``tor`` or ``off``. Raises ApiError.

    ``off`` gives None. The port may be omitted only if the scheme is given.
    """
    text = text.strip(_PASTED_AROUND)
    if text.lower() == "off":
        return None
    text = TOR if text.lower() == "tor" else text
    hint = N_("Expected: tor, off, HOST:PORT or socks5://USER:PASSWORD@HOST:PORT")
    # The text is not repeated: it may hold a password.
    invalid_address = ApiError("usage", N_("This is not the address of a proxy."), hint)
    try:
        url = urlsplit(text if "://" in text else f"socks5://{text}")
        # A bare word, such as "on", is a mistake and not a host.
        port = PORT_DEFAULT if url.port is None and "://" in text else url.port
        user, password = (unquote_to_bytes(field or "") for field in (url.username, url.password))
    except ValueError as error:
        raise invalid_address from error
    if url.scheme not in {"socks", "socks5", "socks5h"}:
        raise ApiError("usage", N_("Only SOCKS5 proxies can be used."), hint)
    host = url.hostname or ""
    if not port or not is_host(host) or url.path.strip("/") or url.query or url.fragment:
        raise invalid_address
    if max(len(user), len(password)) > CREDENTIAL_BYTES_MAX:
        raise invalid_address
    return Proxy(host, port, user, password)


async def greet(sock: socket.socket, proxy: Proxy) -> None:
    """Negotiate with a proxy, and authenticate if it requires that. Raises OSError."""
    from socksio import socks5  # noqa: PLC0415 (only with a proxy)

    loop = asyncio.get_running_loop()
    methods = [socks5.SOCKS5AuthMethod.NO_AUTH_REQUIRED]
    if proxy.user:
        methods.append(socks5.SOCKS5AuthMethod.USERNAME_PASSWORD)
    await loop.sock_sendall(sock, socks5.SOCKS5AuthMethodsRequest(methods).dumps())
    answer = await _read(sock, 2)  # the version, and the method that the proxy has chosen
    if answer[0] != _VERSION:
        raise ProxyError("proxy-not-socks")
    if answer[1:] not in methods:
        raise ProxyError("proxy-password")
    if answer[1:] != methods[0]:  # it wants the password
        request = socks5.SOCKS5UsernamePasswordRequest(proxy.user, proxy.password)
        await loop.sock_sendall(sock, request.dumps())
        if (await _read(sock, 2))[1]:  # any status but 0 is a refusal
            raise ProxyError("proxy-password")


async def ask_for(sock: socket.socket, host: str, port: int) -> None:
    """Ask a proxy to connect the socket to a host, after ``greet``. Raises OSError."""
    from socksio import socks5  # noqa: PLC0415 (only with a proxy)

    target = host.partition("%")[0], port  # an IPv6 zone means nothing to the proxy
    request = socks5.SOCKS5CommandRequest.from_address(socks5.SOCKS5Command.CONNECT, target)
    await asyncio.get_running_loop().sock_sendall(sock, request.dumps())
    version, code, _reserved, address_type = await _read(sock, 4, "proxy-failed")
    if code:
        raise ProxyError(_REFUSALS.get(code, "proxy-failed"))
    # The reply ends with an address and two bytes for a port. They are not needed, but must be
    # taken off the socket.
    length = (
        (await _read(sock, 1))[0]
        if address_type == _ADDRESS_IS_NAME
        else _ADDRESS_BYTES.get(address_type)
    )
    if version != _VERSION or length is None:
        raise ProxyError("proxy-not-socks")
    await _read(sock, length + 2)


async def _read(
    sock: socket.socket, count: int, reason_if_closed: str = "proxy-not-socks"
) -> bytes:
    """Read exactly ``count`` bytes. Raises ``ProxyError`` if the proxy hangs up before."""
    data = b""
    while len(data) < count:
        more = await asyncio.get_running_loop().sock_recv(sock, count - len(data))
        if not more:
            raise ProxyError(reason_if_closed)
        data += more
    return data
