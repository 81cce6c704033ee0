"""Clients that ask the gateway to forward a port: one each for PCP, NAT-PMP and UPnP.

They hear only the gateway, and follow no redirect. Silence and broken answers raise OSError.
"""

import asyncio
import itertools
import secrets
import socket
from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import NamedTuple, TypeVar

from lichen.feed.addresses import is_ip, is_public
from lichen.node.net.http import HttpRequest, HttpResponse, exchange
from lichen.node.net.monitor import source_address
from lichen.node.net.transports.route import SocketAddress
from lichen.system.sockets import survive_resets
from lichen.wire import pcp, upnp

LIFETIME_S = 360
"""Short, so that a renewal soon finds a router that has restarted or has another address."""
RESEND_S = 0.25  # doubles with each datagram (RFC 6886)
ANSWER_S_MAX = 3.0  # for a datagram with its repetitions, or a whole HTTP answer
DATAGRAM_BYTES_MAX = 2048  # PCP allows 1,100, and the answer to a search has a few hundred
SPARE_PORTS = 3  # random outer ports to try by UPnP, where the router does not choose a free one

SECOND_NAT, REFUSED = "second-nat", "refused"

_PCP_WITHOUT_ADDRESS = (7, 8)  # network failure; no resources, as miniupnpd calls a private address
_PMP_WITHOUT_ADDRESS = 3
_UPNP_CONFLICT, _UPNP_ONLY_PERMANENT = "718", "725"

Parsed = TypeVar("Parsed")


class RefusalError(OSError):
    """The router answered, but forwards no port. The argument is the cause."""


class Target(NamedTuple):
    """The gateway to ask, and where it shall forward to."""

    gateway: str
    host: str
    port: int
    nonce: bytes
    """Proves to a PCP router that a mapping is ours."""


class Client(ABC):
    """One protocol with one gateway."""

    name: str

    def __init__(self, target: Target) -> None:
        self.target = target

    @abstractmethod
    async def probe(self) -> None:
        """Return once the gateway has shown that it speaks the protocol. This changes nothing."""

    @abstractmethod
    async def map(self, outer_port: int) -> pcp.RouterAnswer:
        """Make or renew the mapping, with this outer port if it is free."""

    @abstractmethod
    async def unmap(self) -> None:
        """Remove the mapping."""

    async def _ask(self, request: bytes) -> pcp.RouterAnswer:
        parse = partial(pcp.parse_answer, request)
        return await _repeat(self.target, [request], [self.target.gateway], pcp.PORT, parse)


class Pcp(Client):
    """PCP, which also opens IPv6 firewalls."""

    name = "pcp"

    async def probe(self) -> None:
        """Ask for a sign of life."""
        await self._ask(pcp.encode_announce(self.target.host))

    async def map(self, outer_port: int) -> pcp.RouterAnswer:
        """Ask for the mapping."""
        answer = await self._request(outer_port, LIFETIME_S)
        if answer.result:
            raise RefusalError(SECOND_NAT if answer.result in _PCP_WITHOUT_ADDRESS else REFUSED)
        _require_public(answer.host)
        return answer

    async def unmap(self) -> None:
        """Ask for a lifetime of 0."""
        await self._request(0, 0)

    async def _request(self, outer_port: int, lifetime_s: int) -> pcp.RouterAnswer:
        _, host, port, nonce = self.target
        return await self._ask(pcp.encode_map(host, nonce, port, outer_port, lifetime_s))


class NatPmp(Client):
    """NAT-PMP, the predecessor of PCP."""

    name = "nat-pmp"

    async def probe(self) -> None:
        """Ask for the outer address."""
        await self._ask(pcp.PMP_ADDRESS_REQUEST)

    async def map(self, outer_port: int) -> pcp.RouterAnswer:
        """Ask for the outer address, and then for the mapping."""
        outer = await self._ask(pcp.PMP_ADDRESS_REQUEST)
        if outer.result not in {0, _PMP_WITHOUT_ADDRESS}:
            raise RefusalError(REFUSED)
        _require_public(outer.host)
        answer = await self._ask(pcp.encode_pmp_map(self.target.port, outer_port, LIFETIME_S))
        if answer.result:
            raise RefusalError(REFUSED)
        return pcp.RouterAnswer(0, outer.host, answer.port, answer.lifetime_s)

    async def unmap(self) -> None:
        """Ask for a lifetime of 0."""
        await self._ask(pcp.encode_pmp_map(self.target.port, 0, 0))


