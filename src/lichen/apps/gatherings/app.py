"""The app of gatherings as the peer takes it: its view, its methods, its pages, its type."""

from lichen.apps.gatherings.content import title_of
from lichen.apps.gatherings.view import GatheringsView
from lichen.node.app import App, Kind, Place
from lichen.node.later import later
from lichen.words import N_

APP = App(
    name="gatherings",
    package="lichen.apps.gatherings",
    views=(GatheringsView(),),
    methods=later("lichen.apps.gatherings.service:METHODS"),
    pages=later("lichen.apps.gatherings.pages:PAGES"),
    watches=later("lichen.apps.gatherings.pages:WATCHES"),
    places=(Place("/gatherings", N_("Gatherings"), "calendar", 35, watch="gatherings.due"),),
    kinds=(
        Kind(
            "gathering",
            N_("Gathering"),
            title_of,
            "gatherings/kind.html",
            later("lichen.apps.gatherings.pages.shared:path_of"),
            on_home=True,
        ),
    ),
)
