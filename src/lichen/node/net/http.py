"""An HTTPS client for public web servers, used for invites, aliases, sign-in and notifications.

A pasted link or a server's answer may name any host, and so could make Lichen contact something
inside the owner's network. So names that resolve to this machine or a private network are refused,
and only HTTPS is used. Exactly the checked addresses are dialled, since a second look-up could give
others. With a proxy, names are not resolved here and are checked as written. Loopback, where HTTP
will do, must be allowed when the peer is started.

There are two exceptions: ``send`` with ``allows_private``, and ``send_on_wifi``. The latter is for
the poster (a printed link for joining a circle) of a host on the local network.

Sockets come from the peer's ``Route``, which applies the proxy. A ``Socket`` is an endpoint that
can be opened, not yet a connection. Each request has a connection of its own.
"""

import asyncio
import socket
import ssl
from codecs import BOM_UTF8
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager, suppress
from hashlib import sha256
from ipaddress import IPv4Address, IPv4Network, ip_address
from typing import NamedTuple
from urllib.parse import quote, urljoin, urlsplit

import orjson

from lichen.feed.addresses import (
    AddressError,
    NetAddress,
    is_host,
    is_onion_host,
    is_public,
    join_host,
    parse_addresses,
)
from lichen.feed.canonical import JsonValue
from lichen.feed.domains import ascii_host
from lichen.feed.invites import LOOPBACK_HOSTS
from lichen.node.errors import ApiError
from lichen.node.net.endpoints import dial_reason
from lichen.node.net.failures import explain_failure
from lichen.node.net.listening import listening_time, peer_timeout
from lichen.node.net.own_addresses import WORLD, global_ipv6, source_address
from lichen.node.net.transports.route import (
    NEEDS_TOR,
    NOT_PUBLIC,
    Route,
    Socket,
    open_any,
    tls_context,
    unchecked_tls,
)
from lichen.node.runtime import limits
from lichen.system.interfaces import all_hosts
from lichen.words import N_

REQUEST_S_MAX = 30.0  # for a request with all its redirects, perhaps through Tor
ADDRESS_S_MAX = 3.0  # for one of several IP addresses: IPv6 is often broken
REDIRECTS_MAX = 5  # a server needs one or two
ANSWER_BYTES_MAX = 1 << 20  # invites and aliases are answered in a few hundred bytes
READ_BYTES = 16 * 1024  # parsed at a time, so that an answer in tiny chunks delays nobody
HTTPS_PORT = 443

_PORTS = {"https": HTTPS_PORT, "http": 80}
_HOME_NETWORKS = tuple(map(IPv4Network, ("10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16")))
"""The private networks of RFC 1918.

Link-local addresses are left out: cloud machines serve their secrets at one of them.
"""
_REDIRECTS = frozenset({301, 302, 303, 307, 308})
_SEE_OTHER = 303
_ASK_AGAIN = N_("Ask the person who gave you the link for a new one.")
_HTTP_FAILURES = {
    "connection-refused": N_("no web server is listening there"),
    "answer-too-long": N_("its answer is too long"),
    "not-http": N_("its answer is incomplete or not HTTP"),
    "redirect-loop": N_("it redirects too often"),
    "other-certificate": N_("another computer answers there than before"),
}
"""Descriptions of failure reasons, which take precedence over those in ``failures.py``."""


class HttpRequest(NamedTuple):
    """An HTTP request; ``body`` is JSON or empty, unless ``headers`` say otherwise."""

    method: str
    host: str
    """The server's name or IP address, as TLS checks it."""
    authority: str
    """The header ``Host``: the host, with its port unless that is 443."""
    target: str
    """The path with the query."""
    body: bytes
    headers: Mapping[str, str] = {}


class HttpResponse(NamedTuple):
    """An HTTP response, read completely."""

    status: int
    location: str
    """The header ``Location``, which names the target of a redirect; empty if there is none."""
    body: bytes
    headers: Sequence[tuple[bytes, bytes]] = ()
    fingerprint: str = ""
    """The SHA-256 hash of the server's certificate, in hex; empty without TLS."""


