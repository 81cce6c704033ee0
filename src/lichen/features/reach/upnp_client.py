"""Asks the gateway for a port by UPnP.

A *mapping* is the router's rule that forwards an *outer* port to this peer. ``mapping.py`` calls
``probe`` first, then ``map`` for the mapping and for each renewal, and ``unmap`` at the end. The
probe searches by UDP for a *device*, whose description lists *services*, one for each line to the
internet. These are called by HTTP, at the gateway's address whatever host their URLs name.

UPnP deletes a mapping by its port, whoever made it. After a restart of the router, that port may
belong to another machine, or to a rule of the owner's. So a mapping is checked before it is
deleted.

A mapping normally has a *lease*, after which it expires. Some routers grant only *permanent* ones.
Such a mapping gets a random label, which is saved first. A later run recognises it by that after a
crash, also from another address or port.
"""

import asyncio
import secrets
import socket
from collections.abc import Mapping, Sequence
from contextlib import suppress
from http import HTTPStatus

import msgspec

from lichen.features.reach import routers
from lichen.features.reach.routers import (
    FAULT,
    LIFETIME_S,
    NO_ANSWER,
    REFUSED,
    SECOND_NAT,
    Client,
    RefusalError,
    Target,
    is_public_ip,
)
from lichen.features.reach.way import PERMANENT_SETTING
from lichen.node.net.http import HttpRequest, HttpResponse, exchange
from lichen.node.net.own_addresses import source_address
from lichen.node.net.transports.route import SocketAddress
from lichen.store.local import Local
from lichen.wire import pcp, upnp

SPARE_PORTS = 3  # random outer ports to try, since the router does not choose a free one
NARROW_SEARCHES = 3  # before one for everything, whose many answers keep a router busy
DEVICES_MAX = 3  # of one gateway that answer the search as routers
PERMANENT_MAX = 8  # saved mappings without a lease; one can stay on each network that was left

LABEL = "Lichen"
"""The description of a mapping with a lease, which the owner sees in the router."""

# UPnP's error codes.
_FAILED = "501"
_NOT_AUTHORIZED = "606"
_NO_ENTRY = "714"
_CONFLICT = "718"
_ONLY_PERMANENT = {"402", "725"}
"""725 says that leases are not supported. Some routers answer 402, invalid arguments, instead."""
_FORBIDDEN = {"403", _NOT_AUTHORIZED, _CONFLICT}
"""The codes that count as a refusal by the router's settings.

The router software miniupnpd reports a conflict for every port that its rules forbid.
"""


class _Permanent(msgspec.Struct, frozen=True):
    """A mapping without a lease that may still exist."""

    gateway: str
    outer_port: int
    label: str


