"""The page with the sites of a circle."""

from lichen.appkit.catch_up import needing_circles
from lichen.features.invites.pages.network import circle_at, circle_path
from lichen.features.sites import api, wording
from lichen.features.sites.service import list_sites
from lichen.node.interface.page import Answer, OwnVisit, Page, Shown, everyday


async def show_sites(visit: OwnVisit) -> Answer:
    """Show who offers a site, and when this computer last reached each."""
    circle = await visit.peer.circles.find(circle_at(visit))
    sites = await list_sites(visit.service, api.ListSites(circle.id))
    data = {
        "title": circle.name,
        "path": circle_path(circle.id),
        "sites": sites,
        "faces": await visit.peer.faces(each.feed for each in sites),
    }
    return Shown("web/sites/sites.html", data, template_only={"wording": wording})


PAGES = everyday(*needing_circles(Page("/circles/{circle}/sites", show_sites)))