class Upnp(Client):
    """UPnP, with the first service of the router that has a public address."""

    name = "upnp"
    _services: Sequence[upnp.Service] = ()
    _service: upnp.Service
    _outer_port = 0

    async def probe(self) -> None:
        """Search, and read the description. Many routers hear a search only by multicast."""
        gateway = self.target.gateway
        parse = partial(upnp.parse_location, router=gateway)
        url = await _repeat(self.target, upnp.SEARCHES, [gateway, upnp.GROUP], upnp.PORT, parse)
        self._services = upnp.parse_services((await self._request(url)).body, gateway, url)
        if not self._services:
            raise OSError("no service forwards ports")

    async def map(self, outer_port: int) -> pcp.RouterAnswer:
        """Ask for the outer address, and then for one port after another."""
        host = ""
        for self._service in self._services:  # noqa: B020 (the last one is kept)
            host = (await self._call("GetExternalIPAddress", {})).get("NewExternalIPAddress", "")
            if _is_public(host):
                break
        _require_public(host)
        spare = (20000 + secrets.randbelow(40000) for _ in range(SPARE_PORTS))
        for port in dict.fromkeys((outer_port, self.target.port, *spare)):
            self._outer_port = port
            error = await self._add(LIFETIME_S)
            if error == _UPNP_CONFLICT and await self._delete():  # some routers cannot renew
                error = await self._add(LIFETIME_S)
            if not error:
                return pcp.RouterAnswer(0, host, port, LIFETIME_S)
        raise RefusalError(REFUSED)

    async def unmap(self) -> None:
        """Delete the mapping."""
        if self._outer_port:
            await self._delete()

    async def _add(self, lifetime_s: int) -> str:
        arguments = self._key() | {
            "InternalPort": self.target.port,
            "InternalClient": self.target.host,
            "Enabled": 1,
            "PortMappingDescription": "Lichen",
            "LeaseDuration": lifetime_s,
        }
        error = (await self._call("AddPortMapping", arguments)).get("errorCode", "")
        return await self._add(0) if error == _UPNP_ONLY_PERMANENT and lifetime_s else error

    async def _delete(self) -> bool:
        """Delete the mapping and return True, unless the port belongs to somebody else."""
        entry = await self._call("GetSpecificPortMappingEntry", self._key())
        inner = entry.get("NewInternalClient"), entry.get("NewInternalPort")
        if is_ours := inner == (self.target.host, str(self.target.port)):
            await self._call("DeletePortMapping", self._key())
        return is_ours

    def _key(self) -> dict[str, object]:
        return {"RemoteHost": "", "ExternalPort": self._outer_port, "Protocol": "TCP"}

    async def _call(self, action: str, arguments: Mapping[str, object]) -> dict[str, str]:
        """Return the fields of the answer; ``errorCode`` is among them if the router refuses."""
        kind = self._service.kind
        body = upnp.encode_call(kind, action, arguments)
        response = await self._request(self._service.url, body, SOAPAction=f'"{kind}#{action}"')
        fields = upnp.parse_fields(response.body)
        if not fields.get("errorCode") and f"{action}Response" not in fields:
            raise OSError("not an answer to the call")
        return fields

    async def _request(self, url: upnp.Url, body: bytes = b"", **more: str) -> HttpResponse:
        host = self.target.gateway
        if source_address(host) != self.target.host:
            raise OSError("on this network, the address is not the gateway's")
        headers = {"Accept": "*/*", "Content-Type": 'text/xml; charset="utf-8"', **more}
        method = "POST" if body else "GET"
        request = HttpRequest(method, host, f"{host}:{url.port}", url.target, body, headers)
        try:
            async with asyncio.timeout(ANSWER_S_MAX):
                sock = await SocketAddress(socket.AF_INET, (host, url.port)).open()
                return await exchange(sock, None, request)
        except ValueError as error:
            raise OSError(*error.args) from error


def _is_public(host: str) -> bool:
    return is_ip(host) and "%" not in host and is_public(host, set())


def _require_public(host: str) -> None:
    if not _is_public(host):
        raise RefusalError(SECOND_NAT)


async def _repeat(
    target: Target,
    datagrams: Sequence[bytes],
    hosts: Sequence[str],
    port: int,
    parse: Callable[[bytes], Parsed | None],
) -> Parsed:
    """Send datagrams to hosts, ever more slowly, until an answer of the gateway can be parsed."""
    loop = asyncio.get_running_loop()
    survive_resets()
    places = [socket.getaddrinfo(host, port, flags=socket.AI_NUMERICHOST)[0] for host in hosts]
    with socket.socket(places[0][0], socket.SOCK_DGRAM) as sock:
        sock.setblocking(False)
        sock.bind((target.host, 0))
        async with asyncio.timeout(ANSWER_S_MAX):
            resend_s = RESEND_S
            while True:
                for datagram, place in itertools.product(datagrams, places):
                    with suppress(OSError):  # a firewall may forbid multicast
                        sock.sendto(datagram, place[4])
                with suppress(TimeoutError):
                    async with asyncio.timeout(resend_s):
                        while True:
                            await asyncio.sleep(0)  # a flood must not hold up the peer
                            data, sender = await loop.sock_recvfrom(sock, DATAGRAM_BYTES_MAX)
                            if sender[0] == places[0][4][0] and (parsed := parse(data)):
                                return parsed
                resend_s *= 2