class HttpClient:
    """The HTTPS client of one peer."""

    def __init__(self, route: Route, *, allows_loopback: bool = False) -> None:
        self._route = route
        self._allows_loopback = allows_loopback

    async def request_json(
        self, url: str, *, method: str = "GET", body: JsonValue = None
    ) -> tuple[int, JsonValue]:
        """Return the status and the parsed body, or None for a body that is not JSON.

        Redirects are followed within the same scheme, host and port, to the addresses that were
        checked at first. An error status is returned like any other. Raises ApiError.
        """
        scheme, host, port, target = _parse_url(url)
        authority = join_host(host, port).removesuffix(f":{HTTPS_PORT}")
        data = b"" if body is None else orjson.dumps(body)
        request = HttpRequest(method, host, authority, target, body=data)
        async with _request_errors(host):
            sockets = await self._find_public(host, port)
            context = await _tls_context_for(scheme, sockets)
            for _ in range(REDIRECTS_MAX + 1):
                response = await exchange(await open_any(sockets, ADDRESS_S_MAX), context, request)
                if response.status not in _REDIRECTS or not response.location:
                    return response.status, _parse_json(response.body)
                request = _redirected_request(request, scheme, port, response)
            raise ValueError("redirect-loop")

    async def send(
        self,
        method: str,
        url: str,
        body: bytes,
        headers: Mapping[str, str],
        *,
        allows_private: bool = False,
    ) -> HttpResponse:
        """Send one request, and follow no redirect. Raises ApiError.

        ``allows_private`` skips the check of the addresses. Set it only for a server that the owner
        has chosen, such as their certificate authority.
        """
        scheme, host, port, target = _parse_url(url)
        authority = join_host(host, port).removesuffix(f":{HTTPS_PORT}")
        request = HttpRequest(method, host, authority, target, body, headers)
        find = self._route.find if allows_private else self._find_public
        async with _request_errors(host):
            sockets = await find(host, port)
            context = await _tls_context_for(scheme, sockets)
            return await exchange(await open_any(sockets, ADDRESS_S_MAX), context, request)

    async def send_on_wifi(
        self, method: str, url: str, body: bytes, headers: Mapping[str, str], *, fingerprint: str
    ) -> HttpResponse:
        """Send one request to a private IP address that the owner has entered. Raises ApiError.

        The certificate is self-signed, so no authority is asked about it. But the same address
        leads to another computer on another Wi-Fi. So if the certificate does not have
        ``fingerprint``, that of an earlier response, nothing is sent. An empty fingerprint accepts
        any server, so that request must hold no secret.
        """
        _scheme, host, port, target = _parse_url(url)
        self._require_on_wifi(host)
        authority = join_host(host, port).removesuffix(f":{HTTPS_PORT}")
        request = HttpRequest(method, host, authority, target, body, headers)
        async with _request_errors(host):
            sock = await open_any(await self._route.find(host, port), ADDRESS_S_MAX)
            return await exchange(sock, unchecked_tls(), request, fingerprint=fingerprint)

    def _require_on_wifi(self, host: str) -> None:
        if self._route.proxy is not None:
            message = N_("While a proxy is set, Lichen does not join through the local network.")
            raise ApiError("refused", message, N_("Check the proxy: lichen proxy"))
        if not is_wifi_host(host, allows_loopback=self._allows_loopback):
            message = N_("{host} is not the address of a computer on a Wi-Fi.", host=host)
            raise ApiError("refused", message, _ASK_AGAIN)

    async def require_public(self, address: str) -> None:
        """Raise ApiError unless every host in a peer's (multiserver) address is known to be public.

        Onion names are not checked, since they cannot be resolved. All look-ups share one timeout.
        """
        try:
            parts = parse_addresses(address)
        except AddressError as error:
            message = N_("The server gave an invalid peer address.")
            raise ApiError("invalid", message, _ASK_AGAIN) from error
        ends_at = listening_time() + REQUEST_S_MAX
        for part in parts:
            if isinstance(part, NetAddress) and not is_onion_host(part.host):
                async with _request_errors(part.host), peer_timeout(ends_at - listening_time()):
                    await self._find_public(part.host, part.port)

    async def _find_public(self, host: str, port: int) -> list[Socket]:
        """Return the endpoints of a host. Raises ApiError if any of its addresses is not public."""
        sockets = await self._route.find(host, port)
        hosts = [sock.target.sockaddr[0] for sock in sockets]
        own_addresses = interface_addresses()
        # Check all, also those beyond ``ENDPOINTS_MAX``: an address that ``require_public`` has
        # approved is looked up again when it is dialled.
        allows_loopback = self._allows_loopback
        if not all(is_public(ip, own_addresses, allows_loopback=allows_loopback) for ip in hosts):
            if host in LOOPBACK_HOSTS and not allows_loopback:
                hint = N_(
                    "To try a room on this computer, start Lichen with LICHEN_ALLOW_LOOPBACK=1."
                )
            else:
                hint = N_("Invites and aliases must lead to a public server.")
            raise ApiError(
                "refused",
                N_("{host} is an address of this computer or of a private network.", host=host),
                hint,
            )
        return sockets[: limits.ENDPOINTS_MAX]


