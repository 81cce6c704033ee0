"""How this computer dials the site of a circle, and what it tells the site about itself.

A *host* runs the peers, and keeps the keys, of some members of a private circle. Its *site* is its
web address, which also accepts the circle's other computers as peers, over WebSocket. Members name
their sites in messages, so such an address may lead only to a public server.

A site refuses a caller whose key a host still runs, since two computers that sign with one key can
fork its feed. But a circle lists somebody as hosted until they write from their own computer. Only
their host knows sooner that they have *moved out*, so any other site goes by what the caller says
in a header. That protects the caller from a mistake; it is no access control, since the caller has
the key anyway.
"""

from lichen.feed.addresses import NetAddress, is_ip, is_onion_host, parse_net_address
from lichen.feed.sites import MOVED_OUT
from lichen.gossip.events import FROM_SITE
from lichen.node.neighbours.public import PublicRoute
from lichen.node.net.endpoints import dial_reason
from lichen.node.net.listening import peer_timeout
from lichen.node.net.transports.route import Socket
from lichen.node.net.transports.transport import Transport
from lichen.node.net.transports.websocket import websocket_over
from lichen.node.runtime import limits
from lichen.node.runtime.context import Context

SETTING = "moved-out"
"""The setting with the id of the feed that has moved out of its host.

It is an id and not a flag, because a data folder can get another identity.
"""
BEHIND_PROXY = "site-behind-proxy"
"""The failure reason for a name that only the proxy could resolve."""


class SiteRoute(PublicRoute):
    """The route to a site that another member has named. It leads only to public servers."""

    def __init__(self, context: Context) -> None:
        super().__init__(context.route, context.settings, may_confine=False)

    def reaches(self, address: NetAddress) -> bool:
        """Leave the checks to ``find``, which gives the reason of a refusal."""
        return self._route.reaches(address)

    async def find(self, host: str, port: int) -> list[Socket]:
        """Return the sockets of a host if all are public. Raises OSError or ValueError."""
        if self._route.proxy is not None and not (is_ip(host) or is_onion_host(host)):
            # The proxy would resolve the name, and we could not check where it leads.
            raise ValueError(BEHIND_PROXY)
        return await super().find(host, port)


def site_transports(context: Context, address: str) -> list[Transport]:
    """Return the transports for a site. An address that the owner has chosen may lead anywhere."""
    saved = context.store.local.address(address)
    route = context.route if saved and saved.source != FROM_SITE else SiteRoute(context)
    return [websocket_over(route, caller_headers(context))]


async def try_site(context: Context, address: str) -> str:
    """Open a site's WebSocket and hang up. Return why that has failed, or "" if it works.

    There is no handshake, so this shows only that the site is up. ``features/sites`` watches sites
    with it.
    """
    [transport] = site_transports(context, address)
    failure = ""
    try:
        async with peer_timeout(limits.DIAL_S_MAX):
            endpoints = await transport.look_up(parse_net_address(address))
    except (OSError, ValueError) as error:
        return dial_reason(error)
    for endpoint in endpoints[: limits.ENDPOINTS_MAX]:
        try:
            await endpoint.connect(lambda: None)  # without a protocol, it hangs up at once
        except (OSError, ValueError) as error:
            failure = dial_reason(error)
        else:
            return ""
    return failure


def caller_headers(context: Context) -> dict[str, str]:
    """Return the headers of a request to a site."""
    return {MOVED_OUT: "yes"} if has_moved_out(context) else {}


def has_moved_out(context: Context) -> bool:
    """Return whether this computer may claim that no host runs the owner's key.

    It may if a move was noted, or if nothing suggests that own messages are missing here. After a
    restore, that is so once the owner has published, or confirmed that they publish only here.
    """
    is_noted = context.store.local.setting(SETTING) == context.keyring.id
    return is_noted or not context.gate.facts().is_in_doubt


def note_moved_out(context: Context) -> None:
    """Record that no host runs the owner's key any more."""
    if context.store.local.setting(SETTING) != context.keyring.id:
        context.store.local.set_setting(SETTING, context.keyring.id)
