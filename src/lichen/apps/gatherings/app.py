"""The gatherings app: its views, methods, pages and message type."""

from collections.abc import Sequence
from contextlib import suppress

from lichen.apps.gatherings.content import title_of
from lichen.apps.gatherings.view import PRIVATE_VIEW, PUBLIC_VIEW
from lichen.feed.message import MsgId
from lichen.sdk import ActivityItem, ApiError, App, Composer, Kind, NavItem, Peer, StoreError, later
from lichen.sdk.web import segment_of
from lichen.words import N_

_ANY = "SELECT 1 FROM gatherings WHERE received_no > 0 LIMIT 1"
_MAY_HAVE_NEWS = """
SELECT 1 FROM gatherings WHERE poll IS NOT NULL
UNION ALL SELECT 1 FROM gatherings WHERE circle IS NOT NULL
UNION ALL SELECT 1 FROM gatherings_fields WHERE field = 'cancelled' AND key > '' LIMIT 1
"""
_news = later("lichen.apps.gatherings.news:items")


def path_of(key: MsgId) -> str:
    """Return the path of a gathering's page."""
    return f"/gatherings/{segment_of(key)}"


async def _activity(peer: Peer, now_ms: float) -> Sequence[ActivityItem]:
    """Return the news, without loading their module while no gathering can have any."""
    await peer.folded(PUBLIC_VIEW.name)
    found = peer.views.read(_MAY_HAVE_NEWS)
    with suppress(ApiError, StoreError):
        await peer.private.folded(PRIVATE_VIEW.name)
        found = found or peer.private.views.read(_ANY)
    return await _news(peer, now_ms) if found else []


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
    agenda=later("lichen.apps.gatherings.pages:agenda"),
    activity=_activity,
    move_event=later("lichen.apps.gatherings.actions:move_to_chosen"),
    is_event_cancelled=later("lichen.apps.gatherings.queries:is_cancelled"),
    organised=later("lichen.apps.gatherings.pages:organised"),
    on_moving_away=later("lichen.apps.gatherings.departure:decline_all"),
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
            read=later("lichen.apps.gatherings.card:read_card"),
            caption=later("lichen.apps.gatherings.card:caption"),
        ),
    ),
)