def is_wifi_host(host: str, *, allows_loopback: bool) -> bool:
    """Return whether a host is an IPv4 address that a router gives to a neighbour's computer."""
    try:
        address = IPv4Address(host)
    except ValueError:
        return False
    return any(address in network for network in _HOME_NETWORKS) or (
        allows_loopback and address.is_loopback
    )


def interface_addresses() -> set[str]:
    """Return the addresses of the interfaces of this machine, of which some may be public."""
    # Android lists no IPv6 addresses, but the routes show those that are in use.
    ipv6_hosts = {source_address(WORLD[1]), global_ipv6()} - {""}
    return all_hosts() | ipv6_hosts


@asynccontextmanager
async def _request_errors(host: str) -> AsyncIterator[None]:
    """Apply the timeout, and raise ApiError on failure. Links may be secret: name only the host."""
    try:
        async with peer_timeout(REQUEST_S_MAX):
            yield
    except (OSError, ValueError) as error:
        reason = dial_reason(error)
        hint = N_("Check the link and your network connection, or try again later.")
        if reason == NEEDS_TOR or reason.startswith("proxy-"):
            hint = N_("Check the proxy: lichen proxy")
        elif reason == "tls-certificate":
            hint = N_("Check the date of your computer, or tell the people who run the server.")
        elif reason == "other-certificate":
            hint = N_("Connect to the host's Wi-Fi. If you are on it, ask for a new poster.")
        description = _HTTP_FAILURES.get(reason) or explain_failure(reason)
        message = N_("No connection to {address}: {reason}.", address=host, reason=description)
        # A hosted member's route has refused the address, so trying again cannot help.
        if reason == NOT_PUBLIC:
            raise ApiError("refused", message) from error
        raise ApiError("unreachable", message, hint) from error


async def _tls_context_for(scheme: str, sockets: Sequence[Socket]) -> ssl.SSLContext | None:
    """Return the TLS context, or None for HTTP on loopback. Raises ApiError."""
    if scheme == "https":
        return await tls_context()
    if not all(map(_is_loopback, sockets)):
        raise _not_https()
    return None


def parse_wait(retry_after: str, now_s: float) -> float:
    """Return the seconds that a ``Retry-After`` header asks for; 0 if it cannot be read."""
    from email.utils import mktime_tz, parsedate_tz  # noqa: PLC0415 (slow, and rarely needed)

    with suppress(ValueError, OverflowError):
        if retry_after.isdigit():
            return float(retry_after)
        if date := parsedate_tz(retry_after):
            return max(0, mktime_tz(date) - now_s)
    return 0


def _is_loopback(sock: Socket) -> bool:
    return sock.proxy is None and ip_address(sock.target.sockaddr[0]).is_loopback


def _not_https() -> ApiError:
    return ApiError("refused", N_("Only links that begin with https:// are used."), _ASK_AGAIN)


def _parse_url(url: str) -> tuple[str, str, int, str]:
    """Return scheme, host, port, and path with query. Raises ApiError."""
    invalid_link = ApiError("usage", N_("This is not a valid link to a web server."), _ASK_AGAIN)
    try:
        parts = urlsplit(url)
        host = ascii_host(parts)
        port = _PORTS.get(parts.scheme) if parts.port is None else parts.port
        target = (parts.path or "/") + (f"?{parts.query}" if parts.query else "")
        target = quote(target, safe="%/?:@!$&'()*+,;=")
    except ValueError as error:
        raise invalid_link from error
    if parts.scheme != "https" and not (parts.scheme == "http" and host in LOOPBACK_HOSTS):
        raise _not_https()
    # "%" would begin an IPv6 zone, which names an interface of this machine.
    if not is_host(host) or "%" in host or not port or parts.username is not None:
        raise invalid_link
    return parts.scheme, host, port, target


