"""A server's public addresses and invite links."""

from base64 import b64encode
from urllib.parse import urlsplit

import msgspec

from lichen.feed.addresses import NetAddress, encode_address, make_net_address
from lichen.feed.domains import ascii_host
from lichen.feed.invites import LOOPBACK_HOSTS
from lichen.feed.lent_names import Loan
from lichen.feed.message import FeedId
from lichen.feed.refs import feed_id_from_bytes
from lichen.node.errors import ApiError
from lichen.words import N_

ROOM = "room"
PUB = "pub"
_OPEN_SEED = "SSB+Room+PSK3TLYC2T86EHQCUHBUHASCASE18JBV24="


class Site(msgspec.Struct, frozen=True):
    """A server's addresses: ``url`` is its website, ``host`` and ``port`` are for peers."""

    kind: str
    id: FeedId
    url: str
    host: str
    port: int

    @property
    def address(self) -> str:
        """Return the multiserver address."""
        transport = "onion" if self.host.endswith(".onion") else "net"
        return encode_address(NetAddress(self.host, self.port, self.id, transport=transport))

    @property
    def open_code(self) -> str:
        """Return the invite code of an open room for Rooms 1 clients."""
        return f"{self.address}:{_OPEN_SEED}"

    def loan(self, label: str) -> Loan:
        """Return where browsers reach a lent name."""
        url = urlsplit(self.url)
        return Loan(f"{label}.{url.hostname}", url.port or 443)

    def label_of(self, host: str) -> str:
        """Return the first label of a name directly under the website's, or else ""."""
        label, _, domain = host.partition(".")
        return label if domain == urlsplit(self.url).hostname else ""

    def invite_link(self, code: str) -> str:
        """Return the URL of an invite's page."""
        return f"{self.url}/join?invite={code}"

    def invite(self, code: str) -> str:
        """Return what is pasted into an app: a room's link, or a pub's code for ssb-invite."""
        if self.kind == ROOM:
            return self.invite_link(code)
        return f"{self.host}:{self.port}:{self.id}~{b64encode(bytes.fromhex(code)).decode()}"


def parse_url(text: str) -> str:
    """Parse a domain or URL into an origin, as browsers write it. Raises ApiError."""
    scheme, _, host_and_port = text.strip().rpartition("://")
    scheme = scheme.lower() or "https"
    host, port = parse_place(host_and_port.removesuffix("/"))
    if scheme != "https" and not (
        scheme == "http" and (host in LOOPBACK_HOSTS or host.endswith(".onion"))
    ):
        raise ApiError("usage", N_("Apps accept invites over HTTPS only. Begin with https://."))
    name = f"[{host}]" if ":" in host else host
    is_usual = port in {None, 443 if scheme == "https" else 80}
    return f"{scheme}://{name}" if is_usual else f"{scheme}://{name}:{port}"


def parse_place(text: str) -> tuple[str, int | None]:
    """Parse ``HOST`` or ``HOST:PORT``. Raises ApiError."""
    invalid = ApiError(
        "usage",
        N_("{text} is not the name of a server.", text=text),
        N_("Give a domain and perhaps a port, without a path: ssb.example.org:8443"),
    )
    try:
        parts = urlsplit(f"//{text}")
        host = ascii_host(parts)
        make_net_address(host, parts.port or 0, feed_id_from_bytes(bytes(32)))
    except ValueError as error:
        raise invalid from error
    if parts.netloc != text or "@" in text:
        raise invalid
    return host, parts.port
