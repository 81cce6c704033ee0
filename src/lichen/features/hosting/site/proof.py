"""The page that a host's owner opens on a phone without Wi-Fi, to test the public address.

The host's computer can reach its own site even if nobody else can, so only a visit from the
internet proves that the address works. The owner's page in Settings (``pages/addresses.py``) shows
the QR code, and waits for ``addresses.proved``.
"""

import time
from ipaddress import ip_address

from lichen.features.hosting import funnel, paths
from lichen.features.hosting.addresses import host_of
from lichen.features.hosting.site.visit import SitePage, SiteVisit
from lichen.feed.addresses import is_ip
from lichen.node.interface.page import Answer


async def show_proof(visit: SiteVisit) -> Answer:
    """Say whether this visit came from the internet, and if so note the address and the time."""
    host_name = host_of(visit.origin)
    is_funnel = funnel.is_funnel_name(host_name)
    # A name from Tailscale Funnel also works for every device in the owner's Tailscale account.
    # Only a header that Funnel adds shows that a request came from outside.
    if is_funnel:
        is_outside = not funnel.is_from_own_account(host_name, visit.request.headers)
    else:
        ip = visit.request.client.host if visit.request.client else ""
        is_outside = is_ip(ip) and ip_address(ip).is_global
    if is_outside:
        visit.host.addresses.proved = (visit.origin, time.time())
    return visit.show("proof", is_outside=is_outside, is_funnel=is_funnel)


PAGE = SitePage(paths.PROOF, show_proof, is_public=True)
