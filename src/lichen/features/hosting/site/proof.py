"""The page that a host opens on a phone without Wi-Fi, to see that the public address works."""

import time
from ipaddress import ip_address

from lichen.features.hosting import funnel, paths
from lichen.features.hosting.addresses import host_of
from lichen.features.hosting.site.visit import SitePage, SiteVisit
from lichen.feed.addresses import is_ip
from lichen.node.interface.page import Answer


async def show_proof(visit: SiteVisit) -> Answer:
    """Say whether this visit came from the internet, and if so tell the host's page."""
    host = host_of(visit.origin)
    is_funnel = funnel.is_funnel_name(host)
    if is_funnel:
        is_outside = not funnel.is_from_own_account(host, visit.request.headers)
    else:
        ip = visit.request.client.host if visit.request.client else ""
        is_outside = is_ip(ip) and ip_address(ip).is_global
    if is_outside:
        visit.host.addresses.proved = (visit.origin, time.time())
    return visit.show("proof", is_outside=is_outside, is_funnel=is_funnel)


PAGE = SitePage(paths.PROOF, show_proof, is_public=True)