def _redirected_request(
    request: HttpRequest, scheme: str, port: int, response: HttpResponse
) -> HttpRequest:
    """Return the request that a redirect asks for. Raises ApiError if it leaves the origin."""
    with suppress(ApiError, ValueError):
        url = urljoin(f"{scheme}://{request.authority}{request.target}", response.location)
        next_scheme, next_host, next_port, target = _parse_url(url)
        if (next_scheme, next_host, next_port) == (scheme, request.host, port):
            if response.status <= _SEE_OTHER:  # as in browsers, only 307 and 308 keep the method
                return request._replace(target=target, method="GET", body=b"")
            return request._replace(target=target)
    message = N_("{host} redirects to another server, which is not allowed.", host=request.host)
    raise ApiError("refused", message, _ASK_AGAIN)


def _parse_json(body: bytes) -> JsonValue:
    try:
        value: JsonValue = orjson.loads(body.removeprefix(BOM_UTF8))
    except orjson.JSONDecodeError:
        return None
    return value


async def exchange(
    sock: socket.socket,
    context: ssl.SSLContext | None,
    request: HttpRequest,
    *,
    fingerprint: str = "",
) -> HttpResponse:
    """Send a request on a connected socket, read the response, and close the socket.

    ``context`` is None for plain HTTP. With ``fingerprint``, the request is sent only to a server
    whose certificate has it. The caller must check the address and set a timeout. Raises OSError,
    or ValueError with a reason of ``_HTTP_FAILURES``.
    """
    import h11  # noqa: PLC0415 (slow, and rarely needed)

    default_headers = {
        "Host": request.authority,
        "Accept": "application/json",
        "Connection": "close",
    }
    default_headers["User-Agent"] = "Lichen"
    if request.body:
        default_headers["Content-Type"] = "application/json"
    if request.body or request.method != "GET":
        default_headers["Content-Length"] = str(len(request.body))
    headers = list({**default_headers, **request.headers}.items())
    reader, writer = await asyncio.open_connection(
        sock=sock, ssl=context, server_hostname=request.host.rstrip(".") if context else None
    )
    http = h11.Connection(h11.CLIENT)
    status = 0
    response_headers: list[tuple[bytes, bytes]] = []
    body = bytearray()
    bytes_left = ANSWER_BYTES_MAX
    try:
        servers_fingerprint = _fingerprint_of(writer)
        if fingerprint and fingerprint != servers_fingerprint:
            raise ValueError("other-certificate")
        head = h11.Request(method=request.method, target=request.target, headers=headers)
        writer.write(http.send(head) + http.send(h11.Data(request.body)))
        while not isinstance(event := http.next_event(), h11.EndOfMessage):
            if event is h11.NEED_DATA:
                # ``read`` does not yield to other tasks while data is buffered.
                await asyncio.sleep(0)
                data = await reader.read(READ_BYTES)
                bytes_left -= len(data)
                if bytes_left < 0:
                    raise ValueError("answer-too-long")
                http.receive_data(data)
            elif isinstance(event, h11.Response):
                status = event.status_code
                response_headers = list(event.headers)
            elif isinstance(event, h11.Data):
                body += event.data
            elif not isinstance(event, h11.InformationalResponse):
                raise ValueError("not-http")
    except h11.RemoteProtocolError as error:
        raise ValueError("not-http") from error
    finally:
        writer.transport.abort()
    location = dict(response_headers).get(b"location", b"").decode(errors="replace")
    return HttpResponse(
        status, location, bytes(body), headers=response_headers, fingerprint=servers_fingerprint
    )


def _fingerprint_of(writer: asyncio.StreamWriter) -> str:
    tls = writer.get_extra_info("ssl_object")
    certificate = tls.getpeercert(binary_form=True) if tls else None
    return sha256(certificate).hexdigest() if certificate else ""
