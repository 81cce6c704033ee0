"""A member's offline page, with the other addresses at which they may get through."""

import asyncio

from lichen.features.hosting.host import Host
from lichen.features.hosting.member import Member
from lichen.features.hosting.site.wifi_arrival import wifi_link
from lichen.features.invites.posters.wording import BROWSER_WARNING
from lichen.feed.message import FeedId
from lichen.feed.standby import standby_link
from lichen.node.interface.circles import Circles
from lichen.node.interface.page import Answer, OwnVisit, Shown


async def show_offline(host: Host, member: Member, visit: OwnVisit) -> Answer:
    """Show the page. A local address gives no ticket, since others can pose as it."""
    has_wifi = host.addresses.wifi.is_open and not host.addresses.local_host(visit.origin)
    standbys = await asyncio.to_thread(_standby_links, visit.peer.circles, host.service.keyring.id)
    data = {
        "wifi_link": wifi_link(host, member, visit.device_id) if has_wifi else "",
        "warning": BROWSER_WARNING,
        "standby_links": standbys,
    }
    return Shown("web/hosting/offline.html", data, is_part=True)


def _standby_links(circles: Circles, host: FeedId) -> list[str]:
    return sorted({standby_link(each, host) for each in circles.joined()} - {""})
