"""A SOCKS5 client (RFC 1928, with the password of RFC 1929), and the parser of proxy addresses.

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
CREDENTIAL_BYTES_MAX = 255  # the protocol has one byte for the length of a user name or password

_AROUND = " \t\r\n\ufeff\"'<>\u201c\u201d\u201e"
_VERSION = 5
_NAMED = 3
_ADDRESS_BYTES = {1: 4, 4: 16}
_REFUSALS = {2: "proxy-forbids", 5: "connection-refused", 6: "no-answer"}


class ProxyError(OSError):
    """A connection through a proxy failed; the message is the slug of the reason."""


class Proxy(msgspec.Struct, frozen=True):
    """A SOCKS5 server."""

    host: str
    port: int
    user: bytes = b""
    password: bytes = b""


def parse_proxy(text: str) -> Proxy | None:
    """Read ``[socks5://][USER:PASSWORD@]HOST[:PORT]``, ``tor`` or ``off``. Raises ApiError."""
    text = text.strip(_AROUND)
    if text.lower() == "off":
        return None
    text = TOR if text.lower() == "tor" else text
    hint = N_("Expected: tor, off, HOST:PORT or socks5://USER:PASSWORD@HOST:PORT")
    # The text is not repeated: it may hold a password.
    wrong = ApiError("usage", N_("This is not the address of a proxy."), hint)
    try:
        url = urlsplit(text if "://" in text else f"socks5://{text}")
        # A bare word, such as "on", is a mistake and not a host.
        port = PORT_DEFAULT if url.port is None and "://" in text else url.port
        user, password = (unquote_to_bytes(each or "") for each in (url.username, url.password))
    except ValueError as error:
        raise wrong from error
    if url.scheme not in {"socks", "socks5", "socks5h"}:
        raise ApiError("usage", N_("Only SOCKS5 proxies can be used."), hint)
    host = url.hostname or ""
    if not port or not is_host(host) or url.path.strip("/") or url.query or url.fragment:
        raise wrong
    if max(len(user), len(password)) > CREDENTIAL_BYTES_MAX:
        raise wrong
    return Proxy(host, port, user, password)


async def greet(sock: socket.socket, proxy: Proxy) -> None:
    """Negotiate with a proxy, and authenticate if it requires that. Raises OSError."""
    from socksio import socks5  # noqa: PLC0415 (only with a proxy)

    loop = asyncio.get_running_loop()
    methods = [socks5.SOCKS5AuthMethod.NO_AUTH_REQUIRED]
    if proxy.user:
        methods.append(socks5.SOCKS5AuthMethod.USERNAME_PASSWORD)
    await loop.sock_sendall(sock, socks5.SOCKS5AuthMethodsRequest(methods).dumps())
    answer = await _read(sock, 2)
    if answer[0] != _VERSION:
        raise ProxyError("proxy-not-socks")
    if answer[1:] not in methods:
        raise ProxyError("proxy-password")
    if answer[1:] != methods[0]:
        request = socks5.SOCKS5UsernamePasswordRequest(proxy.user, proxy.password)
        await loop.sock_sendall(sock, request.dumps())
        if (await _read(sock, 2))[1]:
            raise ProxyError("proxy-password")


async def ask_for(sock: socket.socket, host: str, port: int) -> None:
    """Ask a proxy to connect the socket to a host, after ``greet``. Raises OSError."""
    from socksio import socks5  # noqa: PLC0415 (only with a proxy)

    target = host.partition("%")[0], port  # an IPv6 zone means nothing to the proxy
    request = socks5.SOCKS5CommandRequest.from_address(socks5.SOCKS5Command.CONNECT, target)
    await asyncio.get_running_loop().sock_sendall(sock, request.dumps())
    version, code, _reserved, kind = await _read(sock, 4, "proxy-failed")
    if code:
        raise ProxyError(_REFUSALS.get(code, "proxy-failed"))
    length = (await _read(sock, 1))[0] if kind == _NAMED else _ADDRESS_BYTES.get(kind)
    if version != _VERSION or length is None:
        raise ProxyError("proxy-not-socks")
    await _read(sock, length + 2)


async def _read(sock: socket.socket, count: int, if_closed: str = "proxy-not-socks") -> bytes:
    data = b""
    while len(data) < count:
        more = await asyncio.get_running_loop().sock_recv(sock, count - len(data))
        if not more:
            raise ProxyError(if_closed)
        data += more
    return data