class Upnp(Client):
    """UPnP, with the first device of the gateway that is not among those ``tried``."""

    name = "upnp"

    def __init__(self, target: Target, local: Local, tried: Sequence[upnp.Url] = ()) -> None:
        super().__init__(target)
        self._local = local
        self._tried = tried
        self._permanent_label = f"{LABEL} {secrets.token_hex(4)}"
        self._location: upnp.Url
        """The URL of the device's description. Set by ``probe``."""
        self._services: Sequence[upnp.Service] = ()
        self._service: upnp.Service | None = None
        self._outer_port = 0
        """The port of the last request, which may be mapped even without an answer; 0 if refused.
        """
        self._granted_port = 0
        """The port that the router has confirmed to this client; 0 for none."""

    async def probe(self) -> None:
        """Search for a device that has not been tried.

        Many routers hear only multicast, and some only a search for everything.
        """
        gateway = self.target.gateway

        def parse(data: bytes) -> upnp.Url | None:
            url = upnp.parse_location(data)
            return None if url in self._tried else url

        searches = [(search, host) for search in upnp.SEARCHES for host in (gateway, upnp.GROUP)]
        rounds = [searches] * NARROW_SEARCHES
        if not self._tried:
            rounds.append([*searches, (upnp.SEARCH_ALL, gateway)])
        self._location = await routers.repeat(self.target, rounds, upnp.PORT, parse)

    def alternative(self) -> Client | None:
        """Return the client for a further device of the gateway."""
        tried = (*self._tried, self._location)
        return Upnp(self.target, self._local, tried) if len(tried) < DEVICES_MAX else None

    async def map(self, outer_port: int) -> pcp.RouterAnswer:
        """Ask for the outer address, and then for one port after another.

        The order is ``outer_port``, the peer's own port, and some random ones.
        """
        self._services = self._services or await self._read_services()
        service, host = await self._choose_service()
        # The first request, or the router has changed to another line.
        if service != self._service:
            with suppress(OSError):
                await self.unmap()
            self._service = service
            with suppress(OSError):
                await self._delete_leftovers()
        spare = (20000 + secrets.randbelow(40000) for _ in range(SPARE_PORTS))
        for port in dict.fromkeys((outer_port, self.target.port, *spare)):
            self._outer_port = port
            error = await self._add(port)
            may_be_ours = error == _CONFLICT or port == self._granted_port
            if error and may_be_ours and await self._is_ours(port):  # some routers cannot renew
                await self._delete(port)
                error = await self._add(port)
            if not error:
                self._granted_port = port
                return pcp.RouterAnswer(0, host, port, LIFETIME_S)
            # A failed renewal. The caller removes the mapping and starts anew, so that this peer
            # never holds two ports.
            if port == self._granted_port:
                break
            self._outer_port = 0
            self._forget(port, self._permanent_label)
        raise RefusalError(REFUSED if error in _FORBIDDEN else FAULT)

    async def unmap(self) -> None:
        """Delete the mapping, unless the port belongs to somebody else by now."""
        if self._outer_port and await self._is_ours(self._outer_port):
            await self._delete(self._outer_port)
        self._outer_port = self._granted_port = 0

    async def _read_services(self) -> list[upnp.Service]:
        response = await self._request(self._location)
        if services := upnp.parse_services(response.body, self._location):
            return services
        # A device that forwards no ports does not show that UPnP is switched on.
        raise RefusalError(NO_ANSWER if response.status == HTTPStatus.OK else FAULT)

    async def _choose_service(self) -> tuple[upnp.Service, str]:
        """Return the first service with a public address, and that address. Raises RefusalError.

        A line that is down can still report an address, so a connected one is preferred.
        """
        public_services = []
        causes = set()
        for service in self._services:
            try:
                fields = await self._call("GetExternalIPAddress", {}, service)
            except OSError:
                continue
            causes.add(REFUSED if fields.get("errorCode") in _FORBIDDEN else SECOND_NAT)
            if is_public_ip(host := fields.get("NewExternalIPAddress", "")):
                public_services.append((service, host))
                if service == self._services[-1] or not await self._is_down(service):
                    return service, host
        if public_services:
            return public_services[0]
        if REFUSED in causes:
            raise RefusalError(REFUSED)
        raise RefusalError(SECOND_NAT if causes else FAULT)

    async def _is_down(self, service: upnp.Service) -> bool:
        """Return whether a service says that its line is not connected. No answer counts as up."""
        with suppress(OSError):
            status = (await self._call("GetStatusInfo", {}, service)).get("NewConnectionStatus")
            return status not in {None, "Connected", "Up"}
        return False

    async def _add(self, port: int) -> str:
        """Add or renew a mapping, a permanent one if need be. Return the error code, or ""."""
        error = await self._add_for(port, LIFETIME_S, LABEL)
        if error in _ONLY_PERMANENT:
            # The port is mapped already. A router may replace that mapping with this one, which
            # would be deleted later.
            if port != self._granted_port and "NewInternalClient" in await self._look_up(port):
                return _CONFLICT
            self.is_permanent = True
            if (
                mapping := _Permanent(self.target.gateway, port, self._permanent_label)
            ) not in self._saved():
                self._save([mapping, *self._saved()])
            error = await self._add_for(port, 0, self._permanent_label)
        return error

    async def _add_for(self, port: int, lifetime_s: int, label: str) -> str:
        """Send one request for a mapping; a lifetime of 0 is permanent. Return the error, or ""."""
        arguments = _mapping_key(port) | {
            "InternalPort": self.target.port,
            "InternalClient": self.target.host,
            "Enabled": 1,
            "PortMappingDescription": label,
            "LeaseDuration": lifetime_s,
        }
        return (await self._call("AddPortMapping", arguments)).get("errorCode", "")

    async def _look_up(self, port: int) -> dict[str, str]:
        """Return the router's entry for an outer port, or a dict with ``errorCode``."""
        try:
            return await self._call("GetSpecificPortMappingEntry", _mapping_key(port))
        except OSError:
            return {"errorCode": _FAILED}

    async def _is_ours(self, port: int) -> bool:
        """Return whether Lichen made the mapping of a port.

        That it leads to this peer is not enough, since the owner can forward a port by hand too.
        """
        entry = await self._look_up(port)
        is_granted = port == self._granted_port
        if error := entry.get("errorCode"):  # without a lookup, a renewal shows whose it is
            return is_granted and error != _NO_ENTRY and not await self._add(port)
        inner = entry.get("NewInternalClient"), entry.get("NewInternalPort")
        label = entry.get("NewPortMappingDescription", LABEL)
        leads_here = inner == (self.target.host, str(self.target.port))
        return leads_here and (is_granted or label in {LABEL, self._permanent_label})

    async def _delete(self, port: int, label: str = "") -> None:
        """Delete a mapping, and forget it if it was saved as permanent.

        ``label`` is the one that it was saved with, if that is not this client's.
        """
        if "errorCode" not in await self._call("DeletePortMapping", _mapping_key(port)):
            self._forget(port, label or self._permanent_label)

    async def _delete_leftovers(self) -> None:
        """Delete the permanent mappings that earlier clients have left on this router.

        Another network's router can have the same address, so the random label must match too.
        """
        saved = [mapping for mapping in self._saved() if mapping.gateway == self.target.gateway]
        for port in {mapping.outer_port for mapping in saved}:
            entry = await self._look_up(port)
            label = entry.get("NewPortMappingDescription", "")
            if _Permanent(self.target.gateway, port, label) in saved:
                await self._delete(port, label)

    def _saved(self) -> list[_Permanent]:
        """Return the permanent mappings that may still exist on any router, newest first."""
        return msgspec.convert(self._local.setting(PERMANENT_SETTING) or [], list[_Permanent])

    def _save(self, mappings: list[_Permanent]) -> None:
        if mappings != self._saved():
            value = msgspec.to_builtins(mappings[:PERMANENT_MAX]) or None
            self._local.set_setting(PERMANENT_SETTING, value, is_durable=True)

    def _forget(self, port: int, label: str) -> None:
        gone = _Permanent(self.target.gateway, port, label)
        self._save([mapping for mapping in self._saved() if mapping != gone])

    async def _call(
        self, action: str, arguments: Mapping[str, object], service: upnp.Service | None = None
    ) -> dict[str, str]:
        """Return the fields of the answer; ``errorCode`` is among them if the router refuses."""
        service = service or self._service
        assert service is not None, "map chooses one first"
        body = upnp.encode_call(service.kind, action, arguments)
        response = await self._request(service.url, body, SOAPAction=f'"{service.kind}#{action}"')
        if response.status in {HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN}:
            return {"errorCode": _NOT_AUTHORIZED}
        fields = upnp.parse_fields(response.body)
        if not fields.get("errorCode") and f"{action}Response" not in fields:
            raise OSError("not an answer to the call")
        return fields

    async def _request(self, url: upnp.Url, body: bytes = b"", **more: str) -> HttpResponse:
        host = self.target.gateway
        # After a change of network, another machine may have the gateway's address.
        if source_address(host) != self.target.host:
            raise OSError("on this network, the address is not the gateway's")
        headers = {"Accept": "*/*", "Content-Type": 'text/xml; charset="utf-8"', **more}
        method = "POST" if body else "GET"
        request = HttpRequest(method, host, f"{host}:{url.port}", url.target, body, headers)
        try:
            async with asyncio.timeout(routers.ANSWER_S_MAX):
                sock = await SocketAddress(socket.AF_INET, (host, url.port)).open()
                return await exchange(sock, None, request)
        except ValueError as error:
            raise OSError(*error.args) from error


def _mapping_key(port: int) -> dict[str, object]:
    """Return the arguments that identify a mapping. An empty remote host means any."""
    return {"RemoteHost": "", "ExternalPort": port, "Protocol": "TCP"}
