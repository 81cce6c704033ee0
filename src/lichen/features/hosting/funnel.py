"""What is special about a host's public address if it comes from Tailscale Funnel.

Funnel gives the computer a name under ts.net, provides HTTPS, and forwards to a local port. The
host's computer, and every other device in its Tailscale account, reaches such a name even if nobody
else can, so their visits do not prove that the address works. Tailscale adds a header to the
requests that come from the internet, and removes it from all others.
"""

from collections.abc import Mapping

from lichen.features.https.address import parse_domain
from lichen.features.https.api import SiteAddress
from lichen.node.errors import ApiError
from lichen.words import N_

PORT = 8989
"""The local port to which Funnel forwards.

Funnel goes on doing so while Lichen is off, so it is one that other programs avoid.
"""
_ENDING = ".ts.net"
_FUNNEL_HEADER = "tailscale-funnel-request"


def is_funnel_name(host: str) -> bool:
    """Return whether Tailscale gave a host name."""
    return host.endswith(_ENDING)


def parse_address(typed: str) -> SiteAddress:
    """Return the address of a site behind Funnel. Raises ApiError."""
    if not is_funnel_name(parse_domain(typed)[0]):
        message = N_("An address from Tailscale ends with {ending}.", ending=_ENDING)
        raise ApiError("usage", message, N_("Example: {url}", url="mill-lane.tail1234.ts.net"))
    return SiteAddress(typed, port=PORT, is_proxied=True)


def is_from_own_account(host: str, headers: Mapping[str, str]) -> bool:
    """Return whether a request for a host name came through Tailscale, but not through Funnel."""
    # "?1" is how a structured HTTP header says true.
    return is_funnel_name(host) and headers.get(_FUNNEL_HEADER) != "?1"
