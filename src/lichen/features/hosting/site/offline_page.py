"""A hosted member's offline page, with the other addresses at which they may get through.

The browser stores this page in advance, and shows it when the host cannot be reached. It links to
the host's address on the Wi-Fi, for when only the internet is down. It also links to the sites of
standbys: members with their own computer, who could take a circle over if the host is gone.
"""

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
    """Return the offline page for the browser that asks.

    The link to the Wi-Fi address has a ticket that signs this browser in there. At that address
    itself no ticket is given, since anybody on the Wi-Fi can pose as it.
    """
    has_wifi = host.addresses.wifi.is_open and not host.addresses.local_host(visit.origin)
    standby_links = await asyncio.to_thread(
        _standby_links, visit.peer.circles, host.service.keyring.id
    )
    data = {
        "wifi_link": wifi_link(host, member, visit.device_id) if has_wifi else "",
        # Browsers cannot check the certificate of the Wi-Fi address, and warn of it.
        "warning": BROWSER_WARNING,
        "standby_links": standby_links,
    }
    return Shown("web/hosting/offline.html", data, is_part=True)


def _standby_links(circles: Circles, host_id: FeedId) -> list[str]:
    """Return the pages for asking to join at the standbys of a member's circles. Blocks."""
    return sorted({standby_link(circle, host_id) for circle in circles.joined()} - {""})
