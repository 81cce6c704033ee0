"""The gatherings app: its view, methods, pages and message type."""

from lichen.apps.gatherings.content import title_of
from lichen.apps.gatherings.view import GatheringsView
from lichen.feed.message import MsgId
from lichen.sdk import App, Kind, NavItem, later
from lichen.sdk.web import segment_of
from lichen.words import N_


def path_of(key: MsgId) -> str:
    """Return the path of a gathering's page."""
    return f"/gatherings/{segment_of(key)}"


APP = App(
    name="gatherings",
    package="lichen.apps.gatherings",
    views=(GatheringsView(),),
    methods=later("lichen.apps.gatherings.service:METHODS"),
    pages=later("lichen.apps.gatherings.pages:PAGES"),
    watches=later("lichen.apps.gatherings.pages:WATCHES"),
    places=(NavItem("/gatherings", N_("Gatherings"), "calendar", 35, watch="gatherings.due"),),
    kinds=(
        Kind("gathering", N_("Gathering"), title_of, "gatherings/kind.html", path_of, on_home=True),
    ),
)
