"""The web app's own pages, watches and places, declared like those of any app."""

from lichen.node.app import App, NavItem
from lichen.node.apps import METHOD, PAGE
from lichen.node.page import OWN_PAGES
from lichen.web.frame import FRAME_WATCHES
from lichen.web.pages import PAGES, WATCHES
from lichen.words import N_

WEB_APP = App(
    name=OWN_PAGES,
    package="lichen.web",
    pages=PAGES,
    private_pages=("/settings/data",),
    watches=(*FRAME_WATCHES, *WATCHES),
    places=(
        NavItem("/network", N_("Network"), "network", 70),
        NavItem("/settings", N_("Settings"), "sliders", 80),
        NavItem("/status", N_("Status"), "info", 90),
    ),
)
TAKEN = (
    (METHOD, "web.open"),
    (PAGE, "GET /enter/{}"),
    (PAGE, "GET /static/{}/{}"),
    (PAGE, "GET /live"),
    (PAGE, "POST /leave"),
    (PAGE, "GET /-/health"),
    (PAGE, "GET /-/ready"),
    (PAGE, "GET /api/v1/{}"),
    (PAGE, "POST /api/v1/{}"),
)
"""The method and routes that the web app serves besides its pages."""
