"""The page with the sites of a circle.

A *site* is a web address that a member offers, at which the other members' computers connect. The
notice that this computer is cut off from a circle links to this page.

``everyday`` opens the page to phones. ``needing_circles`` shows a progress bar in its place while
many messages of the owner's circles are still arriving.
"""

from lichen.appkit.catch_up import needing_circles
from lichen.features.invites.pages.parameters import circle_path, required_circle_id
from lichen.features.sites import api, wording
from lichen.features.sites.service import list_sites
from lichen.node.interface.page import Answer, OwnVisit, Page, Shown, everyday


async def show_sites(visit: OwnVisit) -> Answer:
    """Show who offers a site, and when this computer last reached each."""
    circle = await visit.peer.circles.find(required_circle_id(visit))
    sites = await list_sites(visit.service, api.ListSites(circle.id))
    data = {
        "title": circle.name,
        "path": circle_path(circle.id),
        "sites": sites,
        # The name and picture of each member who offers a site.
        "faces": await visit.peer.faces(site.feed for site in sites),
    }
    # The template calls the functions of ``wording``. The page's JSON form gets only ``data``.
    return Shown("web/sites/sites.html", data, template_only={"wording": wording})


PAGES = everyday(*needing_circles(Page("/circles/{circle}/sites", show_sites)))
