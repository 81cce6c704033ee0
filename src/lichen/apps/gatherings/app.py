"""The app of gatherings as the peer takes it: its view, its methods, its pages, its type."""

from lichen.apps.gatherings.content import title_of
from lichen.apps.gatherings.pages import PAGES, WATCHES
from lichen.apps.gatherings.pages.shared import path_of
from lichen.apps.gatherings.service import METHODS
from lichen.apps.gatherings.view import GatheringsView
from lichen.node.app import App, Kind, Place
from lichen.words import N_

APP = App(
    name="gatherings",
    package="lichen.apps.gatherings",
    views=(GatheringsView(),),
    methods=METHODS,
    pages=PAGES,
    watches=WATCHES,
    places=(Place("/gatherings", N_("Gatherings"), "calendar", 35, watch="gatherings.due"),),
    kinds=(
        Kind("gathering", N_("Gathering"), title_of, "gatherings/kind.html", path_of, on_home=True),
    ),
)
