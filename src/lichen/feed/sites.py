"""A host's site as the address of its peer, and the sites that a private circle names.

The offers of hosts contain the name of the site, so no message is needed for the address.
docs/reference/messages.md describes what a site answers.
"""

from itertools import islice
from typing import Final, Literal, NamedTuple

from lichen.feed.circles import Circle
from lichen.feed.hosts import local_host
from lichen.feed.message import FeedId, MsgId

PATH: Final = "/ssb"
MOVED_OUT: Final = "lichen-moved-out"
"""The header with which a caller says that no host runs its key any more."""
SITES_MAX: Final = 4
"""The sites of one circle that are dialled. Any member can offer one."""

SiteRefusal = Literal["site-stranger", "site-removed", "site-hosted-here", "site-hosted-elsewhere"]
CLOSE_CODES: Final[dict[SiteRefusal, int]] = {
    "site-stranger": 4001,
    "site-removed": 4002,
    "site-hosted-here": 4003,
    "site-hosted-elsewhere": 4004,
}
"""The status with which a site closes the WebSocket of a caller whom it refuses."""


class Street(NamedTuple):
    """The computers of a circle that has a host. Each is named by the feed of its owner."""

    circle: MsgId
    computers: frozenset[FeedId]
    hosts: frozenset[FeedId]
    steward: FeedId
    """The computer that runs the steward's peer."""
    sites: dict[FeedId, str]
    """The origins that members dial."""


def street_of(circle: Circle) -> Street:
    """Return the computers of a circle. While it hosts nobody, its first site is the host."""
    return Street(
        circle=circle.id,
        computers=frozenset(circle.computers()),
        hosts=frozenset(circle.hosts_in_use() or islice(circle.sites(), 1)),
        steward=circle.computer_of(circle.steward),
        sites=dialled_sites(circle),
    )


def dialled_sites(circle: Circle) -> dict[FeedId, str]:
    """Return the origins that members dial, by owner. Those of hosts and standbys come first."""
    sites = circle.sites()
    needed = {*circle.hosts_in_use(), circle.steward, circle.deputy}
    owners = [feed for feed in sites if feed not in circle.hosted and not local_host(sites[feed])]
    owners.sort(key=lambda feed: feed not in needed)
    return {feed: sites[feed] for feed in owners[:SITES_MAX]}


def site_address(origin: str, owner: FeedId) -> str:
    """Return the multiserver address of the peer behind a site, in its normal form."""
    authority = origin.removeprefix("https://")
    has_port = ":" in authority.rpartition("]")[2]
    return f"wss://{authority}{'' if has_port else ':443'}{PATH}~shs:{owner[1:45]}"


def may_be_site(address: str) -> bool:
    """Return whether an address has the form of a site's. Another server may use it too."""
    return address.startswith("wss://") and f"{PATH}~shs:" in address and ";" not in address


def caller_claim(origin: str, feed: FeedId) -> bytes:
    """Return what a computer signs to ask a site about itself. No other site accepts it."""
    return f"=site-caller:{origin}:{feed}".encode()
