"""Checks and normalises the address of a public site, as somebody typed it.

A ``SiteAddress`` has either the owner's ``domain``, or a ``name`` that a room (a relay server)
lends under its own domain and forwards to this peer. HTTPS comes from one of three sources: the
owner's certificate files, a reverse proxy on this computer, or a certificate that Lichen orders
from an authority by the ACME protocol.

``Website.configure`` calls ``check_address`` before it uses an address. Nothing here contacts the
network, and a lent name itself is checked when it is borrowed.
"""

import re
from contextlib import suppress
from ipaddress import ip_address
from pathlib import Path
from urllib.parse import urlsplit

from msgspec.structs import replace

from lichen.features.https.api import LETS_ENCRYPT, SiteAddress
from lichen.feed.domains import ascii_host
from lichen.node.errors import ApiError
from lichen.web.guard import HTTPS_PORT
from lichen.words import N_

LOOPBACK = "127.0.0.1"
ACME_PROTOCOL = "acme-tls/1"
"""The ALPN protocol that an authority asks for in its TLS greeting when it checks a name."""
HOST_CHARACTERS_MAX = 253
"""The longest name that DNS allows."""
_PRIVATE_ENDINGS = (
    ".arpa",
    ".example",
    ".home",
    ".internal",
    ".invalid",
    ".lan",
    ".local",
    ".localhost",
    ".onion",
    ".test",
)
"""Endings of names for which Let's Encrypt issues no certificate. A private authority may."""

_is_label = re.compile(r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?").fullmatch
_is_email = re.compile(r"[\w.+'-]+@[\w-]+(\.[\w-]+)+", re.ASCII).fullmatch


def parse_domain(typed: str) -> tuple[str, int]:
    """Return the host and port of a domain or link, as browsers write them. Raises ApiError.

    An international name becomes ASCII, and a final dot is dropped. ``http://`` is accepted, but
    the site uses HTTPS all the same, by default on port 443.
    """
    typed = typed.strip()
    message = N_("{text} is not a domain.", text=typed[:HOST_CHARACTERS_MAX])
    with suppress(ValueError):
        url = urlsplit(typed if "://" in typed else f"https://{typed}")
        host = ascii_host(url).removesuffix(".")
        is_name = len(host) <= HOST_CHARACTERS_MAX and all(map(_is_label, host.split(".")))
        has_other_parts = url.path.strip("/") or url.query or url.fragment or "@" in url.netloc
        if url.scheme in {"http", "https"} and is_name and not has_other_parts and url.port != 0:
            return host, url.port or HTTPS_PORT
    raise ApiError("usage", message, N_("Example: {url}", url="street.example.org"))


def host_header(host: str, port: int) -> str:
    """Return what browsers send as ``Host``."""
    return host if port == HTTPS_PORT else f"{host}:{port}"


def check_address(address: SiteAddress) -> SiteAddress:
    """Return an address in its normal form. Raises ApiError if its parts do not fit together."""
    address = replace(
        address,
        domain=address.domain.strip() and host_header(*parse_domain(address.domain)),
        name=address.name.strip().lower(),
        certificate=_absolute(address.certificate),
        key=_absolute(address.key),
        authority=address.authority.strip() or LETS_ENCRYPT,
        email=address.email.strip(),
    )
    if bool(address.domain) == bool(address.name) or (address.domain and address.room):
        raise ApiError("usage", N_("Give either your own domain, or a name from a room."))
    if address.key and not address.certificate:
        raise ApiError("usage", N_("A key needs its certificate."))
    _check_listener(address)
    if address.uses_authority:
        _check_order(address)
    return address


def _check_listener(address: SiteAddress) -> None:
    """Raise ApiError unless the port, interface and proxy fit the kind of address."""
    # The connections to a lent name come through the room, so this computer does not listen for
    # them.
    if address.name and (address.port or address.interface or address.is_proxied):
        raise ApiError("usage", N_("A name from a room needs no port, interface or proxy."))
    # The proxy ends TLS, and passes on plain HTTP, which must not leave this computer.
    if address.is_proxied and (address.certificate or address.interface not in {"", LOOPBACK}):
        message = N_("Behind a proxy, Lichen listens on 127.0.0.1 and uses no certificate.")
        raise ApiError("usage", message)
    # The default is the port that browsers use, which the proxy has.
    if address.is_proxied and not address.port:
        raise ApiError("usage", N_("Behind a proxy, choose a port with --listen-port."))
    try:
        ip_address(address.interface or LOOPBACK)
    except ValueError as error:
        raise ApiError("usage", N_("The interface must be an IP address.")) from error


def _check_order(address: SiteAddress) -> None:
    """Raise ApiError if a certificate for the address cannot be ordered from its authority."""
    if not address.authority.startswith("https://"):
        raise no_authority(address.authority)
    if host := address.domain.partition(":")[0]:  # empty for a lent name, whose room has the domain
        is_private = "." not in host or host.endswith(_PRIVATE_ENDINGS)
        is_numeric = host.rpartition(".")[2].isdigit()  # such as an IPv4 address
        if is_numeric or (is_private and address.authority == LETS_ENCRYPT):
            raise ApiError(
                "usage",
                N_("{host} is not a public domain, so it gets no certificate.", host=host),
                N_("Give either your own domain, or a name from a room."),
            )
    if address.email and not _is_email(address.email):
        raise ApiError("usage", N_("{text} is not an email address.", text=address.email))
    if not address.agrees_to_terms:
        raise ApiError(
            "usage",
            N_("You must agree to the terms of the certificate authority."),
            N_("Read {url}, then tick the box or add --agree-to-terms.", url=address.terms_url),
        )


def no_authority(url: str) -> ApiError:
    """Return the error for a URL that is not that of an ACME directory."""
    message = N_("{url} is not the directory of a certificate authority.", url=url)
    return ApiError("usage", message, N_("Example: {url}", url=LETS_ENCRYPT))


def _absolute(path: str) -> str:
    """Return a path that does not depend on the working directory. An empty one stays empty.

    The address is saved, and a later run of the peer may begin in another directory.
    """
    return path and str(Path(path).expanduser().absolute())
