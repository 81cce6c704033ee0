"""Where devices reach the peer: the settings of the listener, and the names that it answers to."""

import asyncio
import socket
from contextlib import suppress
from ipaddress import ip_address
from pathlib import Path
from typing import Self
from urllib.parse import urlsplit

from msgspec.structs import replace

from lichen.features.devices.api import ListenerSettings
from lichen.feed.domains import ascii_host
from lichen.node.errors import ApiError
from lichen.node.net.monitor import own_networks
from lichen.web.guard import HTTPS_PORT
from lichen.words import N_

LOOPBACK = "127.0.0.1"
LOOKUP_S_MAX = 1.0
"""The computer's own ``.local`` name resolves at once, if it does at all."""


class Address(ListenerSettings, frozen=True, forbid_unknown_fields=True):
    """The saved settings of the listener, with the host names that follow from them."""

    def checked(self) -> Self:
        """Return the settings in their normal form. Raises ApiError if they do not fit together."""
        if (self.is_proxied or self.certificate) and not self.url:
            words = N_("With a proxy or your own certificate, give the address that devices open.")
            raise ApiError("usage", words)
        if self.is_proxied and (self.certificate or self.host not in {"", LOOPBACK}):
            words = N_("Behind a proxy, Lichen listens on 127.0.0.1 and uses no certificate.")
            raise ApiError("usage", words)
        if self.key and not self.certificate:
            raise ApiError("usage", N_("A key needs its certificate."))
        if self.host:
            try:
                ip_address(self.host)
            except ValueError as error:
                raise ApiError("usage", N_("The interface must be an IP address.")) from error
        url = self.url and parse_url(self.url)
        chain = self.certificate
        key = self.key
        return replace(self, url=url, certificate=_absolute(chain), key=_absolute(key))

    def hosts(self, local: str) -> list[str]:
        """Return the accepted values of ``Host`` on a connection to this IP address."""
        if self.url:
            return [self.url.removeprefix("https://")]
        found = ip_address(local.partition("%")[0])
        names = (local_name(), str(getattr(found, "ipv4_mapped", None) or found))
        return [_authority(name, self.port) for name in names]

    async def origins(self, interface: str, *, may_look_up: bool) -> list[str]:
        """Return where devices can reach the listener, the most lasting address first."""
        if self.url:
            return [self.url]
        is_one = bool(interface) and not ip_address(interface).is_unspecified
        names = [interface] if is_one else [each.host for each in own_networks()]
        if not (is_one and ip_address(interface).is_loopback):
            is_known = may_look_up and await _resolves(local_name())
            names.insert(0 if is_known else len(names), local_name())
        return [f"https://{_authority(name, self.port)}" for name in names]


def parse_url(typed: str) -> str:
    """Return an ``https`` origin as browsers write it. Raises ApiError."""
    typed = typed.strip()
    with suppress(ValueError):
        url = urlsplit(typed if "://" in typed else f"https://{typed}")
        name = ascii_host(url)
        is_plain = name.strip("-.") and all(sign.isalnum() or sign in "-._:" for sign in name)
        has_more = url.path.strip("/") or url.query or url.fragment or url.username
        if url.scheme == "https" and is_plain and not has_more:
            return f"https://{_authority(name, url.port or HTTPS_PORT)}"
    raise ApiError(
        "usage",
        N_("The address must start with https:// and have no path."),
        N_("Example: {url}", url="https://anna.example.org"),
    )


def local_name() -> str:
    """Return the name under which the system announces this computer on the local network."""
    return f"{socket.gethostname().partition('.')[0].lower()}.local"


async def _resolves(name: str) -> bool:
    try:
        async with asyncio.timeout(LOOKUP_S_MAX):
            return bool(await asyncio.get_running_loop().getaddrinfo(name, None))
    except OSError, ValueError:
        return False


def _authority(name: str, port: int) -> str:
    host = f"[{name}]" if ":" in name else name
    return host if port == HTTPS_PORT else f"{host}:{port}"


def _absolute(path: str) -> str:
    return path and str(Path(path).expanduser().absolute())
