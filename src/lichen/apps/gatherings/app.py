"""The gatherings app: its views, methods, pages and message type."""

from lichen.apps.gatherings.content import title_of
from lichen.apps.gatherings.view import PRIVATE_VIEW, PUBLIC_VIEW
from lichen.feed.message import MsgId
from lichen.sdk import App, Composer, Kind, NavItem, later
from lichen.sdk.web import segment_of
from lichen.words import N_


def path_of(key: MsgId) -> str:
    """Return the path of a gathering's page."""
    return f"/gatherings/{segment_of(key)}"


COMPOSER = Composer("/gatherings/compose", N_("New gathering"), "calendar", takes_date=True)
APP = App(
    name="gatherings",
    package="lichen.apps.gatherings",
    views=(PUBLIC_VIEW,),
    private_views=(PRIVATE_VIEW,),
    methods=later("lichen.apps.gatherings.service:METHODS"),
    pages=later("lichen.apps.gatherings.pages:PAGES"),
    private_pages=later("lichen.apps.gatherings.pages:PRIVATE_PAGES"),
    private_path=later("lichen.apps.gatherings.pages:path_of_message"),
    circle_part=later("lichen.apps.gatherings.pages:show_circle_part"),
    activity=later("lichen.apps.gatherings.news:items"),
    composers=(COMPOSER,),
    watches=later("lichen.apps.gatherings.pages:WATCHES"),
    places=(
        NavItem("/gatherings", N_("Gatherings"), "calendar", 35, "gatherings.due", within="/"),
    ),
    kinds=(
        Kind(
            "gathering",
            N_("Gathering"),
            title_of,
            "gatherings/kind.html",
            path_of,
            on_home=True,
            in_groups=True,
        ),
    ),
)
