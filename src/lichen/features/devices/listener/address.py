"""Where devices reach the peer: the settings of the listener, and the names that it answers to.

The *listener* is the HTTPS port for the owner's paired devices, such as a phone. ``server.py``
saves its ``Address``, and shows the ``origins`` to the owner. The guard in ``application.py``
refuses a request whose ``Host`` is not among the ``hosts``, so that another site cannot point its
own name at this computer (DNS rebinding).

The fields come from ``api.ListenerSettings``. ``host`` is the IP address to listen on. ``url`` is
the one origin that the owner has chosen; without it, devices use the computer's ``.local`` name or
an IP address. ``certificate`` and ``key`` are the owner's PEM files, and ``is_proxied`` says that a
reverse proxy on this computer provides HTTPS.
"""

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
from lichen.node.net.own_addresses import own_networks
from lichen.web.guard import HTTPS_PORT
from lichen.words import N_

LOOPBACK = "127.0.0.1"
LOOKUP_S_MAX = 1.0
"""The time to look up the computer's ``.local`` name. It resolves at once, if it does at all."""


class Address(ListenerSettings, frozen=True, forbid_unknown_fields=True):
    """The saved settings of the listener, with the host names that follow from them."""

    def checked(self) -> Self:
        """Return the settings in their normal form. Raises ApiError if they do not fit together."""
        # Lichen cannot guess the name that the proxy or the certificate is for.
        if (self.is_proxied or self.certificate) and not self.url:
            message = N_(
                "With a proxy or your own certificate, give the address that devices open."
            )
            raise ApiError("usage", message)
        # Between the proxy and the listener, HTTP is not encrypted, so it stays on this computer.
        if self.is_proxied and (self.certificate or self.host not in {"", LOOPBACK}):
            message = N_("Behind a proxy, Lichen listens on 127.0.0.1 and uses no certificate.")
            raise ApiError("usage", message)
        if self.key and not self.certificate:
            raise ApiError("usage", N_("A key needs its certificate."))
        if self.host:
            try:
                ip_address(self.host)
            except ValueError as error:
                raise ApiError("usage", N_("The interface must be an IP address.")) from error
        url = self.url and parse_url(self.url)
        return replace(
            self, url=url, certificate=_absolute(self.certificate), key=_absolute(self.key)
        )

    def hosts(self, local_ip: str) -> list[str]:
        """Return the accepted values of ``Host`` on a connection to this computer's IP address."""
        if self.url:
            return [self.url.removeprefix("https://")]
        # ``Host`` has no IPv6 zone ("%eth0"), and has an IPv4 address in its plain form, although a
        # socket for both families reports it as "::ffff:…".
        ip = ip_address(local_ip.partition("%")[0])
        names = (local_name(), str(getattr(ip, "ipv4_mapped", None) or ip))
        return [_authority(name, self.port) for name in names]

    async def origins(self, interface: str, *, may_look_up: bool) -> list[str]:
        """Return where devices can reach the listener, the most lasting address first.

        ``interface`` is the IP address that it listens on; empty, ``0.0.0.0`` or ``::`` for all.
        Without ``may_look_up``, no name is resolved.
        """
        if self.url:
            return [self.url]
        is_single = bool(interface) and not ip_address(interface).is_unspecified
        names = [interface] if is_single else [network.host for network in own_networks()]
        if not (is_single and ip_address(interface).is_loopback):
            # The name outlasts a change of the IP address, but comes first only if it is known to
            # work.
            does_resolve = may_look_up and await _resolves(local_name())
            names.insert(0 if does_resolve else len(names), local_name())
        return [f"https://{_authority(name, self.port)}" for name in names]


def parse_url(typed: str) -> str:
    """Return a typed address as the ``https`` origin that browsers send. Raises ApiError."""
    typed = typed.strip()
    with suppress(ValueError):
        url = urlsplit(typed if "://" in typed else f"https://{typed}")
        name = ascii_host(url)
        is_valid_name = name.strip("-.") and all(
            character.isalnum() or character in "-._:" for character in name
        )
        is_more_than_origin = url.path.strip("/") or url.query or url.fragment or url.username
        if url.scheme == "https" and is_valid_name and not is_more_than_origin:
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
    """Return a host and port as browsers write them: IPv6 in brackets, and no default port."""
    host = f"[{name}]" if ":" in name else name
    return host if port == HTTPS_PORT else f"{host}:{port}"


def _absolute(path: str) -> str:
    """Return a path in its absolute form; an empty one stays empty."""
    return path and str(Path(path).expanduser().absolute())
